#!/usr/bin/env python3
"""Tests the clients in client/other/: tests/clients/judge.py [--seed SEED] [LANGUAGE...], all of them by default.

Each client says what the answers in tests/vectors/outcomes.json mean, and must remember the node that answers. Then it
pays at a real ledger, through a proxy that loses a third of all replies: each bill must stand in the ledger exactly
once. At last, it sends a hospital's day to the gateway.

GONGJI_TEST_BIN names the program; without it, cargo builds it. The exit code is 77 if a language was skipped, because
it cannot be installed here.
"""
import argparse, collections, concurrent.futures, datetime, http.server, json, os, pathlib, random, re, shutil, signal
import ssl, subprocess, sys, tempfile, threading, time, traceback

HERE = pathlib.Path(__file__).resolve().parent
CLIENTS = HERE.parents[1] / "client/other"
sys.path.insert(0, str(CLIENTS))
import gongji

FOLDER = tempfile.TemporaryDirectory(prefix="gongji-clients-")
OUT = FOLDER.name
HOSPITAL = "H41010000001"
BILLS = 20
FINGERPRINT = "0123abcd"

# The program that a language needs, its Debian packages, the commands that build its programs, the program with the
# samples, the driver, and the hospital that uses the gateway.
Language = collections.namedtuple("Language", "needs packages build samples driver hospital")
LANGUAGES = {
    "shell": Language("curl", ["curl"], [], ["sh", f"{CLIENTS}/gongji.sh"], ["sh", f"{HERE}/driver.sh"], None),
    "python": Language("python3", ["python3"], [], [sys.executable, f"{CLIENTS}/gongji.py"],
                       [sys.executable, f"{HERE}/driver.py"], "H32050000001"),
    "java": Language("javac", ["default-jdk-headless"],
                     [["javac", "-Xlint:all", "-Werror", "-d", OUT, f"{CLIENTS}/Gongji.java", f"{HERE}/Driver.java"]],
                     ["java", "-cp", OUT, "Gongji"], ["java", "-cp", OUT, "Driver"], "H11000000001"),
    "csharp": Language("mcs", ["mono-mcs", "mono-runtime"],
                       [["mcs", "-warnaserror", f"-out:{OUT}/{main}.exe", f"-main:{main}", f"{CLIENTS}/Gongji.cs",
                         f"{HERE}/Driver.cs"] for main in ("Gongji", "Driver")],
                       ["mono", f"{OUT}/Gongji.exe"], ["mono", f"{OUT}/Driver.exe"], "H44010000001"),
    "pascal": Language("fpc", ["fp-compiler", "fp-units-fcl", "fp-units-net", "libssl-dev"],
                       [["fpc", "-v0ew", "-Sew", f"-Fu{CLIENTS}", f"-FU{OUT}", f"-FE{OUT}", f"{HERE}/driver.pas"]],
                       [f"{OUT}/driver"], [f"{OUT}/driver"], "H65010000001"),
}


def china_time():
    return datetime.datetime.now(datetime.timezone(datetime.timedelta(hours=8)))


class Door(http.server.ThreadingHTTPServer):
    """Answers like a node, with its certificate. `reply` returns a status, a text or its bytes, and the part sent."""
    daemon_threads = True

    def __init__(self, certs, reply):
        super().__init__(("127.0.0.1", 0), Handler)
        tls = ssl.create_default_context(ssl.Purpose.CLIENT_AUTH, cafile=f"{certs}/ca.crt")
        tls.verify_mode = ssl.CERT_REQUIRED
        tls.load_cert_chain(f"{certs}/32000001/node.crt", f"{certs}/32000001/node.key")
        self.socket = tls.wrap_socket(self.socket, server_side=True, do_handshake_on_connect=False)
        self.reply, self.url = reply, f"https://localhost:{self.server_port}"
        self.heads = set()  # The path and the key's fingerprint of each request.
        threading.Thread(target=self.serve_forever, daemon=True).start()

    def handle_error(self, request, address):
        pass  # A client has closed its connection.


