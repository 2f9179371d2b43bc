"""TCP links of commands to controllers and nodes: secrecy and integrity."""
import os

from harness import USER, check, equal, local, test, wait_until
from relay import SubmitHost
from test_clusters import Follower
from test_munge import Munge, far

ECHO = ("srun", "--mem=16", "cat")


def munge_cluster(t, label="c", settings=None, **options):
    munge = Munge(t, os.path.join(t.dir, "munge-" + label))
    return t.cluster(label, controllers=1, gpus=0, settings={"AuthInfo": "socket=" + munge.socket, **(settings or {})}, **options)


def echo(child, line, copies=1):
    child.stdin.write(line + "\n")
    child.stdin.flush()
    equal([child.stdout.readline() for _ in range(copies)], [line + "\n"] * copies, "the tasks' answer")


def running_step(c):
    """The ID of the only step. That of an srun that has just exited can still be listed beside it."""
    def only_step():
        steps = c.run("squeue", "-s", "-h", "-o", "%i").ok().out.split()
        return len(steps) == 1 and steps[0]
    return wait_until("one running step", 30, only_step)


@test(sizes="ci full")
def test_links_are_encrypted(t):
    """No script, environment, input or output of any command is readable on the network."""
    c = munge_cluster(t)
    host = SubmitHost(t, c)
    env = {"SECRET": "marker-environment"}
    script = c.script("#!/bin/sh\necho marker-script $SECRET\n")
    job = int(host.run("sbatch", "--parsable", "-o", "out", "--mem=16", script, env=env).ok().out)
    c.wait_ended(job)
    equal(c.read("out"), "marker-script marker-environment\n", "the batch job's output")
    program = ("sh", "-c", "echo $SECRET; cat; echo marker-error >&2")
    for words, tasks in ((("srun", "--mem=16"), 1), (("srun", "-N2", "--mem=16", "--mpi=pmi2"), 2),
                         (("salloc", "-N2", "--mem=16", "srun"), 2),
                         (("srun", "-wn1", "--mem=16", *program, ":", "-wn2", "--mem=16"), 2)):
        done = host.run(*words, *program, stdin="marker-input\n", env=env).ok()
        equal(sorted(done.out.split()), ["marker-environment"] * tasks + ["marker-input"] * tasks, "the output of %s" % (words,))
        equal(done.err.count("marker-error"), tasks, "error lines of %s" % (words,))
        check("warning" not in done.err, "%s warned: %s", words, done.err)
    host.run("salloc", "--mem=16", "sbcast", c.script("marker-file\n", "file"), c.home + "/copy").ok()
    equal(c.read("copy"), "marker-file\n", "the file that sbcast sent")

    srun = host.start("srun", "-N2", "--mem=16", "--job-name=marker-name", "cat")
    echo(srun, "marker-first", 2)
    step = running_step(c)
    equal(host.run("sstat", "-nP", "-j", step, "-o", "NTasks").ok().out, "2\n", "sstat")
    sattach = host.start("sattach", step)
    equal([sattach.stdout.readline() for _ in range(2)], ["marker-first\n"] * 2, "the earlier output")
    echo(sattach, "marker-attached", 2)
    equal([srun.stdout.readline() for _ in range(2)], ["marker-attached\n"] * 2, "srun's copy of the output")
    for node in ("n1", "n2"):
        c.kill(node)
        c.start(node)
    echo(srun, "marker-after-restart", 2)
    equal((srun.communicate(), srun.returncode), (("", ""), 0), "srun after a restart of both agents")
    equal((sattach.stdout.read(), sattach.wait()), ("marker-after-restart\n" * 2, 0), "sattach after the restart")
    check(all(host.bytes_of(name) > 1000 for name in ("c1", "n1", "n2")), "the traffic did not pass through the relay")
    check(not host.saw("marker"), "a marker crossed the network in clear text")


def flip(data):
    return data[:-1] + bytes([data[-1] ^ 1])


def withdraw_offer(direction, data):
    """Alters the first frame, in which the agent offers encryption. That frame is not authenticated."""
    offer = bytes([0, 0, 0, 16, 15, 0, 0, 1])
    return flip(offer) + data[8:] if data.startswith(offer) else data


