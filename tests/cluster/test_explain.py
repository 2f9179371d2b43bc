"""History for people: every obstacle of a job, events by name, analyses for operators, undo of scancel, and progress."""
import json
import os
import pty
import re
import select
import signal
import subprocess
import xml.dom.minidom

from harness import USER, check, equal, local, test, wait_until

OTHER, OPERATOR, ADMIN = "games", "daemon", "proxy"


def has(text, *pieces):
    for piece in pieces:
        check(piece in text, "%r is not in %r", piece, text)


def with_roles(t, **options):
    c = t.cluster(**options)
    for line in ("account lab", "user %s,%s account=lab" % (USER, OTHER), "user %s account=lab adminlevel=operator" % OPERATOR,
                 "user %s account=lab adminlevel=admin" % ADMIN):
        c.run("sacctmgr", "-i", "add", *line.split()).ok()
    return c


def reconfigure(c, line):
    with open(c.dir + "/muster.conf", "a") as f:
        f.write(line + "\n")
    c.run("scontrol", "reconfigure").ok()


def last_act(c):
    return c.run("muster", "audit", "acts").ok().out.splitlines()[-1].split()[0]


def lines_of(result):
    return [json.loads(line) for line in result.ok().out.splitlines()]


def wait_running(c, job):
    wait_until("the start of job %s" % job, 60, lambda: "RUNNING" in c.run("squeue", "-h", "-j", job, "-o", "%T").out)


@test()
def test_obstacles(t):
    c = with_roles(t, controllers=1, nodes=3, settings={"AccountingStorageEnforce": "limits", "KillWait": "1"})

    def why(job):
        return json.loads(c.run("muster", "why", job, "--json=2", user=USER).ok().out)
    c.run("scontrol", "update", "nodename=n3", "state=drain", "reason=fan").ok()
    named = c.sbatch("-w", "n3", "-t5", "--wrap", "true", user=USER)
    has(c.run("muster", "why", named).ok().out, "has no expected start.",
        "The only node that it may use is out of service: n3.", '"fan" by root')
    c.run("scontrol", "create", "reservation", "reservationname=patch", "starttime=now+1hour", "duration=60", "nodes=n[1-2]", "users=root",
          "flags=maint").ok()
    long = c.sbatch("-x", "n3", "-t120", "--wrap", "true", user=USER)
    said = c.run("muster", "why", long, user=USER).ok().out
    has(said, "is expected to start at ", "Maintenance reservation patch has n[1-2] from 20", "would not finish before that")
    has(said, "with --exclude=n3.", "3 idle nodes: 1 is ruled out by its node list; 2 are reserved.")
    check("out of service" not in said and "never" not in said, "it names what is not in the way: %s", said)
    four = c.sbatch("-n2", "-t30", "--begin=now+10minutes", "-d", "afterok:%d" % named, "--wrap", "true", user=USER)
    c.run("scontrol", "update", "partitionname=debug", "maxtime=20").ok()
    c.run("sacctmgr", "-i", "modify", "account", "lab", "set", "grptres=cpu=1").ok()
    answer = why(four)
    equal([(o["reason"], o["never"]) for o in answer["obstacles"]],
          [("PartitionTimeLimit", True), ("AssocGrpCpuLimit", True), ("Dependency", False), ("BeginTime", False)], "the obstacles")
    equal((answer["never"], answer["obstacles"][2]["depends_on"], answer["obstacles"][1]["limit"]["owner"]),
          (True, named, "lab"), "their details")
    has(c.run("muster", "why", four).ok().out, "can never start", "is 1 CPU; this job alone requests 2.")
    reconfigure(c, "PrivateData=reservations")
    said = c.run("muster", "why", long, user=USER).ok().out
    check("A reservation that you cannot view" in said and "patch" not in said, "a private reservation is shown as %r", said)
    c.run("scancel", "-u", USER).ok()
    c.run("sacctmgr", "-i", "modify", "account", "lab", "set", "grptres=cpu=-1").ok()
    # The wait by cause, its blocker, and the decision that ended it.
    blocker = c.sbatch("-N2", "--exclusive", "-t5", "--wrap", "sleep 300", user=OTHER)
    wait_running(c, blocker)
    job = c.sbatch("-t5", "-w", "n1", "-o", "/proc/none/out", "--wrap", "true", user=USER)
    wait_until("its reason", 30, lambda: why(job)["job"]["reason"] == "Resources")
    c.run("scancel", blocker).ok()
    c.wait_ended(job)
    answer = why(job)
    equal([cause["blocking_jobs"] for cause in answer["causes"] if cause["reason"] == "Resources"], [[blocker]], "the blockers")
    equal(sum(cause["usec"] for cause in answer["causes"]),
          answer["job"]["start_usec"] - answer["job"]["submit_usec"], "the sum of the causes")
    place = "@%d" % answer["started_by"]["pos"]
    has(c.run("muster", "events", "--from", place, "--to", place, user=USER).ok().out, "start job %d (%s, wrap) NodeList=n" % (job, USER))
    has(c.run("muster", "why", job).ok().out, "failed to launch", "/proc/none/out")
    equal(json.loads(c.run("muster", "why", job, "--json").ok().out)["v"], 2, "the version of --json")
    c.run("muster", "why", job, "--json=3").refused("unknown format version", "use --json")
    for verb in ("why %d" % job, "events", "audit acts", "diff --from @1", "services", "budget"):
        c.run("muster", *verb.split(), "--json=1").refused("version 1 of the JSON output has been removed", "use --json")