class Handler(http.server.BaseHTTPRequestHandler):
    protocol_version = "HTTP/1.1"

    def do_GET(self):
        text = self.rfile.read(int(self.headers.get("Content-Length", 0))).decode()
        self.server.heads.add((self.path, self.headers.get("gongji-key-fingerprint")))
        status, answer, part = self.server.reply(self.path, text or None)
        self.close_connection = part < 1
        if part > 0:
            answer = answer if isinstance(answer, bytes) else answer.encode()
            self.send_response(status)
            self.send_header("Content-Length", str(len(answer)))
            self.end_headers()
            self.wfile.write(answer[:int(len(answer) * part)])

    do_POST = do_GET

    def log_message(self, *_):
        pass


def log(language):
    """The file for the errors of a language's programs."""
    return open(f"{OUT}/{language.needs}.log", "a+")


class Driver:
    """The driver of a language. It answers each line with a line."""

    def __init__(self, language, *arguments, **variables):
        command = [*language.driver, *arguments]
        self.process = subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE, stderr=log(language),
                                        encoding="utf-8", env=os.environ | variables)

    def ask(self, line):
        self.process.stdin.write(line + "\n")
        self.process.stdin.flush()
        return self.process.stdout.readline().strip()

    def __enter__(self):
        return self

    def __exit__(self, *_):
        self.process.stdin.close()
        self.process.wait(timeout=60)


def check_meanings(language, certs):
    """Each answer has its meaning. After "ask again", the same text comes once more, and is done."""
    vectors = json.loads((HERE.parent / "vectors/outcomes.json").read_text("utf-8"))
    seen = collections.Counter()

    def reply(_, text):
        seen[text] += 1
        vector = vectors[json.loads(text)["number"]]
        if seen[text] > 1:
            return 200, '{"result":{"outcome":"OUTCOME_DONE"}}', 1
        answer = vector.get("answer")
        answer = answer if isinstance(answer, str) else json.dumps(answer, ensure_ascii=False, separators=(",", ":"))
        part = 0 if vector["status"] == 0 else 0.6 if vector.get("cut") else 1
        return vector["status"], answer.encode(vector.get("encoding", "utf-8")), part

    door = Door(certs, reply)
    with Driver(language, door.url) as driver:
        for number, vector in enumerate(vectors):
            text = json.dumps({"number": number})
            found, times = driver.ask(text).lower(), seen[text]
            right = (found, times) == (vector["outcome"], 1)
            if vector["outcome"] == "ask again":
                right = found == "done" and times > 1
            assert right, f"{found!r} after {times} requests for {vector}"
    assert door.heads == {("/v2/transactions", None)}, door.heads


def check_memory(name, language, certs):
    """After 503, the client tries the next node, and stays with the one that has answered. Each gets its fingerprint."""
    asked = []

    def node(number):
        def reply(_, text):
            asked.append(number)
            if number in json.loads(text)["down"]:
                return 503, '{"error":{"code":503}}', 1
            return 200, '{"result":{"outcome":"OUTCOME_DONE"}}', 1
        return Door(certs, reply)

    doors = [node(number) for number in range(3)]
    addresses = (" " if name == "shell" else ",").join(door.url for door in doors)
    with Driver(language, addresses, FINGERPRINT=FINGERPRINT) as driver:
        for down, expected in [([0, 1], [0, 1, 2]), ([], [2]), ([2], [2, 0]), ([], [0])]:
            asked.clear()
            assert driver.ask(json.dumps({"down": down})).lower() == "done"
            assert asked == expected, f"while {down} are down, it has asked {asked}"
    assert all(door.heads == {("/v2/transactions", FINGERPRINT)} for door in doors), [door.heads for door in doors]


def check_bills(name, language, ledger, patient, father, url):
    """Pays, and reverses some payments. Returns the sums that must stand in the ledger, by their references."""
    expected = {}
    with Driver(language, url) as driver:
        def send(id, **call):
            return driver.ask(json.dumps({"request_id": id, "caller": {"institution": HOSPITAL}, **call}))

        for number in range(BILLS):
            reference, amount, id = f"{name}-{number}", f"{number + 1}.00", ledger.new_id()
            # Without `bill`, only the request id protects from a second payment.
            payment = {"beneficiary": patient, "institution": HOSPITAL, "amount": amount, "reference": reference}
            outcomes = [send(id, settle=payment)]
            expected[reference] = [amount]
            if number % 5 == 0:
                outcomes.append(send(ledger.new_id(), reverse={"original": id}))
                expected[reference].append("-" + amount)
            assert {outcome.lower() for outcome in outcomes} == {"done"}, f"{reference}: {outcomes}"
    ran = subprocess.run([*language.samples, url, father, HOSPITAL], stdout=subprocess.PIPE, stderr=log(language),
                         encoding="utf-8", timeout=120)
    for line in ("pay: done, aid 98.60", "lost reply: done", "refund: done", "cancel: done", "day: "):
        assert line in ran.stdout.lower(), f"the samples print no {line!r}:\n{ran.stdout[:2000]}"
    return expected


