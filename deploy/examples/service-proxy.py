#!/usr/bin/env python3
"""Runs HAProxy in front of a service, and gives it the addresses of the ready replicas once a second.

Usage: service-proxy.py SERVICE [ADDRESS:PORT]    The default is 127.0.0.1:8000.

SERVICE is a job ID, or the name of one of your services. The proxy needs no privileges. While the service starts, requests wait, and they
wake one that has scaled to zero. The proxy drops the addresses when the service ends, and after 30 seconds without a current list, because
another job may have got such a port."""
import contextlib
import csv
import dataclasses
import json
import os
import pathlib
import shutil
import signal
import socket
import subprocess
import sys
import tempfile
import time

SLOTS = 512  # A service has at most 256 replicas, and each can have a successor.
LAPSE_SEC = 30
ASK_SEC = 10
HOLD_SEC = 1800
CONFIGURATION = """\
global
    stats socket {directory}/control mode 600 level admin
    maxconn 200
    lua-load {directory}/hold.lua
    set-var proc.holds int(1)
defaults
    mode http
    timeout connect 2s
    timeout http-request 10s
    timeout client 1h
    timeout server 1h
    option http-server-close
    # Only a request that no replica has received goes to another one.
    retries 3
    retry-on conn-failure
    option redispatch 1
frontend clients
    bind {listen}
    default_backend service
backend service
    http-request lua.hold if {{ nbsrv eq 0 }}
    balance leastconn
    # A dead replica stays in the list for some seconds, and would use up the retries.
    default-server check observe layer4 error-limit 1 on-error mark-down
    server-template replica 1-{slots} 127.0.0.1:1 disabled
"""
HOLD = """\
core.register_action("hold", {"http-req"}, function(txn)
    local deadline = core.now().sec + %d
    while txn.f:nbsrv("service") == 0 and txn:get_var("proc.holds") == 1 and core.now().sec < deadline do
        core.msleep(100)
    end
end)
"""

Address = tuple[str, int]


@dataclasses.dataclass
class Service:
    """The default stands for one that has ended."""
    job_id: int = 0
    addresses: set[Address] = dataclasses.field(default_factory=set)
    is_expected: bool = False  # Requests should wait for a replica.
    is_asleep: bool = False


def resolve(addresses: list[str]) -> set[Address]:
    resolved = set()
    for host, _, port in (address.rpartition(":") for address in addresses):
        try:
            resolved.add((str(socket.getaddrinfo(host.strip("[]"), None)[0][4][0]), int(port)))
        except socket.gaierror as error:
            print(f"service-proxy: cannot resolve {host}: {error}", file=sys.stderr)
    return resolved


def find_service(wanted: dict[str, str], *options: str) -> Service | None:
    """The service that has the WANTED members. None if that cannot be found out now."""
    try:
        listed = subprocess.run(["muster", "services", "--json", *options], stdout=subprocess.PIPE, check=True, timeout=ASK_SEC)
    except subprocess.SubprocessError:
        return None
    reply = json.loads(listed.stdout)
    if reply["stale"]:
        return None
    for found in reply["services"]:
        if all(str(found[key]) == value for key, value in wanted.items()):
            is_expected = found["condition"] != "Down" and found["maximum"] > 0
            return Service(found["job_id"], resolve(found["addresses"]), is_expected, is_expected and found["condition"] == "Idle")
    return Service()


def follow_service(word: str, last_id: int) -> Service | None:
    """A service keeps its name and ID when a coordinator becomes its owner."""
    if word.isdigit():
        return find_service({"job_id": word})
    own = find_service({"name": word}, f"--user={os.getuid()}")
    if own is None or own.job_id or not last_id:
        return own
    return find_service({"name": word, "job_id": str(last_id)})


def send(control: pathlib.Path, command: str) -> str:
    with socket.socket(socket.AF_UNIX) as connection:
        connection.settimeout(ASK_SEC)
        connection.connect(str(control))
        connection.sendall(command.encode() + b"\n")
        return connection.makefile().read()


def has_requests(control: pathlib.Path) -> bool:
    (backend,) = csv.DictReader(send(control, "show stat service 2 -1").strip().splitlines())
    return int(backend["scur"]) > 0


def update(control: pathlib.Path, slots: dict[Address, int], service: Service) -> None:
    """A server in maintenance gets no new requests, and finishes those that it has."""
    for address in service.addresses - slots.keys():
        slot = min(set(range(1, SLOTS + 1)) - set(slots.values()))
        unconfirmed = ("", slot)  # If the command fails, the next update clears this slot.
        slots[unconfirmed] = slot
        server = f"set server service/replica{slot}"
        send(control, f"{server} addr {address[0]} port {address[1]}; {server} state ready")
        slots[address] = slots.pop(unconfirmed)
    for address in slots.keys() - service.addresses:
        send(control, f"set server service/replica{slots[address]} state maint")
        del slots[address]
    send(control, f"experimental-mode on; set var proc.holds int({int(service.is_expected)})")
    if service.is_asleep and has_requests(control):
        with contextlib.suppress(subprocess.TimeoutExpired):
            subprocess.run(["muster", "services", str(service.job_id), "--wake"], check=False, timeout=ASK_SEC)


def serve(haproxy: str, word: str, listen: str, directory: pathlib.Path) -> int:
    control, configuration = directory / "control", directory / "haproxy.cfg"
    configuration.write_text(CONFIGURATION.format(directory=directory, listen=listen, slots=SLOTS))
    (directory / "hold.lua").write_text(HOLD % HOLD_SEC)
    slots: dict[Address, int] = {}
    service, lapse_time = Service(), 0.0
    with subprocess.Popen([haproxy, "-db", "-f", str(configuration)]) as proxy:
        try:
            while proxy.poll() is None:
                answer = follow_service(word, service.job_id)
                if answer is not None:
                    service, lapse_time = answer, time.monotonic() + LAPSE_SEC
                elif time.monotonic() > lapse_time:
                    service = Service(service.job_id)
                try:
                    if control.exists():
                        update(control, slots, service)
                except (OSError, ValueError) as error:
                    print(f"service-proxy: cannot update HAProxy, and tries again: {error}", file=sys.stderr)
                time.sleep(1)
        finally:
            proxy.terminate()
    return proxy.returncode


def main() -> int:
    haproxy = shutil.which("haproxy") or shutil.which("haproxy", path="/usr/sbin")
    if len(sys.argv) not in (2, 3) or sys.argv[1].startswith("-"):
        sys.exit(__doc__)
    if not haproxy:
        sys.exit("service-proxy: haproxy is missing; install Debian's package of that name")
    signal.signal(signal.SIGTERM, lambda number, frame: sys.exit(0))
    signal.signal(signal.SIGINT, lambda number, frame: sys.exit(0))
    with tempfile.TemporaryDirectory() as directory:
        return serve(haproxy, sys.argv[1], sys.argv[2] if len(sys.argv) > 2 else "127.0.0.1:8000", pathlib.Path(directory))


if __name__ == "__main__":
    sys.exit(main())
