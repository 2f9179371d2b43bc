"""Commands from hosts without a controller: over TCP, proven by a munged of the test's own."""
import os
import re
import socket
import subprocess

from harness import USER, Skip, check, equal, local, test, wait_until


class Munge:
    """A munged with a key and a socket below WHERE. SECRET is its key, by default a new one. ENV is added to its environment."""

    def __init__(self, t, where, secret=None, env=None):
        self.secret = secret or os.urandom(128)
        self.where = where
        os.makedirs(where)
        os.chmod(where, 0o755)
        self.socket = os.path.join(where, "socket")
        key = os.path.join(where, "key")
        with open(key, "wb") as f:
            f.write(self.secret)
        os.chmod(key, 0o600)
        try:
            self.child = subprocess.Popen(["munged", "--foreground", "--force", "--key-file=" + key, "--socket=" + self.socket, "--pid-file=" + where + "/pid",
                                           "--seed-file=" + where + "/seed", "--log-file=" + where + "/log"], stdin=subprocess.DEVNULL,
                                          stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL, env={**os.environ, **(env or {})})
        except FileNotFoundError:
            raise Skip("this host has no munged")
        t.after.append(self.end)
        wait_until("munged", 30, lambda: os.path.exists(self.socket))

    def end(self):
        self.child.terminate()
        self.child.wait()


def far(c, name, **changed):
    """A host of users: the file without sockets of controllers, with CHANGED keys."""
    path = os.path.join(c.dir, name + ".conf")
    changed["MusterRunDir"] = os.path.join(c.dir, "nowhere")
    with open(os.path.join(c.dir, "muster.conf")) as f:
        lines = [line for line in f if line.split("=")[0] not in changed]
    with open(path, "w") as f:
        f.writelines(lines + ["%s=%s\n" % item for item in changed.items()])
    return {"SLURM_CONF": path}


@test(build="plain", seconds=120)
def test_munge(t):
    """The credential says who asks: jobs run as that user, operators are told apart, another realm's credential is worth nothing."""
    munge = Munge(t, os.path.join(t.dir, "munge"))
    other = Munge(t, os.path.join(t.dir, "other"))
    c = t.cluster(nodes=1, settings={"AuthInfo": "socket=" + munge.socket})
    env = far(c, "far")
    job = c.sbatch("-o", "who", "--wrap", "id -un", user=USER, env=env)
    held = c.sbatch("-H", "--wrap", "true", user="daemon", env=env)
    wait_until("the job's end", 30, lambda: "COMPLETED" in c.run("sacct", "-X", "-n", "-P", "-j", job, "-o", "State,User", user=USER, env=env).ok().out)
    equal(c.read("who"), USER + "\n", "the user of the job")
    check("|".join(("PENDING", "daemon")) in c.run("squeue", "-h", "-j", held, "-o", "%T|%u", env=env).ok().out, "the other job's user")
    c.run("scontrol", "release", held, user=USER, env=env).refused("Invalid user id")
    c.run("scontrol", "update", "nodename=n1", "state=drain", "reason=x", user=USER, env=env).refused("Invalid user id")
    c.run("scontrol", "update", "nodename=n1", "state=drain", "reason=x", env=env).ok()
    c.run("scontrol", "update", "nodename=n1", "state=resume", env=env).ok()
    done = c.run("srun", "--mem=16", "id", "-un", user=USER, env=env).ok()
    equal(done.out, USER + "\n", "srun's step")
    c.run("sbatch", "--wrap", "true", user=USER, env=far(c, "realm", AuthInfo="socket=" + other.socket)).refused("sbatch: error: ")
    c.run("sbatch", "--wrap", "true", user=USER, env=far(c, "none", AuthInfo="socket=" + t.dir + "/nosuch")).refused("is munged running on this host?")
    before = sorted(c.states())
    c.kill(c.leader())
    job = c.sbatch("-o", "/dev/null", "--mem", "16", "--wrap", "true", user=USER, env=env)
    equal(sorted(c.states()), before + [job], "jobs")
    c.wait_ended(job)
    c.run("scancel", held, user="daemon", env=env).ok()


@test(sizes="ci full", build="plain", seconds=60)
def test_key_discovery(t):
    """A host without cluster.pub learns the key through MUNGE; where it cannot, the error gives the remedy."""
    munge = Munge(t, os.path.join(t.dir, "munge"))
    other = Munge(t, os.path.join(t.dir, "other"))
    c = t.cluster(nodes=1, settings={"AuthInfo": "socket=" + munge.socket, "AuthAltTypes": "auth/jwt"})
    keys = os.path.join(c.dir, "no-keys")
    env = far(c, "keyless", MusterKeyDir=keys)
    job = c.sbatch("-H", "--wrap", "true", user=USER, env=env)
    equal(c.run("squeue", "-h", "-j", job, "-o", "%u", user=USER, env=env).ok().out, USER + "\n", "the job's user")
    c.run("squeue", user=USER, env=far(c, "realm", MusterKeyDir=keys, AuthInfo="socket=" + other.socket)).refused("run munged with the same key")
    token = c.run("scontrol", "token", user=USER).ok().out.strip().split("=", 1)[1]
    c.run("squeue", user=USER, env={**env, "SLURM_JWT": token}).refused("copy cluster.pub from a controller to " + keys)
    os.mkdir(keys, 0o700)
    c.run("squeue", user=USER, env=env).refused("chmod 755 '%s'" % keys)
    c.run("scancel", job).ok()


@test(build="plain", seconds=60)
def test_munge_ttl(t):
    """ttl= of AuthInfo is the lifetime of a command's credential; a bad value is reported."""
    munge = Munge(t, os.path.join(t.dir, "munge"))
    c = t.cluster(controllers=1, nodes=1, settings={"AuthInfo": "socket=" + munge.socket})
    path = os.path.join(t.dir, "relay")
    with socket.create_server(path, family=socket.AF_UNIX) as server, socket.socket(socket.AF_UNIX) as munged:
        env = far(c, "short", AuthInfo="socket=%s,ttl=17" % path)
        command = subprocess.Popen(["squeue"], env={**local.environment(c.c), **env})
        munged.connect(munge.socket)
        with server.accept()[0] as connection, munged.makefile("rb") as reply:
            munged.sendall(connection.recv(4096))
            credential = re.search(rb"MUNGE:[^:]+:", reply.read())
            command.kill()
            command.wait()
    equal(c.run("unmunge", "-S", munge.socket, "-k", "TTL", "-o", "/dev/null", stdin=credential[0].decode()).ok().out.split(),
          ["TTL:", "17"], "the credential's lifetime")
    done = c.run("musterd", "-t", "-f", far(c, "bad", AuthInfo="ttl=soon")["SLURM_CONF"])
    check("ttl=soon is not used as given" in done.out + done.err, "the checker said %r", done.out + done.err)


@test(sizes="ci full", prolog=False)
def test_job_outlives_munged(t):
    c = t.cluster(netns=True, controllers=1, gpus=0)
    c.kill("munge")
    job = c.sbatch("-N2", "-o", "out", "-e", "err", "--wrap", "srun echo ran", user=USER)
    wait_until("srun's complaint", 60, lambda: "MUNGE" in c.read("err", 60))
    c.start("munge")
    c.wait_ended(job)
    equal(c.read("out"), "ran\nran\n", "the job's output")
