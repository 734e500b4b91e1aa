#!/usr/bin/env python3
"""Pays with the ledger by HTTP and JSON. Copy this file into your program: it needs only Python 3.8.

To try it, run the five samples at the end:

    python3 gongji.py https://localhost:7701 PATIENT HOSPITAL

The folder in GONGJI_CERTS has ca.crt, client.crt and client.key.
"""
import datetime, http.client, json, os, re, ssl, sys, time, urllib.error, urllib.request

# The outcomes of a transaction.
DONE = "done"
PENDING = "pending"    # It has applied for quota, which the donor's province funds or declines. Do not apply again.
REFUSED = "refused"    # A rule forbids it. Nothing has changed.
REVERSED = "reversed"  # It was done, and reversed later.
UNKNOWN = "unknown"    # It may have been done, or may still be done. Send the same text again later.
WRONG = "wrong"        # This text cannot be accepted. If you sent it before, it may have been done then.

# After any other status, the same request must be sent again.
FINAL = (200, 400, 401, 403, 404, 409, 413)


def is_final(status, answer, word="{"):
    """False if the same request must be sent again. An answer without the word comes from a firewall or a proxy."""
    return status in FINAL and (word if status == 200 else '"error":{') in answer


def outcome(status, answer):
    """Says what an answer to a transaction means. Only status 200 is a decision."""
    if status != 200:
        return WRONG if is_final(status, answer) else UNKNOWN
    name = re.search('"outcome":"([A-Z_]*)"', answer)
    names = {"OUTCOME_DONE": DONE, "OUTCOME_PENDING": PENDING, "OUTCOME_REFUSED": REFUSED, "OUTCOME_REVERSED": REVERSED}
    return names.get(name and name.group(1), UNKNOWN)


def send(url, text=None, headers={}, tls=None):
    """Sends a request once. Returns the status and the text of the answer. If there is none, the status is 0."""
    headers = {"Content-Type": "application/json", **headers}
    request = urllib.request.Request(url, text and text.encode(), headers)
    try:
        try:
            response = urllib.request.urlopen(request, timeout=20, context=tls)
        except urllib.error.HTTPError as error:
            response = error
        with response:
            answer = response.read().decode(errors="replace")
    except (OSError, ValueError, http.client.HTTPException) as error:
        return 0, str(error)
    # Without the last }, it was cut off. Without the first {, it is the page of a firewall.
    return (response.status if answer.startswith("{") and answer.endswith("}") else 0), answer


class Ledger:
    def __init__(self, addresses, certs=None, fingerprint=None):
        """Takes the addresses of one or more nodes: "https://a:7701,https://b:7701".

        If you compute the ids of persons, give the fingerprint of your key, so that the ledger refuses a wrong one.
        """
        self.headers = {"gongji-key-fingerprint": fingerprint} if fingerprint else {}
        self.addresses = addresses.split(",")
        self.preferred = 0  # The node that is asked first. It changes only when this node fails.
        self.patience = 120  # seconds
        self.tls = None
        if certs:
            self.tls = ssl.create_default_context(cafile=os.path.join(certs, "ca.crt"))
            self.tls.load_cert_chain(os.path.join(certs, "client.crt"), os.path.join(certs, "client.key"))

    def ask(self, path, text=None, word="{"):
        """Sends the same request to one node after the other, until there is a final answer with this word."""
        end, tries, node = time.monotonic() + self.patience, 0, self.preferred
        while True:
            address = self.addresses[node]
            status, answer = send(address + path, text, self.headers, self.tls)
            if is_final(status, answer, word):
                return status, answer
            self.preferred = node = (node + 1) % len(self.addresses)
            if time.monotonic() > end:
                return status, answer
            print(f"{address}: {status} {answer}; trying again", file=sys.stderr)
            tries += 1
            time.sleep(min(tries / 10, 2))

    def submit(self, text):
        """Sends a transaction. Returns its outcome and the answer."""
        status, answer = self.ask("/v2/transactions", text, '"outcome":"')
        return outcome(status, answer), answer

    def get(self, path, word="{"):
        """Reads something."""
        status, answer = self.ask(path, None, word)
        if status != 200 or word not in answer:
            raise OSError(f"{path}: {status} {answer}")
        return json.loads(answer)

    def new_id(self):
        return self.get("/v2/request-id", '"request_id":"')["request_id"]


def samples(ledger, patient, hospital):
    bill = ledger.new_id()

    def revision(number, amount, exact):
        """Writes a revision of a bill. The highest one counts. docs/province/platform.md says when to send which."""
        call = {"bill": bill, "revision": number, "beneficiary": patient, "amount": amount, "exact": exact}
        return json.dumps({"request_id": ledger.new_id(), "caller": {"institution": hospital}, "revise_bill": call})

    # 1. Ask relatives to pay a bill. The patient pays the rest at the counter.
    found, answer = ledger.submit(revision(1, "98.60", False))
    if found == DONE:
        print("pay: done, aid", json.loads(answer)["result"]["events"][-1]["bill_revised"]["aid"])
    elif found == REFUSED:
        print("pay: refused,", json.loads(answer)["result"]["reason_text"]["zh"])
    else:
        print("pay:", found, answer)

    # 2. The reply was lost, or your program has crashed. Send the revision again: it counts only once.
    print("lost reply:", ledger.submit(revision(1, "98.60", False))[0])

    # 3. Refund a part. A higher revision names the aid that remains.
    print("refund:", ledger.submit(revision(2, "42.00", True))[0])

    # 4. Cancel the bill. You need not know what became of its earlier revisions.
    print("cancel:", ledger.submit(revision(3, "0.00", True))[0])

    # 5. Compare a day with your own books.
    today = datetime.datetime.now(datetime.timezone(datetime.timedelta(hours=8))).date()
    for total in ledger.get(f"/v2/institutions/{hospital}/days/{today}")["totals"]:
        print("day:", "refunds" if total["is_refund"] else "payments", total["count"], total["parts"]["amount"])


if __name__ == "__main__":
    samples(Ledger(sys.argv[1], os.environ.get("GONGJI_CERTS")), sys.argv[2], sys.argv[3])
