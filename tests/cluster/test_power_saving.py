"""Power saving and reboots. The site's programs only write to a file: the tests start and stop the agents."""
import glob
import json
import os
import subprocess
import uuid

from harness import USER, Skip, check, equal, local, test, wait_until
from test_munge import Munge

# Each program logs its call, and then waits while its gate file exists.
PROGRAM = """#!/bin/sh
[ -z "$SLURM_RESUME_FILE" ] || cp "$SLURM_RESUME_FILE" {home}/resume.json
echo "{name} ${{SLURMD_NODENAME:-}}$*" >>{home}/calls
while [ -e {home}/gate.{name} ]; do sleep 0.1; done
"""


class Site:
    """A cluster whose controllers run, and whose agents do not yet."""

    def __init__(self, t, settings, controllers=1, nodes=2, state="CLOUD", lines=""):
        self.c = c = t.cluster(controllers=controllers, nodes=nodes, cpus=2, gpus=0, start=False)
        for name in ("Suspend", "Resume", "ResumeFail", "Reboot"):
            c.c["set"][name + "Program"] = c.script(PROGRAM.format(home=c.home, name=name), name)
        c.c["set"].update({"SuspendTimeout": "1", "ResumeTimeout": "300", "ReturnToService": "0", **settings})
        local.prepare(c.c)
        self.conf = os.path.join(c.dir, "muster.conf")
        self.edit("State=UNKNOWN", "State=" + state, lines)
        for name in c.controllers():
            c.start(name)
        wait_until("node enrollment", 60, lambda: c.run("scontrol", "ping").code == 0 and local.enrol(c.c) is None)

    def edit(self, old, new, more=""):
        with open(self.conf) as f:
            local.write(self.conf, f.read().replace(old, new) + more)

    def calls(self):
        return self.c.read("calls", 60).splitlines()

    def wait_call(self, line, count=1):
        wait_until("%d calls '%s'" % (count, line), 60, lambda: self.calls().count(line) >= count)

    def gate(self, name, closed):
        path = os.path.join(self.c.home, "gate." + name)
        if closed:
            local.write(path, "")
        else:
            os.unlink(path)

    def states(self):
        return " ".join(self.c.run("sinfo", "-h", "-N", "-o", "%t").out.split())

    def wait_states(self, expected):
        wait_until("the node states " + expected, 60, lambda: self.states() == expected)

    def job(self, job, fields="%T"):
        return self.c.run("squeue", "-h", "-t", "all", "-j", job, "-o", fields).out.strip()

    def fail_over(self):
        old = self.c.leader()
        self.c.kill(old)
        self.c.leader(60, [name for name in self.c.controllers() if name != old])
        self.c.start(old)
        self.c.check_equal(60)


