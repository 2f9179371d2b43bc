"""A run has one end, which the record, the bill, fair share and budgets all use. Only members are billed to an account."""
import json
import os
import signal
import subprocess
import time

import inject
from harness import USER, check, equal, local, test, wait_until
from outcomes import bills
from test_blame import cluster, lines, runs, wait_gone
from test_known_results import start_client, submit
from test_node_faults import cluster_with_small_spool

# task NAME notes when it begins and ends. It runs until "go" exists, or for LINGER seconds after SIGTERM.
TASK = """#!/bin/sh
name=$1.$SLURMD_NODENAME
finish() { date +%s >$name.tmp; mv $name.tmp $name.ended; exit 0; }
trap '[ $SLURMD_NODENAME = n1 ] || sleep ${LINGER:-0}; finish' TERM
echo $$ >$name.began
until [ -e go ]; do sleep 0.2; done
finish
"""
OUTAGE_SEC = 12


def manage(c, *commands, user=None):
    for command in commands:
        c.run("sacctmgr", "-i", *command.split(), user=user).ok()


def ends(c, name):
    """Of the job and each of its steps."""
    return [int(end) for end, in bills.rows(c, "sacct", "-nP", "--name", name, "-S", "now-1hour", "-o", "End")]


def check_end(c, name, last_task_sec):
    for end in ends(c, name):
        check(-1 <= end - last_task_sec <= bills.LATE_SEC, "%s: an End is %d s after the last task", name, end - last_task_sec)


def check_totals(c):
    equal(list(bills.check_totals(bills.read_runs(c), bills.read_totals(c))), [], "the differences between the bills")


def wait_all_ended(c):
    wait_until("an empty queue", 90, lambda: not lines(c, "squeue", "-h"), 0.3)


def billed_cluster(t, **settings):
    c = cluster(t, **bills.SETTINGS, **settings)
    bills.set_up(c)
    c.script(TASK, "task")
    return c


@test(sizes="ci full", prolog=False)
def test_ends_without_controller(t):
    """The time until a controller returns is not billed."""
    c = billed_cluster(t)
    start_client(c, "alone", "srun", "-wn1", "./task", "alone")
    start_client(c, "wide", "srun", "-N2", "./task", "wide")
    start_client(c, "held", "salloc", "-wn1", "srun", "./task", "held")
    start_client(c, "unattended", "srun", "-wn2", "./task", "unattended")
    submit(c, "batch", "srun ./task batch", "-wn1")
    last = {"alone": "n1", "wide": "n1", "held": "n1", "unattended": "n2", "batch": "n1"}
    for marker in [*map(".".join, last.items()), "wide.n2"]:
        c.read(marker + ".began", 60)
    controller = c.controllers()[0]
    c.stop(controller)
    c.stop("n2")
    c.script("", "go")
    ended = {name: int(c.read("%s.%s.ended" % (name, node), 60)) for name, node in last.items()}
    time.sleep(OUTAGE_SEC)
    c.start("n2")
    c.start(controller)
    c.wait_registered()
    wait_all_ended(c)
    equal([c.read(name + ".code", 60) for name in last if name != "batch"], ["0\n"] * 4, "the exit codes of srun and salloc")
    for name, sec in ended.items():
        check_end(c, name, sec)
    check_totals(c)
    c.check_history()


def start_unread(c, name, *options):
    """An srun whose output nobody reads."""
    words = ["srun", "-J", name, "--mem=50", *options, "sh", "-c", "echo >%s.$SLURMD_NODENAME.began; exec yes" % name]
    return subprocess.Popen(words, env=local.environment(c.c), cwd=c.home, stdin=subprocess.DEVNULL, stdout=subprocess.PIPE,
                            stderr=subprocess.DEVNULL)


def is_writing_to_full_pipe(process):
    with open("/proc/%d/wchan" % process.pid) as where:
        return "pipe" in where.read()


@test(sizes="ci full", prolog=False)
def test_ends_with_unread_output(t):
    """The agent has to kill the step daemons, long after their tasks."""
    c = billed_cluster(t, UnkillableStepTimeout=OUTAGE_SEC)
    sruns = {"one": start_unread(c, "one", "-wn1"), "two": start_unread(c, "two", "-N2")}
    try:
        for marker in "one.n1", "two.n1", "two.n2":
            c.read(marker + ".began", 60)
        wait_until("the full pipes", 60, lambda: all(map(is_writing_to_full_pipe, sruns.values())))
        c.run("scancel", "--user", "root").ok()
        cancelled = int(time.time())
        wait_all_ended(c)
    finally:
        for process in sruns.values():
            process.kill()
            process.communicate()
    c.wait_logged("n1", "did not end within UnkillableStepTimeout")
    for name in sruns:
        check(max(ends(c, name)) <= cancelled + bills.LATE_SEC, "%s ends at %s, and scancel at %d", name, ends(c, name), cancelled)
    check_totals(c)


