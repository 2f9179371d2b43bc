"""Programs that are older than the previous release are refused, and no job ends for that."""
import os
import pathlib
import re
import subprocess
import time

import wire
from harness import USER, Cluster, Test, check, equal, local, test, wait_until
from upgrades import previous_build, upgrade

OLD = "0.6.0"
CLIENT, RELEASE = 2, 6000
TIMEOUT_SEC = 6
UNTIL_STOPPED = "echo started >>$0; until [ -e $0.stop ]; do sleep 0.1; done; exit 7"


def defined(name: str) -> str:
    header = pathlib.Path(__file__).resolve().parents[2] / "proto/schema/version.h"
    return re.search(r'#define %s "?([0-9.]+)' % name, header.read_text())[1]


def refusal(place: str, version: str = OLD) -> str:
    return "Muster %s is too old: this cluster serves %s and later; upgrade Muster on %s" % (version, defined("MU_PREVIOUS_VERSION"), place)


def old_build(t: Test) -> str:
    """The previous release, whose agent and commands call themselves OLD. They take a refusal as that release did."""
    previous, directory = previous_build(), pathlib.Path(t.dir, "old")
    directory.mkdir()
    for name in local.PROGRAMS:
        source = local.find_program(previous, name)
        if source:
            data = pathlib.Path(source).read_bytes()
            if name in ("muster", "muster-agent"):
                data = data.replace(b" %s\0" % defined("MU_PREVIOUS_VERSION").encode(), b" %s\0" % OLD.encode())
            (directory / name).write_bytes(data)
            (directory / name).chmod(0o755)
    return str(directory)


def start_old(t: Test, **settings: str) -> tuple[Cluster, str, dict[str, str]]:
    """Returns a cluster of old programs, the current build, and the environment that keeps the old commands."""
    c = t.cluster(start=False, controllers=1, nodes=2, gpus=0, settings={"SlurmdTimeout": str(TIMEOUT_SEC), **settings})
    new, c.c["build"] = c.c["build"], old_build(t)
    local.up(c.c, None, 120)
    local.link_programs(c.c["build"], t.dir)
    return c, new, {"PATH": t.dir + "/bin:" + os.environ["PATH"]}


def upgrade_controller(c: Cluster, build: str) -> None:
    local.link_programs(build, c.dir)
    upgrade(c, "c1", build)


def reasons(c: Cluster) -> dict[str, str]:
    return dict(line.split("|") for line in c.run("sinfo", "-R", "-h", "-N", "-o", "%N|%E").ok().out.splitlines())


@test(prolog=False)
def test_release_of_a_request(t: Test) -> None:
    """The typed field decides, and without it the version in the sender's name."""
    c = t.cluster(controllers=1, nodes=1)
    previous, level = defined("MU_PREVIOUS_VERSION"), int(defined("MU_PREVIOUS_LEVEL"))
    for client, release, text in (("squeue 0.1.0", None, refusal("this host", "0.1.0")),
                                  ("muster-follower 0.6.0", None, refusal("this host")),
                                  ("muster-web 0.6.0\x1b[2J", None, refusal("this host")),
                                  ("squeue " + previous, None, ""),
                                  ("squeue 0.10.0", None, ""),
                                  ("a portal", None, ""),
                                  (None, None, ""),
                                  ("squeue 0.1.0", level, ""),
                                  ("squeue 0.6.0", level - 1, refusal("this host")),
                                  (None, 0, refusal("this host", "of feature version 0"))):
        sender = b"".join(wire.field(number, value) for number, value in ((CLIENT, client), (RELEASE, release)) if value is not None)
        reply = wire.request(c.socket("c1"), sender + wire.field(wire.ASK_DIGEST, b""))
        seen = (wire.one(reply, 2, b"").decode(), wire.ASK_DIGEST in reply)
        equal(seen, (text, not text), "the reply to %r of release %s" % (client, release))


