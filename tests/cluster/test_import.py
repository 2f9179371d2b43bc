"""muster import slurm. The expected values are real Slurm's (tests/compat/import), or arithmetic."""
import concurrent.futures
import json
import os
import pwd
import re
import shlex
import shutil
import time
import urllib.parse
import urllib.request

from browser import Browser
from harness import USER, check, equal, test, wait_until
from slurm_export import BEGIN, HEADER, RECORDED, SEPARATOR, parse, record

UTC = {"TZ": "UTC"}
NO_PROXY = urllib.request.build_opener(urllib.request.ProxyHandler({}))
ALL_TIME = ("-a", "-S", "2000-01-01")


def recorded(name):
    with open(os.path.join(RECORDED, name), encoding="utf-8", newline="") as f:
        return f.read()


def write(c, name, text):
    path = os.path.join(c.home, name)
    with open(path, "w", encoding="utf-8", errors="surrogateescape", newline="") as f:
        f.write(text)
    return path


def import_jobs(c, text, *words, **options):
    return c.run("muster", "import", "slurm", "--jobs", write(c, "jobs.txt", text), *words, **options)


def lines(c, *words):
    return c.run(*words, env=UTC).ok().out.splitlines()


def sacct(c, fields, *words):
    return lines(c, "sacct", "-n", "-P", *ALL_TIME, "-o", fields, *words)


def raw_usage(c):
    return {(account.strip(), user): int(used) for account, user, used in
            (line.split("|") for line in lines(c, "sshare", "-a", "-n", "-P", "-o", "Account,User,RawUsage"))}


def seconds(duration):
    return sum(float(part) * 60 ** i for i, part in enumerate(reversed(duration.split(":"))))


def comparable(row):
    """Muster shows a line break in a text as '?'. A job that never had nodes has no start and no allocated CPUs, and a
    step's times include its suspension."""
    row = {name: value.replace("\n", "?") for name, value in row.items()}
    if row["NodeList"] == "None assigned":
        row.update(Start="None", AllocCPUS="0")
    if row["JobName"] == "resized" and row["Submit"] > row["Start"]:  # Slurm's record repeats the 2 s before the resize.
        row.update(Start=row["Submit"], Elapsed="00:00:03", CPUTimeRAW="3")
    if "." in row["JobID"] and row["Suspended"] != "00:00:00":
        elapsed = seconds(row["Elapsed"]) + seconds(row["Suspended"])
        row.update(Elapsed="00:00:%02d" % elapsed, Suspended="00:00:00", CPUTimeRAW="%d" % (elapsed * int(row["AllocCPUS"])))
    return row


def agree(name, slurm, muster):
    """The export has each step's CPU times to the millisecond, and Slurm adds up finer ones."""
    return abs(seconds(slurm) - seconds(muster)) < 0.01 if name in ("UserCPU", "SystemCPU", "TotalCPU") else slurm == muster


def check_sacct_agrees(run):
    expected = parse(recorded("sacct.txt"))
    seen = parse(run("sacct", "-D", "-p", *ALL_TIME, "--delimiter=" + SEPARATOR, "-o", ",".join(expected[0])).ok().out)
    expected, seen = (sorted(rows, key=lambda row: (row["JobIDRaw"], row["Submit"])) for rows in (map(comparable, expected), seen))
    equal([row["JobID"] for row in seen], [row["JobID"] for row in expected], "jobs and steps")
    differences = ["%s %s: Slurm %r, Muster %r" % (a["JobID"], name, a[name], b[name])
                   for a, b in zip(expected, seen) for name in a if not agree(name, a[name], b[name])]
    equal(differences, [], "differences from Slurm's sacct")
    equal(run("sacct", "-nP", *ALL_TIME, "-o", "TRESUsageInMin").ok().out.split(), [], "minima, which the export lacks")
    idle = run("sreport", "-nP", "-t", "seconds", "cluster", "utilization", "start=2020-01-01", "end=now", "format=idle").ok().out
    check(int(idle) >= 0, "the idle time is %s", idle)