@test()
def test_readable_history(t):
    c = with_roles(t, controllers=1, nodes=1, cpus=4, settings={"KillWait": "1"})
    before = "@%d" % lines_of(c.run("muster", "events", "--json=2"))[-1]["pos"]
    follower = subprocess.Popen(["setpriv", "--reuid", USER, "--regid", "nogroup", "--clear-groups", "muster", "events", "--follow",
                                 "--from", before, "--kind", "job_signal", "--count", "1"],
                                env=local.environment(c.c), stdout=subprocess.PIPE, text=True)
    foreign = c.sbatch("-H", "-J", "foreign", "--wrap", "true", user=OTHER)
    array = c.sbatch("-J", "sweep", "--array=0-3%1", "--mem=50", "--wrap", "sleep 300", user=USER)
    wait_running(c, "%d_0" % array)
    said = c.run("muster", "diff", "--from", before).out
    has(said, "+ job %d_0 (%s, sweep): JobState=RUNNING" % (array, USER), "+ job %d_[1-3%%1] (" % array,
        "  node n1\n    State: IDLE -> MIXED\n")
    changes = json.loads(c.run("muster", "diff", "--from", before, "--json=2").out)["changes"]
    check({"name": "State", "value": "MIXED", "old": "IDLE"} in changes[-1]["settings"], "the node's change is %s", changes[-1])
    wait_until("the script's start", 30, lambda: os.path.exists(os.path.join(c.home, "slurm-%d_0.out" % array)))
    c.run("scancel", "-A", "lab").ok()
    said = follower.communicate(timeout=120)[0]
    check("root job_signal: cancel job" in said and "sweep" in said and "foreign" not in said, "the owner followed %r", said)
    wait_until("an empty queue", 60, lambda: not c.run("squeue", "-h").ok().out)
    own = c.run("muster", "events", user=USER).ok().out
    has(own, "submit job %d (%s, sweep) JobName=sweep MinMemoryNode=50M" % (array, USER), "WorkDir=" + c.home,
        "start job %d_0 (%s, sweep) NodeList=n1" % (array, USER), "Step=batch", "State=CANCELLED")
    check("foreign" not in own and "4294967291" not in own and "register" not in own, "a user is shown %s", own)
    one = c.run("muster", "events", "--job", "%d_0" % array, user=USER).ok().out
    life = re.findall(r"(submit|start|cancel|end) job(?!.* Cleanup=pending)", one)
    equal(life, ["submit", "start", "cancel", "end"], "the life of a task in %r" % one)
    for user in (USER, OPERATOR, "root"):
        check("job_key" not in c.run("muster", "events", "--json", user=user).ok().out, "%s sees a job's key", user)
    events = lines_of(c.run("muster", "events", "--json=2", "--kind", "submitted", user=OPERATOR))
    equal([(e["v"], e["changes"][0]["job_id"], e["changes"][0]["job_user"]) for e in events],
          [(2, foreign, OTHER), (2, array, USER)], "the submissions")
    c.run("muster", "log", "dump", user=OPERATOR).refused("only root and SlurmUser", "muster events")
    equal(len(c.run("muster", "log", "tail", "-n1").ok().out.splitlines()) > 0, True, "log tail -n1 prints an entry")
    reconfigure(c, "PriorityWeightAge=77")
    c.run("sacctmgr", "-i", "modify", "qos", "normal", "set", "maxtres=cpu=2", "maxwall=90").ok()
    acts = c.run("muster", "audit", "acts", user=OPERATOR).ok().out.splitlines()
    check(acts[-2].endswith("config_set: update configuration: PriorityWeightAge: 0 -> 77"), "a reconfiguration reads %r", acts[-2])
    has(acts[-1], "update QOS normal MaxWall=01:30:00 MaxTRES=cpu=2")
    has("\n".join(acts), "cancel job %d (%s, foreign)" % (foreign, OTHER), "job %d_[1-3] (%s, sweep)" % (array, USER))
    equal(lines_of(c.run("muster", "audit", "acts", "--json=2"))[-2]["changes"][0]["settings"],
          [{"name": "PriorityWeightAge", "value": "77", "old": "0"}], "the same in JSON")


