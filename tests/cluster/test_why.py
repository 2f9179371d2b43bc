"""Why a job waits: now, over its life, beside another one, and what would have let it start. Lives of jobs and nodes, and acts."""
import json
import os

from harness import USER, check, equal, test, wait_until


def why(c, *words):
    return json.loads(c.run("muster", "why", *words, "--json").ok().out)


def reason(c, job):
    return c.run("squeue", "-h", "-j", job, "-o", "%r").ok().out.strip()


@test(build="plain")
def test_why(t):
    c = t.cluster(controllers=1, nodes=2, settings={"KillWait": "2"})
    first = c.sbatch("-N1", "--exclusive", "-w", "n1", "-t30", "--wrap", "sleep 300")
    wait_until("the first job runs", 20, lambda: c.states(first)[first][0] == "RUNNING")
    whole = c.sbatch("-N2", "--exclusive", "-t60", "--wrap", "sleep 300")
    long = c.sbatch("-n1", "-t40", "--wrap", "sleep 300")
    gap = c.sbatch("-n1", "-t10", "--wrap", "sleep 1")
    wait_until("the reasons are decided", 20, lambda: reason(c, whole) == "Resources" and reason(c, long) == "Priority")
    said = c.run("muster", "why", whole, "--verbose").ok().out
    for piece in ("is expected to start at", "It requests 2 nodes", "job %d (root, 4 CPUs" % first, "What helps: ",
                  "  Resources  decided in scheduling cycle "):
        check(piece in said, "muster why says %r, without %r", said, piece)
    brief = c.run("muster", "why", whole).ok().out
    equal(said.splitlines()[0], brief.splitlines()[0], "the first line with --verbose")
    for words in (("why", "-v"), ("-v", "why")):
        check("Its pending reasons:" in c.run("muster", *words, whole).ok().out, "muster %s is brief", words)
    moment = c.run("squeue", "--as-of").ok().out.split()[-1]
    answer = why(c, long)
    equal([job["job_id"] for o in answer["obstacles"] if o["kind"] == "priority" for job in o["jobs"]], [int(whole)],
          "the jobs before the long one")
    periods = answer["periods"]
    equal([period["reason"] for period in periods], ["None", "Priority"], "the reasons of its wait")
    check(periods[1]["event"]["kind"] == "decided" and periods[1]["event"]["pos"] > periods[0]["event"]["pos"],
          "its second period rests on %s", periods[1]["event"])
    # One minute more than the gap is what the long one asked too much.
    equal(why(c, long, "--what-would-help")["what_would_help"][0]["what"], "TimeLimit", "what would help the long one")
    said = c.run("muster", "why", long, "--what-would-help", "--verbose").ok().out
    check("TimeLimit=00:" in said and "simulated from @" in said, "it says %r", said)
    c.wait_ended(gap)
    said = c.run("muster", "why", long, "--before", str(gap), "--verbose").ok().out
    check("was backfilled" in said and "Job %s      " % gap in said, "the gap is told as %r", said)
    equal(c.run("muster", "why", 99).code, 1, "why of an unknown job")
    # The periods add up to the wait; the same is said of that moment later.
    c.run("scancel", first, whole).ok()
    wait_until("the long one runs", 20, lambda: c.states(long)[long][0] == "RUNNING")
    after = why(c, long)
    start = after["job"]["start_usec"]
    equal(sum(p["to_usec"] - p["from_usec"] for p in after["periods"]), start - after["job"]["submit_usec"], "the sum of the periods")
    equal(after["waited_usec"], start - after["job"]["submit_usec"], "the wait that it tells")
    equal(after["obstacles"], [], "the obstacles of a running job")
    equal(why(c, long, "--at", moment)["obstacles"], answer["obstacles"], "the obstacles as of that moment")
    # Lives, and what people did.
    c.run("scontrol", "update", "nodename=n2", "state=drain", "reason=look").ok()
    said = c.run("scontrol", "show", "job", long, "--history").ok().out
    check("RUNNING on n" in said and "PENDING (Priority)" in said and "submitted by root" in said, "its life reads %r", said)
    said = c.run("scontrol", "show", "node", "n2", "--history").ok().out
    check(" DRAIN Reason=look" in said and "IN_SERVICE" in said and "IDLE" not in said and "node_update by root" in said, "the node's life reads %r", said)
    equal(c.run("scontrol", "show", "node", "nosuch", "--history").code, 1, "the life of a node that is not there")
    acts = [json.loads(line) for line in c.run("muster", "audit", "acts", "--who", "root", "--since", "now-1hour", "--json").ok().out.splitlines()]
    check(any(act["kind"] == "node_update" for act in acts), "the drain is not among %s", acts)
    check("look" in c.run("muster", "audit", "acts").ok().out, "the reason is not told")
    equal(c.run("muster", "audit", "acts", user=USER).code, 1, "acts for an ordinary user")
    c.run("scancel", long).ok()
    wait_until("all is over", 20, lambda: not c.run("squeue", "-h").ok().out)


