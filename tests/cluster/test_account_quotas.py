"""The quotas of accounts on real daemons: the manual's example, and every way to set, keep, show and try them."""
import json
import os
import pathlib
import re

import rest
from harness import TOP, USER, check, equal, test, wait_until
from rest import MUSTER, SLURMDB
from slurm_export import BEGIN, HEADER, record
from test_import import import_jobs, write
from test_monitoring import expect
from test_page_usage import open_browser
from test_tutorial import matches
from test_web import TOKENS
from test_whatif import told

GPUS = {"type": "gres", "name": "gpu"}


def wait_for_scripts(c):
    """A job is RUNNING before its script is. If it is reclaimed in between, its output does not say so."""
    for job in c.run("squeue", "-h", "-t", "running", "-o", "%A").ok().out.split():
        wait_until("the script of job " + job, 60, lambda: job + ".batch" in c.run("sacct", "-nP", "-j", job, "-o", "jobid").ok().out)


def follow(c, command, shown):
    def prints_it():
        return matches(shown, c.run("bash", "-c", command).ok().out)

    if command.startswith(("squeue ", "muster why ")):
        wait_until(f"{command} to print\n{shown}", 60, prints_it)
    else:
        check(prints_it(), "%s did not print\n%s", command, shown)


@test(sizes="ci full", prolog=False)
def test_quota_example(t):
    page = pathlib.Path(TOP, "deploy/docs/quotas.md").read_text(encoding="utf-8")
    blocks = re.findall(r"^```console\n(.*?)^```$", page, re.M | re.S)
    check(blocks, "the page has no example")
    c = t.cluster(controllers=1, nodes=4, gpus=2, settings={"KillWait": "1"})
    for block in blocks:
        wait_for_scripts(c)
        for example in re.split(r"^\$ ", block, flags=re.M)[1:]:
            follow(c, *example.split("\n", 1))
    states = c.run("sacct", "-nPXD", "-j", "1,3", "-o", "jobid,state").ok().out.split()
    equal(states, ["1|RUNNING", "3|PREEMPTED", "3|RUNNING"], "the runs of an owner and of a borrower")
    wait_until("the second run's output", 60, lambda: "RESTARTED" in c.read("slurm-3.out"))
    for line in ("JOB 3 IS BORROWING, AND IS RECLAIMED FOR ACCOUNT vision", "PREVIOUS RUN: reclaimed for the quota of account vision"):
        equal(c.read("slurm-3.out").count(line), 1, "the lines with " + line)
    c.run("scancel", "-u", "root").ok()


def quotas(c, *options):
    words = "show assoc account=dept,a,b user= format=account,quotatres,borrowtres,lendtres".split()
    return c.run("sacctmgr", "-nP", *options, *words).ok().out.splitlines()


def change(c, line):
    """Returns the warnings."""
    return c.run("sacctmgr", "-i", *line.split()).ok().err


def check_warnings(c):
    equal(change(c, "add account dept QuotaTRES=gres/gpu=4"), "", "the warnings for a quota that fits")
    equal(change(c, "add account a parent=dept QuotaTRES=gres/gpu=3 LendTRES=gres/gpu=1"), "", "the same below it")
    for line, warning in (("add account b parent=dept QuotaTRES=gres/gpu=2", "below dept add up to gres/gpu=5, but it has gres/gpu=4"),
                          ("modify account b set parent=root", "below root add up to gres/gpu=6, but the cluster has gres/gpu=4"),
                          ("modify account b set QuotaTRES=gres/gpu:test=5", "gres/gpu:test=5, but the cluster has gres/gpu:test=4"),
                          ("modify account b set QuotaTRES=gres/gpu:test=-1 BorrowTRES=cpu=2", "account b has no effect on cpu")):
        check(warning in change(c, line), "%s gave no warning with: %s", line, warning)
    change(c, "add user root account=a")
    c.run("sacctmgr", *"-i modify user root where account=a set QuotaTRES=cpu=1".split()).refused("for accounts below root")


def check_rest(c):
    api = rest.Client(rest.serve(c), rest.token_of(c))

    def post(quota):
        return api.post(SLURMDB + "associations", {"associations": [{"account": "b", "user": "", "quota": quota}]}).ok()

    reply = post({"tres": [{**GPUS, "count": 9}], "borrow": []})
    check("add up to gres/gpu=13" in str(reply["warnings"]), "the warnings are %s", reply["warnings"])
    equal(quotas(c)[0], "b|gres/gpu=9||", "the quota from REST")
    shown = {each["account"]: each.get("quota") for each in api.get(SLURMDB + "associations").ok()["associations"] if not each["user"]}
    equal((shown["root"], shown["a"]["tres"][0]["count"], shown["a"]["lend"][0]["count"]), (None, 3, 1), "the quotas as JSON")


