"""Families whose donors in Suzhou give to their parents in Zhengzhou, for the benchmarks of a ledger on disk."""

from local_node import LocalNode

GIVING, RECEIVING = "320500", "410100"
HOSPITALS = [f"H410100{number:05}" for number in range(1, 501)]
BATCH = 1000


def person(family: int, member: int) -> str:
    """Member 0 gives, member 1 receives, and member 2 is not in the ledger."""
    return f"{family:08x}-0000-4000-8000-{member:012x}"


async def start_scheme(ledger: LocalNode) -> None:
    await ledger.start_scheme([GIVING, RECEIVING])
    hospital = {"kind": "INSTITUTION_KIND_HOSPITAL", "area": RECEIVING, "wallet_open": True}
    await ledger.send(
        {"province": RECEIVING[:2]}, "register_institution", [hospital | {"institution": code} for code in HOSPITALS]
    )


async def add_families(ledger: LocalNode, count: int) -> list[str]:
    """Returns their relations, each with a funded quota. Relatives are stored apart."""
    relations: list[str] = []
    for first in range(0, count, BATCH):
        group = range(first, min(first + BATCH, count))
        for member, area, insurance in (0, GIVING, "INSURANCE_EMPLOYEE"), (1, RECEIVING, "INSURANCE_RESIDENT"):
            persons = [{"person": person(family, member), "area": area, "insurance": insurance} for family in group]
            await ledger.send({"agency": area}, "enrol_person", persons)
        relations += await ledger.bind(GIVING[:2], [(person(family, 0), person(family, 1)) for family in group])
        await ledger.grant(GIVING[:2], relations[first:])
    return relations
