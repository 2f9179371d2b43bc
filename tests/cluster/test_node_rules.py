"""The rules of muster-faults(7) on real daemons, and where a suspicion shows."""
import json
import os

from harness import USER, check, equal, local, test, wait_until
from test_blame import drained, lines, runs, wait_gone, wait_tasks_started
from test_page_usage import open_browser
from test_prolog import node_of


def cluster(t, nodes, cpus=1, web=False, **settings):
    settings = {"KillWait": "1", "MusterHeartbeat": "1", "SlurmdTimeout": "300", "AuthInfo": "cred_expire=0", **settings}
    return t.cluster(controllers=1, nodes=nodes, cpus=cpus, gpus=0, web=web, settings=settings)


def program(t, name, text):
    local.write(os.path.join(t.dir, name), "#!/bin/sh\n%s\n" % text, 0o755)
    return os.path.join(t.dir, name)


def suspects(c):
    return lines(c, "sinfo", "-hN", "-t", "suspect", "-o", "%N")


def lock_directory_under_job(c):
    """A job fills n1 and writes to the directory, which then becomes unwritable."""
    path = os.path.join(c.home, "out")
    os.mkdir(path)
    os.chmod(path, 0o777)
    c.sbatch("-w", "n1", "--exclusive", "-o", "out/%j", "--wrap", "sleep 600", user=USER)
    wait_tasks_started(c, "batch")
    os.chmod(path, 0o555)
    return path


@test(sizes="ci full", prolog=False)
def test_passing_fault_leaves_no_job_waiting(t):
    c = cluster(t, 2)
    path = lock_directory_under_job(c)
    job = c.sbatch("-o", "out/%j", "--wrap", "true", user=USER)
    wait_until("the cause in muster why", 90, lambda: "1 is suspect" in " ".join(c.run("muster", "why", job).ok().out.split()), 0.3)
    why = " ".join(c.run("muster", "why", job).ok().out.split())
    check("node list" not in why and "on request" not in why, "muster why says: %s", why)
    reason = "suspect: cannot write to the output directory"
    equal((suspects(c), lines(c, "sinfo", "-hRt", "suspect", "-o", "%N %E")), (["n2"], ["n2 " + reason]), "what sinfo shows")
    equal(lines(c, "sinfo", "-hR"), [], "the nodes that are out of service")
    equal(node_of(c, "n2")[1], reason, "what scontrol shows")
    wait_until("a warning that names the node", 30, lambda: "such as n2" in c.run("muster", "doctor").out, 0.5)
    os.chmod(path, 0o777)
    wait_gone(c, c.sbatch("-o", "out/%j", "--wrap", "true", user=USER), job)
    equal((set(runs(c, job)), suspects(c)), ({"REQUEUED|", "COMPLETED|"}, []), "the job's runs and the suspect nodes")


@test(sizes="ci full", build="plain", prolog=False)
def test_users_directory_drains_nothing(t):
    c = cluster(t, 4, cpus=2)
    lock_directory_under_job(c)
    job = c.sbatch("--array=1-12", "--mem=20", "-o", "out/%j", "--wrap", "true", user=USER)
    wait_gone(c, job)
    records = runs(c, job)
    equal((records.count("FAILED|"), set(records) - {"FAILED|", "REQUEUED|"}), (12, set()), "failed tasks and other records")
    equal((drained(c), suspects(c)), ([], []), "drained and suspect nodes")


@test(sizes="ci full", build="plain", prolog=False)
def test_missing_file_of_one_task(t):
    c = cluster(t, 4)
    c.script("", "i0")
    job = c.sbatch("-N2", "--wrap", "echo x >>marks; srun -i i%t true", user=USER)
    wait_gone(c, job)
    equal((runs(c, job), c.read("marks"), suspects(c)), (["NODE_FAIL|n2", "FAILED|"], "x\nx\n", []), "runs, marks and suspect nodes")