def check_sreport_agrees(run):
    def table(text):
        return {tuple(line.split("|")[:3]): int(line.split("|")[3]) for line in text.splitlines() if not line.endswith("|0")}
    seen = run("sreport", "-n", "-P", "-t", "seconds", "-T", "cpu,gres/gpu", "cluster", "AccountUtilizationByUser", "start=2000-01-01",
               "end=now+2hours", "format=Account,Login,TresName,Used").ok().out
    expected = table(recorded("sreport.txt"))
    for key in (("root", "", "cpu"), ("science", "", "cpu"), ("physics", "", "cpu"), ("physics", "bob", "cpu")):
        expected[key] -= 2  # Slurm counts the time before a resize twice.
    equal(table(seen), expected, "CPU and GPU seconds by account and user")


@test(seconds=180)
def test_import_trial(t):
    """An ordinary user makes a trial cluster of the recorded export, and has Slurm's answers, the timeline and what-if."""
    c = t.cluster(controllers=1, nodes=1)
    for name in os.listdir(RECORDED):
        shutil.copy(os.path.join(RECORDED, name), c.home)
    trial = os.path.join(t.dir, "own", "ann's trial")
    os.mkdir(os.path.dirname(trial))
    os.chown(os.path.dirname(trial), pwd.getpwnam(USER).pw_uid, -1)

    def run(*words):
        return c.run(*words, user=USER, env={**UTC, "SLURM_CONF": os.path.join(trial, "muster.conf"), "TMPDIR": c.home})

    def import_into(jobs, accounts="accounts.cfg"):
        return run("muster", "import", "slurm", "--into", trial, "--conf", "slurm.conf", "--accounts", accounts, "--qos", "qos.txt",
                   "--jobs", jobs)

    write(c, "bad.cfg", recorded("accounts.cfg") + "Parent - 'nowhere'\n")
    import_into("jobs.txt", "bad.cfg").refused("bad.cfg:%d: parent account nowhere" % (recorded("accounts.cfg").count("\n") + 1))
    check(not os.path.exists(trial), "a failed import left its directory")
    try:
        check("2 pending or running jobs are left out" in import_into("jobs-earlier.txt").ok().out, "unfinished jobs are not counted")
        said = import_into("jobs.txt").ok().out
        check("Jobs:     2 records added" in said, "an overlapping export: %s", said)
        equal(shlex.split(re.search(r"Stop: (.*)", said)[1]), ["muster", "fork", "stop", trial], "the command to stop it")
        check_sacct_agrees(run)
        check_sreport_agrees(run)
        jobs = [row for row in parse(recorded("jobs.txt")) if "." not in row["JobID"]]
        started = [row for row in jobs if row["AllocTRES"]]
        equal(run("sacct", "-n", "-P", "-X", "-S", "2000-01-01", "-u", "dave", "-o", "JobName").ok().out, "gone\n",
              "jobs of an unknown user")
        for name in ("array", "het"):
            ids = [row["JobID"] for row in jobs if row["JobName"] == name]
            for asked, expected in ((re.split("[_+]", ids[0])[0], ids), (ids[1], ids[1:2])):
                equal(run("sacct", "-n", "-P", "-X", "-j", asked, "-o", "JobID").ok().out.split(), expected, "sacct -j " + asked)
        equal(run("sacctmgr", "-n", "-P", "show", "qos", "high", "format=Priority,UsageFactor,MaxWall,MaxTRESPU").ok().out,
              "10|2.000000|1-00:00:00|gres/gpu=6\n", "a QOS")

        address, query = re.search(r"Timeline: (http://\S+)/#/\?(\S+)", said).groups()
        link = dict(urllib.parse.parse_qsl(query))

        def get(route, more=""):
            request = urllib.request.Request("%s/muster/v1/%s?from=%s&to=%s%s" % (address, route, link["from"], link["to"], more),
                                             headers={"X-SLURM-USER-TOKEN": link["token"]})
            with NO_PROXY.open(request) as reply:
                return json.load(reply)
        spans = [span for span in wait_until("the web server", 30, lambda: get("timeline"))["spans"] if span["kind"] == "job"]
        equal({span["node"] for span in spans if span["job"]["name"] == "mixed"}, {"n1", "n3", "n4"}, "nodes in the timeline")
        check(len(spans) >= len(started), "the timeline has %d spans for %d runs", len(spans), len(started))

        report = json.loads(run("muster", "whatif", "--from", "2000-01-01", "--jobs").ok().out)
        check(report["imported"] and not report["refused"], "the what-if: %s", report["all"])
        equal(len(report["jobs"]), len(started), "runs in the what-if")
        equal(report["all"]["what_if"]["started"], len(started), "runs that the what-if started")
        run("sacctmgr", "-i", "add", "user", USER, "account=physics").ok()
        equal(int(run("sbatch", "--parsable", "--wrap", "true").ok().out), max(int(row["JobIDRaw"]) for row in jobs) + 1, "the next job ID")
        wait_until("a job on a simulated node", 30, lambda: run("squeue", "-h", "-o", "%T").ok().out == "RUNNING\n")
        check("all equal" in run("muster", "audit", "replay").ok().out, "the trial cluster fails its audit")
    finally:
        run("muster", "fork", "stop", trial)


