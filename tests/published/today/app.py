"""Goes through docs/developer/app.md with the package `made`, which openapi-python-client has generated: app.py ADDRESS"""

import ssl
import subprocess
import sys
import uuid
from importlib import import_module
from typing import Any

made = import_module("made")
models = import_module("made.models")
trust = ssl.create_default_context(cafile="app/ca.crt")
trust.load_cert_chain("app/platform.crt", "app/platform.key")
client = made.Client(sys.argv[1], verify_ssl=trust, httpx_args={"trust_env": False})
daughter = str(uuid.uuid4())
father = str(uuid.uuid4())


def call(operation: str, *path: str, **parameters: Any) -> Any:
    """Calls a generated function, such as `persons.get_balances`."""
    return import_module(f"made.api.{operation}").sync(*path, client=client, **parameters)


def read(operation: str, *path: str, **parameters: Any) -> Any:
    return call(operation, *path, gongji_person=daughter, **parameters)


def hers(**fields: Any) -> Any:
    return models.Transaction(caller=models.Caller(person=daughter), **fields)


def send(transaction: Any) -> Any:
    key = call("transactions.new_request_id").request_id
    return call("transactions.submit", body=transaction, idempotency_key=key).result


def others(*arguments: str) -> None:
    subprocess.run(["other-parties.sh", *arguments], check=True)


def same(found: object, wanted: object) -> None:
    assert found == wanted, f"{found} is not {wanted}"


def family() -> list[str]:
    relations = read("persons.list_relations", daughter, side=models.Side.SIDE_DONOR).relations
    return [relation.unused for relation in relations]


# My family
unnamed = call("persons.get_balances", daughter).error
same((unnamed.code, unnamed.message.split(":")[0]), (400, "gongji-person"))
same(family(), [])

# Bind
binding = models.EnrolAndPropose(
    donor=daughter,
    beneficiary=father,
    kinship=models.Kinship.KINSHIP_PARENT,
    donor_enrolment=models.Enrolment(insurance=models.Insurance.INSURANCE_EMPLOYEE, area="320500"),
    beneficiary_enrolment=models.Enrolment(insurance=models.Insurance.INSURANCE_RESIDENT, area="410100"),
)
bound = send(hers(enrol_and_propose=binding))
relation = next(event.relation_accepted.relation for event in bound.events if event.relation_accepted)
same(family(), ["0.00"])

# Quota
too_much = hers(set_quota=models.SetQuota(relation=relation, amount="999999.00"))
same(call("transactions.forecast", body=too_much).result.outcome, "OUTCOME_PENDING")
applied = send(hers(set_quota=models.SetQuota(relation=relation, amount="400.00")))
same(applied.outcome, "OUTCOME_PENDING")

# A pending application
application = applied.events[0].application_made.application
same(read("persons.get_application", application).application.state, "APPLICATION_STATE_OPEN")
others("fund", application)
same(read("persons.get_application", application).application.state, "APPLICATION_STATE_FUNDED")
application = send(too_much).events[0].application_made.application
others("decline", application)
same(read("persons.get_application", application).application.reason_text.zh, "个人账户可用余额不足")

# Notifications
others("pay", father, "98.60")
same(family(), ["301.40"])
page = read("events.list_events", from_index=applied.index)
events = [item.event for item in page.events]
same([event.quota_funded.amount for event in events if event.quota_funded], ["400.00"])
declines = [event.application_declined for event in events if event.application_declined]
same([decline.reason_text.zh for decline in declines], ["个人账户可用余额不足"])
same(events[-1].settled.legs[0].amount, "98.60")
same(read("events.list_events", from_index=page.next_).events, [])

# History
same([grant.amount for grant in read("persons.list_grants", daughter).grants], ["400.00"])
payments = read("persons.list_payments", daughter, side=models.Side.SIDE_DONOR).payments
same([(payment.amount, payment.partial) for payment in payments], [("98.60", True)])

# Unbind
released = send(hers(release_relation=models.ReleaseRelation(relation=relation)))
same([event.relation_released.returned for event in released.events if event.relation_released], ["301.40"])
same(family(), [])