@test(prolog=False)
def test_quota_settings(t):
    c = t.cluster(controllers=1, nodes=2, gpus=2, settings=TOKENS)
    check_warnings(c)
    expected = ["b|gres/gpu=2|cpu=2|", "dept|gres/gpu=4||", "a|gres/gpu=3||gres/gpu=1"]
    equal(quotas(c), expected, "the quotas")
    position = f"@{c.digests()['c1'][0]}"
    c.run("sacctmgr", "dump", c.c["name"], "file=quotas.cfg").ok()

    change(c, "modify account a set QuotaTRES=gres/gpu=1,cpu=2 LendTRES=gres/gpu=-1")
    equal(quotas(c)[2], "a|cpu=2,gres/gpu=1||", "the changed quota")
    equal(quotas(c, "--at", position), expected, "the quotas at an earlier position")
    c.run("muster", "undo", "--last", "--apply").ok()
    equal(quotas(c), expected, "the quotas after undo")

    check_rest(c)
    change(c, "load quotas.cfg")
    equal(quotas(c), expected, "the quotas from the dump")


def gpu_job(c, account, gpus, *options, **more):
    return c.sbatch("-A", account, f"--gres=gpu:{gpus}", "--mem=10", "-t30", *options, "--wrap", "sleep 900", **more)


def wait_for_field(c, job, name, value):
    wait_until(f"{name}={value} of job {job}", 60, lambda: c.run("squeue", "-h", "-j", job, "-O", name + ":0").out.strip() == value)


def check_why(c, job, *parts, user=None):
    text = c.run("muster", "why", job, user=user).ok().out
    for part in parts:
        check(part in text, "why does not say %r:\n%s", part, text)
    return text


def doctor_on_quotas(c):
    found = [each for each in json.loads(c.run("muster", "doctor", "--json").out)["checks"] if each["check"] == "quotas"]
    status, = {each["status"] for each in found}
    return status, "\n".join(each["message"] for each in found)


def three_teams(t, web=False, **settings):
    """Four GPUs. The team of USER has one, and runs two jobs. Returns the cluster and these jobs."""
    c = t.cluster(controllers=1, nodes=2, gpus=2, web=web, settings={**TOKENS, "KillWait": "1", **settings})
    for line in ("add account own QuotaTRES=gres/gpu=1", "add account rival QuotaTRES=gres/gpu=2",
                 "add account third QuotaTRES=gres/gpu=1", "add account sub parent=own", "add account none",
                 "add user root account=own,rival,third,none", f"add user {USER} account=sub"):
        change(c, line)
    covered = gpu_job(c, "sub", 1, "-w", "n1", "--borrow=no", user=USER)
    wait_for_field(c, covered, "Borrowing", "no")
    borrower = gpu_job(c, "sub", 2, "-w", "n2", user=USER)
    wait_for_field(c, borrower, "Borrowing", "yes")
    return c, covered, borrower


def check_limits_are_explained(c):
    for account, gpus, option, setting, reason, parts in (
            ("own", 2, "--borrow=no", None, "AccountQuota", ("can never start", "Account own has a quota of 1 GPU", "Borrow=yes")),
            ("none", 1, "--no-requeue", None, "AccountQuota", ("has no quota of gres/gpu, and the quotas of others leave 0 GPUs",)),
            ("own", 1, "--requeue", "own set BorrowTRES=gres/gpu=", "AccountBorrowLimit",
             ("may borrow 2 (BorrowTRES); its jobs use 3",)),
            ("none", 1, "--requeue", "rival set LendTRES=gres/gpu=", "AccountLendLimit",
             ("LendTRES keeps resources idle: 1 GPU for account rival",))):
        if setting:
            change(c, f"modify account {setting}{2 if account == 'own' else 1}")
        job = gpu_job(c, account, gpus, option)
        wait_for_field(c, job, "Reason", reason)
        check_why(c, job, *parts)
        c.run("scancel", job).ok()
        if setting:
            change(c, f"modify account {setting}-1")


