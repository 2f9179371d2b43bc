"""MusterNodeTest and MusterNodeRepair: a node leaves service, is repaired and tested, and returns with no command typed."""
import os
import pathlib
import shutil

from harness import TOP, USER, check, equal, local, test, wait_until
from test_gpus import cluster, shown
from test_power_saving import boot
from test_training import STEPS, Training, causes, start_cluster, submit, weights
from upgrades import start_previous, upgrade

# Each program logs its call, and waits while its gate file exists. The test fails while the file bad.NODE exists.
TEST = """#!/bin/sh
PATH={path}
echo "test $MUSTER_TEST_NODE $MUSTER_TEST_PARTNER" >>{home}/calls
echo "$SLURM_JOB_NODELIST $CUDA_VISIBLE_DEVICES $MUSTER_TEST_REASON"
trap '' TERM
while [ -e {home}/gate.test ]; do sleep 0.1; done
[ ! -e {home}/bad.$MUSTER_TEST_NODE ] || {{ scontrol update jobid=$SLURM_JOB_ID AdminComment="too slow"; exit 3; }}
srun --ntasks-per-node=1 true
"""
REPAIR = """#!/bin/sh
echo "repair $1 $MUSTER_REPAIR_TRY" >>{home}/calls
while [ -e {home}/gate.repair ]; do sleep 0.1; done
rm -f {home}/bad.$1
[ ! -e {home}/resumes ] || PATH={path} scontrol update nodename=$1 state=resume || exit
[ ! -d {dir}/sys ] || echo '4: ACTIVE' >{dir}/sys/$1/class/infiniband/mlx5_0/ports/1/state
"""


class Site:
    def __init__(self, c):
        self.c, self.home = c, pathlib.Path(c.home)
        path = local.environment(c.c)["PATH"]
        self.test = c.script(TEST.format(home=c.home, path=path), "test")
        self.repair = c.script(REPAIR.format(home=c.home, dir=c.dir, path=path), "repair")
        local.write(c.home + "/calls", "")

    def configure(self, **settings):
        conf = pathlib.Path(self.c.dir, "muster.conf")
        kept = [line for line in conf.read_text().splitlines() if line.split("=")[0] not in settings]
        conf.write_text("\n".join(kept + [f"{key}={value}" for key, value in settings.items() if value is not None]) + "\n")
        return self.c.run("scontrol", "reconfigure")

    def calls(self):
        return [line.strip() for line in self.c.read("calls").splitlines()]

    def wait_phase(self, node, phase, seconds=60):
        wait_until(f"the phase {phase} of {node}", seconds, lambda: shown(self.c, "node", node).get("RepairPhase") == phase, 0.2)

    def reason(self, node):
        return self.c.run("sinfo", "-h", "-R", "-n", node, "-o", "%E").ok().out.strip()

    def wait_doctor(self, text):
        wait_until("muster doctor to report " + text, 30, lambda: text in self.c.run("muster", "doctor").out, 0.5)

    def fail_over(self):
        old = self.c.leader()
        self.c.kill(old)
        self.c.leader(60, [name for name in self.c.controllers() if name != old])
        self.c.start(old)
        self.c.check_equal(60)


def set_port(c, node, state):
    local.write(f"{c.dir}/sys/{node}/class/infiniband/mlx5_0/ports/1/state", state + "\n")


def follow_loop(s, node):
    """Kills the leader in each phase. Both gates must be closed."""
    s.wait_phase(node, "Repairing", 120)
    wait_until("the repair", 30, lambda: f"repair {node} 1" in s.calls())
    s.fail_over()
    check(s.reason(node).endswith("repair 1 of 3"), "sinfo -R says %r", s.reason(node))
    (s.home / "gate.repair").unlink()
    s.wait_phase(node, "Recovering")
    s.fail_over()
    s.wait_phase(node, "Testing")
    s.fail_over()
    (s.home / "gate.test").unlink()
    s.wait_phase(node, "InService")
    equal(s.reason(node), "", "the reason afterwards")
    equal([call for call in s.calls() if call.startswith("repair")], [f"repair {node} 1"], "the repairs")


