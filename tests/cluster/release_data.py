"""The workload that the released programs run, and the queries whose answers must survive an upgrade."""
import json
import os
import re

import wire
from harness import USER, check, equal, local, wait_until
from test_clusters import Follower

SETTINGS = {"AccountingStorageEnforce": "associations,limits,qos", "PriorityType": "priority/multifactor", "PriorityWeightQOS": "1000",
            "PriorityWeightFairshare": "1000", "Licenses": "solver:2"}
UTC = {"TZ": "UTC"}
SACCT_FIELDS = ("JobID,JobName,User,Account,QOS,Partition,State,ExitCode,Submit,Start,End,Elapsed,Timelimit,AllocTRES,NodeList,"
                "TotalCPU,MaxRSS")


def submit(c, name, script, *options, **more):
    return c.sbatch("-J", name, "-D", "/", "-o", "/dev/null", "--mem=200", *options, "--wrap", script, user=USER, **more)


def gate(c, name):
    """A shell command that creates NAME.started and waits for open_gate()."""
    return "echo >>{0}.started; until [ -e {0}.open ]; do sleep 0.3; done".format(os.path.join(c.home, name))


def open_gate(c, name):
    c.script("", name + ".open")


def check_results(c, expected):
    """Waits for jobs to end. EXPECTED maps job ids to "STATE|EXIT CODE"."""
    ids = ",".join(map(str, expected))
    wait_until("the end of jobs " + ids, 90, lambda: not c.run("squeue", "-h", "-j", ids).out, 0.2)
    rows = c.run("sacct", "-XnPD", "-j", ids, "-o", "JobID,State,ExitCode").ok().out.splitlines()
    equal(sorted(rows), sorted("%s|%s" % item for item in expected.items()), "results of the jobs")


def ask(c, queries):
    """Maps command lines to their output. QUERIES maps them to a text that it must contain."""
    answers = {query: c.run(*query.split(), env=UTC).ok().out for query in queries}
    for query, text in queries.items():
        check(text in answers[query], "%s: %r is not in %r", query, text, answers[query])
    return answers


def make_history(c):
    """Accounts, a reservation and finished jobs; returns the ids of the jobs."""
    for change in ("add qos high Priority=10 MaxTRESPerUser=cpu=32", "add account science Fairshare=30",
                   "add account physics Parent=science MaxTRES=cpu=3", "add user %s Account=physics QOS=normal,high" % USER):
        c.run("sacctmgr", "-i", *change.split()).ok()
    c.run("scontrol", "create", "reservation", "ReservationName=course", "StartTime=now", "Duration=infinite", "Licenses=solver:1",
          "Flags=LICENSE_ONLY", "Users=root").ok()
    good = submit(c, "steps", "srun -n2 sleep 1; srun -n1 false; true", "-n2", "--qos=high", "-t10", "--receipt=" + c.home + "/receipt")
    bad = submit(c, "fails", "exit 3")
    array = submit(c, "array", "exit $SLURM_ARRAY_TASK_ID", "--array=0-1")
    cancelled = submit(c, "cancelled", "true", "--hold")
    c.run("scancel", cancelled).ok()
    check_results(c, {good: "COMPLETED|0:0", bad: "FAILED|3:0", "%d_0" % array: "COMPLETED|0:0", "%d_1" % array: "FAILED|1:0",
                      cancelled: "CANCELLED by 0|0:0"})
    return [good, bad, array, cancelled]


