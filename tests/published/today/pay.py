"""Pays with the package `made`, which openapi-python-client has generated: pay.py ADDRESS PERSON"""

import ssl
import sys
from importlib import import_module

made, models = import_module("made"), import_module("made.models")
submit, new_id, balances = (
    import_module(f"made.api.{name}")
    for name in ("transactions.submit", "transactions.new_request_id", "persons.get_balances")
)
address, person = sys.argv[1:]
trust = ssl.create_default_context(cafile="certs/ca.crt")
trust.load_cert_chain("certs/client.crt", "certs/client.key")
client = made.Client(address, verify_ssl=trust, httpx_args={"trust_env": False})

settle = models.Settle(beneficiary=person, institution="H41010000001", amount="98.60")
payment = models.Transaction(caller=models.Caller(institution="H41010000001"), settle=settle)
key = new_id.sync(client=client).request_id
for repeated in (False, True):
    result = submit.sync(client=client, body=payment, idempotency_key=key).result
    assert (result.outcome, result.repeated, result.events[0].settled.own) == ("OUTCOME_DONE", repeated, "98.60"), (
        result
    )
left = balances.sync(person, client=client)
assert left.balances.total == "1.40", left
