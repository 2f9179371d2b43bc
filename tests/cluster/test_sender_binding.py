"""A sealed request works only with the credential that its maker sent with it."""
import ctypes
import ctypes.util
import hashlib
import os
import socket
import struct
import subprocess

import wire
from harness import USER, Skip, equal, local, test
from test_encryption import munge_cluster
from test_munge import far
from test_old_peers import CLIENT, refusal

OTHER = "games"
VERSION, BODY, CREDENTIAL, SEALED, REPLY_KEY, BINDING = 1, 2, 3, 8, 9, 11
SEAL_BYTES, PREFIX_BYTES = 48, 32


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


def ask_unbound(c, address, body, with_credential=True):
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
    reply = send(address, {**envelope, CREDENTIAL: credential_of(c, USER, envelope) if with_credential else None})[SEALED][0]
    opened = ctypes.create_string_buffer(len(reply) - SEAL_BYTES)
    equal(sodium.crypto_box_seal_open(opened, reply, ctypes.c_ulonglong(len(reply)), public, secret), 0, "the reply's decryption")
    return wire.one(wire.fields(opened.raw[PREFIX_BYTES:]), 2, b"").decode()


@test(build="plain", prolog=False)
def test_request_is_bound_to_its_credential(t):
    c = munge_cluster(t, nodes=1, settings={"AuthAltTypes": "auth/jwt"})
    address = ("127.0.0.1", local.describe(c.c, "c1")["port"])
    token = c.run("scontrol", "token", user=USER).ok().out.strip().split("=", 1)[1]
    for accepted, env in enumerate(({}, {"SLURM_JWT": token})):
        original = intercept(c, "sbatch", "-H", "--wrap", "true", env=env)
        for binding in (original.get(BINDING), None, bytes(32)):
            send(address, {**original, CREDENTIAL: credential_of(c, OTHER, original), BINDING: binding})
            send(c.socket("c1"), {**original, CREDENTIAL: None, BINDING: binding})
            equal(owners(c), [USER] * accepted, "owners of jobs after a request came with another's credential")
        send(address, original)
        equal(owners(c), [USER] * (accepted + 1), "owners of jobs after the original arrived")


@test(sizes="ci full", build="plain", prolog=False)
def test_binding_in_a_user_namespace(t):
    """The command sees uid 0, as in a rootless container, while munged sees the real one."""
    c = munge_cluster(t, nodes=1)
    if c.run("unshare", "-r", "true", user=USER).code:
        raise Skip("this host has no unprivileged user namespaces")
    env = far(c, "far", MusterKeyDir=os.path.join(c.dir, "no-keys"))
    c.run("unshare", "-r", "sbatch", "-H", "--wrap", "true", user=USER, env=env).ok()
    equal(owners(c), [USER], "owners of jobs")


@test(build="plain", prolog=False)
def test_unprotected_requests_are_refused(t):
    """The oldest releases send such requests, and are told to upgrade instead."""
    c = munge_cluster(t, nodes=1)
    address = ("127.0.0.1", local.describe(c.c, "c1")["port"])
    request = wire.field(wire.ASK_DIGEST, b"")
    unbound = "A request over the network must be bound to its credential"
    equal(ask_in_clear(c, address, request), "A request over the network must be encrypted", "the reply to clear text")
    equal(ask_unbound(c, address, request), unbound, "the reply to an unbound request")
    equal(ask_unbound(c, c.socket("c1"), request, False), unbound, "the reply to one that is passed to the Unix socket")
    for ask, version in ((ask_in_clear, "0.1.0"), (ask_unbound, "0.3.0")):
        text = ask(c, address, wire.field(CLIENT, "muster " + version) + request)
        equal(text, refusal("this host", version), "the reply to " + version)