@test(sizes="ci full", seconds=240)
def test_repair_loop(t):
    """A node fails its regular test, and is repaired and tested beside a good one. The leader is killed in each phase."""
    c = t.cluster(controllers=3, nodes=2, settings={"MusterHeartbeat": "1"})
    s = Site(c)
    for name in "bad.n2", "gate.repair":
        (s.home / name).touch()
    s.configure(MusterNodeTest=s.test, MusterNodeRepair=s.repair, MusterNodeTestNodes=2).ok()
    s.wait_phase("n2", "Waiting")
    (s.home / "gate.test").touch()
    equal(s.reason("n2"), "test job 2 failed with exit code 3 (too slow); to be repaired", "sinfo -R")
    job = c.sbatch("-w", "n2", "--wrap", "true", user=USER)
    check("too slow" in c.run("muster", "why", job).ok().out, "muster why does not give the reason")
    s.fail_over()
    follow_loop(s, "n2")
    c.wait_ended(job)
    equal(s.calls(), ["test n1", "test n2 n1", "repair n2 1", "test n2 n1"], "the calls")
    equal(c.run("sacct", "-X", "-n", "-P", "--name=node-test", "-o", "State,NodeList,User").ok().out.split(),
          ["COMPLETED|n1|root", "FAILED|n[2,1]|root", "COMPLETED|n[2,1]|root"], "the records")
    equal(c.read(c.dir + "/spool/n2/node-test.1.out"), "n[2,1] 0,1 test job 2 failed with exit code 3 (too slow)\n", "the test's output")
    events = c.run("muster", "events").ok().out
    for step in "record a failed test of node n2", "repair node n2", "record a passed test of node n2":
        check(step in events, "muster events lacks %r:\n%s", step, events)
    check("job_key" not in c.run("muster", "events", "--json").ok().out, "an event shows the key of a test")
    c.check_history()


@test(sizes="ci full")
def test_regular_test_yields(t):
    """A job kills a regular test that ignores SIGTERM, without waiting for KillWait."""
    c = t.cluster(controllers=1, nodes=1, settings={"MusterHeartbeat": "1", "KillWait": "600"})
    s = Site(c)
    (s.home / "gate.test").touch()
    s.configure(MusterNodeTest=s.test).ok()
    wait_until("the test", 60, s.calls)
    equal(c.run("sinfo", "-h", "-o", "%t").ok().out, "idle\n", "the node under a regular test")
    check("RUNNING" in c.run("muster", "why", 1).ok().out, "muster why does not show the test")
    c.run("srun", "--exclusive", "--gres=gpu:2", "true", user=USER).ok()
    equal(c.states(1)[1][0], "PREEMPTED", "the test")
    report = c.run("muster", "whatif", "--from", "@1", "--set", "PriorityType=priority/basic").ok().out
    check("no effect" in report, "a what-if finds a change:\n%s", report)
    c.check_history()


@test(sizes="ci full")
def test_resume_during_repair(t):
    """A person's resume is refused while the program runs, and the program's own does not skip the test."""
    c = t.cluster(controllers=1, nodes=1, settings={"MusterHeartbeat": "1"})
    s = Site(c)
    for name in "bad.n1", "gate.repair", "resumes":
        (s.home / name).touch()
    s.configure(MusterNodeTest=s.test, MusterNodeRepair=s.repair).ok()
    wait_until("the repair", 60, lambda: "repair n1 1" in s.calls())
    job = c.sbatch("--wrap", f"echo job >>{c.home}/calls")
    c.run("scontrol", "update", "nodename=n1", "state=resume").refused("MusterNodeRepair is running for node n1")
    (s.home / "gate.repair").unlink()
    c.wait_ended(job)
    equal(s.calls(), ["test n1", "repair n1 1", "test n1", "job"], "the calls")
    # The harness must not take a regular test on an idle node for a leftover.
    (s.home / "gate.test").touch()
    s.configure(MusterNodeTestInterval="0:01").ok()
    wait_until("a regular test", 60, lambda: len(s.calls()) == 5)


