#!/usr/bin/env python3
"""The systems around a deployed province, for run.sh.

parties.py serve        a platform, and a book with one account of 10,000 yuan. GET /spent tells its spent fen
parties.py pay COUNT    a hospital settles so many bills with 0.10 yuan of aid, or until the file `stop` exists

The servers speak TLS at port 8443, and plain HTTP at 8080. The hospital speaks TLS if gateways.crt has the gateways' certificates.
"""

import argparse
import hashlib
import http.client
import itertools
import json
import os
import ssl
import threading
import time
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from pathlib import Path
from typing import Any

HOSPITAL = "H32050000001"
GATEWAYS = os.environ.get("GATEWAYS", "10.0.32.2 10.0.32.3").split()
# The factors of an amount for the frozen and the spent money.
EFFECTS = {"freeze": (1, 0), "spend": (-1, 1), "give_back": (1, -1), "unfreeze": (-1, 0)}
account: dict[str, Any] = {"balance": 1_000_000, "frozen": 0, "spent": 0, "version": ""}
references: set[str] = set()
lock = threading.Lock()


def beijing(form: str) -> str:
    return time.strftime(form, time.gmtime(time.time() + 8 * 3600))


def book(action: str, call: dict[str, Any]) -> dict[str, Any]:
    if call["person"] != Path("donor").read_text().strip():
        return {"result": "ACCOUNT_UNKNOWN"}
    with lock:
        if call["reference"] not in references:
            if call["expected_version"] != account["version"]:
                return {"result": "VERSION_DIFFERS", "account": dict(account)}
            frozen, spent = EFFECTS[action]
            account["frozen"] += frozen * call["amount"]
            account["spent"] += spent * call["amount"]
            account["balance"] -= spent * call["amount"]
            account["version"] = call["version"]
            references.add(call["reference"])
        return {"result": "OK", "account": dict(account)}


def platform(message: dict[str, Any]) -> dict[str, Any]:
    settlement = {
        "setl_id": "S" + message["input"]["data"]["mdtrt_id"],
        "setl_time": beijing("%Y-%m-%d %H:%M:%S"),
        "psn_no": "1002",
        "psn_cert_type": "01",
        "certno": "TEST-ID-0002",
        "insutype": "390",
        "clr_type": "11",
        "clr_optins": "320500",
        "med_type": "11",
        "medfee_sumamt": 0.2,
        "fund_pay_sumamt": 0.1,
        "acct_pay": 0,
        "acct_mulaid_pay": 0,
        "psn_cash_pay": 0.1,
    }
    return {"infcode": 0, "output": {"setlinfo": settlement}}


class Handler(BaseHTTPRequestHandler):
    def do_GET(self) -> None:
        self.answer(account["spent"])

    def do_POST(self) -> None:
        message = json.loads(self.rfile.read(int(self.headers["content-length"])))
        action = self.path.removeprefix("/gongji/")
        self.answer(book(action, message) if action in EFFECTS else platform(message))

    def answer(self, value: object) -> None:
        body = json.dumps(value).encode()
        self.send_response(200)
        self.send_header("content-length", str(len(body)))
        self.end_headers()
        self.wfile.write(body)


def send(gateway: str, message: str) -> Any:
    now, nonce = int(time.time()), time.time_ns()
    secret = Path(f"{HOSPITAL}.secret").read_text().strip()
    signature = hashlib.sha256(f"{now}{secret}{nonce}{now}".encode()).hexdigest()
    signed = {"paasid": HOSPITAL, "timestamp": now, "nonce": nonce, "signature": signature}
    connection = http.client.HTTPConnection(gateway, 7704, timeout=60)
    if Path("gateways.crt").exists():
        tls = ssl.create_default_context(cafile="gateways.crt")
        connection = http.client.HTTPSConnection(gateway, 7704, timeout=60, context=tls)
    connection.request("POST", "/fsi/api", message, {f"x-tif-{name}": str(value) for name, value in signed.items()})
    return json.load(connection.getresponse())


def pay(number: int) -> None:
    """Like a load balancer, it takes the other gateway if one does not answer."""
    data = {"mdtrt_id": str(time.time_ns()), "psn_no": "1002", "medfee_sumamt": "0.20"}
    msgid = f"{HOSPITAL}{beijing('%Y%m%d%H%M%S')}{number % 10000:04}"
    message = json.dumps({"infno": "2207", "msgid": msgid, "fixmedins_code": HOSPITAL, "input": {"data": data}})
    try:
        answer = send(GATEWAYS[number % 2], message)
    except (OSError, http.client.HTTPException):
        answer = send(GATEWAYS[1 - number % 2], message)
    assert answer["infcode"] == 0 and answer["output"]["setlinfo"]["acct_mulaid_pay"] == 0.1, answer
    print(msgid, flush=True)
    time.sleep(0.1)


def serve() -> None:
    tls = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    tls.load_cert_chain("parties.crt", "parties.key")
    secure = ThreadingHTTPServer(("10.0.32.9", 8443), Handler)
    secure.socket = tls.wrap_socket(secure.socket, server_side=True)
    threading.Thread(target=secure.serve_forever, daemon=True).start()
    ThreadingHTTPServer(("10.0.32.9", 8080), Handler).serve_forever()


parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
parser.add_argument("command", choices=["serve", "pay"])
parser.add_argument("count", type=int, nargs="?", default=1)
asked = parser.parse_args()
if asked.command == "serve":
    serve()
time.sleep(1)  # The last run may have used the message ids of this second.
for bill in itertools.takewhile(lambda _: not Path("stop").exists(), range(asked.count)):
    pay(bill)
