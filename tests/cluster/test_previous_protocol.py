"""The protocol of 0.7.0, which has no TLS, during and after an upgrade. This file goes with log/previous/."""
import ctypes
import ctypes.util
import hashlib
import os
import socket
import struct
import subprocess

import inject
import wire
from harness import USER, check, equal, local, test, wait_until
from relay import SubmitHost
from test_encryption import ECHO, munge_cluster, withdraw_offer
from test_munge import Munge, far
from test_old_peers import CLIENT, refusal
from upgrades import previous_build, start_previous, upgrade

OTHER = "games"
VERSION, BODY, CREDENTIAL, SEALED, REPLY_KEY, BINDING = 1, 2, 3, 8, 9, 11
SEAL_BYTES, PREFIX_BYTES = 48, 32
DAY_SEC = 86400
ONLY_TLS = "accepts only TLS"


def start_with_munge(t, **options):
    """A cluster of the previous release, and the current build."""
    munge = Munge(t, os.path.join(t.dir, "munge-c"))
    return start_previous(t, gpus=0, settings={"AuthInfo": "socket=" + munge.socket, "AuthAltTypes": "auth/jwt"}, **options)


def start_upgraded(t):
    """The controller has this release. The agent has the previous one."""
    c, new = start_with_munge(t)
    upgrade(c, "c1", new)
    local.link_programs(new, c.dir)
    return c


def commands_of(t, build, name):
    """The environment that selects the commands of BUILD."""
    local.link_programs(build, os.path.join(t.dir, name))
    return {"PATH": os.path.join(t.dir, name, "bin") + ":" + os.environ["PATH"]}


def remote_users(c):
    """The environments of a user on another host: with cluster.pub, without it, and with a token."""
    token = c.run("scontrol", "token", "lifespan=%d" % (30 * DAY_SEC), user=USER).ok().out.strip().split("=", 1)[1]
    return far(c, "far"), far(c, "keyless", MusterKeyDir=os.path.join(c.dir, "no-keys")), {**far(c, "far"), "SLURM_JWT": token}


def intercept(c, *words, env=None):
    """The fields of the first envelope that a command of USER sends. It reaches no controller."""
    with socket.create_server(("127.0.0.1", 0)) as listener:
        lines = c.read(far(c, "intercepted")["SLURM_CONF"])
        port = local.describe(c.c, "c1")["port"]
        conf = c.script(lines.replace(str(port), str(listener.getsockname()[1])), "intercepted.conf")
        command = subprocess.Popen(words, user=USER, cwd=c.home, env={**local.environment(c.c), **(env or {}), "SLURM_CONF": conf})
        try:
            listener.settimeout(60)
            with listener.accept()[0] as link, link.makefile("rb") as stream:
                link.sendall(b"\0SP\0\0\x31\0\0")
                size, = struct.unpack(">8xQ", stream.read(16))
                return {number: values[0] for number, values in wire.fields(stream.read(size)[4:]).items()}
        finally:
            command.kill()
            command.wait()


def blake(data):
    return hashlib.blake2b(data, digest_size=32).digest()


def credential_of(c, user, envelope):
    """A MUNGE credential of USER for the mark that log/auth/envelope.proto defines."""
    content = envelope[SEALED] if SEALED in envelope else envelope[BODY]
    mark = blake(b"muster-request-1" + bytes([SEALED in envelope]) + bytes(4 + 8) + envelope.get(REPLY_KEY, bytes(32)) + blake(content))
    munged = os.path.join(c.test.dir, "munge-c", "socket")
    return subprocess.run(["munge", "--socket=" + munged], input=mark, user=user, check=True, stdout=subprocess.PIPE).stdout.strip()


def send(address, envelope):
    with wire.Peer(address, 60) as peer:
        return wire.fields(peer.greet().ask(b"".join(wire.field(number, value) for number, value in envelope.items() if value is not None)))


def owners(c):
    return c.run("squeue", "-h", "-o", "%u").ok().out.split()


def reply_text(address, envelope):
    return wire.one(wire.fields(send(address, envelope)[BODY][0]), 2, b"").decode()


def ask_in_clear(c, address, body):
    """The text of the reply to BODY, which is sent with a valid credential but without encryption."""
    envelope = {VERSION: 1, BODY: body}
    return reply_text(address, {**envelope, CREDENTIAL: credential_of(c, USER, envelope)})


def ask_unbound(c, address, body):
    """The same for a BODY that is encrypted, but has no binding key."""
    sodium = ctypes.CDLL(ctypes.util.find_library("sodium"))
    sodium.sodium_init()
    public, secret, cluster = (ctypes.create_string_buffer(32) for _ in range(3))
    sodium.crypto_box_keypair(public, secret)
    equal(sodium.crypto_sign_ed25519_pk_to_curve25519(cluster, bytes.fromhex(c.read("../keys/cluster.pub"))), 0, "the key's conversion")
    plain = blake(b"muster-seal-1" + bytes(4 + 8) + public.raw) + body
    sealed = ctypes.create_string_buffer(len(plain) + SEAL_BYTES)
    sodium.crypto_box_seal(sealed, plain, ctypes.c_ulonglong(len(plain)), cluster)
    envelope = {VERSION: 1, SEALED: sealed.raw, REPLY_KEY: public.raw}
    reply = send(address, {**envelope, CREDENTIAL: credential_of(c, USER, envelope)})[SEALED][0]
    opened = ctypes.create_string_buffer(len(reply) - SEAL_BYTES)
    equal(sodium.crypto_box_seal_open(opened, reply, ctypes.c_ulonglong(len(reply)), public, secret), 0, "the reply's decryption")
    return wire.one(wire.fields(opened.raw[PREFIX_BYTES:]), 2, b"").decode()