@test(sizes="ci full")
def test_repair_waits_for_killed_test(t):
    """A test that ignores SIGTERM at its time limit is gone when the repair begins."""
    c = t.cluster(controllers=1, nodes=1, settings={"MusterHeartbeat": "1", "KillWait": "15"})
    s = Site(c)
    (s.home / "gate.test").touch()
    repair = c.script(f'#!/bin/sh\nPATH={local.environment(c.c)["PATH"]}\n'
                      f'echo "repair beside [$(squeue -h -o %T 2>&1)]" >>{c.home}/calls\nrm {c.home}/gate.test\n', "repair")
    s.configure(MusterNodeTest=s.test, MusterNodeRepair=repair, MusterNodeTimeout="0:05").ok()
    wait_until("the repair", 60, lambda: len(s.calls()) > 1)
    equal(s.calls()[:2], ["test n1", "repair beside []"], "the calls")
    s.wait_phase("n1", "InService")


@test(sizes="ci full", build="plain")
def test_repair_by_reboot(t):
    """With MusterNodeRepair=reboot, a node that fails its test is rebooted, and gets jobs once it has passed."""
    c = t.cluster(controllers=1, nodes=1, settings={"MusterHeartbeat": "1"})
    s = Site(c)
    (s.home / "bad.n1").touch()
    reboot = c.script(f"#!/bin/sh\nrm {c.home}/bad.n1\necho reboot >>{c.home}/calls\n", "reboot")
    s.configure(MusterNodeTest=s.test, MusterNodeRepair="reboot", RebootProgram=reboot).ok()
    wait_until("the reboot", 60, lambda: "reboot" in s.calls())
    job = c.sbatch("--wrap", f"echo job >>{c.home}/calls")
    c.stop("n1")
    boot(c, "n1")
    c.wait_ended(job)
    equal(s.calls(), ["test n1", "reboot", "test n1", "job"], "the calls")
    c.check_history()


@test(sizes="full", build="plain", seconds=600)
def test_loop_with_previous_agent(t):
    """A node whose agent is of the previous release is tested and repaired, and its regular test yields."""
    c, new = start_previous(t, settings={"MusterHeartbeat": "1", "KillWait": "1"})
    upgrade(c, "c1", new)
    local.link_programs(new, c.dir)
    c.wait_registered()
    s = Site(c)
    (s.home / "bad.n1").touch()
    s.configure(MusterNodeTest=s.test, MusterNodeRepair=s.repair, MusterNodeTestInterval="0:01").ok()
    wait_until("the repair", 60, lambda: "repair n1 1" in s.calls())
    s.wait_phase("n1", "InService")
    (s.home / "gate.test").touch()

    def running():
        return c.run("squeue", "-h", "-t", "running", "-o", "%i").ok().out.strip()
    wait_until("a regular test", 60, running)
    c.run("srun", "true", user=USER).ok()
    check("PREEMPTED" in c.run("sacct", "-X", "-n", "--name=node-test", "-o", "State").ok().out, "no test has yielded")
    s.configure(MusterNodeTest=None).ok()
    (s.home / "gate.test").unlink()
    wait_until("the end of the tests", 60, lambda: not running())