@test(sizes="ci full", seconds=180)
def test_import_page(t):
    """The printed link shows the timeline, and the page has imported jobs and a what-if over them."""
    c = t.cluster(controllers=1, nodes=1)
    trial = os.path.join(t.dir, "trial")
    said = c.run("muster", "import", "slurm", "--into", trial, "--conf", RECORDED + "/slurm.conf", "--accounts", RECORDED + "/accounts.cfg",
                 "--jobs", RECORDED + "/jobs.txt").ok().out
    jobs = {row["JobName"]: row for row in parse(recorded("jobs.txt"))}
    link = re.search(r"Timeline: (\S+)", said)[1]
    browser = None
    try:
        wait_until("the web server", 30, lambda: NO_PROXY.open(link).close() or True)
        browser = Browser(os.path.join(t.dir, "browser"))
        browser.driver.get(link)
        browser.wait_for("main", "Timeline", "n4")
        browser.screenshot("import-timeline")
        browser.go("#/job/" + jobs["typed"]["JobID"])
        browser.wait_for("main", "typed", "2 GPUs", "the record is imported")
        browser.go("#/whatif?at=%s&run=1" % jobs["pending"]["End"])
        browser.wait_for("main", "physics", "biology")
        browser.screenshot("import-whatif")
        equal(browser.console_errors(), [], "errors in the browser")
    finally:
        if browser:
            browser.close()
        c.run("muster", "fork", "stop", trial)


@test(sizes="ci full", prolog=False)
def test_import_after_a_purge(t):
    c = t.cluster(controllers=1, nodes=1, settings={"MusterKeepJobs": "0-00:00:03", "PriorityDecayHalfLife": "0",
                                                    "PriorityUsageResetPeriod": "NONE"})
    now = int(time.time())
    c.run("sacctmgr", "-i", "add", "account", "lab").ok()
    export = HEADER + record(41, Submit=now - 3600) + record("41.batch", Submit=now - 3600)
    import_jobs(c, export).ok()
    equal(raw_usage(c)["lab", ""], 100, "usage of the job")
    wait_until("the purge", 60, lambda: not sacct(c, "JobID"), 0.5)
    said = import_jobs(c, export + record(42, Submit=now - 3600)).ok().out
    check("1 records added, 0 already present" in said and "1 records are left out, because MusterKeepJobs" in said,
          "the import said %s", said)
    equal(raw_usage(c)["lab", ""], 200, "usage after the second import")


@test(sizes="ci full", prolog=False)
def test_import_behind_purged_details(t):
    c = t.cluster(controllers=1, nodes=1, settings={"MusterKeepJobDetails": "0-00:00:03"})
    now = int(time.time())
    c.run("sacctmgr", "-i", "add", "account", "lab").ok()
    import_jobs(c, HEADER + record(41, Submit=now - 3600)).ok()
    wait_until("the purge", 60, lambda: not sacct(c, "JobID"), 0.5)
    said = import_jobs(c, HEADER + record(41, Submit=now - 3600) + record(42, Submit=now - 7200)).ok().out
    check("1 records are left out, because MusterKeepJobDetails" in said, "the import said %s", said)
    equal(sacct(c, "JobID"), [], "the jobs after an older import")
    report = c.run("sreport", "-nP", "-t", "seconds", "cluster", "AccountUtilizationByUser", "start=now-1day", "end=now",
                   "format=Account,Login,Used").ok().out
    check("lab||200" in report.splitlines(), "the usage of both jobs: %s", report)