@test(sizes="ci full", build="plain", seconds=900, prolog=False)
def test_request_is_bound_to_its_credential(t):
    c = start_upgraded(t)
    address = ("127.0.0.1", local.describe(c.c, "c1")["port"])
    token = c.run("scontrol", "token", user=USER).ok().out.strip().split("=", 1)[1]
    old = commands_of(t, previous_build(), "old")
    for accepted, env in enumerate(({}, {"SLURM_JWT": token})):
        original = intercept(c, "sbatch", "-H", "--wrap", "true", env={**env, **old})
        for binding in (original.get(BINDING), None, bytes(32)):
            send(address, {**original, CREDENTIAL: credential_of(c, OTHER, original), BINDING: binding})
            send(c.socket("c1"), {**original, CREDENTIAL: None, BINDING: binding})
            equal(owners(c), [USER] * accepted, "owners of jobs after a request came with another's credential")
        send(address, original)
        equal(owners(c), [USER] * (accepted + 1), "owners of jobs after the original arrived")


@test(sizes="ci full", build="plain", seconds=900, prolog=False)
def test_unprotected_requests_are_refused(t):
    """The oldest releases send such requests, and are told to upgrade instead."""
    c = start_upgraded(t)
    address = ("127.0.0.1", local.describe(c.c, "c1")["port"])
    request = wire.field(wire.ASK_DIGEST, b"")
    for ask in (ask_in_clear, ask_unbound):
        equal(ask(c, address, request), "A request over the network must be encrypted, and bound to its credential", "the reply")
    for ask, version in ((ask_in_clear, "0.1.0"), (ask_unbound, "0.3.0")):
        text = ask(c, address, wire.field(CLIENT, "muster " + version) + request)
        equal(text, refusal("this host", version), "the reply to " + version)


@test(sizes="ci full", build="plain", seconds=900, prolog=False)
def test_previous_release_encrypts(t):
    """Its srun encrypts, and is told that it may not fall back to clear text."""
    c, new = start_with_munge(t)
    for name in ("c1", "n1"):
        upgrade(c, name, new)
    local.link_programs(new, c.dir)
    c.wait_registered()
    host = SubmitHost(t, c)
    env = {**commands_of(t, previous_build(), "old"), "SECRET": "marker"}
    equal(host.run(*ECHO, stdin="marker-input\n", env=env).ok().out, "marker-input\n", "the output")
    host.edit = withdraw_offer
    host.run(*ECHO, env=env).refused("cannot encrypt")
    check(not host.saw("marker"), "a marker crossed the network in clear text")


@test(sizes="ci full", build="plain", seconds=900, prolog=False)
def test_new_cluster_accepts_only_tls(t):
    c = munge_cluster(t, nodes=1, settings={"AuthAltTypes": "auth/jwt"})
    old = commands_of(t, previous_build(), "old")
    for env in remote_users(c):
        c.run("sbatch", "-H", "--wrap", "true", user=USER, env={**env, **old}).refused(ONLY_TLS, "upgrade Muster on this host")
    equal(owners(c), [], "owners of jobs")


@test(sizes="ci full", build="plain", seconds=900, prolog=False)
def test_hosts_upgraded_before_the_controller(t):
    c, new = start_with_munge(t)
    upgrade(c, "n1", new)
    commands = commands_of(t, new, "new")
    for env in remote_users(c):
        job = c.sbatch("--wrap", "true", user=USER, env={**env, **commands})
        equal(c.wait_ended(job)[job][0], "COMPLETED", "the job")


@test(sizes="ci full", build="plain", seconds=900, prolog=False)
def test_previous_protocol_ends_a_week_after_the_last_node(t):
    c, new = start_with_munge(t, nodes=2)
    old = commands_of(t, previous_build(), "old")
    users = [{**env, **old} for env in remote_users(c)]
    clock = inject.Clock(c, "c1")
    upgrade(c, "c1", new)
    upgrade(c, "n1", new)
    local.link_programs(new, c.dir)
    c.run("muster", "adopt").ok()

    def named():
        lines = c.run("muster", "doctor").out.splitlines()
        return " ".join(line for line in lines if "without TLS" in line)

    def let_days_pass(days):
        c.stop("c1")
        clock.set(clock.offset_sec + days * DAY_SEC)
        c.start("c1")
        wait_until("the new date", 60, lambda: c.run("muster", "controller", "confirm", "clock").code == 0)

    wait_until("doctor to name n2 alone", 60, lambda: "node n2" in named() and "node n1" not in named())
    for env in users:
        c.run("squeue", user=USER, env=env).ok()
    wait_until("doctor to name the commands' host", 60, lambda: "host 127.0.0.1" in named())
    c.stop("n2")
    let_days_pass(8)
    wait_until("doctor to name the node that is off", 60, lambda: "node n2 has not registered" in named())
    c.run("squeue", user=USER, env=users[0]).ok()
    local.describe(c.c, "n2")["build"] = new
    c.start("n2")
    c.wait_logged("c1", "All nodes use TLS")
    let_days_pass(6)
    c.run("squeue", user=USER, env=users[0]).ok()
    let_days_pass(2)
    for env in users:
        c.run("squeue", user=USER, env=env).refused(ONLY_TLS)
        c.run("squeue", user=USER, env={name: value for name, value in env.items() if name != "PATH"}).ok()