@test(sizes="ci full", seconds=180)
def test_broken_programs(t):
    """A test or repair program that is missing or hangs is named, and a wrong setting is refused."""
    c = t.cluster(controllers=1, nodes=1, settings={"MusterHeartbeat": "1", "KillWait": "1"})
    s = Site(c)
    s.configure(MusterNodeTest="test.sh").refused("MusterNodeTest=test.sh", "absolute path")
    s.configure(MusterNodeTest="/opt/v=2/test.sh").refused("MusterNodeTest=/opt/v=2/test.sh", "equals sign")
    s.configure(MusterNodeTest=None, MusterNodeRepair="reboot").refused("RebootProgram")
    s.configure(MusterNodeRepair=None, MusterNodeTimeout=0).refused("MusterNodeTimeout=0", "such as 00:30:00")
    s.configure(MusterNodeTest=c.home + "/later", MusterNodeRepair=s.repair, MusterNodeTimeout="0:03").ok()
    s.wait_doctor("missing or not executable")
    equal(s.reason("n1"), "", "the reason of a node whose regular test is missing")
    s.configure(MusterNodeTestInterval=0).ok()
    wait_until("the end of the warning", 30, lambda: "in service untested" not in c.run("muster", "doctor").out, 0.5)
    s.configure(MusterNodeTestInterval=None).ok()
    for name in "gate.test", "gate.repair":
        (s.home / name).touch()
    shutil.copy(s.test, c.home + "/later")
    wait_until("the time-out of the test", 60, lambda: "did not end within MusterNodeTimeout" in s.reason("n1"))
    wait_until("the time-out of the repair", 60, lambda: "MusterNodeRepair was killed after 3 s" in s.reason("n1"))
    os.unlink(s.repair)
    s.wait_phase("n1", "GivenUp")
    check("MusterNodeRepair could not be run" in s.reason("n1"), "sinfo -R says %r", s.reason("n1"))
    s.wait_doctor("nodes need a person")
    s.configure(MusterNodeTest=None, MusterNodeRepair=None).ok()
    s.wait_phase("n1", "InService")
    c.run("srun", "true").ok()


@test(sizes="ci full", seconds=180)
def test_advice_for_dead_port(t):
    """As long as the port of a node that is out is down, muster doctor says what a resume would make of it."""
    c = t.cluster(controllers=1, nodes=1, gpus=0, infiniband=1, settings={"MusterHeartbeat": "1"})
    s = Site(c)
    (s.home / "bad.n1").touch()
    s.configure(MusterNodeTest=s.test).ok()
    s.wait_phase("n1", "GivenUp")
    s.wait_doctor("a resume accepts a port that is still down as uncabled")
    s.wait_doctor("when it is mended, have it tested again")
    set_port(c, "n1", "1: DOWN")
    s.wait_doctor("counts as uncabled), have it tested again")
    s.configure(MusterNodeTest=None).ok()
    c.run("scontrol", "update", "nodename=n1", "state=drain", "reason=cable").ok()
    s.wait_doctor("counts as uncabled): scontrol update")


