"""A position at which every controller dies: they stay down and name it; the operator's word on a majority lets the cluster pass over it."""
import json
import os
import re
import subprocess

from harness import check, equal, local, test, wait_until
from test_history import add, promote, wipe
from test_kills import FAST

POISON = "poison-in-the-log"


def words_of(c, name):
    """What the controller said last of the position where it stays down: (position, chain), or None."""
    said = ""
    for end in (".log", ".err"):
        path = os.path.join(c.dir, "log", name + end)
        if os.path.exists(path):
            with open(path, errors="replace") as f:
                said += f.read()
    found = re.findall(r"musterd --void (\d+) --chain ([0-9a-f]+)", said)
    return found[-1] if found else None


def let_pass(c, name, pos, chain):
    return c.run("musterd", "-f", os.path.join(c.dir, "muster.conf"), "-n", name, "--void", pos, "--chain", chain)


def passed_over(c, directory):
    return json.loads(c.run("muster", "replay", directory, "--json").ok().out)["passed_over"]


@test(build="plain", seconds=240)
def test_void(t):
    c = t.cluster(settings=FAST, nodes=1)
    before = c.sbatch("-H", "--wrap", "true")
    for name in c.controllers():
        c.stop(name)
        c.c["controllers"][name]["build"] = os.path.join(os.environ["MUSTER_BUILD"], "tests", "cluster")
        c.c["controllers"][name]["env"] = {"MUSTER_FAULT": POISON, "MUSTER_SNAPSHOT_ENTRIES": "8"}
    for name in c.controllers():
        c.start(name)
    c.leader()
    let_pass(c, "c1", 5, "00").refused("did not crash twice")
    asked = c.run("sbatch", "-H", "-J", POISON, "--wrap", "true", timeout=60)
    check(asked.code != 0, "a job was given out that no controller could take: %r", asked.out)
    # The leader dies first, its successor next; whoever is left alone with it has nothing committed to die of.
    wait_until("a majority that stays down", 60, lambda: len([n for n in c.controllers() if words_of(c, n)]) >= 2)
    down = [n for n in c.controllers() if words_of(c, n)][:2]
    (last,) = set(c.controllers()) - set(down)
    equal(len({words_of(c, n) for n in down}), 1, "positions and chain values that they name")
    pos, chain = words_of(c, down[0])
    let_pass(c, down[0], int(pos) + 1, chain).refused("did not crash twice")
    let_pass(c, down[0], pos, "00" * 32).refused("does not match the chain hash")
    for name in down:
        check("will skip position " + pos in let_pass(c, name, pos, chain).ok().out, "the word is not confirmed")
    let_pass(c, down[0], pos, chain).refused("already")
    wait_until("the majority to lead", 60, lambda: c.leader(among=down))
    after = c.sbatch("-H", "--wrap", "true")
    check(before != after and {before, after} <= set(c.states()), "of the jobs %s are there", sorted(c.states()))
    # The last one dies of it now, too. With an empty disk it gets a State behind the position, and fills its history in.
    wait_until("%s to stay down" % last, 60, lambda: words_of(c, last))
    equal(words_of(c, last), (pos, chain), "what %s says" % last)
    for _ in range(40):  # until the log that the controllers hold for each other begins behind the position
        c.sbatch("-H", "--wrap", "true")
    c.kill(last)
    wipe(c, last)
    c.run("muster", "controller", "remove", last).ok()
    c.start(last)
    wait_until("the addition of " + last, 60, lambda: add(c, last), 0.5)
    wait_until("%s as a voter" % last, 60, lambda: promote(c, last), 0.5)
    wait_until("the history of " + last, 60, lambda: c.run("muster", "replay", os.path.join(c.dir, "state", last)).code == 0)
    c.check_history(*c.controllers())
    for name in c.controllers():
        equal(passed_over(c, os.path.join(c.dir, "state", name)), 1, "positions passed over in the archive of " + name)
    record = [line for line in c.run("muster", "log", "dump").ok().out.splitlines() if "voided" in line]
    check(any(pos in line for line in record), "the log has no record of it: %r", record)
    c.run("muster", "log", "verify").ok()
    # A copy passes over it as well.
    backup, elsewhere = os.path.join(c.dir, "backup"), os.path.join(c.dir, "elsewhere")
    c.run("muster", "backup", backup, timeout=60).ok()
    equal(passed_over(c, backup), 1, "positions passed over in the backup")
    c.run("muster", "restore", backup, elsewhere, "--name", "c1", timeout=60).ok()
    equal(passed_over(c, elsewhere), 1, "positions passed over in what was restored")


