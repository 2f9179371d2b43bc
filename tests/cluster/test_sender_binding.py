"""A sealed request works only with the credential that its maker sent with it."""
import hashlib
import os
import socket
import struct
import subprocess

import release_build
import wire
from harness import USER, Skip, equal, local, test, wait_until
from test_encryption import munge_cluster
from test_munge import far

OTHER = "games"
CREDENTIAL, SEALED, REPLY_KEY, BINDING = 3, 8, 9, 11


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


def credential_of(c, user, envelope):
    """A MUNGE credential of USER for the mark that log/auth/envelope.proto defines."""
    def blake(data):
        return hashlib.blake2b(data, digest_size=32).digest()
    mark = blake(b"muster-request-1\1" + bytes(4 + 8) + envelope[REPLY_KEY] + blake(envelope[SEALED]))
    munged = os.path.join(c.test.dir, "munge-c", "socket")
    return subprocess.run(["munge", "--socket=" + munged], input=mark, user=user, check=True, stdout=subprocess.PIPE).stdout.strip()


def send(address, envelope):
    with wire.Peer(address, 60) as peer:
        peer.greet().ask(b"".join(wire.field(number, value) for number, value in envelope.items() if value is not None))


def owners(c):
    return c.run("squeue", "-h", "-o", "%u").ok().out.split()


def old_commands(t, version):
    if not release_build.available():
        raise Skip("the released commit is not in the git history")
    directory = os.path.join(t.dir, version)
    os.makedirs(directory)
    local.link_programs(release_build.build(version), directory)
    return {"PATH": directory + "/bin:" + os.environ["PATH"]}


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
    c = munge_cluster(t, nodes=1, settings={"SlurmctldParameters": "require_bound_requests"})
    if c.run("unshare", "-r", "true", user=USER).code:
        raise Skip("this host has no unprivileged user namespaces")
    env = far(c, "far", MusterKeyDir=os.path.join(c.dir, "no-keys"))
    c.run("unshare", "-r", "sbatch", "-H", "--wrap", "true", user=USER, env=env).ok()
    equal(owners(c), [USER], "owners of jobs")


@test(sizes="ci full", build="plain", seconds=900, prolog=False)
def test_unbound_requests_of_releases(t):
    c = munge_cluster(t, nodes=1)
    remote = far(c, "far")
    releases = [old_commands(t, version) for version in ("0.1.0", "0.2.0", "0.3.0")]  # Later ones bind their requests.
    for old in releases:
        c.sbatch("-H", "--wrap", "true", user=USER, env={**old, **remote})
    with open(os.path.join(c.dir, "muster.conf"), "a") as conf:
        conf.write("SlurmctldParameters=require_bound_requests\n")
    c.run("scontrol", "reconfigure").ok()
    wait_until("the new setting", 30, lambda: c.run("squeue", user=USER, env={**releases[0], **remote}).code)
    for old in releases:
        c.run("sbatch", "-H", "--wrap", "true", user=USER, env={**old, **remote}).refused("require_bound_requests", "upgrade")
        c.run("squeue", user=USER, env=old).ok()
    unbound = intercept(c, "sbatch", "-H", "--wrap", "true", env=releases[-1])
    send(c.socket("c1"), {**unbound, CREDENTIAL: None})
    c.sbatch("-H", "--wrap", "true", user=USER, env=remote)
    equal(owners(c), [USER] * (len(releases) + 1), "owners of jobs")


@test(sizes="ci full", build="plain", seconds=900, prolog=False)
def test_released_controllers_take_bound_requests(t):
    if not release_build.available():
        raise Skip("the released commit is not in the git history")
    for version in release_build.COMMITS:
        c = munge_cluster(t, version, nodes=1, start=False)
        new_build, c.c["build"] = c.c["build"], release_build.build(version)
        local.up(c.c)
        directory = os.path.join(c.dir, "new")
        os.makedirs(directory)
        local.link_programs(new_build, directory)
        c.sbatch("-H", "--wrap", "true", user=USER, env={**far(c, "far"), "PATH": directory + "/bin:" + os.environ["PATH"]})
        equal(owners(c), [USER], "owners of jobs under " + version)