@test(sizes="ci full", prolog=False)
def test_ends_of_slow_tasks(t):
    """Tasks on the second node take some seconds to stop, after scancel and after the death of srun."""
    c = billed_cluster(t, KillWait=60)
    cancelled = submit(c, "cancelled", "LINGER=4 srun ./task cancelled", "-N2")
    killed = submit(c, "killed", "LINGER=4 srun ./task killed & echo $! >srun.pid; until [ -e go ]; do sleep 0.2; done", "-N2")
    for marker in "cancelled.n1", "cancelled.n2", "killed.n1", "killed.n2":
        c.read(marker + ".began", 60)
    c.run("scancel", cancelled).ok()
    os.kill(int(c.read("srun.pid")), signal.SIGKILL)
    last_task = int(c.read("killed.n2.ended", 60))

    def step_end():
        end = bills.rows(c, "sacct", "-nP", "-j", "%d.0" % killed, "-o", "End")[-1][0]
        return int(end) if end.isdigit() else 0
    wait_until("the step's end with its last task, while the job runs", 30, lambda: step_end() >= last_task, 0.5)
    last_task = int(c.read("cancelled.n2.ended", 60))
    c.script("", "go")
    wait_all_ended(c)
    check(ends(c, "cancelled")[0] >= last_task, "the cancelled job ends before its last task")
    check_totals(c)
    c.check_history()


@test(sizes="ci full", prolog=False)
def test_step_waits_for_spool(t):
    c, spool = cluster_with_small_spool(t)
    script = "echo >began; until [ -e go ]; do sleep 0.2; done; srun echo ran"
    job = submit(c, "waits", script)
    c.read("began", 60)
    with inject.full(spool):
        c.script("", "go")
        c.wait_text("waits.out", "a step waits for room in the spool directory")
    wait_gone(c, job)
    equal(runs(c, job), ["COMPLETED|"], "the runs")
    equal(c.read("waits.out").splitlines()[-1], "ran", "the step's output")


def budgets(c, user=USER):
    listed = json.loads(c.run("muster", "budget", "--json", user=user).ok().out)["budgets"]
    return [(b["account"] or "QOS " + b["qos"], b["tres"], b["limit_minutes"], b["overridden_by"]) for b in listed]


@test(prolog=False)
def test_budgets_of_qos(t):
    c = cluster(t, nodes=1, AccountingStorageEnforce="limits,qos", **bills.SETTINGS)
    manage(c, "add qos small GrpTRESMins=cpu=1 UsageFactor=60", "add qos foreign GrpTRESMins=cpu=5", "add qos shared GrpWall=120",
           "add account lab GrpTRESMins=cpu=6000,mem=9000000 QOS=small", "add user %s account=lab" % USER)
    memory, small = ("lab", "mem", 9000000, []), ("QOS small", "cpu", 1, [])
    equal(budgets(c), [memory, small], "the budgets if the only QOS overrides one")
    manage(c, "modify account lab set QOS+=normal DefaultQOS=normal")
    c.run("scontrol", "update", "PartitionName=debug", "QOS=shared").ok()
    equal(sorted(budgets(c)), [("QOS shared", "wall", 120, []), small, ("lab", "cpu", 6000, ["small"]), memory],
          "the budgets with a second QOS, and that of a partition")
    manage(c, "add user only-in-accounting account=lab")
    check("6000" in c.run("muster", "budget", "--json", "--user", "only-in-accounting").ok().out, "no budget without a login")
    check("No budget" in c.run("muster", "budget", "--user", "daemon").ok().out, "a user without an association has a budget")
    for words in (["--user", "nosuch"], ["--json", "--user", USER + ",nosuch"]):
        c.run("muster", "budget", *words).refused('unknown user "nosuch"')
    c.run("muster", "budget", "--account", "nosuch").refused("--account")
    running = submit(c, "spends", "sleep 600", "--qos=small")

    def left():
        table = c.run("muster", "budget", user=USER).ok().out
        check("Where QOS small applies, its cpu budget replaces that of account lab." in table, "the table: %s", table)
        listed = json.loads(c.run("muster", "budget", "--json", user=USER).ok().out)["budgets"]
        return [b["limit_minutes"] - b["used_minutes"] for b in listed if b["qos"] == "small"][0]
    wait_until("the use of the QOS's budget by a running job", 60, lambda: left() <= 0, 0.5)
    c.run("scancel", running).ok()
    held = submit(c, "held", "true", "--qos=small")
    wait_until("the scheduler's verdict", 60, lambda: lines(c, "squeue", "-hj", held, "-o%r") == ["QOSGrpCPUMinutesLimit"])
    c.run("scancel", held).ok()


@test(prolog=False)
def test_coordinator_keeps_own_limits(t):
    c = cluster(t, nodes=1)
    manage(c, "add account lab", "add account second parent=lab", "add user %s,games account=second,lab" % USER,
           "add coordinator account=lab names=" + USER, "modify user %s,games where account=lab set MaxJobs=2 GrpTRESMins=cpu=9" % USER)
    own = "modify user %s where account=lab set " % USER
    manage(c, "add account new parent=lab", own + "MaxJobs=1", own + "MaxWall=-1 GrpTRESMins=mem=-1",
           "modify user games where account=lab set MaxJobs=-1", "add user games account=new", user=USER)
    before = lines(c, "sacctmgr", "-nP", "show", "assoc")
    for command in (own + "MaxJobs=2", own + "MaxJobs=-1", own + "GrpTRESMins=cpu=-1", own + "RawUsage=0",
                    "delete user %s account=lab" % USER, "add user %s account=lab partition=debug" % USER,
                    "add user %s account=new" % USER):
        done = c.run("sacctmgr", "-i", *command.split(), user=USER)
        check(done.code and "own limits in account lab" in done.out + done.err, "%s: %r", command, done.out + done.err)
    equal(lines(c, "sacctmgr", "-nP", "show", "assoc"), before, "the associations")
    manage(c, own + "MaxJobs=-1")
