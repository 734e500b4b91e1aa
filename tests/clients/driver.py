"""Sends the lines of its input with client/other/gongji.py, for judge.py."""
import hmac, os, pathlib, sys, time
sys.path.insert(0, str(pathlib.Path(__file__).parents[2] / "client/other"))
import gongji

address, hospital = sys.argv[1], sys.argv[2] if len(sys.argv) == 3 else None
ledger = gongji.Ledger(address, os.environ.get("GONGJI_CERTS"), os.environ.get("FINGERPRINT"))
for line in map(str.strip, sys.stdin):
    if hospital:  # A message for the gateway, signed with x-ca.
        second = str(int(time.time()))
        signature = hmac.new(b"made-up-secret", f"{second}\n{line}".encode(), "sm3").hexdigest().upper()
        headers = {"x-ca-key": hospital, "x-ca-signature": f"{second}:{signature}"}
        print(gongji.send(address, line, headers)[1], flush=True)
    else:
        print(ledger.submit(line)[0], flush=True)