def restart_faulty(c, variable, *words):
    c.stop("c1")
    c.c["controllers"]["c1"].update(build=os.environ["MUSTER_BUILD"] + "/tests/cluster", env={variable: POISON}, words=list(words))
    c.start("c1")
    c.leader(60)


def check_job_runs(c, name):
    c.wait_ended(c.sbatch("-o", name, "--wrap", "echo ran"))
    equal(c.read(name), "ran\n", "the output of a new job")


def crash_loop(c, variable):
    """Submits an entry that the controller cannot get past. Returns the position and hash that it names."""
    earlier = words_of(c, "c1")
    restart_faulty(c, variable)
    client = subprocess.Popen(["sbatch", "-H", "-J", POISON, "--wrap", "true"], env=local.environment(c.c), cwd=c.home,
                              stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL)
    try:
        wait_until("the advice to skip a position", 60, lambda: words_of(c, "c1") != earlier)
    finally:
        client.kill()
        client.wait()
    c.stop("c1")
    return words_of(c, "c1")


@test(sizes="ci full", build="plain", prolog=False)
def test_void_projector_and_errors(t):
    c = t.cluster(controllers=1, nodes=1)
    for variable in ("MUSTER_FAULT_PROJECT", "MUSTER_FAULT_ERROR"):
        let_pass(c, "c1", *crash_loop(c, variable)).ok()
        c.start("c1")
        c.leader(60)
        check_job_runs(c, variable)
    equal(passed_over(c, c.dir + "/state/c1"), 2, "skipped positions")
    # The other way out: a corrected program applies the entry.
    crash_loop(c, "MUSTER_FAULT_PROJECT")
    del c.c["controllers"]["c1"]["build"]
    c.start("c1")
    c.leader(60)
    check_job_runs(c, "corrected")
    equal(c.run("squeue", "-h", "-t", "PD", "-o", "%j").ok().out.split(), [POISON], "the job in that entry")


@test(sizes="ci full", build="plain", prolog=False)
def test_scheduler_crash(t):
    c = t.cluster(controllers=1, nodes=1)
    restart_faulty(c, "MUSTER_FAULT_DECIDE")
    running = c.sbatch("--mem=100", "-o", "running", "--wrap", "until [ -e go ]; do sleep 0.2; done; echo survived")
    c.read("running", 60)
    poison = c.sbatch("-J", POISON, "--mem=100", "--begin=now+2", "--wrap", "true")
    wait_until("two crashes", 60, lambda: c.read("../log/c1.log").count("musterd --no-scheduling") >= 2)
    restart_faulty(c, "MUSTER_FAULT_DECIDE", "--no-scheduling")
    c.run("muster", "doctor").refused("scheduling is suspended")
    equal(c.states(poison)[poison][0], "PENDING", "the job that crashes the scheduler")
    c.run("scontrol", "hold", poison).ok()
    restart_faulty(c, "MUSTER_FAULT_DECIDE")
    c.script("", "go")
    check_job_runs(c, "after")
    c.wait_ended(running)
    equal(c.read("running"), "survived\n", "the output of the job that ran throughout")
    check("scheduling is suspended" not in c.run("muster", "doctor").out, "doctor still reports the suspension")