def check_day(name, language, gateway):
    """Sends the messages of a hospital's day. All must be accepted, and the sums must agree."""
    now = china_time()
    hospital, moment, today = language.hospital, now.strftime("%Y%m%d%H%M%S"), str(now.date())
    patient = {"psn_no": f"410100TEST-ID-{name.upper()}", "certno": f"TEST-ID-{name.upper()}", "mdtrt_cert_type": "02"}
    fee = {**patient, "medfee_sumamt": "69.60", "med_type": "11", "insutype": "390", "chrg_bchno": "1"}
    with Driver(language, gateway, hospital) as driver:
        def ask(infno, number, part="data", **data):
            message = {"infno": infno, "msgid": f"{hospital}{moment}{number:04}", "mdtrtarea_admvs": "410100",
                       "fixmedins_code": hospital, "input": {part: data}}
            answer = driver.ask(json.dumps(message))
            assert '"infcode":0,' in answer, f"{infno}: {answer}"
            return json.loads(answer)["output"]

        ask("9001", 1, "signIn", opter_no="123", mac="", ip="")
        ask("1101", 2, **patient)
        ask("2206", 3, **fee, mdtrt_id=f"{name}-1")
        ask("2207", 4, **fee, mdtrt_id=f"{name}-1")
        # A second payment is cancelled. The third one had no answer.
        paid = ask("2207", 5, **fee, mdtrt_id=f"{name}-2")["setlinfo"]
        assert paid["acct_mulaid_pay"] == 34.8, paid
        ask("2208", 6, **patient, mdtrt_id=f"{name}-2", setl_id=paid["setl_id"])
        ask("2601", 8, **patient, omsgid=f"{hospital}{moment}0007", oinfno="2207")
        sums = ask("3201", 9, insutype="390", clr_type="11", setl_optins="410100", stmt_begndate=today,
                   stmt_enddate=today, medfee_sumamt="69.60", fund_pay_sumamt="34.80", acct_pay="34.80",
                   fixmedins_setl_cnt="3")["stmtinfo"]
        assert sums["stmt_rslt"] == "000000", sums


def start_demo(seed):
    """Starts `gongji demo`. Returns the process, the address of a node, the certificates, a patient, and the gateway."""
    program = os.environ.get("GONGJI_TEST_BIN")
    command = [program] if program else ["cargo", "run", "--quiet", "--"]
    demo = subprocess.Popen([*command, "demo", "--gateway", "--lang", "en", "--seed", str(seed)], cwd=HERE.parents[1],
                            stdout=subprocess.PIPE, encoding="utf-8")
    said = ""
    for line in demo.stdout:
        said += line
        if "curl -s http" in line:
            find = lambda pattern: re.search(pattern, said).group(1)
            address = "https://" + find("GONGJI_ADDR=([^,\n]+)")
            return demo, address, find("GONGJI_CERTS=(.+)"), find("PATIENT=(.+)"), find("curl -s (http\\S+)")
    sys.exit(f"the demo has ended:\n{said[-3000:]}")


def prepare(certs):
    """Makes the files of certificates that C# and Pascal need, and has Mono trust the ledger's authority."""
    subprocess.run(["openssl", "pkcs12", "-export", "-legacy", "-descert", "-in", f"{certs}/client.crt", "-inkey",
                    f"{certs}/client.key", "-out", f"{certs}/client.pfx", "-passout", "pass:"], check=True)
    name = subprocess.check_output(["openssl", "x509", "-in", f"{certs}/ca.crt", "-noout", "-subject_hash"], text=True)
    trust = pathlib.Path(OUT, ".mono/new-certs/Trust")
    trust.mkdir(parents=True)
    shutil.copy(f"{certs}/ca.crt", trust / f"{name.strip()}.0")
    os.environ.update(GONGJI_CERTS=certs, XDG_CONFIG_HOME=OUT, TZ="Asia/Shanghai", no_proxy="*")