@test(sizes="ci full", seconds=240)
def test_power_cycle_with_failovers(t):
    """A job wakes nodes, runs, and they power down again. The leader is killed in every phase."""
    s = Site(t, {"SuspendTime": "2"}, controllers=3)
    c = s.c
    equal(s.states(), "idle~ idle~", "cloud nodes start powered down")
    s.fail_over()
    s.gate("Resume", True)
    s.gate("Suspend", True)
    job = c.sbatch("-N2", "-t1", "--extra=x", "--wrap", "srun true; echo ran >>ran; until [ -e go ]; do sleep 0.1; done", user=USER)
    s.wait_call("Resume n[1-2]")
    equal(json.loads(c.read("resume.json")), {"all_nodes_resume": "n[1-2]", "jobs": [{
        "extra": "x", "features": None, "job_id": job, "nodes_alloc": "n[1-2]", "nodes_resume": "n[1-2]", "oversubscribe": "OK",
        "partition": "debug", "reservation": None}]}, "SLURM_RESUME_FILE")
    s.fail_over()
    s.gate("Resume", False)
    wait_until("the program's end in the log", 60, lambda: "ResumeProgram" in c.run("muster", "events").out)
    c.start("n1")
    s.wait_states("mix mix#")
    equal(s.job(job), "CONFIGURING", "with one node up")
    s.fail_over()
    c.start("n2")
    c.read("ran", 60)
    s.fail_over()
    local.write(os.path.join(c.home, "go"), "")
    equal(c.wait_ended(job)[job][0], "COMPLETED", "the job")
    s.wait_states("idle% idle%")
    wait_until("SuspendProgram", 60, lambda: [line for line in s.calls() if line.startswith("Suspend")])
    c.kill("n1")
    c.kill("n2")
    s.fail_over()
    s.gate("Suspend", False)
    s.wait_states("idle~ idle~")
    equal(c.read("ran"), "ran\n", "runs of the job")
    for name in ("Resume", "Suspend"):
        lists = ",".join(line.split()[1] for line in s.calls() if line.startswith(name))
        equal(sorted(c.run("scontrol", "show", "hostnames", lists).ok().out.split()), ["n1", "n2"], "the nodes of all calls of " + name)
    equal(json.loads(c.run("scontrol", "--json", "show", "node", "n1").ok().out)["nodes"][0]["state"],
          ["IDLE", "CLOUD", "POWERED_DOWN"], "the state in JSON")
    report = c.run("sreport", "-n", "-P", "-t", "sec", "cluster", "util", "start=now-1hour", "end=now+1hour", "format=down,planneddown")
    down, planned_down = map(int, report.ok().out.strip().split("|"))
    check(down == 0 and planned_down > 0, "sreport counts powered-down time as planned down: %s", report.out)
    check(not any(text in c.run("muster", "doctor").out for text in ("not responding", "no node")),
          "muster doctor takes nodes that are off for failed")
    for nodes in ("n2", "n[2-3]"):
        events = c.run("muster", "events", "--node", nodes).ok().out
        check("start job %d " % job in events and "ResumeProgram node n[1-2]" in events, "events that name n2 in a list: %s", events)
    other = c.run("muster", "whatif", "--from", "now-1hour", "--set", "SchedulerType=sched/builtin", "--jobs").ok().out
    check("NODE_FAIL" not in other and "COMPLETED" in other, "in a simulation, booting is no failure: %s", other)
    for change in ("SuspendTime=77", "KillWait=7"):
        report = json.loads(c.run("muster", "whatif", "--from", "@5", "--set", change, "--jobs").ok().out)
        check("NODE_FAIL" not in str(report) and "COMPLETED" in str(report), "with %s: %s", change, report)
    equal([job["what_if"] for job in report["jobs"]], [job["real"] for job in report["jobs"]], "the jobs after a change without effect")


@test()
def test_node_that_never_boots(t):
    """Its job is requeued and runs on the next node; srun says why it gives up."""
    s = Site(t, {"ResumeTimeout": "2"}, nodes=3)
    c = s.c
    c.run("srun", "-w", "n3", "true").refused("Nodes n3 are still not ready")
    job = c.sbatch("--wrap", "true")
    s.wait_call("ResumeFail n1")
    c.start("n2")
    wait_until("n2", 60, lambda: "SlurmdStartTime=None" not in c.run("scontrol", "show", "node", "n2").ok().out)
    c.run("scontrol", "update", "nodename=n2", "state=resume").ok()  # On a slow machine it has timed out too.
    equal(c.wait_ended(job)[job][0], "COMPLETED", "the job")
    runs = c.run("sacct", "-D", "-X", "-n", "-P", "-j", job, "-o", "state,nodelist").ok().out.split()
    equal((runs[0], runs[-1]), ("NODE_FAIL|n1", "COMPLETED|n2"), "its runs")
    equal(c.run("sinfo", "-h", "-n", "n1", "-o", "%t %E").ok().out, "down~ ResumeTimeout reached\n", "the node")
    events = c.run("muster", "events", "--node", "n1").ok().out
    for part in ("POWERING_UP", "ResumeProgram node n1", 'update node n1 State=DOWN+CLOUD+POWERED_DOWN Reason="ResumeTimeout reached"'):
        check(part in events, "muster events --node lacks %s: %s", part, events)
    job = c.sbatch("-w", "n2", "--wrap", "sleep 300")
    wait_until("the job's start", 60, lambda: s.job(job) == "RUNNING")
    c.run("scontrol", "requeuehold", job).ok()
    wait_until("the requeue", 60, lambda: s.job(job) in ("PENDING", "REQUEUE_HOLD"))
    c.run("scancel", job).ok()
    history = c.run("scontrol", "show", "job", job, "--history").ok().out
    check("RUNNING on n2" in history and "CANCELLED exit" in history, "a job that is cancelled while it waits is on no node: %s", history)
    s.edit("", "", "PrivateData=nodes\n")
    c.run("scontrol", "reconfigure").ok()
    equal(c.run("muster", "events", "--node", "n1", user=USER).ok().out, "", "a user's view of a private node")