@test(prolog=False)
def test_quota_displays(t):
    metrics = os.path.join(t.dir, "metrics")
    c, covered, borrower = three_teams(t, PreemptExemptTime="00:20:00", MusterMetrics=metrics)
    columns = "Borrowing:0|,QuotaAccount:0|,QuotaTRES:0|,QuotaUsed:0|,QuotaBorrowed:0|,QuotaLent:0"
    line = "yes|own|gres/gpu=1|gres/gpu=3|gres/gpu=2|gres/gpu=0\n"
    equal(c.run("squeue", "-h", "-j", borrower, "-O", columns).ok().out, line, "the borrower in squeue")
    position = f"@{c.digests()['c1'][0]}"
    equal(c.run("sshare", "-nP", "-A", "own,sub", "-u", "none", "-o", "account,quotaused,quotahomes").ok().out.split(),
          ["own|gres/gpu=3|n1", "sub||"], "sshare")
    expect(metrics, {f'muster_account_quota{name}{{account="{account}",tres="gres/gpu"}}': value for name, account, value in (
        ("", "own", 1), ("_effective", "own", 1), ("_used", "own", 3), ("_borrowed", "own", 2), ("_lent", "rival", 1), ("", "sub", None))})
    api = rest.Client(rest.serve(c), rest.token_of(c))
    equal({row["account"]: row["borrowed"] for row in api.get(MUSTER + "quotas").ok()["quotas"]},
          {"own": 2, "rival": 0, "third": 0}, "REST")
    equal({job["job_id"]: job["borrowing"] for job in api.get(MUSTER + "queue").ok()["jobs"]},
          {covered: False, borrower: True}, "the queue")
    check_why(c, covered, "It is not borrowing", "Its home nodes are n1")
    check_why(c, borrower, "It is borrowing", "it uses 3, of which it has borrowed 2")
    check_limits_are_explained(c)

    owner = gpu_job(c, "rival", 2)
    wait_for_field(c, borrower, "ReclaimedFor", "rival")
    check_why(c, owner, "within the quota of account rival", f"job {borrower} of account sub has its minimum run time until")
    check_why(c, borrower, "being reclaimed for the quota of account rival. Its minimum run time ends at")
    equal(api.get(f"{MUSTER}why/{borrower}").ok()["job"]["reclaimed_for"], "rival", "why as JSON")
    c.run("scancel", owner, borrower, covered).ok()
    c.wait_ended(borrower, covered)
    equal(c.run("squeue", "--at", position, "-h", "-j", borrower, "-O", columns).ok().out, line, "the borrower in the past")
    equal(c.run("sshare", "--at", position, "-nP", "--quota", "-A", "own", "-o", "quotaborrowed").ok().out,
          "gres/gpu=2\n", "sshare in the past")
    equal(sum(row["used"] for row in api.get(f"{MUSTER}quotas?at={position}").ok()["quotas"]), 3, "REST in the past")
    check("It is borrowing" in c.run("muster", "why", "--at", position, borrower).ok().out, "why does not show the past")

    change(c, "modify account sub set QuotaTRES=gres/gpu=1")
    job = gpu_job(c, "own", 1, "--borrow=no")
    wait_for_field(c, job, "Reason", "AccountQuota")
    check_why(c, job, "Account own has a quota of 1 GPU, but those of the accounts below it leave 0")
    c.run("scancel", job).ok()

    equal(doctor_on_quotas(c)[0], "ok", "doctor's verdict on quotas that fit")
    c.run("scontrol", "update", "nodename=n2", "state=down", "reason=test").ok()
    status, message = doctor_on_quotas(c)
    check(status == "warning" and "gres/gpu=2 more than the nodes in service" in message, "doctor says %s: %s", status, message)
    change(c, "modify account sub set QuotaTRES=gres/gpu=3")
    status, message = doctor_on_quotas(c)
    check(status == "warning" and "sub from gres/gpu=3 to gres/gpu=1" in message, "doctor says %s: %s", status, message)


@test(sizes="ci full", prolog=False)
def test_quota_in_a_long_past_queue(t):
    """After a checkpoint, a past queue is read from rows and not from a whole state."""
    c, covered, borrower = three_teams(t)
    c.run("muster", "bench", "submit", "-c", 64, "-n", 10000).ok()  # A checkpoint is due after 8,192 changes.
    listing = ("squeue", "-h", "-t", "R", "-S", "i", "-O", "Borrowing:0|,QuotaUsed:0|,QuotaBorrowed:0")
    position = f"@{c.digests()['c1'][0]}"
    c.run("scancel", covered, borrower).ok()
    c.wait_ended(covered, borrower)
    equal(c.run(*listing, "--at", position).ok().out.split(), ["no|gres/gpu=3|gres/gpu=2", "yes|gres/gpu=3|gres/gpu=2"], "the past")


