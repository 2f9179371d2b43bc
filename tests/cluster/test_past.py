"""One short history, and what an administrator asks of it, in the words that he would use."""
import json
import os
import time

from harness import USER, check, equal, test, wait_until

SETTINGS = {"PriorityType": "priority/multifactor", "PriorityWeightJobSize": "10000", "KillWait": "2", "MinJobAge": "2"}
WINDOW = ("-t", "sec", "start=now-1hour", "end=now+1hour")


def out(c, *words, **more):
    return c.run(*words, **more).ok().out.strip()


def model(c, *words):
    return json.loads(out(c, *words, "--json"))


def edit(c, name, change):
    path = os.path.join(c.dir, name)
    with open(path) as f:
        text = "".join(map(change, f))
    with open(path, "w") as f:
        f.write(text)


def fields(c, job, names, *words):
    return out(c, "sacct", "-nXP", "-j", job, "-o", names, *words)


def accounts(c, wide, array):
    equal(fields(c, wide, "ReqMem,AllocTRES,Extra", "--units=G"), "0.20G|billing=6,cpu=2,mem=0.20G,node=2|more", "the job in gigabytes")
    equal(out(c, "sacct", "-nX", "-s", "SUSPENDED"), "", "what is suspended")
    equal(model(c, "seff", "%d_2" % array)["jobs"][0]["job_id"], array, "whom seff of the last task shows")
    check("JobId=%d " % wide in out(c, "scontrol", "show", "job"), "a job is not among all")
    c.run("scontrol", "show", "step").ok()
    check("submitted by" in out(c, "scontrol", "show", "job", "%d_1" % array, "--history"), "the life of a task lacks its beginning")
    equal(len(out(c, "muster", "events", "--job", wide, "--kind", "submitted").splitlines()), 1, "submissions among a job's events")
    second = int(time.time())
    said = model(c, "squeue", "--at", time.strftime("%Y-%m-%dT%H:%M:%S", time.localtime(second)))
    equal(said["meta"]["as_of"]["now_usec"], second * 1000000, "the clock of a past moment")
    check(fields(c, wide, "End", "-T", "-S", "now-1hour", "-E", "now-1seconds") != "Unknown", "-T leaves a run open")


def models(c, wide, waits):
    equal([(j["jobid"], j["jobsize"]) for j in model(c, "sprio")["jobs"]], [(waits, int(out(c, "sprio", "-h", "-o", "%J")))], "the factors")
    equal(model(c, "sprio", "-w")["weights"][0]["jobsize"], 10000, "a weight")
    wait_until("the script", 30, lambda: ".batch" in c.run("sstat", "-j", wide).out)
    for words, name in (("sstat -j %d" % wide, "steps"), ("sacctmgr show tres", "TRES"), ("sacctmgr show stats", "statistics"), ("muster digest", "digests"),
                        ("muster controller list", "controllers"), ("muster node list", "nodes"), ("muster config get", "configurations"),
                        ("muster log verify", "whole"), ("muster why %d" % waits, "meta"), ("scontrol show job %d --trail" % wide, "trail")):
        check(model(c, *words.split())[name], "%s --json has no %s", words, name)
    for words in ("sacctmgr show runaway", "scontrol reconfigure --plan"):
        equal(model(c, *words.split())["jobs"], [], words)
    changes = [(x["object"], x["name"], x["action"]) for x in json.loads(c.run("muster", "diff", "--from", "@3", "--json").out)["changes"]]
    check(("job", str(wide), "create") in changes and "reservation" in [x[0] for x in changes], "the changes are %s", changes)


def told_again(c, wide, array, reservation):
    same = model(c, "muster", "whatif", "--from", "-1hour")
    check(same["real"]["utilisation"] > 0 and same["real"]["cpu_seconds"] >= 2, "what still runs does not count: %s", same["real"])
    other = model(c, "muster", "whatif", "--from", "-1hour", "--drop-reservation", reservation)
    check(0 < other["what_if"]["utilisation"] <= 1, "without the reservation: %s", other["what_if"])
    c.run("muster", "whatif", "--from", "@1", "--drop-reservation", "nosuch").refused("no reservation nosuch")
    more = model(c, "muster", "whatif", "--from", "@1", "--set", "PriorityWeightAge=1", "KillWait=3", "--add-nodes", "n[3-4]")
    check(len(more["set"]) == 2 and more["sooner"], "with more nodes: %s", more)
    check(model(c, "muster", "audit", "replay", "--from", "-1hour", "--to", "now")["equal"] > 0, "nothing was decided again")
    c.run("muster", "audit", "replay", "--from", "@9", "--to", "@3").refused("nothing is recorded")
    for job in (wide, fields(c, "%d_1" % array, "JobIDRaw")):
        c.run("muster", "capture", job, "%s.capture" % job).ok()
        c.run("muster", "capture", "check", "%s.capture" % job).ok()