@test(build="plain")
def test_plan(t):
    """What another configuration would change in the queue, before it is taken in."""
    c = t.cluster(controllers=1, nodes=1, settings={"KillWait": "2"})
    first = c.sbatch("-n1", "--exclusive", "-t30", "--wrap", "sleep 300")
    second = c.sbatch("-n1", "-t50", "--wrap", "true", user=USER)  # limits do not bind root
    wait_until("the second waits", 20, lambda: reason(c, second) in ("Resources", "Priority"))
    equal(c.run("scontrol", "reconfigure", "--plan").ok().out, "Nothing would change in the queue.\n", "the plan of the same file")
    path = "%s/muster.conf" % c.dir
    text = open(path).read()
    with open(path, "w") as f:
        f.write("\n".join(line + " MaxTime=40" if line.startswith("PartitionName=") and "MaxTime" not in line else line for line in text.splitlines()).replace("MaxTime=INFINITE", "MaxTime=40") + "\n")
    said = c.run("scontrol", "reconfigure", "--plan").ok().out
    check("%d " % second in said and "-> PENDING (PartitionTimeLimit)" in said, "the plan says %r", said)
    check(reason(c, second) in ("Resources", "Priority"), "a plan has changed the queue")
    equal(c.run("scontrol", "reconfigure", "--plan", user=USER).code, 1, "a plan for an ordinary user")
    c.run("scancel", first, second).ok()
    # A task of an array waits in one row with the others, and its own life goes on from there.
    array = c.sbatch("--array=0-1%1", "--wrap", "sleep 1")
    c.run("muster", "why", "%d_1" % array).ok()
    wait_until("the second task has a row of its own", 30, lambda: c.run("muster", "wait", "%d_1" % array).code == 0)
    said = c.run("muster", "why", "%d_1" % array, "--verbose").ok().out
    check("JobArrayTaskLimit" in said and "submitted by root" in said, "the wait of a task is told as %r", said)
    check("Invalid job id" in c.run("muster", "why", "%d_7" % array).err, "a task that is not there is accepted")
    wait_until("all is over", 20, lambda: not c.run("squeue", "-h").ok().out)
@test()
def test_trail(t):
    """scontrol show job --trail: a user's signals, a cancel, the kernel's kill for memory; each with its author, down to the step's end."""
    c = t.cluster(controllers=1, nodes=1, cpus=4, settings={"KillWait": "2"})
    script = c.script("#!/bin/sh\ntrap 'echo heard' USR1\necho began\nwhile :; do sleep 0.1; done\n", name="wait.sh")
    job = c.sbatch("--mem=100", "-o", "out", script, user=USER)
    wait_until("the job's word", 60, lambda: "began" in c.read("out", 60))
    c.run("scancel", "-b", "--signal=USR1", job, user=USER).ok()
    wait_until("the signal", 60, lambda: "heard" in c.read("out"))
    c.run("scancel", job).ok()
    wait_until("the job's release", 60, lambda: "JobState=CANCELLED" in c.run("scontrol", "show", "job", job).ok().out)
    lines = c.run("scontrol", "show", "job", job, "--trail", user=USER).ok().out.splitlines()

    def row(*words):
        found = [k for k, line in enumerate(lines) if all(word in line for word in words)]
        check(found, "no line with %s in %s", words, lines)
        return found[0]
    equal(lines[0], "JobId=%d" % job, "the heading")
    marks = [row("RUNNING", "decided in scheduling cycle"), row("signal 10 (USR1) for the batch script", "job_signal by " + USER),
             row("CANCELLED", "cancelled by uid 0", "job_signal by root"), row("CANCELLED", "reported by node n1", "step batch")]
    equal(marks[:3], sorted(marks[:3]), "their order in %s" % lines)
    greedy = c.sbatch("--mem=40", "--wrap", "python3 -c 'x = bytearray(200 << 20); x[::4096] = b\"x\" * len(x[::4096])'", user=USER)
    wait_until("the greedy job's release", 60, lambda: "JobState=OUT_OF_MEMORY" in c.run("scontrol", "show", "job", greedy).ok().out)
    lines = c.run("scontrol", "show", "job", greedy, "--trail").ok().out.splitlines()
    row("step batch OUT_OF_MEMORY", " killed by the OOM killer", "reported by node n1")
    row("OUT_OF_MEMORY", "attempt_ended")
    c.run("scontrol", "show", "job", "--trail").refused("--trail requires a job id")
    c.run("scontrol", "show", "job", "99999", "--trail").refused("Invalid job id specified")