@test(seconds=180)
def test_import_cluster(t):
    """Into a real cluster: fair-share, job IDs, marks, rights, repetition, and a controller that catches up by a snapshot."""
    os.environ["MUSTER_SNAPSHOT_ENTRIES"] = "32"
    c = t.cluster(controllers=3, nodes=1, settings={"PriorityDecayHalfLife": "1-0", "PriorityWeightFairshare": "1000"})
    day, now = 86400, int(time.time())
    accounts = write(c, "accounts.cfg", "Cluster - 'old'\nParent - 'root'\nAccount - 'lab':QOS='normal,fast'\nParent - 'lab'\n"
                     "User - 'ann'\nUser - 'ben'\n")
    hundred = "billing=100,cpu=100,node=1"
    export = HEADER + "".join([record(41, Submit=now - day - 60, AllocTRES=hundred), record("41.batch", Submit=now - day - 60),
                               record(42, Submit=now - 2 * day - 60, AllocTRES=hundred, User="left", UID=5009),
                               record(50, Submit=now - 60, State="RUNNING", End="Unknown")])
    import_jobs(c, export, user=USER, env={"TMPDIR": c.home}).refused("Only an administrator")
    check("2 finished job records" in import_jobs(c, export, "--check", "--accounts", accounts).ok().out, "--check gives no summary")
    equal((sacct(c, "JobID"), lines(c, "sacctmgr", "-n", "show", "account", "lab")), ([], []), "what --check added")
    absent = next(name for name in c.controllers() if name != c.leader())
    c.stop(absent)
    done = import_jobs(c, export, "--accounts", accounts).ok()
    check("does not define the QOS fast" in done.err and "the next job ID is 51" in done.out, "the import said %s%s", done.out, done.err)
    check("existing" not in done.out, "a first import said %s", done.out)
    shares = write(c, "shares.cfg", "Cluster - 'old'\nParent - 'root'\nAccount - 'lab':Fairshare=5\n")
    again = import_jobs(c, export, "--check", "--accounts", shares)
    check("1 existing associations would get" in again.ok().out, "values are overwritten silently: %s", again.out)

    # 100 CPUs for 100 s, one and two half-lives ago.
    usage = raw_usage(c)
    check(4950 <= usage["lab", "ann"] <= 5000 and 7420 <= usage["lab", ""] <= 7500 and not usage["lab", "ben"], "raw usage: %s", usage)
    check("0 records added, 4 already present" in import_jobs(c, export + export).ok().out, "a second import")
    check(raw_usage(c)["lab", "ann"] <= usage["lab", "ann"], "a second import was charged")
    job = c.sbatch("-o", "/dev/null", "--wrap", "true")
    equal(job, 51, "the first job's ID")
    c.wait_ended(job)
    equal(sacct(c, "JobID,Flags", "-X"), ["41|SchedMain,Imported", "42|SchedMain,Imported", "51|SchedMain"], "marks")
    equal(sacct(c, "JobID", "-X", "--flags=Imported"), ["41", "42"], "jobs with the flag")
    equal([job.get("imported") for job in json.loads(c.run("sacct", "--json", *ALL_TIME).ok().out)["jobs"]], [True, True, None],
          "marks in JSON")
    check("2 records from Slurm" in c.run("muster", "audit", "acts").ok().out, "the import is not among the administrative actions")
    c.run("muster", "fork", os.path.join(t.dir, "fork")).ok()
    forked = c.run("sacct", "-n", "-P", "-X", "-j", "41", "-o", "Flags", env={"SLURM_CONF": os.path.join(t.dir, "fork", "muster.conf")})
    c.run("muster", "fork", "stop", os.path.join(t.dir, "fork")).ok()
    equal(forked.out, "SchedMain,Imported\n", "the record in a fork")
    c.run("muster", "why", "41").refused("imported from Slurm")
    c.run("sacctmgr", "-i", "modify", "job", "jobid=41", "set", "comment=kept").ok()

    # An ID that the cluster has used itself means its own job.
    import_jobs(c, HEADER + record(51, JobName="older")).ok()
    equal(sacct(c, "JobName", "-X", "-j", "51"), ["wrap"], "a reused ID")
    equal(sorted(sacct(c, "JobName", "-X", "-D", "-j", "51")), ["older", "wrap"], "a reused ID with --duplicates")

    for weight in range(1, 100):
        c.run("scontrol", "update", "nodename=n1", "weight=%d" % weight).ok()
    c.start(absent)
    c.check_equal()

    def records_of_absent():
        ran = c.run("muster", "whatif", os.path.join(c.dir, "state", absent), "--from", "2000-01-01", "--jobs")
        return ran.code == 0 and sorted(job["job_id"] for job in json.loads(ran.out)["jobs"]) == [41, 42, 51, 51]
    wait_until("the imported records on " + absent, 60, records_of_absent)
    check("installed a snapshot" in c.read(os.path.join(c.dir, "log", absent + ".log")), "%s caught up without a snapshot", absent)
    c.run("muster", "controller", "transfer", absent).ok()
    c.kill(next(name for name in c.controllers() if name != absent))
    equal(sacct(c, "JobID,Comment", "-j", "41"), ["41|kept", "41.batch|"], "records after a failover")