def make_recent_history(c):
    """What release 0.4.0 added, after make_history(). Returns answers like those of record_answers()."""
    for change in ("add account vision QuotaTRES=cpu=2 BorrowTRES=cpu=4 LendTRES=cpu=2", "add user root Account=vision QOS=normal",
                   "add coordinator Account=vision Names=" + USER):
        c.run("sacctmgr", "-i", *change.split()).ok()
    script = c.script("#!/bin/sh\nexit 4\n", "wrapped")
    pbs = c.run("qsub", "-N", "pbs", "-l", "mem=200mb", "-j", "oe", "-o", "/dev/null", script, user=USER, cwd="/").ok().out
    lsf = c.run("bsub", "-J", "lsf", "-M", "200MB", "-o", "/dev/null", "exit 5", user=USER, cwd="/").ok().out
    pbs, lsf = (int(re.search(r"\d+", text)[0]) for text in (pbs, lsf))
    borrower = c.sbatch("-J", "borrower", "-A", "vision", "-n3", "-D", "/", "-o", "/dev/null", "--mem=200", "--retries=2", "-t10",
                        "--time-left", "--wrap", "true")
    check_results(c, {pbs: "FAILED|4:0", lsf: "FAILED|5:0", borrower: "COMPLETED|0:0"})
    at = "--at @%d" % wire.digest(c.socket(c.leader()))[0]
    return ask(c, {
        "sacct -P -a -j %d,%d,%d -o %s" % (pbs, lsf, borrower, SACCT_FIELDS): "|vision|",
        "sacctmgr -P show assoc account=vision format=Account,User,QuotaTRES,BorrowTRES,LendTRES": "cpu=2|cpu=4|cpu=2",
        "sshare %s --quota -P" % at: "vision|cpu=2",
    })


def add_service_and_drain(c):
    """A service with a ready replica on n1, and a drained GPU there. Returns answers like those of record_answers()."""
    c.run("sacctmgr", "-i", "modify", "qos", "high", "set", "Flags=AllowServices").ok()
    submit(c, "llm", "echo ready 8000 >>$MUSTER_PROGRESS; exec python3 -m http.server -b 127.0.0.1 -d /nonexistent 8000",
           "--replicas=1", "--qos=high", "--gres=gpu:1", "-wn1")
    wait_until("the replica", 60, lambda: service_addresses(c))
    c.run("scontrol", "update", "NodeName=n1", "GPUs=1", "State=DRAIN", "Reason=ECC").ok()
    at = "--at @%d" % wire.digest(c.socket(c.leader()))[0]
    return ask(c, {
        "muster services llm --addresses --user %s %s" % (USER, at): ":8000",
        "squeue %s -n llm -S i -o %%i|%%T|%%r|%%N|%%b" % at: "PENDING|Service",
        "sinfo %s -R -n n1 -o %%N|%%E|%%u" % at: "n1|GPU 1 drained: ECC|root",
    })


def service_addresses(c):
    return c.run("muster", "services", "llm", "--addresses", user=USER).ok().out.split()


def submit_pending(c):
    """Jobs that wait for release_pending(); returns their expected results. One exit code comes from the stored environment."""
    held = submit(c, "held", "exit $CODE", "--hold", env={"CODE": "11"})
    dependent = submit(c, "dependent", "exit 12", "--dependency=afternotok:%d" % held)
    limited = submit(c, "limited", "exit 13", "-n4")
    wait_until("the account limit", 30, lambda: "AssocMaxCpuPerJobLimit" in c.run("squeue", "-j", limited, "-o", "%r").out)
    return {held: "FAILED|11:0", dependent: "FAILED|12:0", limited: "FAILED|13:0"}


def release_pending(c):
    equal(sorted(c.run("squeue", "-h", "-n", "held,dependent,limited", "-o", "%j %r").ok().out.splitlines()),
          ["dependent Dependency", "held JobHeldUser", "limited AssocMaxCpuPerJobLimit"], "pending jobs")
    c.run("scontrol", "release", c.run("squeue", "-h", "-n", "held", "-o", "%i").ok().out.strip(), user=USER).ok()
    c.run("sacctmgr", "-i", "modify", "account", "physics", "set", "MaxTRES=cpu=8").ok()


