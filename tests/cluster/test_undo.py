"""muster undo restores a whole command within the caller's rights, and names the rest."""
import json
import os
import re

from harness import USER, check, equal, test
from test_explain import ADMIN, OPERATOR, OTHER, has, wait_running, with_roles


def undo_last(c, **options):
    return c.run("muster", "undo", "--last", "--apply", **options).ok().out


def round_trips(c, show, commands):
    """Each command changes what SHOW returns, and its undo restores that."""
    was = show()
    for command in commands:
        c.run(*command.split()).ok()
        check(show() != was, "%s changed nothing", command)
        said = undo_last(c)
        equal(show(), was, "after %s and %s" % (command, said))


@test(prolog=False)
def test_undo_within_rights(t):
    c = with_roles(t, controllers=1, nodes=1, settings={"KillWait": "1"})
    first = c.sbatch("-H", "-J", "first", "--wrap", "true", user=USER)
    waits = c.sbatch("-d", "afterok:%d" % first, "--wrap", "true", user=OTHER)
    c.run("scancel", first, user=USER).ok()
    plan = c.run("muster", "undo", "--last", "--plan", user=USER).ok().out
    place = plan.split()[0]
    has(plan, "cannot: job %d of %s keeps its dependency" % (waits, OTHER), "muster undo %s --apply" % place)
    has(c.run("muster", "undo", place, "--plan", user=OPERATOR).out, "cannot: job %d belongs to %s" % (first, USER))
    undo_last(c, user=USER)
    c.run("muster", "undo", "--last", "--plan", user=USER).refused("nothing in the last 24 hours")
    has(c.run("muster", "undo", place, "--apply", user=OPERATOR).ok().out, "done: job %d: its dependency" % waits)
    again = c.run("squeue", "-hn", "first", "-o", "%i").ok().out.strip()
    has(c.run("squeue", "-hj", waits, "-o", "%E").ok().out, "afterok:%s(" % again)
    check("job %d" % waits not in c.run("muster", "undo", place, "--plan").out, "a finished step is named again")

    running = c.sbatch("-t30", "--wrap", "sleep 300", user=USER)
    wait_running(c, running)
    c.run("scontrol", "update", "jobid=%d" % running, "timelimit=20", "comment=new", user=USER).ok()
    has(undo_last(c, user=USER), "cannot: job %d: TimeLimit: 00:20:00 -> 00:30:00: only an operator" % running,
        "done: job %d: Comment: new -> (not set)" % running)
    c.run("scontrol", "update", "jobid=%d" % waits, "comment=older").ok()
    c.run("scontrol", "requeuehold", running).ok()
    c.run("muster", "undo", "--last", "--apply").refused("can be undone")
    equal(c.run("squeue", "-hj", waits, "-o", "%k").ok().out, "older\n", "the action before one that cannot be undone")
    c.run("scancel", running, waits, again).ok()


@test(sizes="ci full", prolog=False)
def test_undo_of_several_jobs(t):
    c = with_roles(t, controllers=1, nodes=1)
    c.run("scontrol", "update", "nodename=n1", "state=drain", "reason=test").ok()
    requests = ("-t5", "-t6 -H", "-t7 -a1-6%2", "-t8 -n1 : -t8 -n1")
    jobs = [c.sbatch("--begin=now+1day", *words.split(), "--wrap", "true", user=USER) for words in requests]
    names = ",".join(map(str, jobs))

    def show():
        rows = [line.split("|") for line in c.run("squeue", "-hr", "-o", "%i|%l|%k|%r").ok().out.splitlines()]
        return sorted(row[:3] + [row[3] if "Held" in row[3] else ""] for row in rows)
    original = show()
    c.run("scontrol", "update", "jobid=%d_2" % jobs[2], "timelimit=3").ok()
    c.run("scontrol", "hold", "%d_4" % jobs[2]).ok()
    round_trips(c, show, ["scontrol update jobid=%s timelimit=9 comment=x" % names,
                          "scontrol update jobid=%d_[1-3],%d timelimit+=9" % (jobs[2], jobs[0]),
                          "scontrol hold " + names, "scontrol release " + names])
    round_trips(c, lambda: re.findall(r"EligibleTime=\S+", c.run("scontrol", "show", "job", jobs[0]).ok().out),
                ["scontrol update jobid=%d starttime=now" % jobs[0]])
    c.run("scontrol", "update", "jobid=%d" % jobs[2], "arraytaskthrottle=5").ok()
    has(undo_last(c), "done: job %d: ArrayTaskThrottle: 5 -> 2" % jobs[2])
    undo_last(c)
    undo_last(c)
    equal(show(), original, "the queue after --last has gone back through all commands")

    c.run("scontrol", "update", "jobid=%d,%d" % tuple(jobs[:2]), "comment=both").ok()
    for act in c.run("muster", "audit", "acts").ok().out.splitlines()[-2:]:
        equal(c.run("muster", "undo", act.split()[0], "--plan").ok().out.count("would:"), 2, "the steps from " + act)
    c.run("scancel", "-u", USER).ok()


