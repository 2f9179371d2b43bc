"""Questions that only a whole log answers: what would have been under other rules."""
import json
import os
import time
import zlib

import storage
from harness import USER, check, equal, size, test, wait_until
from load import Load
from test_kills import FAST

SETTINGS = {"PriorityType": "priority/multifactor", "PriorityWeightFairshare": "10000", "PriorityWeightAge": "1000", "KillWait": "2"}


def told(c, *words):
    return json.loads(c.run("muster", "whatif", "--from", "@1", "--json", *words, timeout=60).ok().out)


def wait_of(said, account, which):
    return [a[which]["wait_p50"] for a in said["accounts"] if a["name"] == account][0]


@test(build="plain")
def test_whatif(t):
    """Nothing changed gives the real history; without the share's weight the elder job of the account that used most goes first."""
    c = t.cluster(controllers=1, nodes=1, settings=SETTINGS)
    for account in ("heavy", "light"):
        c.run("sacctmgr", "-i", "add", "account", account).ok()
        c.run("sacctmgr", "-i", "add", "user", "root", "account=" + account).ok()
    used = c.sbatch("-A", "heavy", "--exclusive", "-t5", "--wrap", "sleep 2")
    c.wait_ended(used)
    c.run("sacctmgr", "-i", "add", "account", "third").ok()  # Shares are made anew at once, not after PriorityCalcPeriod.
    gate = os.path.join(c.dir, "gate")
    holder = c.sbatch("-A", "heavy", "--exclusive", "-t5", "--wrap", "while [ ! -e %s ]; do sleep 0.1; done" % gate)
    wait_until("the node is taken", 20, lambda: c.states(holder)[holder][0] == "RUNNING")
    # Both are let go by one act, and only when the shares count: whoever goes first, no earlier plan has said so.
    elder = c.sbatch("-H", "-A", "heavy", "--exclusive", "-t5", "--wrap", "sleep 2")
    younger = c.sbatch("-H", "-A", "light", "--exclusive", "-t5", "--wrap", "sleep 2")

    def shares():
        rows = [line.split("|") for line in c.run("sshare", "-a", "-n", "-P", "-o", "Account,User,FairShare").ok().out.splitlines()]
        return {account.strip(): float(fair) for account, user, fair in rows if user == "root" and account.strip() in ("heavy", "light")}
    wait_until("the shares to count", 90, lambda: shares()["heavy"] < shares()["light"])
    c.run("scontrol", "release", "%d,%d" % (elder, younger)).ok()
    wait_until("a scheduling pass", 30, lambda: "Resources" in c.run("squeue", "-h", "-o", "%r").ok().out)
    open(gate, "w").close()
    c.wait_ended(elder, younger)
    same = told(c)
    equal(same["real"], same["what_if"], "the history told again with nothing changed")
    equal((same["same_start"], same["sooner"], same["later"], same["moved"], same["different"]), (4, 0, 0, 0, 0), "what differs in it")
    check(same["equal"] == same["slices"] > 0, "of %d slices %d are equal", same["slices"], same["equal"])
    check(wait_of(same, "light", "real") > 0, "the younger job did not wait")
    picture = os.path.join(c.dir, "whatif.svg")
    other = told(c, "--set", "PriorityWeightFairshare=0", "--svg", picture)
    begun = [c.run("sacct", "-n", "-X", "-P", "-j", job, "-o", "Start").ok().out.strip() for job in (elder, younger)]
    check(begun[1] < begun[0], "the younger job of the account that used less did not go first: %s", begun)
    check(wait_of(other, "light", "what_if") > wait_of(other, "light", "real"), "the light account waits no longer: %s", other["accounts"])
    equal((other["sooner"], other["later"], other["moved"]), (1, 1, 2), "other starts of %s, begun %s" % (other["accounts"], begun))
    check(other["assumed"] == 0, "run times were invented: %s", other)
    check(open(picture).read().endswith("</svg>\n"), "the picture is not whole")
    equal(told(c, "--set", "PriorityType=priority/basic")["moved"], 2, "what moves where a key is set back to its default")
    more = told(c, "--add-nodes", "n[7-8]=n1")
    check(more["later"] == 0 and more["sooner"] == 2 and more["all"]["what_if"]["wait_p99"] < 1, "with more nodes: %s", more)
    said = c.run("muster", "whatif", os.path.join(c.dir, "state", "c1"), "--from", "@1", "--set", "PriorityWeightFairshare=0").ok().out
    check("kept: the times of submissions" in said and "assumed: 2 job runs moved; 0 of them" in said and "history diverges" in said, "the report says %r", said)
    for words, sentence in ((["--set", "PriorityWeightFairshar=0"], "PriorityWeightFairshar"), (["--set", "NodeName=x"], "--set cannot change NodeName"),
                            (["--add-nodes", "n9=nosuch"], "no node nosuch"), (["--from", "@999999"], "999999")):
        done = c.run("muster", "whatif", os.path.join(c.dir, "state", "c1"), "--from", "@1", *words)
        check(done.code == 1 and sentence in done.err, "whatif %s says %r", " ".join(words), done.err)


