"""muster undo restores a whole command within the caller's rights, and names the rest."""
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


@test(prolog=False)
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


@test(prolog=False)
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


@test(prolog=False)
def test_undo_by_a_coordinator(t):
    """They cannot see their changes to accounts as events, so undo says that it leaves those out."""
    c = t.cluster(controllers=1, nodes=1)
    for change in ("add account dept QuotaTRES=cpu=4", "add account team Parent=dept", "add user %s Account=dept" % USER,
                   "add coordinator Account=dept Names=" + USER):
        c.run("sacctmgr", "-i", *change.split()).ok()
    c.run("sacctmgr", "-i", "modify", "account", "team", "set", "QuotaTRES=cpu=1", user=USER).ok()
    cannot = "coordinators cannot undo changes to accounts"
    c.run("muster", "undo", "--last", "--plan", user=USER).refused(cannot, "an operator")
    check(cannot not in c.run("muster", "undo", "--last", "--plan", user=OTHER).refused("you did nothing").err, "a user is a coordinator")
    c.run("scancel", c.sbatch("-H", "--wrap", "true", user=USER), user=USER).ok()
    c.run("sacctmgr", "-i", "modify", "account", "team", "set", "QuotaTRES=cpu=2", user=USER).ok()
    check(cannot in c.run("muster", "undo", "--last", "--plan", user=USER).ok().err, "the older action is chosen without a word")