@test(sizes="ci full", prolog=False)
def test_undo_of_settings(t):
    c = with_roles(t, controllers=1, nodes=3)

    def output(command):
        return lambda: sorted(c.run(*command.split()).ok().out.splitlines())
    c.run("scontrol", "create", "reservation", "reservationname=r", "nodes=n3", "users=" + USER, "starttime=now+1hour",
          "duration=60").ok()
    updates = ("duration=30", "starttime=now+2hours", "users=%s nodes=n[1-2]" % OTHER, "flags=daily accounts=lab", "nodecnt=2")
    round_trips(c, output("scontrol show reservation"),
                ["scontrol update reservationname=r " + words for words in updates] +
                ["scontrol create reservation nodes=n1 users=root starttime=now+1day duration=5"])
    c.run("scontrol", "update", "reservationname=r", "users=" + OTHER).ok()
    has(undo_last(c), "reservation r: Users: %s -> %s" % (OTHER, USER))

    nodes = output("sinfo -hN -o %N|%T|%E|%u")
    round_trips(c, nodes, ["scontrol update nodename=n1 state=fail reason=new"])
    c.run("scontrol", "update", "nodename=n2", "state=drain", "reason=old", user=ADMIN).ok()
    place = c.run("muster", "audit", "acts").ok().out.splitlines()[-1].split()[0]
    has(c.run("muster", "undo", place, "--plan", user=OPERATOR).out, "cannot: node n2: UNDRAIN: only an administrator")
    c.run("scontrol", "update", "nodename=n3", "state=down", "reason=older").ok()
    round_trips(c, nodes, ["scontrol update nodename=n[1-3] state=%s reason=new" % state for state in ("drain", "fail")])
    c.run("scontrol", "update", "nodename=n[1-3]", "state=down", "reason=new").ok()
    has(undo_last(c), "cannot: node n2 stays DOWN")
    equal(nodes(), ["n1|idle|none|Unknown", "n2|drained|old|" + ADMIN, "n3|down|older|root"], "the nodes")
    c.run("scontrol", "update", "nodename=n3", "state=drain", "reason=both").ok()
    round_trips(c, nodes, ["scontrol update nodename=n[2-3] state=resume"])

    c.run("sacctmgr", "-i", "add", "account", "one,two").ok()
    round_trips(c, output("sacctmgr -nP show assoc format=account,user,parentname"),
                ["sacctmgr -i modify account one,two set parent=lab"])


@test(prolog=False)
def test_undo_tells_cancellations_apart(t):
    """Neither the number of IDs nor their kind joins a scancel to the one before it."""
    c = t.cluster(controllers=1, nodes=1)
    unknown = list(range(100000, 110000))
    # Each row has the unknown IDs that fill up the first command, and the words of the second.
    for padding, second in ((unknown[:999], "{job}"), (unknown[:9999], "{job}"), (unknown + unknown[:999], "{job}"),
                            ([], "{array}_1"), ([], "99999 {array}_1")):
        first, job = (c.sbatch("-H", "--wrap", "true") for _ in range(2))
        array = c.sbatch("-H", "-a0-1", "--wrap", "true")
        words = second.format(job=job, array=array).split()
        c.run("scancel", ",".join(map(str, [first] + padding))).ok()
        c.run("scancel", *words).ok()
        for expected in (words[-1].partition("_")[0], str(first)):
            equal(re.findall(r"done: job (\d+)", undo_last(c)), [expected], "restored after %d IDs and %s" % (len(padding) + 1, second))