def denied(c, waits):
    def acts():
        return [line.split()[3:5] for line in out(c, "muster", "audit", "acts", "--who", USER, "--since", "yesterday").splitlines()]
    tries = {"node_update": "scontrol update nodename=n1 state=drain reason=mine",
             "partition_update": "scontrol update partitionname=debug state=down",
             "accounts_changed": "sacctmgr -i modify user %s set adminlevel=operator" % USER,
             "reservation_changed": "scontrol create reservation starttime=now+2days duration=1 nodes=n1 users=root"}
    for words in tries.values():
        equal(c.run(*words.split(), user=USER).code, 1, words)
    equal(acts(), [["denied", kind + ":"] for kind in tries], "what a user tried")
    c.run(*tries["accounts_changed"].split()).ok()
    c.run("scancel", waits, user=USER).ok()
    equal(acts()[-1], ["done", "job_signal:"], "what an operator did")
    c.run("sacctmgr", "-i", "modify", "user", USER, "set", "adminlevel=none").ok()
    began, count = time.monotonic(), 50
    c.run("scontrol", stdin="update nodename=n1 state=drain reason=mine\n" * count, user=USER)
    check(20 < len(acts()) < count or time.monotonic() - began > 60, "%d acts of one who does not give up", len(acts()))


def conditions(c):
    for words, count in ((["actor=" + USER], 0), (["action=Modify Users"], 2), (["start=now+1hour"], 0), (["end=now-1hour"], 0),
                         (["accounts=lab", "users=" + USER], 1)):
        equal(len(model(c, "sacctmgr", "show", "transactions", *words)["transactions"]), count, "transactions with %s" % words)
    for word, states in (("nodes=n[2-3]", ["DOWN"]), ("nodes=n1", []), ("states=drain", []), ("end=now-1hour", [])):
        said = model(c, "sacctmgr", "show", "event", "reason=broken", word, "format=state,duration")["events"]
        equal([e["state"] for e in said[:1]], states, "events with " + word)
    c.run("sacctmgr", "show", "event", "start=whenever").refused("whenever")


def removed(c):
    """What a node and an account were used for stays when they go."""
    def used(report, *words):
        return model(c, "sreport", "cluster", report, *WINDOW, *words)

    def sums():
        return ({x["nodename"]: x["used"] for x in used("UtilizationByNode")["report"]},
                {(x["accounts"], x["login"]): x["used"] for x in used("AccountUtilizationByUser")["report"]})
    before, whole = sums(), used("Utilization")
    check(before[0]["n2"] and before[1]["lab", USER], "nothing was used: %s", before)
    for name in ("muster.conf", "gres.conf"):
        edit(c, name, lambda line: "" if line.startswith("NodeName=n2") else line.replace("n1,n2", "n1"))
    c.run("scontrol", "reconfigure").ok()
    c.run("sacctmgr", "-i", "delete", "user", USER).ok()
    c.run("sacctmgr", "-i", "delete", "account", "lab").ok()
    equal(sums(), before, "the use of nodes and accounts")
    check(used("Utilization")["report"][0]["reported"] >= whole["report"][0]["reported"], "the past has shrunk")
    then = used("Utilization", "--at", "@%d" % whole["meta"]["as_of"]["position"])
    equal(then["report"][0]["reported"], whole["report"][0]["reported"], "the report of then")
    check({"cpu", "mem"} <= {x["tres"] for x in used("Utilization", "-T", "ALL")["report"]}, "-T ALL is not all")
    c.run("sreport", "-T", "gpu", "cluster", "Utilization").refused("Invalid TRES: gpu")


@test(build="plain")
def test_past(t):
    c = t.cluster(controllers=1, nodes=2, settings=SETTINGS)
    edit(c, "muster.conf", lambda line: line.replace("PartitionName=debug", "PartitionName=debug TRESBillingWeights=CPU=3"))
    c.run("scontrol", "reconfigure").ok()
    c.run("sacctmgr", "-i", "add", "account", "lab").ok()
    c.run("sacctmgr", "-i", "add", "user", USER, "account=lab").ok()
    reservation = out(c, "scontrol", "create", "reservation", "starttime=now+1day", "duration=1", "nodes=n1", "users=root").split()[-1]
    wide = c.sbatch("-N2", "-t60", "--mem=100", "--extra=more", "--no-requeue", "--receipt", c.script("#!/bin/sh\nexec sleep 3000\n"), user=USER)
    c.run("muster", "receipt", "verify", "slurm-%d.receipt" % wide).ok()
    array = c.sbatch("--wait", "-a1-2", "-t1", "--wrap", "sleep 2")
    waits = c.sbatch("-N2", "-t1", "--exclusive", "--wrap", "true")
    accounts(c, wide, array)
    models(c, wide, waits)
    told_again(c, wide, array, reservation)
    denied(c, waits)
    c.run("scontrol", "update", "nodename=n2", "state=down", "reason=broken", "fenced").ok()
    wait_until("an empty queue", 60, lambda: not out(c, "squeue", "-h"))
    equal(fields(c, wide, "State,FailedNode"), "NODE_FAIL|n2", "the end of the job")
    wait_until("a job that has left among the changes", 60, lambda: "(added and removed in this interval)" in c.run("muster", "diff", "--from", "@3").out)
    conditions(c)
    removed(c)