@test()
def test_altered_link_ends(t):
    """A frame that is altered, repeated or cut short is not delivered, and the step fails."""
    c = munge_cluster(t, nodes=1, settings={"InactiveLimit": "1"})
    host = SubmitHost(t, c)
    for name, change in (("altered", flip), ("repeated", lambda data: data + data), ("cut", lambda data: None)):
        for way in ("up", "down"):
            host.edit = None
            srun = host.start("srun", "--mem=16", "tee", name + way)
            echo(srun, "first")
            host.edit = lambda direction, data, way=way, change=change: change(data) if direction == way else data
            srun.stdin.write("second\n")
            srun.stdin.flush()
            what = "%s going %s" % (name, way)
            check(srun.wait(60) != 0, "srun succeeded with a frame %s", what)
            host.edit = None
            allowed = 1 if name == "repeated" else 0
            check(srun.stdout.read().count("second") <= allowed, "srun printed a frame %s", what)
            if way == "up":
                check(c.read(name + way).count("second") <= allowed, "the task read a frame %s", what)
            elif name != "cut":
                check("altered in transit" in srun.stderr.read(), "srun did not report a frame %s", what)
            wait_until("the end of the job", 60, lambda: not c.run("squeue", "-h").ok().out)

    host.edit = withdraw_offer
    equal(host.run(*ECHO, stdin="marker-input\n", env={"SECRET": "marker"}).ok().out, "marker-input\n", "the output")
    check(not host.saw("marker"), "srun fell back to clear text")


@test(sizes="ci full")
def test_encrypted_flow_control(t):
    """Input and output far beyond the credit window arrive whole at a reader that starts late."""
    c = munge_cluster(t, nodes=1)
    env = far(c, "far")
    expected = c.run("sh", "-c", "seq 600000 | cksum").ok().out
    equal(c.run("sh", "-c", "seq 600000 | srun --mem=16 cat | cksum", user=USER, env=env).ok().out, expected, "input through cat")
    late = ("srun --mem=16 sh -c 'seq 45000; touch written' | "
            "{ until [ -e written ]; do sleep 0.05; done; while read n; do echo $n; done | cksum; }")
    equal(c.run("sh", "-c", late, user=USER, env=env).ok().out, c.run("sh", "-c", "seq 45000 | cksum").ok().out, "output to a slow reader")


@test(build="plain")
def test_key_from_slurm_user(t):
    """The key is accepted from a controller that runs as SlurmUser, and from no other account."""
    c = munge_cluster(t, nodes=1, settings={"SlurmUser": "daemon"})
    keys = os.path.join(c.dir, "no-keys")
    c.run("squeue", user=USER, env=far(c, "same", MusterKeyDir=keys)).ok()
    c.run("squeue", user=USER, env=far(c, "other", MusterKeyDir=keys, SlurmUser="bin")).refused("not by root or SlurmUser bin")


def start_history_server(t, c):
    """Returns the environment of a client without a key. The server too has only TCP and MUNGE to reach the cluster."""
    changed = {"MusterFollower": "127.0.0.1:%d" % local.free_ports(1)[0], "MusterKeyDir": os.path.join(c.dir, "no-keys")}
    server = far(c, "history", MusterFollower=changed["MusterFollower"], MusterFollowerDir=os.path.join(c.dir, "history"),
                 MusterFollow=far(c, "followed", **changed)["SLURM_CONF"])
    Follower(t, server["SLURM_CONF"], c)
    return far(c, "reader", ClusterName="reader", **changed)


@test(sizes="ci full", build="plain")
def test_history_server_key(t):
    """A history server learns the key of the cluster that it follows, and gives its own to clients."""
    c = munge_cluster(t, nodes=1)
    c.sbatch("-H", "-J", "held", "--wrap", "true", user=USER)
    env = start_history_server(t, c)
    wait_until("the job", 30, lambda: "held" in c.run("sacct", "-S", "1970-01-01", "-M", c.c["name"], user=USER, env=env).out)


@test(sizes="ci full", build="plain")
def test_resend_after_restart(t):
    """A command whose reply is lost sends its request to the restarted controller, and gets the first answer."""
    c = munge_cluster(t, nodes=1, settings={"MessageTimeout": "60"})
    host = SubmitHost(t, c)

    def restart_instead_of_reply(direction, data):
        if direction == "up" or not c.states():
            return data
        host.edit_controller = None
        c.kill("c1")
        c.start("c1")
        return None
    host.edit_controller = restart_instead_of_reply
    job = int(host.run("sbatch", "--parsable", "-H", "--wrap", "true").ok().out)
    equal(list(c.states()), [job], "the jobs")
    check(not host.edit_controller, "no reply was lost")