@test(sizes="ci full", prolog=False)
def test_undo_of_a_configuration_is_marked(t):
    c = t.cluster(controllers=1, nodes=1)
    c.run("scontrol", "update", "nodename=n1", "comment=older").ok()
    with open(os.path.join(c.dir, "muster.conf"), "a") as f:
        f.write("MaxArraySize=77\n")
    c.run("scontrol", "reconfigure").ok()
    place = undo_last(c).split(".")[0]
    has(c.run("muster", "audit", "acts").ok().out.splitlines()[-1], "MaxArraySize: 77", "(undo of %s)" % place)
    has(undo_last(c), "done: node n1: Comment")
    check("= 77" not in c.run("scontrol", "show", "config").ok().out, "the undo itself was undone")


@test(sizes="ci full", prolog=False)
def test_undo_of_part_of_an_array(t):
    """Task 1 stays in the old array and fails there. Only the jobs that do not need it may run."""
    c = t.cluster(controllers=1, nodes=1)
    array = c.sbatch("-H", "-a0-3", "--wrap", 'test "$SLURM_ARRAY_TASK_ID" != 1')
    needs = {"afterok:%d": False, "afterany:%d": True, "afterok:%d_0": True, "afterok:%d_2": True, "afterok:%d_1": False}
    jobs = {c.sbatch("-d", dependency % array, "--wrap", "echo ran"): runs for dependency, runs in needs.items()}
    unclear = c.sbatch("-d", "afternotok:%d" % array, "--wrap", "true")
    c.run("scancel", "%d_[2-3]" % array).ok()
    said = undo_last(c)
    has(said, "cannot: the dependency of job %d on array %d" % (unclear, array))
    c.run("scontrol", "release", array, re.search(r"new job id (\d+)", said)[1]).ok()
    for job, runs in jobs.items():
        if runs:
            c.wait_ended(job)
            equal(c.read(os.path.join(c.home, "slurm-%d.out" % job)), "ran\n", "output of job %d" % job)
    for job in [job for job, runs in jobs.items() if not runs]:
        equal(c.run("squeue", "-hj", job, "-o", "%r").ok().out, "DependencyNeverSatisfied\n", "reason of job %d" % job)
    equal(c.run("squeue", "-hj", unclear, "-o", "%r").ok().out, "JobHeldUser\n", "reason of the job with afternotok")
    c.run("scancel", "-u", "root").ok()


def coordinated_cluster(t, private):
    """USER coordinates dept, which has the account team with OTHER. The account secret is somebody else's."""
    c = t.cluster(controllers=1, nodes=1, settings={"PrivateData": private, "AccountingStorageEnforce": "associations,limits"})
    for change in ("add account dept QuotaTRES=cpu=4", "add account team Parent=dept", "add account secret",
                   "add user %s Account=dept" % USER, "add user %s Account=team,secret" % OTHER,
                   "add coordinator Account=dept Names=" + USER):
        c.run("sacctmgr", "-i", *change.split()).ok()
    return c