@test(sizes="ci full", seconds=180)
def test_import_records(t):
    """Kinds of records and files that the recorded export lacks."""
    c = t.cluster(controllers=1, nodes=1, settings={"MaxJobId": "10000", "PriorityDecayHalfLife": "0", "PriorityUsageResetPeriod": "NONE"})
    later = BEGIN + 86400
    wrapped = HEADER + record(7, JobName="first") + record(9990, Submit=BEGIN + 5) + record(7, Submit=later, JobName="second")
    check("the next job ID is 8\n" in import_jobs(c, wrapped).ok().out, "IDs that had wrapped")
    import_jobs(c, HEADER + record(7, Submit=BEGIN - 86400, JobName="zeroth")).ok()
    equal(sacct(c, "JobName", "-j", "7"), ["second"], "the latest job with an ID")
    equal(sorted(sacct(c, "JobName", "-D", "-j", "7")), ["first", "second", "zeroth"], "all jobs with an ID")

    # 01:30 occurs twice in New York on this day.
    import_jobs(c, HEADER + record(10, Submit=1730611800, Start=1730611800, End=1730615400)).ok()
    equal(c.run("sacct", "-n", "-P", "-j", "10", "-o", "Start,End,Elapsed", env={"TZ": "EST5EDT,M3.2.0,M11.1.0"}).ok().out,
          "2024-11-03T01:30:00|2024-11-03T01:30:00|01:00:00\n", "a job across the end of daylight saving time")

    text = HEADER + record(11, JobName="caf\udce9 \x1b[2J") + record("11.interactive") + record("11.0+0") + record("11.0+1")
    c.run("muster", "import", "slurm", "--jobs", "-", stdin="\ufeff" + text.replace("\n", "\r\n")).ok()
    equal(sorted(sacct(c, "JobID,JobName", "-j", "11")), ["11.0|job", "11.interactive|job", "11|caf\xe9 ?[2J"],
          "Latin-1, CRLF and special steps")
    import_jobs(c, (HEADER + record(12)).replace(SEPARATOR + "\n", "\n").replace(SEPARATOR, "|").lower()).ok()
    equal(sacct(c, "JobID,State", "-j", "12"), ["12|COMPLETED"], "the output of sacct -P in lower case")

    unset = {"AllocTRES": "cpu=1,energy=18446744073709551614,node=1", "TRESUsageInMax": "cpu=213503982334-14:25:51,mem=2048"}
    import_jobs(c, HEADER + record(15, **unset) + record("15.0", **unset)).ok()
    equal(sacct(c, "AllocTRES,MaxRSS", "-j", "15"), ["cpu=1,node=1|", "cpu=1,node=1|2K"], "counters without a value")

    # More steps than one event holds, after an export without steps.
    import_jobs(c, HEADER + record(13)).ok()
    steps = HEADER + record(13) + "".join(record("13.%d" % i, SubmitLine="srun " + "x" * 200) for i in range(3000))
    for _ in range(2):
        import_jobs(c, steps).ok()
        equal(sacct(c, "JobID", "-j", "13"), ["13"] + ["13.%d" % i for i in range(3000)], "a job with many steps")

    wide = record(14, Account="wide", NodeList="gone[1-3000]", AllocTRES="cpu=6001,gres/gpu:old=10,gres/gpu=3001,node=3000",
                  Suspended="00:00:40")
    import_jobs(c, HEADER + wide).ok()
    equal(lines(c, "sreport", "-n", "-P", "-t", "seconds", "-T", "cpu,gres/gpu,gres/gpu:old", "cluster", "UserUtilizationByAccount",
                "accounts=wide", "start=2024-01-01", "end=2025-06-01", "format=TresName,Used"),
          ["cpu|%d" % (6001 * 60), "gres/gpu|%d" % (3001 * 60), "gres/gpu:old|600"], "usage on nodes that no longer exist")

    many = write(c, "many.txt", HEADER + "".join(record(i, Account="many") for i in range(100, 3100)))
    c.run("sacctmgr", "-i", "add", "account", "many").ok()
    with concurrent.futures.ThreadPoolExecutor() as pool:
        both = list(pool.map(lambda _: c.run("muster", "import", "slurm", "--jobs", many), range(2)))
    check(all(run.code == 0 or "Another import is running" in run.err for run in both), "two imports at once: %s",
          [run.err for run in both])
    c.run("muster", "import", "slurm", "--jobs", many).ok()
    equal(len(sacct(c, "JobID", "-D", "-X", "-A", "many")), 3000, "records after two imports at once")
    equal(raw_usage(c)["many", ""], 3000 * 100, "usage after two imports at once")