@test()
def test_undo_scancel(t):
    c = with_roles(t, controllers=3, nodes=1, cpus=4, settings={"KillWait": "1"})

    def queue(*words):
        return sorted(c.run("squeue", "-h", "-o", "%u %j %K %r", *words).ok().out.splitlines())
    script = c.script("#!/bin/sh\necho $(id -un) $WORD $1 > result\n")
    first = c.sbatch("-H", "-J", "first", script, "argument", user=USER, env={"WORD": "kept"})
    c.sbatch("-J", "second", "-d", "afterok:%d" % first, "--wrap", "true", user=USER)
    c.sbatch("-H", "-J", "het", "-n1", ":", "-n1", "-J", "het", "--wrap", "true", user=USER)
    array = c.sbatch("-J", "sweep", "--array=1-9%1", "--wrap", "sleep 300", user=USER)
    c.sbatch("-J", "waits", "-d", "afterok:%d" % first, "--wrap", "true", user=OTHER)
    c.sbatch("-J", "last", "-d", "afterok:%d" % array, "--wrap", "true", user=USER)
    wait_until("the array's reason", 60, lambda: any("JobArrayTaskLimit" in line for line in queue()))
    was = queue("-t", "PD", "-n", "first,second,het,waits")
    c.run("scancel", "-u", USER, "-t", "PD").ok()
    place = c.run("muster", "events", "--kind", "job_signal", user=USER).ok().out.split()[0]
    c.run("muster", "undo", place, "--apply", user=OTHER).refused("only operators may see it")
    has(c.run("muster", "undo", place, "--apply", user=OPERATOR).out, "only its owner or an administrator")
    equal(queue("-u", USER, "-t", "PD"), [], "the queue after the refusals")
    has(c.run("muster", "undo", place, "--apply", user=ADMIN).ok().out, "job %d_[2-9] of %s resubmitted" % (array, USER))
    equal(queue("-t", "PD", "-n", "first,second,het,waits"), was, "the restored queue")
    equal(sorted(c.run("squeue", "-h", "-r", "-n", "sweep", "-o", "%K").ok().out.split()), list("123456789"), "the array's tasks")
    again = c.run("squeue", "-h", "-t", "PD", "-n", "sweep", "-o", "%F").ok().out.strip()
    equal(re.findall(r"(after[a-z]+):(\d+(?:_\d+)?)", c.run("squeue", "-h", "-n", "last", "-o", "%E").ok().out),
          [("afterok", "%d_1" % array), ("afterok", again)], "the dependency on an array that was partly cancelled")
    has(c.run("muster", "undo", place, "--apply", user=USER).out, "job %d was already resubmitted" % first,
        "_[2-9] was already resubmitted")
    wait_until("the record of who asked", 30,
               lambda: re.search(ADMIN + r" +asked +restore job %d\n" % first, c.run("muster", "audit", "acts").out))
    c.run("scontrol", "release", c.run("squeue", "-h", "-n", "first", "-o", "%i").ok().out.strip()).ok()
    wait_until("the chain's end", 60, lambda: not queue("-n", "first,second,waits"))
    equal(c.read("result"), "%s kept argument\n" % USER, "the restored job's user, environment and argument")
    equal(c.run("sacct", "-anXP", "--name=second,waits", "-o", "state").ok().out.split().count("COMPLETED"), 2, "dependents that completed")
    # The owner undoes a scancel of her own, with a task that was running.
    c.run("scancel", "-n", "het").ok()
    c.run("scancel", "%d_1" % array, user=USER).ok()
    place = c.run("muster", "events", "--kind", "job_signal", user=USER).ok().out.splitlines()[-1].split()[0]
    has(c.run("muster", "undo", place, "--plan", user=USER).out, "was RUNNING: its progress is lost; --running submits it again")
    has(c.run("muster", "undo", place, "--apply", "--running", user=USER).ok().out, "done: job %d_[1] of" % array)
    c.run("scancel", "-u", USER).ok()
    # Separate commands are undone together only on request.
    jobs = [c.sbatch("-H", "--wrap", "true", user=OTHER) for _ in range(3)]
    for job in jobs:
        c.run("scancel", job, user=OTHER).ok()
    places = [line.split()[0] for line in c.run("muster", "events", "--kind", "job_signal", user=OTHER).ok().out.splitlines()]
    equal(c.run("muster", "undo", places[0], "--plan", user=OTHER).ok().out.count("would:"), 1, "jobs of one scancel")
    equal(c.run("muster", "undo", places[0], "--to", places[2], "--apply", user=OTHER).ok().out.count("done:"), 3, "jobs of all three")
    c.run("scancel", "-u", OTHER).ok()
    wait_until("an empty queue", 60, lambda: not queue())