@test(prolog=False)
def test_history_of_a_coordinator(t):
    c = coordinated_cluster(t, "accounts,users,jobs,usage")

    def team():
        return c.run("sacctmgr", "-nP", "show", "assoc", "account=team", "format=user,maxjobs,quotatres").ok().out
    was = team()
    for change in ("modify account team set QuotaTRES=cpu=1", "add user %s Account=team" % USER,
                   "modify user %s account=team set MaxJobs=2" % OTHER):
        c.run("sacctmgr", "-i", *change.split(), user=USER).ok()
        check(team() != was, "%s changed nothing", change)
        undo_last(c, user=USER)
        equal(team(), was, "after the undo of " + change)
    own = c.sbatch("--begin=now+1day", "-A", "team", "-J", "of-team", "--wrap", "true", user=OTHER)
    c.sbatch("-H", "-A", "secret", "-J", "of-secret", "--wrap", "true", user=OTHER)
    c.run("scontrol", "hold", own, user=USER).ok()
    undo_last(c, user=USER)
    equal(c.run("squeue", "-hj", own, "-o", "%r").ok().out, "BeginTime\n", "after the undo of a hold")
    c.run("sacctmgr", "-i", "modify", "account", "team", "set", "MaxJobs=71").ok()
    c.run("sacctmgr", "-i", "modify", "account", "secret", "set", "MaxJobs=72").ok()
    c.run("sacctmgr", "-i", "modify", "account", "team,secret", "set", "MaxJobs=73").ok()
    c.run("scancel", "-u", OTHER).ok()
    events, acts = (c.run("muster", *words, user=USER).ok().out for words in (("events", "--from", "@1"), ("audit", "acts")))
    has(events, "of-team", "MaxJobs=71", "cpu=1")
    has(acts, "MaxJobs=71", "cpu=1", "(undo of @")
    check("secret" not in events + acts, "another account is shown: %s", events + acts)
    check("MaxJobs=71" not in c.run("muster", "events", "--from", "@1", user=OTHER).ok().out, "a member sees the changes to the account")
    c.run("muster", "audit", "acts", user=OTHER).refused("only operators and coordinators")


@test(sizes="ci full", prolog=False)
def test_coordinator_and_new_users(t):
    c = coordinated_cluster(t, "accounts,users")

    def members():
        return c.run("sacctmgr", "-nP", "show", "assoc", "account=team", "format=user").ok().out.split()

    def last_act():
        return c.run("muster", "audit", "acts", user=USER).ok().out.splitlines()[-1]
    for name, author in (("lp", None), ("uucp", USER)):
        c.run("sacctmgr", "-i", "add", "user", name, "account=team", user=author).ok()
        check(name in members(), "%s was not added", name)
        has(last_act(), name)
        c.run("muster", "undo", last_act().split()[0], "--apply", user=USER).ok()
        equal(members(), [OTHER], "the members after the undo")
    c.run("sacctmgr", "-i", "add", "user", "mail", "account=team,secret", "defaultaccount=secret").ok()
    check("secret" not in last_act(), "the coordinator sees %s", last_act())
    c.run("sacctmgr", "-i", "modify", "account", "team", "set", "description=changed").ok()
    planned = c.run("muster", "undo", last_act().split()[0], "--plan", user=USER)
    equal((planned.code, "would:" in planned.out), (1, False), "the exit code, and whether a step is promised")
    has(planned.out, "cannot: account team", "only an operator can change the description")


@test(prolog=False)
def test_whatif_of_a_coordinator(t):
    c = coordinated_cluster(t, "jobs")
    jobs = [c.sbatch("-A", account, "--wrap", "sleep 1", user=OTHER) for account in ("team", "team", "secret")]
    for job in jobs:
        c.wait_ended(job)

    def whatif(*words, user=USER):
        return c.run("muster", "whatif", "--from", "-1hour", "--replays", "0", *words, user=user)
    report = whatif("--jobs", "--set", "account:team:GrpJobs=1").ok().out
    equal([job["job_id"] for job in json.loads(report)["jobs"]], jobs[:2], "the jobs of the report")
    check("secret" not in report, "another account is named: %s", report)
    first, second = (job["what_if"] for job in json.loads(report)["jobs"])
    check(second["start_usec"] >= first["end_usec"] > 0, "the limit had no effect: %s", report)
    for setting in ("account:secret:GrpJobs=1", "qos:normal:MaxJobsPU=1", "PriorityWeightAge=1"):
        whatif("--set", setting).refused("a coordinator can change only an own account")
    whatif("--add-nodes", "x1").refused("only operators")
    whatif(user=OTHER).refused("only operators")
    c.run("muster", "replay", user=USER).refused("only operators")