BAD = [(record(2, Submit=BEGIN, Start="2025-01-01T00:00:10"), 'Start "2025-01-01T00:00:10" is not in seconds since 1970'),
       (record(2, End=BEGIN), "is before Start"),
       (record(2, End=4000000000), "is in the future"),
       (record(2, State="DONE"), 'State "DONE" is not a job state'),
       (record(2, State="CANCELLED\u00a0by 0"), "contains a no-break space (U+00A0), and is not a job state"),
       (record(2, State="CANCELLED+"), "is not a job state"),
       (record(2, UID="-1"), 'UID "-1" is not a whole number'),
       (record(2, UID="9" * 30), "is not a whole number"),
       (record(2, ExitCode="1"), "is not CODE:SIGNAL"),
       (record(2, Timelimit="1:99"), "is not a duration"),
       (record(2, NodeList="n[1-"), "is not a list of nodes"),
       (record(2, AllocTRES="cpu=1,mem=1.23G"), "export with --noconvert"),
       (record("2_[1,3,...", JobIDRaw=2), "SLURM_BITSTR_LEN=0"),
       (record("x", JobIDRaw=2), "is not a job ID"),
       (record(2, JobIDRaw=3), "does not belong to the JobID"),
       (record("2.0"), "a step of job 2 does not follow that job"),
       (record("1.x"), "is not a step ID"),
       (record("1.0", TRESUsageInMax="mem=lots"), "TRESUsageInMax"),
       (record(2, Cluster="other"), "export one cluster at a time"),
       (record(2, JobName="a" + SEPARATOR + "b"), "another --delimiter"),
       (record(2, JobName="a\0b"), "NUL byte"),
       (record(2)[:40], "the file is cut off"),
       (record(2)[:40] + "\n" + record(3), "the line is damaged")]


@test(seconds=120)
def test_import_bad_input(t):
    """A bad line is named, and nothing is imported."""
    c = t.cluster(controllers=1, nodes=1)
    accounts = write(c, "accounts.cfg", "Cluster - 'old'\nParent - 'root'\nAccount - 'lab'\n")
    for line, message in BAD:
        import_jobs(c, HEADER + record(1, JobName="two\nlines") + line, "--accounts", accounts).refused("jobs.txt:4: ", message)
    for text, message in (("", "is empty"), (record(1), "header line"), (HEADER.replace("Submit\x1f", ""), "the column Submit is missing"),
                          ("JobID    JobName\n", "header line of sacct -p"), ("\x1f\udc8b\x08\n", "compressed"),
                          ("\udcff\udcfeJ\0o\0b\0\n", "UTF-16")):
        import_jobs(c, text).refused("jobs.txt", message)
    import_jobs(c, HEADER + record(1), "--qos", write(c, "qos.txt", "Name|Priority\nhigh|x\n")).refused("qos.txt:2: ")
    import_jobs(c, HEADER + record(1), "--conf", "slurm.conf").refused("--into")
    equal((sacct(c, "JobID"), lines(c, "sacctmgr", "-n", "show", "account", "lab")), ([], []), "what refused imports added")
    done = import_jobs(c, HEADER + record(1) + BAD[0][0] + record("2.0") + record(4)[:40] + "\n" + record(3), "--skip-bad-lines").ok()
    check("jobs.txt:3: Start" in done.err and "2 bad lines" in done.out, "--skip-bad-lines said %s%s", done.out, done.err)
    equal(sacct(c, "JobID"), ["1", "3"], "jobs beside a skipped line")


