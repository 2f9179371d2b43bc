"""TLS between commands, agents and controllers, seen from outside."""
import contextlib
import os
import socket
import time

import wire
from harness import USER, Skip, check, equal, local, test, wait_until
from relay import SubmitHost
from test_encryption import munge_cluster
from test_munge import far
from test_rights import CONFIG, QUERY, submission
from tls_peer import CHANNEL, NODE, TOKEN, Refused, TlsPeer

QUESTION = wire.field(QUERY, wire.field(1, CONFIG))


def address_of(c, port="port"):
    return "127.0.0.1", local.describe(c.c, "c1")[port]


def key_path(c, name):
    return os.path.join(c.dir, "keys", name)


def refusal(reply):
    """Empty if the request has succeeded."""
    return wire.one(reply, 2, b"?").decode() if wire.one(reply, 1) else ""


def handshake_failure(*arguments, **options):
    """In TLS 1.3 a client can finish before the server has judged its key."""
    try:
        with TlsPeer(*arguments, **options) as peer:
            check(peer.socket.recv(1) == b"", "the server has sent data")
            return "closed"
    except Refused as refused:
        return str(refused)


def owners(c):
    return c.run("squeue", "-h", "-o", "%u").ok().out.split()


@test(build="plain", prolog=False)
def test_standard_client_shakes_hands(t):
    c = t.cluster(controllers=1, nodes=1)
    with TlsPeer(address_of(c)) as peer:
        check("Description: (TLS1.3-" in peer.log and "Certificate type: Raw Public Key" in peer.log, "gnutls-cli reports: %s", peer.log)
        equal(peer.server_key().hex(), c.read("../keys/cluster.pub").strip(), "the server's key")
        check("needs one credential" in refusal(peer.greet().request(QUESTION)), "a request without a credential was served")
    check("alert" in handshake_failure(address_of(c), version="1.2").lower(), "TLS 1.2 was not refused by an alert")
    with wire.Peer(address_of(c)) as plain:
        reply = wire.fields(wire.one(wire.fields(plain.greet().ask(wire.envelope(QUESTION))), 2, b""))
    check("accepts only TLS" in refusal(reply) and "upgrade Muster" in refusal(reply), "the reply to a plain client: %s", reply)


@test(build="plain", prolog=False)
def test_node_key_acts_only_for_its_node(t):
    c = t.cluster(controllers=1, nodes=2)
    with TlsPeer(address_of(c), key_path(c, "node.n1.secret")) as peer:
        peer.greet()
        equal(refusal(peer.request(QUESTION, wire.field(NODE, "n1"))), "", "the refusal of its own node")
        for node, text in (("n2", "does not match node n2's enrolled key"), ("n9", "node n9 is not enrolled")):
            check(text in refusal(peer.request(QUESTION, wire.field(NODE, node))), "the key of n1 has acted for %s", node)
        c.kill("n1")
        c.run("muster", "node", "remove", "n1").ok()
        check("not enrolled" in refusal(peer.request(QUESTION, wire.field(NODE, "n1"))), "a removed key still works")
    with TlsPeer(address_of(c)) as peer:
        check("does not match" in refusal(peer.greet().request(QUESTION, wire.field(NODE, "n2"))), "no key was needed")


@test(build="plain", prolog=False)
def test_removed_key_gets_no_job(t):
    """The agent's request for orders is already waiting when the key goes."""
    c = t.cluster(controllers=1, nodes=1, settings={"MusterNodeEnrollment": "manual", "MusterHeartbeat": "30"})
    c.wait_ended(c.sbatch("--wrap", "true"))
    c.run("muster", "node", "remove", "n1").ok()
    c.sbatch("-o", "out", "--wrap", "true")
    c.wait_logged("n1", "Not enrolled")
    time.sleep(1)  # Nothing shows that a launch will not come.
    check(not os.path.exists(os.path.join(c.home, "out")), "the node has got the job")


@test(build="plain", prolog=False)
def test_credential_is_worthless_on_another_connection(t):
    c = munge_cluster(t, nodes=1, settings={"AuthAltTypes": "auth/jwt"})
    token = c.run("scontrol", "token", user=USER).ok().out.strip().split("=", 1)[1]
    job = submission(b"#!/bin/sh\n")
    with TlsPeer(address_of(c)) as own, TlsPeer(address_of(c)) as other:
        own.greet()
        other.greet()
        credentials = (own.munge_credential(os.path.join(t.dir, "munge-c", "socket"), USER),
                       wire.field(TOKEN, token) + wire.field(CHANNEL, own.binding))
        for accepted, credential in enumerate(credentials):
            check("another connection" in refusal(other.request(job, credential)), "credential %d works elsewhere", accepted)
            with wire.Peer(c.socket("c1")) as local_peer:
                local_peer.greet().ask(wire.envelope(job) + credential)
            equal(owners(c), [USER] * accepted, "owners of jobs after the credential came on other connections")
            equal(refusal(own.request(job, credential)), "", "the refusal on its own connection")
            equal(owners(c), [USER] * (accepted + 1), "owners of jobs")