@test(sizes="ci full", prolog=False)
def test_quota_displays_of_other_jobs(t):
    """The present is answered from a partial state, and the past of this short log from a whole one. They must agree."""
    c, covered, borrower = three_teams(t)
    c.run("scancel", borrower).ok()
    c.run("scontrol", "suspend", covered).ok()
    array = gpu_job(c, "none", 1, "--array=1-3%1", "-w", "n2")
    component = ["-A", "third", "--gres=gpu:1", "--mem=10", "-t30"]
    pair = c.sbatch("-H", *component, ":", *component, "--wrap", "sleep 900")
    wait_for_field(c, f"{array}_1", "State", "RUNNING")
    check_why(c, pair, "It would be borrowing")
    c.run("scontrol", "release", pair).ok()
    wait_for_field(c, f"{pair}+1", "State", "RUNNING")
    listing = ("squeue", "-h", "-t", "PD,R,S", "-S", "i", "-O", "StateCompact:0|,Borrowing:0|,QuotaAccount:0|,QuotaUsed:0")
    expected = ["PD|N/A|N/A|N/A", "R|yes|N/A|N/A", "R|yes|third|gres/gpu=2", "R|yes|third|gres/gpu=2", "S|no|own|gres/gpu=1"]
    equal(sorted(c.run(*listing).ok().out.split()), expected, "the jobs")
    position = f"@{c.digests()['c1'][0]}"
    c.run("scancel", array, pair, covered).ok()
    equal(sorted(c.run(*listing, "--at", position).ok().out.split()), expected, "the jobs in the past")


@test(sizes="ci full", prolog=False)
def test_quota_privacy(t):
    c, _, borrower = three_teams(t, PrivateData="accounts,jobs,usage")
    equal(c.run("squeue", "-h", "-j", borrower, "-O", "Borrowing:0|,QuotaTRES:0|,QuotaUsed:0", user=USER).ok().out,
          "yes|gres/gpu=1|N/A\n", "the user's own job")
    api = rest.Client(rest.serve(c), rest.token_of(c, USER))
    equal([(row["account"], row["used"]) for row in api.get(MUSTER + "quotas").ok()["quotas"]], [("own", None)], "the visible quotas")
    equal(c.run("sshare", "--quota", "-nP", user=USER).ok().out, "own|gres/gpu=1|gres/gpu=1||||\n", "the quotas that sshare shows")
    equal(c.run("sshare", "--quota", "-nP", "-o", "Account,RawUsage,QuotaTRES", user=USER).ok().out, "own||gres/gpu=1\n", "with --format")
    shares = json.loads(c.run("sshare", "--quota", "--json", user=USER).ok().out)["shares"]["shares"]
    equal([(row["name"], "usage" in row, [(each["quota"], each["used"]) for each in row["quotas"]]) for row in shares],
          [("own", False, [(1, None)])], "with --json")
    wait_for_scripts(c)
    owner = gpu_job(c, "rival", 2)
    wait_for_field(c, owner, "State", "RUNNING")
    wait_for_field(c, borrower, "State", "PENDING")
    output = f"slurm-{borrower}.out"
    wait_until("the line in the output", 60, lambda: "RECLAIMED FOR ANOTHER ACCOUNT" in c.read(output))
    seen = c.read(output) + check_why(c, borrower, "reclaimed for the quota of another account", user=USER)
    for line in (f"muster why --json {borrower}", f"muster why --verbose {borrower}", "sshare --quota", "squeue -O ReclaimedFor"):
        seen += c.run(*line.split(), user=USER).ok().out
    check("rival" not in seen, "the other account is named:\n%s", seen)
    c.run("scancel", owner).ok()
    c.run("scancel", "-u", USER).ok()


@test(sizes="ci full", build="plain", prolog=False)
def test_quota_page(t):
    c, _, _ = three_teams(t, web=True)
    b = open_browser(t, c, "/shares")
    b.wait_for("#quotas", "rival", "Borrowed")
    equal(b.texts("#quotas tbody tr:first-child td"), ["own", "gres/gpu", "1", "1", "3", "2", "0", "n1"], "the first quota")
    b.go("/nodes?color=home")
    b.wait_for("#map", "Home of own")
    b.go("/queue")
    b.wait_for("#jobs", "borrowing")
    equal(b.console_errors(), [], "errors in the browser's console")


def crowd_out(c, *request):
    """The account busy takes the whole node, and the account owner waits for it."""
    for line in ("add account busy,owner", "add user root account=busy,owner"):
        change(c, line)
    c.sbatch("-A", "busy", "--exclusive", *request, "-t30", "--wrap", "touch begun; sleep 900")
    c.read("begun", 60)
    wait_for_field(c, c.sbatch("-A", "owner", *request, "-t30", "--wrap", "true"), "Reason", "Resources")