@test(seconds=120)
def test_import_whatif(t):
    """Four jobs that each took the only node for 100 s; with a second node, two start at once."""
    c = t.cluster(controllers=1, nodes=1, cpus=4,
                  settings={"AccountingStorageEnforce": "associations", "PriorityWeightFairshare": "100000"})
    whole = {"AllocTRES": "billing=4,cpu=4,mem=100M,node=1", "Partition": "removed"}
    export = [record(1, Submit=BEGIN - 500, Start=BEGIN - 500, End=BEGIN + 50, **whole)]
    export += [record(2 + i, Submit=BEGIN + 1, Start=BEGIN + 50 + 100 * i, End=BEGIN + 150 + 100 * i, User="ben" if i == 3 else "ann",
                      UID=5001 + (i == 3), **whole) for i in range(4)]
    import_jobs(c, HEADER + "".join(export)).ok()

    def starts(side, *words):
        report = json.loads(c.run("muster", "whatif", "--from", "2025-01-01", "--jobs", *words, env=UTC).ok().out)
        return [job[side]["start_usec"] // 1000000 - BEGIN for job in report["jobs"]]
    equal(starts("real"), [50, 150, 250, 350], "Slurm's starts")
    equal(starts("what_if")[3], 50, "ben's start when ann's earlier job counts against her")
    equal(starts("what_if", "--set", "PriorityWeightFairshare=0"), [50, 150, 250, 350], "starts without fair-share")
    equal(starts("what_if", "--set", "PriorityWeightFairshare=0", "--add-nodes", "n2"), [1, 50, 101, 150], "starts with a second node")
    text = c.run("muster", "whatif", "--from", "2025-01-01", "--svg", "plot.svg", env=UTC).ok().out
    check("real is what Slurm did" in text and "5 jobs had a partition" in text, "the report: %s", text)
    check("rejected" not in text, "the report: %s", text)
    bisect = ["muster", "bisect", "--metric", "wait:mean", "--good", BEGIN, "--bad", BEGIN + 400]
    c.run(*bisect).refused("were imported")
    c.run(*bisect, "--account", "nope").refused('unknown account "nope"')
    c.run(*bisect, "--account", "root").refused("no job of account root was submitted")
    import_jobs(c, HEADER + record(9, Submit=BEGIN + 2, AllocTRES="cpu=1,gres/fpga=1,node=1")).ok()
    text = c.run("muster", "whatif", "--from", "2025-01-01", env=UTC).ok().out
    check("warning: 1 jobs are rejected" in text.splitlines()[1], "the figures hide a rejected job: %s", text)


@test(sizes="ci full")
def test_import_users_without_uid(t):
    """Users whom the host does not know stay apart in whatif and seff."""
    c = t.cluster(controllers=1, nodes=1, cpus=4)
    users = [("former1", "10:00:00")] * 2 + [("former2", "00:20:00")] * 3
    export = [record(1 + i, Submit=BEGIN + i, Start=BEGIN + 600 * i, End=BEGIN + 600 * (i + 1), Timelimit=limit, User=user, UID="",
                     AllocTRES="cpu=4,mem=100M,node=1") for i, (user, limit) in enumerate(users)]
    import_jobs(c, HEADER + "".join(export)).ok()
    text = c.run("muster", "whatif", "--from", "2025-01-01", "--set", "MusterSchedulerPolicy=responsive", env=UTC).ok().out
    check("the change alone: 3 jobs start sooner, 1 later" in text, "the report: %s", text)
    text = c.run("seff", 5).ok().out
    check("from 3 similar runs" in text, "seff: %s", text)


@test()
def test_import_policy_and_suggestions(t):
    """The responsive policy lets ben's three short jobs pass ann's long one, and seff learns from them."""
    c = t.cluster(controllers=1, nodes=1, cpus=4, settings={"PriorityType": "priority/basic"})
    whole = {"AllocTRES": "billing=4,cpu=4,mem=100M,node=1"}
    export = [record(1 + i, Submit=BEGIN + i, Start=BEGIN + 9000 * i, End=BEGIN + 9000 * (i + 1), Timelimit="10:00:00", **whole)
              for i in range(2)]
    export += [record(3 + i, Submit=BEGIN + 5, Start=BEGIN + 18000 + 600 * i, End=BEGIN + 18600 + 600 * i, Timelimit="00:20:00",
                      User="ben", UID=5002, **whole) for i in range(3)]
    import_jobs(c, HEADER + "".join(export)).ok()
    text = c.run("muster", "whatif", "--from", "2025-01-01", "--set", "MusterSchedulerPolicy=responsive", env=UTC).ok().out
    losers, winners = ([line.split()[1] for line in part.splitlines() if line.startswith("  user ")]
                       for part in text.split("who waits less"))
    check("3 sooner, 1 later" in text and (losers, winners) == (["ann"], ["ben"]), "the report: %s", text)
    check("the change alone: 3 jobs start sooner, 1 later" in text, "the report: %s", text)
    text = c.run("muster", "whatif", "--from", "2025-01-01", "--set", "KillWait=7", env=UTC).ok().out
    check("the change alone has no effect" in text, "the report: %s", text)
    text = c.run("seff", 5).ok().out
    check("Suggested: --time=00:15:00 (from 3 similar runs)" in text, "seff: %s", text)
    check("Suggested" not in c.run("seff", 2).ok().out, "two runs are enough")
    check("3 runs were left out" in c.run("muster", "suspects", "--from", "2025-01-01").ok().out, "suspects hides the bursts")


@test(prolog=False)
def test_import_archived(t):
    """Limits as Slurm prints them, and an export without a header, UIDs or times in seconds."""
    c = t.cluster(controllers=1, nodes=1)
    dump = "QOS - 'high':PreemptExemptTime=1800:GraceTime=90:MaxWallDurationPerJob=60\nCluster - 'old'\nParent - 'root'\n" \
           "Account - 'lab':GrpTRES=mem=1.50T\n"
    table = "Name|PreemptExemptTime|GraceTime|MaxTRESPU\nlow|00:10:00|00:01:30|mem=62.50G\n" \
            "Name|Descr\nlow|bob's runs: a|b #2\nhigh|urgent work\n"
    c.run("muster", "import", "slurm", "--accounts", write(c, "dump", dump), "--qos", write(c, "qos", table)).ok()
    equal(sorted(lines(c, "sacctmgr", "-nP", "show", "qos", "high,low", "format=Name,PreemptExemptTime,GraceTime,MaxWall,MaxTRESPU")),
          ["high|00:30:00|00:01:30|01:00:00|", "low|00:10:00|00:01:30||mem=62.50G"], "QOS")
    equal(sorted(lines(c, "sacctmgr", "-nP", "show", "qos", "high,low", "format=Name,Description")),
          ["high|urgent work", "low|bob's runs: a|b #2"], "the descriptions")
    equal(lines(c, "sacctmgr", "-nP", "show", "assoc", "account=lab", "format=GrpTRES"), ["mem=1.50T"], "the account's limit")

    columns = ("--columns", "JobID,User,Account,Partition,State,Submit,Start,End,NodeList,AllocTRES")
    row = "{0}|{1}|lab|main|COMPLETED|{2}T{3}:00|{2}T{3}:00|{2}T{4}:00|n1|cpu=1,mem=1.50G\n".format
    # Berlin's clocks went back from 03:00 to 02:00 on 26 October, and forward from 02:00 on 30 March.
    export = row(1, USER, "2025-03-01", "10:00", "11:00") + row(2, "left", "2025-10-26", "02:50", "02:10")
    berlin = (*columns, "--time-zone", "Europe/Berlin")
    import_jobs(c, export).refused("--columns")
    import_jobs(c, export, *columns).refused("jobs.txt:1: ", "--time-zone")
    import_jobs(c, export, *columns, "--time-zone", "Europe").refused("unknown time zone")
    import_jobs(c, row(3, USER, "2025-03-30", "02:30", "04:00"), *berlin).refused("not a time of that zone")
    import_jobs(c, row("3_1", USER, "2025-03-01", "02:30", "04:00"), *berlin).refused("JobIDRaw")
    import_jobs(c, export, *berlin).ok()
    check("2 already present" in import_jobs(c, export.replace("\n", "|\r\n"), *berlin).ok().out, "sacct -p gives other records")
    equal(sacct(c, "User,UID,Start,Elapsed"), ["%s|%d|2025-03-01T09:00:00|01:00:00" % (USER, pwd.getpwnam(USER).pw_uid),
                                               "left|4294967294|2025-10-26T00:50:00|00:20:00"], "records")