@test()
def test_cloud_node_returns_with_a_new_key(t):
    """srun waits for a node that comes from a fresh image, at the address that ResumeProgram set."""
    s = Site(t, {"AuthInfo": "socket=" + Munge(t, os.path.join(t.dir, "munge")).socket}, nodes=1)
    c = s.c
    for path in glob.glob(os.path.join(c.dir, "keys", "node.n1.*")):
        os.unlink(path)
    with subprocess.Popen([os.path.join(c.dir, "bin", "srun"), "echo", "up"], env=local.environment(c.c), cwd=c.home,
                          stdout=subprocess.PIPE, text=True) as srun:
        try:
            s.wait_call("Resume n1")
            c.run("scontrol", "update", "nodename=n1", "nodeaddr=localhost", "nodehostname=vm7", "instanceid=i-7").ok()
            c.start("n1")
            equal(srun.communicate(timeout=60)[0], "up\n", "srun's output")
        finally:
            srun.kill()
    equal(c.run("sinfo", "-h", "-N", "-o", "%o %n").ok().out, "localhost vm7\n", "address and host name")
    c.run("scontrol", "power", "down", "n1").ok()
    s.wait_states("idle~")
    equal(c.run("sinfo", "-h", "-N", "-o", "%o %n").ok().out, "127.0.0.1 n1\n", "the same once it is off")
    check("Skipping reboot of nodes n1 " in c.run("scontrol", "reboot", "n1").ok().err, "a node that is off was rebooted")
    c.run("scontrol", "power", "up", "asap", "n1").refused("asap")
    c.run("scontrol", "update", "SuspendExcNodes+=n1").ok()
    check("SuspendExcNodes         = n1\n" in c.run("scontrol", "show", "config").ok().out, "show config lacks the exclusion")


@test()
def test_power_saving_in_reports_and_forks(t):
    """A long history of a node is reported in full, and a fork runs jobs on nodes that are off without any program."""
    s = Site(t, {}, nodes=1)
    c = s.c
    c.run("scontrol", stdin="update nodename=n1 state=drain reason=x\nupdate nodename=n1 state=undrain\n" * 550, timeout=120).ok()

    def report():
        out = c.run("sreport", "-n", "-P", "-t", "sec", "cluster", "util", "start=now-1hour", "end=now+1hour",
                    "format=down,planneddown,reported").ok().out
        return [int(number) for number in out.strip().split("|")]
    down, planned_down, reported = report()
    equal(down + planned_down, reported, "the time of a node that was never up")
    job = c.sbatch("--wrap", "true")
    s.wait_call("Resume n1")
    fork = os.path.join(t.dir, "fork")
    c.run("muster", "fork", fork).ok()
    try:
        env = {"SLURM_CONF": os.path.join(fork, "muster.conf")}
        wait_until("the job in the fork", 60, lambda:
                   c.run("squeue", "-h", "-t", "all", "-j", job, "-o", "%T", env=env).out in ("RUNNING\n", "COMPLETED\n"))
    finally:
        c.run("muster", "fork", "stop", fork).ok()
    equal(s.calls(), ["Resume n1"], "the programs that ran")


def boot(c, name):
    """Starts the agent in a new boot."""
    library = os.path.join(os.environ["MUSTER_BUILD"], "tests/cluster/libboot.so")
    if not os.path.exists(library):
        raise Skip("the build has no tests/cluster/libboot.so")
    path = os.path.join(c.dir, "boot." + name)
    local.write(path, "%s\n" % uuid.uuid4())
    c.c["nodes"][name]["env"] = {"LD_PRELOAD": library, "MUSTER_BOOT_ID": path}
    c.start(name)