@test(sizes="ci full", build="plain")
def test_wide_scancel(t):
    """The leader splits a scancel of more than 10,000 jobs into several events. They are shown by name, and undone as one."""
    c = t.cluster(controllers=1, nodes=1)
    c.run("muster", "bench", "submit", "-c", "16", "-n", "10016", timeout=300).ok()
    c.run("scancel", "-u", "root").ok()
    acts = [line for line in c.run("muster", "audit", "acts").ok().out.splitlines() if "job_signal" in line]
    equal(len(acts), 2, "the events of one scancel")
    has(acts[0], "cancel job 1 (root, ", "and 4996 more")
    equal(c.run("muster", "undo", acts[0].split()[0], "--plan").ok().out.count("\nwould: job"), 10016, "the jobs that would be restored")


@test()
def test_undo_warns(t):
    c = with_roles(t, controllers=1, nodes=1)
    cases = (("sacctmgr -i modify qos normal set maxjobspu=%s", "sacctmgr -nP show qos normal format=maxjobspu", "MaxJobsPerUser: 3 -> 5"),
             ("sacctmgr -i modify account lab set grpjobs=%s", "sacctmgr -nP show assoc format=grpjobs", "GrpJobs: 3 -> 5"),
             ("scontrol update partitionname=debug maxnodes=%s", "scontrol show partition", "MaxNodes: 3 -> 5"))
    for change, show, warning in cases:
        original = c.run(*show.split()).ok().out
        c.run(*(change % 3).split()).ok()
        place = last_act(c)
        check("warning" not in c.run("muster", "undo", place, "--plan").ok().out, "a warning without a later change")
        c.run(*(change % 5).split()).ok()
        later = c.run(*show.split()).ok().out
        has(c.run("muster", "undo", place, "--plan").ok().out, "warning: this overwrites a later change", warning)
        c.run("muster", "undo", place, "--apply", user=ADMIN).refused("--force")
        equal(c.run(*show.split()).ok().out, later, "the value after the refusal")
        c.run("muster", "undo", place, "--apply", "--force", user=ADMIN).ok()
        equal(c.run(*show.split()).ok().out, original, "the value after --force")
    c.run("sacctmgr", "-i", "add", "account", "new").ok()
    place = last_act(c)
    c.run("sacctmgr", "-i", "add", "user", "student", "account=new").ok()
    of_user = last_act(c)
    has(c.run("muster", "undo", place, "--plan").out, "cannot: account new: removed", "still has users")
    c.run("sacctmgr", "-i", "add", "user", "student", "account=lab").ok()
    has(c.run("muster", "undo", of_user, "--plan").ok().out, "this removes association lab student, which was added later")


