#!/usr/bin/env python3
"""Runs HAProxy in front of a service, and gives it the addresses of the ready replicas once a second.

Usage: service-proxy.py SERVICE [ADDRESS:PORT]    The default is 127.0.0.1:8000.

SERVICE is a job ID, or the name of one of your services. The proxy needs no privileges. It drops the addresses when the service ends,
and after 30 seconds without a current list, because another job may have got such a port."""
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
CONFIGURATION = """\
global
    stats socket {control} mode 600 level admin
    maxconn 200
defaults
    mode http
    timeout connect 2s
    timeout client 1h
    timeout server 1h
    option http-server-close
    option http-buffer-request
    # A request that a replica has not begun to answer goes to another one.
    retries 3
    retry-on conn-failure empty-response
    option redispatch 1
listen service
    bind {listen}
    balance leastconn
    # A replica on a dead node stays in the list for a while, and would use up the retries.
    default-server check observe layer4 error-limit 1 on-error mark-down
    server-template replica 1-{slots} 127.0.0.1:1 disabled
"""


def ready_addresses(service: str) -> set[tuple[str, int]] | None:
    """Empty if there is no such service. None if that cannot be found out now."""
    key, owner = ("job_id", []) if service.isdigit() else ("name", [f"--user={os.getuid()}"])
    try:
        listed = subprocess.run(["muster", "services", "--json", *owner], stdout=subprocess.PIPE, check=True, timeout=ASK_SEC)
    except subprocess.SubprocessError:
        return None
    reply = json.loads(listed.stdout)
    if reply["stale"]:
        return None
    pairs = [address.rpartition(":") for found in reply["services"] if str(found[key]) == service for address in found["addresses"]]
    try:
        return {(str(socket.getaddrinfo(host.strip("[]"), None)[0][4][0]), int(port)) for host, _, port in pairs}
    except socket.gaierror as error:
        print(f"service-proxy: cannot resolve a node's address: {error}", file=sys.stderr)
        return None


def send(control: pathlib.Path, command: str) -> None:
    with socket.socket(socket.AF_UNIX) as connection:
        connection.connect(str(control))
        connection.sendall(command.encode() + b"\n")
        connection.makefile().read()


def update(control: pathlib.Path, slots: dict[tuple[str, int], int], ready: set[tuple[str, int]]) -> None:
    """A server in maintenance gets no new requests, and finishes those that it has."""
    for address in ready - slots.keys():
        slot = slots[address] = min(set(range(1, SLOTS + 1)) - set(slots.values()))
        server = f"set server service/replica{slot}"
        send(control, f"{server} addr {address[0]} port {address[1]}; {server} state ready")
    for address in slots.keys() - ready:
        send(control, f"set server service/replica{slots.pop(address)} state maint")


def serve(haproxy: str, service: str, listen: str, directory: pathlib.Path) -> int:
    control, configuration = directory / "control", directory / "haproxy.cfg"
    configuration.write_text(CONFIGURATION.format(control=control, listen=listen, slots=SLOTS))
    slots: dict[tuple[str, int], int] = {}
    ready: set[tuple[str, int]] = set()
    lapse_time = 0.0
    with subprocess.Popen([haproxy, "-db", "-f", str(configuration)]) as proxy:
        try:
            while proxy.poll() is None:
                answer = ready_addresses(service)
                if answer is not None:
                    ready, lapse_time = answer, time.monotonic() + LAPSE_SEC
                elif time.monotonic() > lapse_time:
                    ready = set()
                if control.exists():
                    update(control, slots, ready)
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