@test(sizes="ci full", build="plain")
def test_suggested_memory(t):
    c = t.cluster(controllers=1, nodes=1)
    for _ in range(3):
        job = c.sbatch("--mem=500", "--wrap", "dd if=/dev/zero of=/dev/null bs=150M count=1")
        c.wait_ended(job)
    equal(json.loads(c.run("seff", "--json", job).ok().out)["jobs"][0]["suggested"],
          {"similar_runs": 3, "time_sec": 300, "memory_mib": 256}, "the suggestion for 150 MiB")


@test(sizes="ci full", build="plain")
def test_policy_reaches_a_long_queue(t):
    """More jobs than one event handles get their new priorities, and scheduling goes on."""
    c = t.cluster(controllers=1, nodes=1, settings={"MusterSchedulerPolicy": "responsive"})
    c.run("scontrol", "update", "nodename=n1", "state=drain", "reason=test").ok()
    first = c.sbatch("--exclusive", "--wrap", "touch begun; sleep 300")
    c.run("muster", "bench", "submit", "-c", 16, "-n", 5100, timeout=240).ok()
    c.run("scontrol", "release", "jobname=bench").ok()
    with open(os.path.join(c.dir, "muster.conf"), "r+") as f:
        lines = [line for line in f if not line.startswith(("MusterSchedulerPolicy", "PriorityType"))]
        f.seek(0)
        f.writelines(lines + ["PriorityType=priority/basic\n"])
        f.truncate()
    c.run("scontrol", "reconfigure").ok()
    c.run("scontrol", "update", "nodename=n1", "state=resume").ok()
    c.read("begun", 60)
    rows = [line.split() for line in c.run("squeue", "-ho", "%A %Q").ok().out.splitlines()]
    equal((len(rows), len({int(job) + int(priority) for job, priority in rows})), (5101, 1), "jobs, and sums of ID and priority")
    c.run("scancel", "--name=bench").ok()
    c.run("scancel", first).ok()


@test(sizes="ci full", prolog=False)
def test_why_cancelled_with_parent(t):
    """Whoever cancels a job has not cancelled the jobs that end because they depended on it."""
    c = t.cluster(controllers=1, nodes=1)
    parent = c.sbatch("-H", "--wrap", "true")
    child = c.sbatch("-d", "afterok:%d" % parent, "--kill-on-invalid-dep=yes", "--wrap", "true", user=USER)
    c.run("scancel", parent).ok()
    c.wait_ended(child)
    for job, ending in ((parent, " by root."), (child, " can never be satisfied: job %d ended as CANCELLED." % parent)):
        sentence = json.loads(c.run("muster", "why", job, "--json=2").ok().out)["stopped"]
        check(sentence.endswith(ending), "job %d: %r does not end with %r", job, sentence, ending)


@test(sizes="ci full")
def test_why_requeuehold(t):
    """The hold begins when the node has cleaned up, but it is the doing of whoever requeued the job."""
    c = t.cluster(controllers=1, nodes=1, settings={"KillWait": "1"})
    job = c.sbatch("--requeue", "--wrap", "sleep 300", user=USER)
    wait_until("the job runs", 30, lambda: c.states(job)[job][0] == "RUNNING")
    c.run("scontrol", "requeuehold", job).ok()
    wait_until("the job is pending", 30, lambda: c.states(job)[job][0] == "PENDING")
    text = c.run("muster", "why", job).ok().out
    check("It was held by root at " in text, "the holder is missing: %s", text)
    c.run("scancel", job).ok()