def record_answers(c, finished):
    """Maps command lines to their output, which depends on neither later jobs nor the date."""
    at = "--at @%d" % wire.digest(c.socket(c.leader()))[0]
    ids = ",".join(map(str, finished))
    queries = {
        "sacct -P -j %s -o %s" % (ids, SACCT_FIELDS): "|physics|high|",
        "sacct -B -j %d" % finished[1]: "exit 3",
        "squeue %s -S i -o %%i|%%j|%%u|%%a|%%q|%%T|%%r|%%C|%%m|%%N|%%V|%%M|%%Q|%%E" % at: "RUNNING",
        "sinfo %s -N -o %%N|%%P|%%T|%%C|%%m" % at: "mixed",
        "sshare %s -aP" % at: "physics",
        "scontrol %s show reservation" % at: "solver:1",
        "sacctmgr -P show assoc format=Account,User,ParentName,Share,MaxTRES,QOS": "cpu=3",
        "sacctmgr -P show qos format=Name,Priority,MaxTRESPerUser": "high|10|cpu=32",
    }
    return ask(c, queries)


def corrected(text):
    """TEXT without the differences from Slurm's output that the release had."""
    for old, new in (("Partition_Limit", "UNLIMITED"), ("root||||", "root|||0.000000|"), ("normal,high", "high,normal"),
                     ("Par Name", "ParentName"), ("|Unknown|", "|None|"), (" Watts=n/a", "")):
        text = text.replace(old, new)
    return text


def check_answers(c, answers, when, *options, env=None):
    check(answers, "no answers to compare %s", when)
    for query, expected in answers.items():
        seen = c.run(*query.split(), *options, env=dict(UTC, **(env or {}))).ok().out
        if "--quota" in query and "QuotaHomes" not in expected:  # Releases up to 0.7.0 lack this last column.
            seen = "".join(line.rpartition("|")[0] + "\n" for line in seen.splitlines())
        if query.startswith("squeue") and " -n " not in query:  # They also list services that are not named.
            seen, expected = (re.sub(r".*\|PENDING\|Service\|.*\n", "", text) for text in (seen, expected))
        equal(corrected(seen), corrected(expected), "%s, %s" % (query, when))


def replay(c, directory, *options):
    result = json.loads(c.run("muster", "replay", directory, "--json", *options).ok().out)
    return {key: result[key] for key in ("pos", "digest", "chain")}


def write_exports(c):
    """Writes a backup, an archive export and a log export next to the receipt; returns the backup's position and hashes."""
    c.run("muster", "backup", c.home + "/backup").ok()
    c.run("muster", "archive", "export", "archive", "backup").ok()
    c.run("muster", "log", "export", "log-export").ok()
    return replay(c, "backup")


def check_archive_import(t, c, answers):
    """A history server answers from the imported archive as the cluster did."""
    store, socket = os.path.join(t.dir, "imported"), os.path.join(t.dir, "history.sock")
    c.run("muster", "archive", "import", "archive", store).ok()
    conf = c.script("\n".join(["ClusterName=reader", "SlurmctldHost=localhost", "MusterKeyDir=%s/keys" % c.dir, "MusterFollower=" + socket,
                               "MusterFollow=%s/muster.conf" % c.dir, "MusterFollowerDir=" + store, ""]), "reader.conf")
    server, env = Follower(t, conf, c), {"SLURM_CONF": conf}
    wait_until("the history server", 30, lambda: c.run("sacct", "-n", "-M", c.c["name"], "-j1", env=env).out)
    check_answers(c, {q: a for q, a in answers.items() if q.startswith("sacct -P")}, "from the archive", "-M", c.c["name"], env=env)
    server.stop()


def check_exports(t, c, answers, backup):
    """Stops the cluster, opens what the release exported, and leaves c1 running on the restored backup."""
    c.check_history()
    for name in reversed(local.daemons(c.c)):
        c.stop(name)
    state, key = os.path.join(c.dir, "state/c1"), os.path.join(c.dir, "keys/cluster.pub")
    for directory in (state, "backup"):
        equal(replay(c, directory, "--to", backup["pos"]), backup, "replay of " + directory)
    check(USER in c.run("muster", "receipt", "verify", "receipt", "--key", key).ok().out, "the receipt does not name the user")
    c.run("muster", "log", "verify", "log-export", "--key", key).ok()
    check_archive_import(t, c, answers)
    os.rename(state, state + ".replaced")
    c.run("muster", "restore", "backup", state, "--name=c1").ok()
    c.start("c1")
    c.leader(60)
    check_answers(c, answers, "from the restored backup")
