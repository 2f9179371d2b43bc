"""The trace of a decision, through the commands, REST and the page. tests/sched/explain/traces.py covers the causes."""
import json
import os

import rest
from browser import Browser
from harness import USER, check, equal, local, test, wait_until
from rest import MUSTER
from test_auditors import OTHER_PLANNER, run_job
from test_page import MARKUP, check_layout, log_in, wait_for_state
from upgrades import upgrade

PREEMPTION = {"PreemptType": "preempt/partition_prio", "PreemptMode": "CANCEL", "PrivateData": "jobs"}


def submit(c, *words, user=None):
    return c.sbatch("--mem=16", "-t10", "-o", "/dev/null", *words, "--wrap", "sleep 600", user=user)


def start(c, *words, user=None):
    job = submit(c, *words, user=user)
    wait_for_state(c, job, "RUNNING")
    return job


def replay(c, *words, user=None):
    return c.run("muster", "audit", "replay", *words, user=user)


def decisions(c, job, user=None):
    return json.loads(replay(c, "--job", job, "--json", user=user).ok().out)["decisions"]


def has(ran, *parts):
    equal([part for part in parts if part not in ran.ok().out], [], "what is missing in:\n" + ran.out)


def make_scene(t):
    """A weight decides the first job's node. The third passes the second, and is then preempted by the fourth."""
    c = t.cluster(controllers=1, nodes=3, cpus=2, gpus=2, web=True, settings=PREEMPTION)
    c.run("scontrol", "create", "PartitionName=urgent", "Nodes=ALL", "PriorityTier=9").ok()
    c.run("scontrol", "update", "NodeName=n1", "Weight=100").ok()
    c.run("scontrol", "update", "NodeName=n3", "State=DRAIN", "Reason=" + MARKUP).ok()
    first = start(c, "-c2", "--gpus=2", "-t60")
    wide = submit(c, "-N2", "-c2")
    short = start(c, "-c2", "--gpus=1", user=USER)
    return c, first, wide, short, start(c, "-c2", "-p", "urgent")


def check_private(c, short, urgent):
    started, preempted = (decision["actions"][0] for decision in decisions(c, short, USER))
    equal([fact["cause"] for fact in started["order"]], ["PASSED_JOBS", "PASSED_PRIVATE"], "what a user learns of the queue")
    equal((preempted.get("job"), preempted["nodes"], preempted["order"], preempted["placement"]), (None, "", [], []), "a private preemptor")
    equal([(fact["cause"], [job["job_id"] for job in fact["jobs"]]) for fact in preempted["victims"]],
          [("BY_LOST_WORK", []), ("PREEMPTED", [short]), ("SPARED_PRIVATE", [])], "what a victim learns")
    replay(c, "--job", urgent, user=USER).refused("Invalid job id")
    has(replay(c, "@%d" % decisions(c, urgent)[-1]["position"], user=USER), "no start or preemption to show")


@test(sizes="ci full", seconds=300)
def test_decision_trace(t):
    c, first, wide, short, urgent = make_scene(t)
    has(c.run("muster", "why", "-v", first), "starts on n2", "n1: had room, but a higher Weight (100 against 1)", "n3: out of service")
    spared = "job %d of root: spared: would have lost more work" % first
    has(c.run("muster", "why", "-v", short), "job %d of root: passed over; pending for Resources" % wide, "n1: GPU 0", spared)
    has(replay(c, "--job", wide), "No decision has started")

    preemption, started = decisions(c, urgent)
    position = "@%d" % preemption["position"]
    equal(started["actions"][0]["order"][0]["cause"], "HAD_CLAIM", "why the preemptor went first")
    has(replay(c, position), spared)
    has(replay(c, "--from", position, "--to", position), spared, "all equal")
    equal(json.loads(replay(c, "--job", urgent, "--at", position, "--json").ok().out)["decisions"], [preemption], "the past")
    equal(json.loads(c.run("muster", "why", "-v", "--json=2", urgent).ok().out)["decisions"], [preemption, started], "why's JSON")
    client = rest.Client(local.web_url(c.c), rest.token_of(c, None))
    equal(client.get(MUSTER + "decision/" + position[1:]).ok()["decisions"][0]["actions"][0]["victims"],
          preemption["actions"][0]["victims"], "REST")
    for word, message in (("@1", "not a scheduling decision"), ("@99999999", "no entry"),
                          ("@x", "Invalid position"), ("--job=999", "Invalid job id")):
        replay(c, word).refused(message)
    check_private(c, short, urgent)
    array = submit(c, "-p", "urgent", "-c2", "--array=1-2")
    wait_until("the first task", 60, lambda: c.run("squeue", "-h", "-tR", "-j", array).out)
    has(replay(c, "--job", "%d_1" % array), "job %d of root: preempted" % first, "Job %d_1 of root starts on n2" % array)
    c.run("scancel", array, wide, urgent).ok()