def try_quota(c, quota):
    """Returns the figures of the account busy."""
    def accounts():
        found = {each["name"]: each for each in told(c, "--replays", "0", "--set", "account:owner:QuotaTRES=" + quota)["accounts"]}
        return found["owner"]["what_if"]["started"] and found

    busy, owner = map(wait_until("the owner's start in the replay", 60, accounts, 1).get, ("busy", "owner"))
    equal((owner["real"]["started"], busy["real"]["preemptions"], busy["what_if"]["preemptions"]), (0, 0, 1), "starts and reclaims")
    return busy


@test(build="plain", prolog=False)
def test_quota_whatif(t):
    c = t.cluster(controllers=1, nodes=1, gpus=2, settings={"KillWait": "1"})
    crowd_out(c, "--gres=gpu:2")
    busy = try_quota(c, "gres/gpu=2")
    check(busy["real"]["lost_gpu_hours"] == busy["what_if"]["useful_gpu_hours"] == 0 < busy["what_if"]["lost_gpu_hours"]
          <= busy["real"]["useful_gpu_hours"], "the GPU-hours of the borrower: %s", busy)
    text = c.run("muster", "whatif", "--from", "@1", "--replays", "0", "--set", "account:owner:QuotaTRES=gres/gpu=2").ok().out
    check(re.search(r"GPU-hours in the period.*\nall +real .* 0 +0 +-\n +what-if .* 1 ", text), "the report is\n%s", text)
    c.run("scancel", "-u", "root").ok()


@test(build="plain", prolog=False)
def test_quota_whatif_on_imported_history(t):
    """The owner comes after half of the borrower's hour, and runs for half an hour."""
    c = t.cluster(controllers=1, nodes=1, gpus=2)
    accounts = write(c, "accounts.cfg", "Cluster - 'old'\nParent - 'root'\nAccount - 'busy'\nAccount - 'owner'\n"
                     "Parent - 'busy'\nUser - 'ann'\nParent - 'owner'\nUser - 'ann'\n")
    tres = "cpu=1,gres/gpu=2,mem=10M,node=1"
    both = {"User": "ann", "AllocTRES": tres, "ReqTRES": tres, "Timelimit": "02:00:00", "SubmitLine": "sbatch job.sh"}
    jobs = ((1, "busy", 0, 0, 3600), (2, "owner", 1800, 3600, 5400))
    lines = [record(f"{job}{step}", Account=account, Submit=BEGIN + submit, Start=BEGIN + start, End=BEGIN + end, **both)
             for job, account, submit, start, end in jobs for step in ("", ".batch")]
    import_jobs(c, HEADER + "".join(lines), "--accounts", accounts).ok()
    report = json.loads(c.run("muster", "whatif", "--from", "2000-01-01", "--json", "--replays", "0",
                              "--set", "account:owner:QuotaTRES=gres/gpu=2").ok().out)
    names = ("wait_mean", "useful_gpu_hours", "lost_gpu_hours", "preemptions", "resumed", "resume_wait_total")
    figures = {(each["name"], side): [round(each[side][name], 2) for name in names]
               for each in report["accounts"] for side in ("real", "what_if")}
    equal(figures, {("busy", "real"): [0, 2, 0, 0, 0, 0], ("busy", "what_if"): [0, 1, 1, 1, 1, 1800],
                    ("owner", "real"): [1800, 1, 0, 0, 0, 0], ("owner", "what_if"): [0, 1, 0, 0, 0, 0]}, "the figures")
    report = json.loads(c.run("muster", "whatif", "--from", "2000-01-01", "--jobs", "--replays", "0", "--checkpoint-interval", "20",
                              "--set", "account:owner:QuotaTRES=gres/gpu=2").ok().out)
    equal((round(report["all"]["what_if"]["lost_gpu_hours"] * 1800), report["jobs"][0]["what_if"]["end_usec"] // 1000000 - BEGIN),
          (600, 6000), "the borrower's lost seconds and its end, with a checkpoint every 20 minutes")


@test(sizes="ci full", prolog=False)
def test_doctor_warns_of_quotas_without_requeue(t):
    c = t.cluster(controllers=1, nodes=1, gpus=2, settings={"JobRequeue": "0"})
    change(c, "add account lab QuotaTRES=gres/gpu=1")
    status, message = doctor_on_quotas(c)
    check(status == "warning" and "JobRequeue=0" in message, "doctor says %s: %s", status, message)
