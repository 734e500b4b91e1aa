"""Names all mistakes in an inventory. Each line of the input has a host's name, and its variables as JSON."""

import json
import re
import sys
from collections.abc import Iterator
from pathlib import Path
from typing import Any

Variables = dict[str, Any]

GROUPS = {"nodes", "backups", "gateways", "bridges", "desks", "loaders", "monitors"}
# The settings that the playbooks write themselves.
DERIVED = {
    "node": {"node", "province", "incarnation", "data_dir", "certs", "listen", "monitor"},
    "gateway": {"listen", "monitor"},
    "bridge": {"province", "ledger", "monitor"},
    "desk": {"office", "listen", "data_dir", "monitor"},
}
NAMES = {"province", "package", "join", "address", "node", "voter", "operator", "backup_folder", "backup_flags"}
NAMES |= {"found", "users", "load_key", "load_flags", "backup_test_flags"}
NAMES |= {f"{kind}_{what}" for kind in DERIVED for what in ("settings", "files")} - {"node_files"}


def toml_mistakes(text: str, derived: set[str]) -> Iterator[str]:
    try:
        import tomllib
    except ImportError:
        return  # Before Python 3.11, only the programs check their settings.
    try:
        for key in sorted(derived & tomllib.loads(text).keys()):
            yield f"must not have {key}, which the playbooks set"
    except tomllib.TOMLDecodeError as error:
        yield f"is not TOML: {error}"


def settings_mistakes(kind: str, host: Variables) -> Iterator[str]:
    name = f"gongji_{kind}_settings"
    if kind != "node" and name not in host:
        yield f"{name} is missing"
    yield from (f"{name} {mistake}" for mistake in toml_mistakes(str(host.get(name, "")), DERIVED[kind]))
    for file in host.get(f"gongji_{kind}_files", {}).values():
        if not Path(host["inventory_dir"], file).is_file():
            yield f"gongji_{kind}_files names {file}, which does not exist"


def host_mistakes(host: Variables) -> Iterator[str]:
    groups = set(host["group_names"])
    for group in sorted(groups - GROUPS):
        yield f"the group {group} is none of {', '.join(sorted(GROUPS))}"
    for name in host:
        if name.startswith("gongji_") and name.removeprefix("gongji_") not in NAMES:
            yield f"there is no variable {name}"
    if not re.fullmatch(r"[1-9]\d", str(host.get("gongji_province"))):
        yield "gongji_province must have two digits"
    package = Path(host["inventory_dir"], host.get("gongji_package", ""))
    if package.suffix not in (".deb", ".rpm") or not package.is_file():
        yield f"gongji_package must be a deb or an RPM file, and {package} is none"
    join = host.get("gongji_join", [])
    if not isinstance(join, list) or not all(re.fullmatch(r"\S+:\d+", str(address)) for address in join):
        yield "gongji_join must be a list of HOST:PORT"
    if "nodes" in groups and not re.fullmatch(r"[1-9]\d(?!0{6})\d{6}", str(host.get("gongji_node"))):
        yield "gongji_node must be a province's code and six digits, such as 32000001"
    for name in ("gongji_voter", "gongji_found"):
        if not isinstance(host.get(name, True), bool):
            yield f"{name} must be true or false"
    if host.get("gongji_found") is bool(join):
        yield "an inventory needs either gongji_join, or gongji_found: true"
    if not isinstance(host.get("gongji_users", []), list):
        yield "gongji_users must be a list of names"
    if "loaders" in groups and not Path(host["inventory_dir"], host.get("gongji_load_key", "")).is_file():
        yield "gongji_load_key must be the file with the pseudonymisation key"
    for kind in DERIVED:
        if f"{kind}s" in groups:
            yield from settings_mistakes(kind, host)


def key_mistakes(hosts: dict[str, Variables]) -> Iterator[str]:
    """With both the ledger and the pseudonymisation key, one lost disk would identify everybody."""
    for name, host in hosts.items():
        groups = set(host["group_names"])
        with_key = groups & {"gateways", "loaders"}
        if "desks" in groups and re.search(r"(?m)^\s*person_key_file\b", str(host.get("gongji_desk_settings"))):
            with_key.add("desks")
        if with_key and groups & {"nodes", "backups"}:
            moved = ", ".join(sorted(with_key))
            yield f"{name}: a host with a node or with backups must not have the pseudonymisation key: take it out of {moved}"


def mistakes(hosts: dict[str, Variables]) -> Iterator[str]:
    def members(group: str) -> list[Variables]:
        return [host for host in hosts.values() if group in host["group_names"]]

    for name, host in hosts.items():
        yield from (f"{name}: {mistake}" for mistake in host_mistakes(host))
    nodes = members("nodes")
    ids = [str(node.get("gongji_node")) for node in nodes]
    addresses = [str(host.get("gongji_address", host.get("ansible_host", name))) for name, host in hosts.items()]
    for values in (ids, addresses):
        yield from sorted({f"several hosts have {value}" for value in values if values.count(value) > 1})
    if not nodes:
        yield "the group nodes needs a host"
    elif not any(node.get("gongji_join") or node.get("gongji_voter", True) for node in nodes):
        yield "without gongji_join, a node must be a voter"
    if len({str(host.get("gongji_join")) for host in hosts.values()}) > 1:
        yield "gongji_join must be the same for all hosts"
    if not members("backups") and not any(node.get("gongji_join") for node in nodes):
        yield "without gongji_join, the group backups needs a host"
    for group in ("backups", "bridges", "loaders"):
        if len(members(group)) > 1:
            yield f"the group {group} takes one host at most"


if __name__ == "__main__":
    lines = (line.split(" ", 1) for line in sys.stdin if line.strip())
    inventory = {name: json.loads(variables) for name, variables in lines}
    found = [*mistakes(inventory), *([] if "deployed" in sys.argv else key_mistakes(inventory))]
    sys.exit("\n".join(found) or None)