def installed(name, language):
    if not shutil.which(language.needs) and shutil.which("apt-get"):
        subprocess.run(["apt-get", "install", "--no-install-recommends", "--yes", "--quiet", *language.packages], stdout=subprocess.DEVNULL,
                       stderr=subprocess.DEVNULL)
    found = shutil.which(language.needs)
    if not found:
        print(f"{name}: SKIPPED, because {language.needs} is missing")
    return bool(found)


def main():
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--seed", type=int, default=1)
    parser.add_argument("languages", nargs="*", metavar="LANGUAGE", choices=[[], *LANGUAGES])
    asked = parser.parse_args()
    names = asked.languages or list(LANGUAGES)
    print(f"seed {asked.seed}; replay: tests/clients/judge.py --seed {asked.seed} {' '.join(names)}", flush=True)
    languages = {name: LANGUAGES[name] for name in names if installed(name, LANGUAGES[name])}
    demo, node, certs, father, gateway = start_demo(asked.seed)
    try:
        prepare(certs)
        ledger = gongji.Ledger(node, certs)
        rng, lost = random.Random(asked.seed), collections.Counter()

        def lose(path, text):
            status, answer = gongji.send(node + path, text, tls=ledger.tls)
            fate = rng.choice(["kept"] * 4 + ["lost", "cut off"]) if status else "lost"
            lost[fate] += 1
            return status, answer, {"kept": 1, "lost": 0, "cut off": 0.5}[fate]

        proxy, first_day = Door(certs, lose), str(china_time().date())

        def judge(name):
            begun, language, patient = time.monotonic(), languages[name], ledger.new_id()
            for command in language.build:
                subprocess.run(command, check=True, stdout=subprocess.DEVNULL)
            enrolled = {"person": patient, "insurance": "INSURANCE_EMPLOYEE", "area": "410100"}
            credit = {"person": patient, "amount": "10000.00", "period": first_day[:7]}
            for caller, call in (({"agency": "410100"}, {"enrol_person": enrolled}),
                                 ({"agency": "410100"}, {"credit_account": credit}),
                                 ({"person": patient}, {"activate_wallet": {"person": patient}})):
                found, answer = ledger.submit(json.dumps({"request_id": ledger.new_id(), "caller": caller, **call}))
                assert found == gongji.DONE, answer
            check_meanings(language, certs)
            check_memory(name, language, certs)
            expected = check_bills(name, language, ledger, patient, father, proxy.url)
            standing = collections.defaultdict(list)
            for day in {first_day, str(china_time().date())}:
                for row in ledger.get(f"/v2/institutions/{HOSPITAL}/days/{day}")["rows"]:
                    if row["reference"].startswith(name + "-"):
                        standing[row["reference"]].append(row["parts"]["amount"])
            assert standing == expected, f"the ledger has {dict(standing)}, and not {expected}"
            if language.hospital:
                check_day(name, language, gateway)
            return f"{name}: {len(expected)} bills stand once, in {time.monotonic() - begun:.0f} s"

        failed = 0
        with concurrent.futures.ThreadPoolExecutor() as pool:
            for name, result in [(name, pool.submit(judge, name)) for name in languages]:
                try:
                    print(result.result(), flush=True)
                except Exception:
                    failed += 1
                    said = pathlib.Path(log(languages[name]).name).read_text("utf-8", "replace")
                    print(f"{name}: FAILED\n{said[-1000:]}\n{traceback.format_exc(limit=-1)}", flush=True)
        print(f"replies: {dict(lost)}; {failed} failed")
        assert failed or not languages or lost["lost"] and lost["cut off"], "the proxy has lost nothing"
        return 1 if failed else 77 if len(languages) < len(names) else 0
    finally:
        demo.send_signal(signal.SIGINT)
        demo.wait()


if __name__ == "__main__":
    sys.exit(main())