@test(sizes="ci full", seconds=600)
def test_analysis_for_operators(t):
    """The controller runs analyses at the lowest priority, so they get only the CPU time that other tests leave."""
    c = with_roles(t, controllers=1, nodes=1, settings={"KillWait": "1"})
    first = c.sbatch("--exclusive", "-t5", "--wrap", "until [ -e gate ]; do sleep 0.1; done", user=USER)
    second = c.sbatch("--exclusive", "-t5", "--wrap", "true", user=USER)
    wait_running(c, first)
    open(c.home + "/gate", "w").close()
    c.wait_ended(first, second)
    c.run("muster", "replay", c.dir + "/state/c1", user=OPERATOR).refused("No permission", "as root")
    has(c.run("muster", "audit", "replay", user=OPERATOR).ok().out, "all equal")
    has(c.run("muster", "replay", "--from", "-1hour", user=OPERATOR).ok().out, "digest")
    answer = json.loads(c.run("muster", "whatif", "--from", "-1hour", "--add-nodes", "n2", "--set", "KillWait=2", "MinJobAge=200",
                              "--jobs", "--svg", "plot.svg", user=OPERATOR).ok().out)
    job = [job for job in answer["jobs"] if job["job_id"] == second][0]
    check(job["submit_usec"] <= job["what_if"]["start_usec"] < job["real"]["start_usec"], "with another node: %s", job)
    equal(answer["set"], ["KillWait=2", "MinJobAge=200"], "the changed keys")
    labels = " ".join(n.firstChild.data for n in xml.dom.minidom.parse(c.home + "/plot.svg").getElementsByTagName("text"))
    has(labels, "KillWait=2", "nodes n2", "capacity: 4 CPUs", "capacity: 8 CPUs", "90%", "median")
    with open(c.home + "/other.conf", "w") as f:
        f.write(c.read(c.dir + "/muster.conf") + "PriorityWeightAge=5\n")
    has(c.run("muster", "whatif", "--from", "@1", "--conf", "other.conf", user=OPERATOR).ok().out, "configuration of other.conf", "\nlab ")
    c.run("muster", "whatif", "--from", "@1", "--set", "NoSuchKey=1", user=OPERATOR).refused("NoSuchKey")
    c.run("muster", "whatif", "--from", "@1", "--metric", "x", user=OPERATOR).refused("does not take --metric")
    c.run("muster", "whatif", "--from", "soon", user=OPERATOR).refused("Invalid time specification")
    c.run("muster", "whatif", "--from", "@1", user=USER).refused("only operators and administrators")