@test(sizes="ci full", build="plain")
def test_reboot_runs_once(t):
    """Neither a restart of the agent nor a new leader repeats RebootProgram."""
    s = Site(t, {}, controllers=3, state="UNKNOWN", lines="NodeSet=first Nodes=n1\n")
    c = s.c
    boot(c, "n1")
    boot(c, "n2")
    s.wait_states("idle idle")
    job = c.sbatch("-w", "n1", "--wrap", "until [ -e go ]; do sleep 0.1; done")
    s.wait_states("mix idle")
    c.run("scontrol", "reboot", "first", user=USER).refused("Permission denied")
    c.run("scontrol", "reboot", "ASAP", "reason=kernel", "first").ok()
    equal(s.states(), "drng@ idle", "while the job runs")
    equal(c.run("sinfo", "-h", "-t", "reboot_requested", "-o", "%N").ok().out, "n1\n", "sinfo -t")
    local.write(os.path.join(c.home, "go"), "")
    s.wait_call("Reboot n1")
    started = c.run("scontrol", "--json", "show", "node", "n1").ok().out
    c.kill("n1")
    c.start("n1")
    wait_until("the agent's registration", 60, lambda: c.read(os.path.join(c.dir, "log", "n1.log")).count("registered n1") == 2)
    s.fail_over()
    equal(s.states(), "boot^ idle", "in the same boot")
    equal(json.loads(started)["nodes"][0]["next_state_after_reboot"], ["UNDRAIN"], "its next state")
    c.kill("n1")
    boot(c, "n1")
    s.wait_states("idle idle")

    c.run("sbatch", "--reboot", "--wrap", "true", user=USER).refused("only allowed for admins")
    job = c.sbatch("--reboot", "-w", "n2", "--wrap", "true")
    s.wait_call("Reboot n2")
    equal((s.job(job), s.states()), ("CONFIGURING", "idle alloc#"), "a job with --reboot")
    c.kill("n2")
    c.c["nodes"]["n2"]["words"] = ["-b"]
    c.start("n2")
    equal(c.wait_ended(job)[job][0], "COMPLETED", "after slurmd -b")
    c.c["nodes"]["n2"]["words"] = []

    s.edit("", "", "SlurmctldParameters=reboot_from_controller\n")
    c.run("scontrol", "reconfigure").ok()
    s.gate("Reboot", True)
    c.run("scontrol", "reboot", "nextstate=down", "ALL").ok()
    s.wait_call("Reboot n1,n2")
    s.fail_over()
    s.gate("Reboot", False)
    for name in ("n1", "n2"):
        c.kill(name)
        boot(c, name)
    s.wait_states("down down")
    equal(s.calls(), ["Reboot n1", "Reboot n2", "Reboot n1,n2"], "the reboots")


@test(sizes="ci full")
def test_deleted_cloud_node_is_suspended(t):
    """The program runs once, although the leader is killed meanwhile, and ends before a new node of that name is resumed."""
    s = Site(t, {"SuspendTime": "3600", "MaxNodeCount": "4"}, controllers=3, nodes=1)
    create = ("scontrol", "create", "NodeName=d[1-2]", "NodeAddr=127.0.0.[1-2]", "CPUs=1", "State=CLOUD")
    power_up = ("scontrol", "update", "NodeName=d1", "State=POWER_UP")
    s.c.run(*create).ok()
    s.c.run(*power_up).ok()
    s.wait_call("Resume d1")
    s.gate("Suspend", True)
    s.c.run("scontrol", "delete", "NodeName=d[1-2]").ok()
    s.wait_call("Suspend d1")
    s.c.run(*create).ok()
    s.c.run(*power_up).ok()
    s.fail_over()
    equal(s.calls(), ["Resume d1", "Suspend d1"], "the calls while SuspendProgram runs")
    s.gate("Suspend", False)
    s.wait_call("Resume d1", 2)
    equal(s.calls(), ["Resume d1", "Suspend d1", "Resume d1"], "the calls")