def submissions(c):
    """Positions of all that was submitted, in order."""
    dump = c.run("muster", "log", "dump", os.path.join(c.dir, "state", "c1")).ok().out
    return [line.split(".")[0] for line in dump.splitlines() if " submitted " in line]


def run_array(c, command):
    c.sbatch("--array=1-2", "--exclusive", "-N1", "-t5", "-o", "/dev/null", "--wrap", command)
    wait_until("the array is over", 60, lambda: not c.run("squeue", "-h").ok().out.strip())


@test(build="plain")
def test_bisect(t):
    """Of three acts between a good moment and a bad one the drain is found, and nobody else is accused."""
    c = t.cluster(controllers=1, nodes=2, settings={"KillWait": "2"})
    run_array(c, "sleep 1.5")
    c.run("scontrol", "update", "nodename=n1", "weight=7").ok()
    c.run("scontrol", "update", "nodename=n2", "state=drain", "reason=look").ok()
    c.run("scontrol", "update", "nodename=n1", "weight=8").ok()
    run_array(c, "sleep 2")
    good, bad = submissions(c)
    words = ["muster", "bisect", os.path.join(c.dir, "state", "c1"), "--metric", "wait:p99", "--window", "1"]
    said = json.loads(c.run(*words, "--good", good, "--bad", bad, "--json", timeout=60).ok().out)
    equal((said["good_jobs"], said["bad_jobs"], len(said["events"])), (2, 2, 3), "jobs and candidates of %s" % said)
    check(said["events"][0]["takes_back"] > 0.9 and all(e["takes_back"] < 0.1 for e in said["events"][1:]), "the events are %s", said["events"])
    text = c.run(*words, "--good", good, "--bad", bad, timeout=60).ok().out
    check("reason=\"look\"" in text and text.splitlines()[-1].startswith("Cause: @%d." % said["events"][0]["pos"]), "it says %r", text)
    done = c.run(*words, "--good", bad, "--bad", good)
    check(done.code == 1 and "must be later than" in done.err, "turned round it says %r", done.err)


SHOWN = (["squeue"], ["squeue", "-o", "%i %j %T %M %L %S %Q %r %R"], ["sinfo", "-N"], ["sinfo", "-O", "NodeList,StateLong,CPUsState,Reason"], ["sacct", "-a", "-X"],
         ["sacct", "-a", "-o", "JobID,State,Elapsed,Start,End,NodeList"], ["scontrol", "show", "job"], ["scontrol", "show", "node"], ["scontrol", "show", "partition"],
         ["sprio", "-l"], ["sshare", "-a", "-l"])


def one_moment(c, words, form):
    """What is shown now under load, and again by the moment that the answer names."""
    if form == "--json":
        first = c.run(*words, "--json").ok().out
        moment = json.loads(first)["meta"]["as_of"]
        moment = "@%d,%d" % (moment["position"], moment["now_usec"])
    else:
        first = c.run(*words, "--as-of").ok().out
        last = first.splitlines()[-1]
        check(last.startswith("As of @"), "%s ends with %r", words, last)
        moment = last.split()[2]
    return first, moment