@test(sizes="ci full", seconds=300)
def test_decision_trace_of_delayed_reclaim(t):
    """The decision is older than anything in the history of its victim, which is a task of an array."""
    settings = {"AccountingStorageEnforce": "limits", "AccountingStorageTRES": "gres/gpu", "PreemptExemptTime": "00:00:05"}
    c = t.cluster(controllers=1, nodes=1, cpus=2, gpus=2, settings=settings)
    for words in ("account own QuotaTRES=gres/gpu=2", "account guest", "user root account=own,guest"):
        c.run("sacctmgr", "-i", "add", *words.split()).ok()
    owner = submit(c, "-A", "own", "--gpus=2", "--hold")
    array = submit(c, "-A", "guest", "--gpus=1", "--array=1-2")
    wait_until("both tasks", 60, lambda: c.run("squeue", "-h", "-tR", "-o%T").out.count("RUNNING") == 2)
    c.run("scontrol", "release", owner).ok()
    wait_for_state(c, owner, "RUNNING")
    for task in ("%d_1" % array, "%d_2" % array):
        equal([action["job"]["id"] for decision in decisions(c, task) for action in decision["actions"]], [task, str(owner)], "the actions")
        has(replay(c, "--job", task), "job %s of root: reclaimed" % task, "borrowing by account guest", "that of account own")
    c.run("scancel", owner, array).ok()


@test(sizes="ci full", build="plain", seconds=300, prolog=False)
def test_decisions_without_a_trace(t):
    c = t.cluster(controllers=1, nodes=1, gpus=0)
    c.audit = lambda name: None  # The harness would find the forged decision.
    variants, other = c.c["build"] + "/tests/cluster", t.dir + "/other"
    os.mkdir(other)
    os.symlink("%s/musterd-planner%d" % (variants, OTHER_PLANNER), other + "/musterd")
    c.c["controllers"]["c1"]["env"] = {"MUSTER_FORGE": "1"}
    upgrade(c, "c1", variants)
    forged, _ = run_job(c)
    upgrade(c, "c1", other)
    foreign, _ = run_job(c)
    upgrade(c, "c1", c.c["build"])
    for job, status, code in ((forged, "different", 1), (foreign, "other_planner", 0)):
        ran = replay(c, "--job", job, "--json")
        decision, = json.loads(ran.out)["decisions"]
        equal((decision["status"], decision["actions"], ran.code), (status, [], code), "the answer for job %d" % job)
    position = "@%d" % decision["position"]
    auditor = "%s/muster-history-planner%d" % (variants, OTHER_PLANNER)
    has(replay(c, "--from", position, "--to", position, "--auditor", auditor), "no trace", "all equal; 0 not checked")


@test(sizes="ci full", seconds=400, prolog=False)
def test_page_trace(t):
    b = Browser(t.dir + "/browser")
    t.after.append(b.close)
    c, first, wide, short, urgent = make_scene(t)
    b.driver.get(local.web_url(c.c) + "/#/job/%d" % short)
    log_in(b, c)
    b.click("#trace summary")
    b.wait_for("#trace", "pending for Resources", "would have lost more work", MARKUP)
    check_layout(b, "job-trace")
    b.click("#trace p:last-of-type a")
    b.wait_for("h1", "Event @")
    b.wait_for("#trace", "Job %d of root preempts to get n1" % urgent)
    check(not b.texts("[data-cause=PLANNED_LATER]"), "the event shows another decision's trace")
    check_layout(b, "event-trace")
    c.run("scancel", first, wide, urgent).ok()