@test(sizes="ci full", seconds=180)
def test_shipped_node_test(t):
    """The shipped script fails the node whose bandwidth is below that of its peers. Its programs are stand-ins."""
    c = cluster(t, nvml=2, nodes=4, settings={"MusterHeartbeat": "1"})
    s = Site(c)
    c.script('#!/bin/sh\necho "dcgmi $*"\n', "dcgmi")
    c.script("#!/bin/sh\necho NVIDIA H100\n", "nvidia-smi")
    for name, slow in ("all_reduce_perf", 470), ("all_reduce_perf_mpi", 210):
        c.script(f'#!/bin/sh\n[ $MUSTER_TEST_NODE = n4 ] && figure={slow} || figure=480.5\n'
                 'echo "# Avg bus bandwidth    : $figure OK"\n', name)
    shipped = pathlib.Path(TOP, "deploy/examples/node-test.sh").read_text()
    script = c.script(f'#!/bin/sh\nPATH={c.home}:{local.environment(c.c)["PATH"]}\n' + shipped, "site")
    c.run("scontrol", "update", "nodename=n4", "state=drain", "reason=later").ok()
    s.configure(MusterNodeTest=script, MusterNodeTestNodes=2, MusterNodeTestInterval="0:01").ok()

    def figures():
        return c.run("sacct", "-X", "-n", "-P", "--name=node-test", "-o", "AdminComment").ok().out
    wait_until("the figures of the peers", 120,
               lambda: all(f"n{k} 2xNVIDIA_H100 local 480.5 two-node 480.5" in figures() for k in (1, 2, 3)), 0.5)
    c.run("scontrol", "update", "nodename=n4", "state=resume").ok()
    s.wait_phase("n4", "GivenUp")
    check("the two-node all-reduce reached 210 GB/s, and 480.5 GB/s on its peers" in s.reason("n4"), "sinfo -R says %r", s.reason("n4"))
    check("dcgmi diag -r 2" in c.read(c.dir + "/spool/n4/node-test.0.out"), "dcgmi has not run")
    s.configure(MusterNodeTest=None).ok()
    wait_until("the end of the tests", 60, lambda: not c.run("squeue", "-h").ok().out)
    # Any operator can edit the figures of the peers, so they stay text.
    knows_job = '#!/bin/sh\ncase "$*" in *JobName) echo "$SLURM_JOB_NAME"; exit ;; esac\n'
    c.script(f"{knows_job}printf 'n%s 2xNVIDIA_H100 local system(\":>{c.home}/ran\")\\n' 1 2 3\n", "sacct")
    c.run("srun", "--gres=gpu:2", "env", "MUSTER_TEST_NODE=n4", script).ok()
    check(not (s.home / "ran").exists(), "the script has run the text of an AdminComment")
    for program, text, code, message in (
            ("all_reduce_perf", "#!/bin/sh\nexit 1\n", 1, "all-reduce exited with 1"),
            ("all_reduce_perf", "#!/bin/sh\nexit 127\n", 126, "all-reduce could not be started"),
            ("dcgmi", '#!/bin/sh\n[ "$1" != diag ] || exit 226\n', 1, "exited with 226"),
            ("dcgmi", "#!/bin/sh\nexit 235\n", 126, "cannot reach nv-hostengine"),
            ("sacct", knows_job + "exit 1\n", 126, "could not list the tests of the peers"),
            ("sacct", "#!/bin/sh\n", 126, "Put Muster's commands first")):
        working = c.read(program)
        c.script(text, program)
        out = c.run("srun", "--gres=gpu:2", "sh", "-c", f"MUSTER_TEST_NODE=n4 {script}; echo code $?").ok().out
        check(message in out and out.endswith(f"code {code}\n"), "with a broken %s, the script prints %r", program, out)
        c.script(working, program)


@test(sizes="full", build="plain", seconds=900, host="network")
def test_training_loses_port(t):
    """A PyTorch run loses a port, resumes elsewhere and ends with the same weights. The node returns, while the leader keeps failing."""
    c = start_cluster(t, infiniband=1)
    s = Site(c)
    for name in "gate.repair", "gate.test":
        (s.home / name).touch()
    s.configure(MusterNodeTest=s.test, MusterNodeTestInterval=0, MusterNodeRepair=s.repair, MusterGpuTimeout=5).ok()
    expected = weights(c, submit(c, "train.py", "undisturbed"), "undisturbed")
    training = Training(c)
    node, rank = training.advance()[1]
    set_port(c, node, "1: DOWN")
    s.wait_phase(node, "Waiting")
    s.fail_over()
    equal(shown(c, "job", training.job)["JobState"], "RUNNING", "the job beside the fault")
    os.kill(rank, 9)  # The ranks talk over the loopback device, so the test does what NCCL would.
    training.restarts()
    check(node not in [name for name, _ in training.advance()], "the job has resumed on %s", node)
    local.write(str(training.home / "gate"), str(STEPS + 1))
    equal(weights(c, training.job, "disturbed"), expected, "the weights")
    t.say("the runs ended by %s", causes(c, training.job))
    follow_loop(s, node)
    c.run("srun", "-w", node, "true", user=USER).ok()
    c.check_history()