@test(sizes="ci full", build="plain", seconds=7200)
def test_as_of(t):
    """Every answer knows its moment: asked for again by that it is the same, byte for byte, on whatever controller."""
    # At full size an answer lists tens of thousands of jobs, which can take a busy machine more than the default 10 s.
    c = t.cluster(settings=dict(FAST, MinJobAge="5", MessageTimeout="50", **SETTINGS), nodes=2, cpus=8)
    load = Load(c, 4)
    try:
        wait_until("jobs", 60, lambda: len(load.printed) > 10)
        seen = []
        for n in range(size("moments")):
            words, form = t.draw.choice(SHOWN), t.draw.choice(["--as-of", "--json"])
            if words[0] in ("sprio", "sshare"):
                form = "--as-of"
            # The list of all jobs grows for as long as the test runs: it is asked for ever more seldom.
            if words[0] == "sacct" and t.draw.randrange(n + 1) > 50:
                words = words + ["-S", time.strftime("%Y-%m-%dT%H:%M:%S", time.localtime(time.time() - 5))]
            first, moment = one_moment(c, words, form)
            seen.append((words, form, zlib.compress(first.encode(), 1), moment))
        for words, form, first, moment in t.draw.sample(seen, len(seen)):
            equal(c.run(*words, form, "--at", moment).ok().out, zlib.decompress(first).decode(),
                  "%s %s --at %s beside what it was" % (" ".join(words), form, moment))
    finally:
        load.stop()
    load.verify()
    check(len({moment for _, _, _, moment in seen}) > len(seen) // 2, "the moments are all the same: nothing went on")
    for words in (["squeue", "--at", "@5,"], ["squeue", "--at", "@5,x"], ["squeue", "--at", "@,5"]):
        check(c.run(*words).code == 1, "%s is taken", words)


def last(c, kind):
    """Where the log has the last event of KIND."""
    storage.await_database(c)
    dump = c.run("muster", "log", "dump", os.path.join(c.dir, "state", "c1")).ok().out
    return [line.split(" ")[0] for line in dump.splitlines() if line.split(" ")[2:3] == [kind]][-1]


def undo(c, place, *pieces):
    """What is planned for PLACE has all PIECES; then it is done."""
    said = c.run("muster", "undo", place, "--plan").ok().out
    for piece in pieces:
        check(piece in said, "the plan of %s is %r, without %r", place, said, piece)
    return c.run("muster", "undo", place, "--apply").ok().out


@test(build="plain")
def test_undo(t):
    """Acts of an administrator are made up for by new ones, each under its author; what cannot be is said by name."""
    c = t.cluster(controllers=1, nodes=2, settings={"KillWait": "2"})
    node = lambda: c.run("scontrol", "-o", "show", "node", "n2").ok().out
    c.run("scontrol", "update", "nodename=n2", "state=drain", "reason=look").ok()
    place = last(c, "node_update")
    undo(c, place, "by root", "would: node n2: UNDRAIN")
    check("DRAIN" not in node(), "n2 is still drained: %s", node())
    done = c.run("muster", "undo", place, "--apply")
    check(done.code == 1 and "cannot: node n2 is in service again" in done.out and "no change made by" in done.err, "twice it says %r %r", done.out, done.err)
    acts = [json.loads(line) for line in c.run("muster", "audit", "acts", "--who", "root", "--json").ok().out.splitlines()]
    check(len([act for act in acts if act["kind"] == "node_update"]) == 2, "the acts are %s", acts)
    c.run("scontrol", "update", "nodename=n2", "weight=7").ok()
    undo(c, last(c, "node_update"), "Weight=1")
    check("Weight=1 " in node(), "its weight is %s", node())
    partition = lambda: c.run("scontrol", "-o", "show", "partition").ok().out
    was = partition()
    name = was.split()[0].split("=")[1]
    c.run("scontrol", "update", "partitionname=" + name, "MaxTime=40", "MaxNodes=1").ok()
    check(partition() != was, "the partition is as it was")
    undo(c, last(c, "partition_update"), "MaxTime", "MaxNodes")
    equal(partition(), was, "the partition after the undo")
    qos = lambda: c.run("sacctmgr", "-n", "-P", "show", "qos").ok().out
    was = qos()
    c.run("sacctmgr", "-i", "modify", "qos", "normal", "set", "MaxJobsPerUser=3", "Priority=5", "MaxTRESPerJob=cpu=2").ok()
    check(qos() != was, "the QOS is as it was")
    undo(c, last(c, "accounts_changed"), "QOS normal", "MaxJobsPerUser: 3 -> none", "MaxTRES: cpu=2 -> ", "Priority: 5 -> 0")
    equal(qos(), was, "the QOS after the undo")
    path = os.path.join(c.dir, "muster.conf")
    text = open(path).read()
    with open(path, "w") as f:
        f.write(text + "PriorityWeightAge=77\n")
    c.run("scontrol", "reconfigure").ok()
    weight = lambda: c.run("muster", "config", "get", "PriorityWeightAge").ok().out
    check("77" in weight(), "the configuration was not taken in: %s", weight())
    place = last(c, "config_set")
    undo(c, place, "restore the whole configuration of @")
    check("77" not in weight(), "the configuration stands: %s", weight())
    check("a later configuration was set" in c.run("muster", "undo", place, "--plan").out, "a configuration is undone twice")
    mine, other = c.sbatch("-H", "-J", "mine", "--wrap", "echo mine"), c.sbatch("-H", "--wrap", "true", user=USER)
    c.run("scancel", mine, other).ok()
    said = undo(c, last(c, "job_signal"), "job %d of root resubmitted" % mine)
    again = int(said.splitlines()[0].split()[-1])
    equal(c.run("squeue", "-h", "-j", again, "-o", "%j %T %r").ok().out.strip(), "mine PENDING JobHeldUser", "the job submitted again")
    check("echo mine" in c.run("scontrol", "write", "batch_script", again, "-").ok().out, "its script is another")
    for words, sentence in (([last(c, "node_registered"), "--plan"], "undo supports administrative changes"), (["@99999", "--plan"], "no log entry at @99999"), (["x", "--plan"], "Invalid log position"),
                            ([place], "usage: muster undo"), ([place, "--plan", "--apply"], "usage: muster undo")):
        done = c.run("muster", "undo", *words)
        check(done.code == 1 and sentence in done.err, "undo %s says %r", words, done.err)
    c.run("muster", "undo", place, "--plan", user=USER).refused()


@test(sizes="ci full", build="plain")
def test_whatif_spared(t):
    """Without preemption the job that gave way runs on, and the other one waits for it."""
    c = t.cluster(controllers=1, nodes=1, settings={"KillWait": "2", "PreemptType": "preempt/partition_prio", "PreemptMode": "CANCEL",
                                                    "PartitionName": "high Nodes=n1 PriorityTier=9 State=UP"})
    c.sbatch("--exclusive", "-t5", "--wrap", "touch begun; sleep 300")
    c.read("begun", 30)
    c.wait_ended(c.sbatch("-p", "high", "--exclusive", "-t5", "--wrap", "true"))
    equal(told(c)["moved"], 0, "attempts that move with nothing changed")
    said = told(c, "--set", "PreemptMode=OFF")
    other = said["all"]["what_if"]
    check(said["assumed"] == 1 and (other["waiting"] == 1 or other["wait_p99"] > 200), "the urgent job does not wait: %s", said)


@test()
def test_undo_accounts(t):
    """Whatever sacctmgr adds, sets or removes, and an update of a job, is as before when it is undone."""
    c = t.cluster(controllers=1, nodes=1)

    def shown():
        return [sorted(c.run("sacctmgr", "-nP", "show", *words.split()).ok().out.splitlines()) for words in ("assoc tree", "qos", "user", "account withcoord")]
    for line in ("add qos base", "add qos low maxwall=5", "add qos high preempt=low flags=denyonlimit", "add account bio qos=base,low,high maxjobs=3",
                 "add account lab parent=bio qos=base,low,high",
                 "add user nobody,daemon account=lab fairshare=7 defaultqos=base", "add coordinator account=bio names=nobody"):
        c.run("sacctmgr", "-i", *line.split()).ok()
    was = shown()
    for line in ("add account chem", "add user bin account=bio", "add user nobody account=bio", "add qos more", "modify user daemon set adminlevel=operator",
                 "modify account lab set parent=root description=x", "modify qos low set preemptmode=cancel preemptexempttime=5",
                 "add coordinator account=lab names=daemon", "delete qos low", "delete qos high", "delete user nobody", "delete user daemon account=lab"):
        c.run("sacctmgr", "-i", *line.split()).ok()
        check(shown() != was, "%s changed nothing", line)
        steps = json.loads(c.run("muster", "undo", c.run("muster", "audit", "acts").ok().out.splitlines()[-1].split()[0], "--apply", "--json").ok().out)["steps"]
        equal(shown(), was, "after %s and %s" % (line, steps))
    job = c.sbatch("-H", "-t10", "--wrap", "true")
    c.run("scontrol", "update", "jobid=%d" % job, "timelimit+=40", "comment=oops", "numcpus=2").ok()
    undo(c, last(c, "job_update"), "TimeLimit: 00:50:00 -> 00:10:00", "Comment: oops -> (not set)")
    equal(c.run("squeue", "-ho", "%l %k %C").ok().out, "10:00 (null) 1\n", "the job")


@test(sizes="ci full", build="plain")
def test_whatif_pending(t):
    """Pending jobs and tasks count on both sides, and limits can be changed."""
    c = t.cluster(controllers=1, nodes=1, settings={"KillWait": "2", "AccountingStorageEnforce": "limits"})
    for line in ("add account lab grpjobs=1", "add user root account=lab"):
        c.run("sacctmgr", "-i", *line.split()).ok()
    array = c.sbatch("-A", "lab", "--array=1-3", "--mem=10", "-t5", "--wrap", "touch begun; sleep 300")
    c.read("begun", 30)
    c.sbatch("-H", "--wrap", "true")
    same = told(c, "--set", "KillWait=3")["all"]
    equal((same["what_if"], same["sooner"], same["later"]), (same["real"], 0, 0), "a change without effect")
    equal((same["real"]["jobs"], same["real"]["waiting"]), (4, 3), "the jobs that count")
    for word, started in (("account:lab:GrpJobs=2", 2), ("account:lab:grpjobs=-1", 3), ("qos:normal:GrpTRES=cpu=0", 0),
                          ("qos:normal:MaxJobs=0", 0)):
        equal(told(c, "--set", word)["users"][0]["what_if"]["started"], started, "the starts with " + word)
    for word, message in (("GrpTRES=cpu=1", "account:NAME:LIMIT"), ("account:nosuch:GrpJobs=1", "nosuch"), ("qos:normal:Foo=1", "no limit Foo"),
                          ("account:lab:GrpJobs=many", "many")):
        c.run("muster", "whatif", "--from", "@1", "--set", word).refused(message)
    text = c.run("muster", "why", "%d_[2-3]" % array).ok().out
    check(text.startswith("The next task of job %d_[2-3] " % array) and "The limit GrpJobs" in text and "job %d_1 (" % array in text,
          "why says %s", text)
    second = int(time.time()) + 1
    wait_until("the next second", 10, lambda: time.time() > second)
    for moment in (second, time.strftime("%Y-%m-%dT%H:%M:%SZ", time.gmtime(second))):
        equal(len(c.run("squeue", "-hr", "--at", moment, env={"TZ": "JST-9"}).ok().out.splitlines()), 4, "the queue at %s" % moment)
    check("submit" in c.run("muster", "events", "--user", "me").ok().out, "--user me finds no submission")


@test(sizes="ci full", build="plain")
def test_whatif_site_programs(t):
    """The time that the site's programs take is no effect of a change."""
    c = t.cluster(controllers=1, nodes=1, settings={"PrologSlurmctld": "/bin/true", "EpilogSlurmctld": "/bin/true"})
    jobs = [c.sbatch("-H", "--exclusive", "-t5", "--wrap", "true") for _ in range(4)]
    c.run("scontrol", "release", ",".join(map(str, jobs))).ok()
    c.wait_ended(*jobs)
    report = told(c, "--set", "KillWait=7", "--jobs")
    equal([job["what_if"] for job in report["jobs"]], [job["real"] for job in report["jobs"]], "the jobs after a change without effect")
    equal((report["different"], report["all"]["what_if"]["started"]), (0, 4), "the first difference, and the starts")


@test(sizes="ci full", build="plain")
def test_whatif_arguments(t):
    """Times are read as by --at, bad settings are named, and a pending job has the size that it needs."""
    c = t.cluster(controllers=1, nodes=2, gpus=2)
    second = int(time.time())
    c.sbatch("-H", "-G4", "-t5", "--wrap", "true")
    for moment in (second, time.strftime("%Y-%m-%dT%H:%M:%SZ", time.gmtime(second))):
        text = c.run("muster", "whatif", "--from", moment, env={"TZ": "EST5"}).ok().out
        check("2N 2C 4G 1h" in text, "the report from %s is %s", moment, text)
        c.run("muster", "bisect", "--metric", "wait:mean", "--good", moment, "--bad", second - 1).refused("--bad must be later")
    whatif = ("muster", "whatif", "--from", "@1")
    c.run(*whatif, "--set", "KillWai=1").refused("--set: unknown key KillWai")
    equal(c.run(*whatif, "--set", "SchedulerParameters=first_fit", "PriorityWeightAge=5").ok().err, "", "the warnings for valid settings")
    typo = "SchedulerParameters=firstfit"
    with open(c.dir + "/muster.conf") as old, open(c.dir + "/new.conf", "w") as new:
        new.write(old.read() + typo + "\n")
    for change in (("--set", typo), ("--conf", c.dir + "/new.conf")):
        equal(c.run(*whatif, *change).ok().err.count(typo), 1, "the warnings with " + change[0])