@test(sizes="ci full", build="plain", seconds=900, prolog=False)
def test_refusal_ends_no_job(t: Test) -> None:
    """Jobs of refused agents, srun and salloc outlast SlurmdTimeout, run once, and keep their results."""
    c, new, old = start_old(t, ReturnToService="0")
    script = c.script("#!/bin/sh\nexec sh -c '%s' $1\n" % UNTIL_STOPPED)
    for name, node in (("early", "n1"), ("late", "n2")):
        c.sbatch("-J", name, "-w", node, "--mem=16", script, name, user=USER)
    holders = [subprocess.Popen([command, "-J", command, "-w", node, "--mem=16", script, command], user=USER, cwd=c.home,
                                env={**local.environment(c.c), **old}, stdin=subprocess.DEVNULL)
               for command, node in (("srun", "n1"), ("salloc", "n2"))]
    t.after.extend(holder.kill for holder in holders)
    names = ("early", "late", "srun", "salloc")
    for name in names:
        c.wait_text(name, "started")

    upgrade_controller(c, new)
    for words in (("squeue",), ("sbatch", "--wrap", "true"), ("srun", "true"), ("scancel", "1"), ("sacct",)):
        c.run(*words, user=USER, env=old).refused(refusal("this host"))
    check("is UP" in c.run("scontrol", "ping", user=USER, env=old).ok().out, "the old scontrol ping misses the controller")
    wait_until("the reasons", 30, lambda: reasons(c) == dict.fromkeys(("n1", "n2"), refusal("the node")))
    c.wait_logged("n1", refusal("this host"))
    c.run("scontrol", "update", "nodename=n1", "state=resume").refused("is invalid")
    waiting = c.sbatch("-J", "new", "--mem=16", "--wrap", "true", user=USER)
    c.script("", "early.stop")
    for name in ("c1", "n2"):
        c.stop(name)
        c.start(name)
    time.sleep(3 * TIMEOUT_SEC)
    equal({name: state for state, _, name in c.states().values()}, {**dict.fromkeys(names, "RUNNING"), "new": "PENDING"}, "the jobs")
    equal([holder.poll() for holder in holders], [None, None], "the exit codes of srun and salloc")
    equal(reasons(c), dict.fromkeys(("n1", "n2"), refusal("the node")), "the reasons after SlurmdTimeout")

    for node in ("n1", "n2"):
        upgrade(c, node, new)
    c.wait_ended(waiting)
    wait_until("the return of the nodes", 30, lambda: not reasons(c))
    for name in names:
        c.script("", name + ".stop")
    equal([holder.wait(60) for holder in holders], [7, 7], "the exit codes of srun and salloc")
    equal({name: (state, code) for state, code, name in c.wait_ended().values()},
          {**dict.fromkeys(names, ("FAILED", "7:0")), "new": ("COMPLETED", "0:0")}, "the results")
    equal([c.read(name) for name in names], ["started\n"] * len(names), "the starts of the jobs")
    c.check_history()


@test(sizes="ci full", build="plain", seconds=900, prolog=False)
def test_refused_nodes_out_of_service(t: Test) -> None:
    """An operator's drain outlasts the refusal. A node that was down shows the refusal, and follows ReturnToService."""
    c, new, _ = start_old(t, ReturnToService="1")
    c.run("scontrol", "update", "nodename=n1", "state=drain", "reason=new disk").ok()
    c.stop("n2")
    wait_until("the time-out of n2", 60, lambda: reasons(c).get("n2") == "Not responding")
    upgrade_controller(c, new)
    c.start("n2")
    wait_until("the reason of n2", 30, lambda: refusal("the node") in reasons(c)["n2"])
    c.wait_logged("c1", "The agent of node n1")
    wait_until("an invalid n1", 30, lambda: "INVALID_REG" in c.run("scontrol", "show", "node", "n1").ok().out)
    for node in ("n1", "n2"):
        upgrade(c, node, new)
    wait_until("the return of n2", 30, lambda: reasons(c) == {"n1": "new disk"})
    wait_until("the resume of n1", 30, lambda: c.run("scontrol", "update", "nodename=n1", "state=resume").code == 0)
    check(c.run("srun", "-N2", "--mem=16", "true", user=USER).code == 0, "the upgraded nodes run no job")


@test(sizes="ci full", build="plain", seconds=900, prolog=False)
def test_refused_node_still_times_out(t: Test) -> None:
    """Only an agent that keeps asking keeps its node's jobs."""
    c, new, _ = start_old(t)
    job = c.sbatch("-w", "n1", "--no-requeue", "--mem=16", "--wrap", "touch started; sleep 600", user=USER)
    c.read("started")
    upgrade_controller(c, new)
    wait_until("the reason", 30, lambda: reasons(c).get("n1") == refusal("the node"))
    c.stop("n1")
    wait_until("the loss of the job", 60, lambda: c.states(job)[job][0] == "NODE_FAIL")
    upgrade(c, "n1", new)
    c.wait_registered("n1")
    c.run("scontrol", "update", "nodename=n1", "state=resume").ok()  # Any invalid node that times out stays drained.
    wait_until("the return of n1", 60, lambda: "n1" in local.idle_nodes(c.c))