@test(build="plain")
def test_analyses_of_a_growing_cluster(t):
    """Accounts come after the first job, and are enforced from then on."""
    c = t.cluster(controllers=1, nodes=2)

    def run_jobs(count, *words):
        jobs = [c.sbatch("-N2", "--exclusive", "-t5", *words, "--wrap", "sleep 0.5", user=USER) for _ in range(count)]
        c.wait_ended(*jobs)
    run_jobs(1)
    c.run("sacctmgr", "-i", "add", "account", "lab").ok()
    c.run("sacctmgr", "-i", "add", "user", USER, "account=lab").ok()
    reconfigure(c, "AccountingStorageEnforce=associations")
    run_jobs(3, "-A", "lab")
    state = c.dir + "/state/c1"
    c.run("muster", "sim", "--archive", state, "--report", "report.json").ok()
    report = json.loads(c.read("report.json"))
    equal((report["jobs"], report["refused"], report["never_started"]), (4, 0, 0), "simulated jobs, refusals and jobs that never started")
    submitted = [event["pos"] for event in lines_of(c.run("muster", "events", "--json=2", "--kind", "submitted"))]
    said = c.run("muster", "bisect", "--metric", "wait:mean", "--good", "@%d" % submitted[0], "--bad", "@%d" % submitted[-1]).ok().out
    has(said, "jobs would not start: not comparable", "No single event")
    has(c.run("muster", "whatif", "--from", "@1").ok().out, "(no account)")


def on_terminal(c, words, until):
    """Runs WORDS with standard error on a terminal until UNTIL has appeared there; returns the process and the terminal."""
    master, slave = pty.openpty()
    child = subprocess.Popen(words, env=local.environment(c.c), stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, stderr=slave, text=True)
    seen = []

    def shown():
        if select.select([master], [], [], 0)[0]:
            seen.append(os.read(master, 4096).decode())
        return re.search(until, "".join(seen))
    try:
        wait_until("the progress line", 60, shown)
    except BaseException:
        child.kill()
        raise
    finally:
        os.close(slave)
    return child, master


@test(build="plain")
def test_progress(t):
    c = t.cluster(controllers=1, nodes=1, settings={"MessageTimeout": "100"})
    child, terminal = on_terminal(c, ["muster", "sim", "--generate", "300000", "--procs", "8000", "--nodes", "1000"], r"\rsim: \d+%, \d+ s")
    child.kill()
    child.communicate()
    os.close(terminal)
    controller = local.child_of(c.c, "c1")
    os.kill(controller, signal.SIGSTOP)
    try:
        quiet = subprocess.Popen(["sacct"], env=local.environment(c.c), stdout=subprocess.PIPE, stderr=subprocess.PIPE, text=True)
        child, terminal = on_terminal(c, ["sacct"], r"\rWaiting for the controller: \d+ s")
    finally:
        os.kill(controller, signal.SIGCONT)
    output = child.communicate()[0]
    check(re.search(r"\r +\r$", os.read(terminal, 4096).decode()), "the line was not erased")
    os.close(terminal)
    equal(quiet.communicate(), (output, ""), "the output without a terminal")


@test(sizes="ci full", prolog=False)
def test_undo_of_a_split_array_is_repeated(t):
    """Tasks with different options are resubmitted as several arrays, and a repetition must know all of them."""
    c = t.cluster(controllers=1, nodes=1)
    job = c.sbatch("-a", "0-3", "--begin=now+1day", "--wrap", "true")
    c.run("scontrol", "hold", "%d_2" % job).ok()
    c.run("scancel", job).ok()
    place = c.run("muster", "events", "--kind", "job_signal").ok().out.split()[0]
    for _ in range(3):
        c.run("muster", "undo", place, "--apply")
        equal(sorted(c.run("squeue", "-hr", "-o", "%K").ok().out.split()), list("0123"), "the queued tasks")