@test(sizes="ci full", build="plain", prolog=False)
def test_epilog_fails_on_minority(t):
    """The user's limit is one node, and the good nodes report last."""
    epilog = program(t, "epilog", "case $SLURMD_NODENAME in n[1-3]) exit 1; esac\nuntil [ -e %s/go ]; do sleep 0.1; done" % t.dir)
    c = cluster(t, 7, Epilog=epilog, MusterDrainPercent="50")
    job = c.sbatch("-N7", "--wrap", "srun true", user=USER)
    wait_until("three drained nodes", 60, lambda: drained(c) == ["n1", "n2", "n3"], 0.3)
    local.write(t.dir + "/go", "", 0o644)
    wait_gone(c, job)
    equal(drained(c), ["n1", "n2", "n3"], "the drained nodes after all reports")
    equal(c.run("scontrol", "show", "node", "n[1-3]").ok().out.count("ResumeAfterTime=None"), 3, "drains that last")


@test(sizes="ci full", build="plain", prolog=False)
def test_scripts_fail_at_once_on_one_node(t):
    c = cluster(t, 3, cpus=8)
    job = c.sbatch("--array=1-40", "--mem=20", "--wrap", '[ $SLURMD_NODENAME != n1 ] || exit 127; sleep 1', user=USER)
    wait_gone(c, job)
    records = runs(c, job)
    equal((records.count("FAILED|"), records.count("COMPLETED|"), drained(c)), (4, 36, ["n1"]),
          "lost and completed tasks, and drained nodes")
    check("tasks of an array fail at once" in node_of(c, "n1")[1], "the reason: %s", node_of(c, "n1"))


@test(sizes="ci full", build="plain", prolog=False)
def test_retry_leaves_node_that_failed_first(t):
    log = t.dir + "/checks"
    c = cluster(t, 3, HealthCheckProgram=program(t, "health", "echo $SLURMD_NODENAME >>" + log))
    wait_until("the first checks", 60, lambda: os.path.exists(log) and len(open(log).read().split()) == 3)
    job = c.sbatch("-N2", "--retries=1", "--wrap", "srun sh -c '[ $SLURMD_NODENAME != n2 ]'", user=USER)
    wait_gone(c, job)
    equal(runs(c, job, "State,NodeList"), ["FAILED|n[1-2]", "COMPLETED|n[1,3]"], "the runs")
    equal((open(log).read().split().count("n2"), suspects(c)), (2, ["n2"]), "the checks of n2, and the suspect nodes")


@test(sizes="ci full", build="plain", prolog=False)
def test_page_shows_suspect_node(t):
    c = cluster(t, 2, web=True)
    wait_gone(c, c.sbatch("--retries=1", "--wrap", "[ $SLURMD_NODENAME != n1 ]", user=USER))
    b = open_browser(t, c, "/nodes")
    b.wait_for("td", "suspect: a restarted job stalled or failed first here")
    b.go("/node/n1")
    b.wait_for(".card", "Suspect", "failed first here")


@test(sizes="ci full", build="plain", prolog=False)
def test_failed_prolog_is_recorded_as_requeued(t):
    c = cluster(t, 2, Prolog=program(t, "prolog", "[ $SLURMD_NODENAME != n1 ]"), SchedulerParameters="nohold_on_prolog_fail")
    job = c.sbatch("--wrap", "true", user=USER)
    wait_gone(c, job)
    equal(runs(c, job), ["REQUEUED|", "COMPLETED|"], "the runs")
    why = c.run("muster", "why", job).ok().out
    check("failed to launch" in why and "on request" not in why, "muster why says: %s", why)


@test(sizes="ci full", build="plain", prolog=False)
def test_node_with_suspended_job_is_mixed(t):
    c = cluster(t, 1)
    job = c.sbatch("--wrap", "sleep 600", user=USER)
    wait_tasks_started(c, "batch")
    c.run("scontrol", "suspend", job).ok()
    node, = json.loads(c.run("scontrol", "--json", "show", "node", "n1").ok().out)["nodes"]
    equal((lines(c, "sinfo", "-h", "-o", "%t"), node_of(c, "n1")[0], node["state"]), (["mix"], "MIXED", ["MIXED"]), "the node's state")
    c.run("scancel", job).ok()