@test(sizes="ci full", build="plain", prolog=False)
def test_recorded_traffic_changes_nothing(t):
    """The commands' traffic holds no script, environment or token, and playing it again neither submits nor cancels."""
    c = munge_cluster(t, nodes=1, settings={"AuthAltTypes": "auth/jwt"})
    host = SubmitHost(t, c)
    token = c.run("scontrol", "token", user=USER).ok().out.strip().split("=", 1)[1]
    with_token = {**far(c, "token"), "SLURM_JWT": token}
    jobs = [int(host.run("sbatch", "--parsable", "-H", "--wrap", "echo marker-script", env={**env, "SECRET": "marker"}).ok().out)
            for env in ({}, with_token)]
    host.run("scontrol", "update", "jobid=%d" % jobs[0], "comment=recorded", env=with_token).ok()
    c.run("scontrol", "update", "jobid=%d" % jobs[0], "comment=later").ok()
    for secret in ("marker", "MUNGE:", *token.split(".")):
        check(not host.saw(secret), "%s crossed the network in clear text", secret)
    recordings = [bytes(seen) for name, seen in host.streams if name == "c1"]
    check(len(recordings) >= 6 and all(seen[0] == 0x16 for seen in recordings), "the traffic did not pass through the relay in TLS")
    for recording in recordings:
        with socket.create_connection(address_of(c), 60) as connection, contextlib.suppress(ConnectionError):
            connection.sendall(recording)
            while connection.recv(1 << 16):
                pass
    equal(c.run("squeue", "-h", "-S", "i", "-o", "%i %k").ok().out.split(), [str(jobs[0]), "later", str(jobs[1]), "(null)"], "the queue")


@test(build="plain", prolog=False)
def test_wrong_key_and_missing_library(t):
    c = munge_cluster(t, nodes=1)
    other = os.path.join(c.dir, "other-keys")
    os.mkdir(other, 0o755)
    with open(os.path.join(other, "cluster.pub"), "w") as f:
        f.write(c.read("../keys/node.n1.pub"))
    c.run("squeue", user=USER, env=far(c, "wrong", MusterKeyDir=other)).refused("does not have this cluster's key", "cluster.pub")

    with open(os.path.join(other, "libgnutls.so.30"), "w") as f:
        f.write("not a library")
    c.run("squeue", user=USER, env={**far(c, "far"), "LD_LIBRARY_PATH": other}).refused("need GnuTLS", "install the package")
    c.run("squeue", user=USER, env={"LD_LIBRARY_PATH": other}).ok()


@test(sizes="ci full", build="plain", prolog=False)
def test_unfinished_handshakes_delay_nobody(t):
    """They are cut after 10 s, and commands and agents get through meanwhile."""
    c = munge_cluster(t, nodes=1)
    with contextlib.ExitStack() as stack:
        held = [stack.enter_context(socket.create_connection(address_of(c), 60)) for _ in range(300)]
        for connection in held[::2]:
            connection.sendall(b"\x16\x03\x01\x02\x00\x01\x00")
        c.kill("n1")
        c.start("n1")
        job = c.sbatch("--wrap", "true", user=USER, env=far(c, "far"))
        equal(c.wait_ended(job)[job][0], "COMPLETED", "the job")

        def is_cut(connection):
            with contextlib.suppress(BlockingIOError):
                return connection.recv(1) == b""
        for connection in held:
            connection.setblocking(False)
        wait_until("the end of the unfinished handshakes", 60, lambda: all(map(is_cut, held)))


@test(sizes="ci full", build="plain", prolog=False)
def test_binding_in_a_user_namespace(t):
    """The command sees uid 0, as in a rootless container, while munged sees the real one."""
    c = munge_cluster(t, nodes=1)
    if c.run("unshare", "-r", "true", user=USER).code:
        raise Skip("this host has no unprivileged user namespaces")
    env = far(c, "far", MusterKeyDir=os.path.join(c.dir, "no-keys"))
    c.run("unshare", "-r", "sbatch", "-H", "--wrap", "true", user=USER, env=env).ok()
    equal(owners(c), [USER], "owners of jobs")
