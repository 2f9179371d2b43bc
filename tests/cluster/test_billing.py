"""sreport's prices and its report by quota. The expected values are arithmetic on planted jobs."""
import json
import pathlib
import re
import time

from harness import TOP, USER, check, equal, test, wait_until
from slurm_export import BEGIN, HEADER, record
from test_import import UTC, import_jobs, write
from test_progress import runs
from test_tutorial import matches

HOUR, DAY = 3600, 86400
JANUARY = ("start=2025-01-01", "end=2025-02-01")
OTHER = "games"
TREE = ("account research", "account vision,speech parent=research", "qos scavenger UsageFactor=0.5")
# User, account, QOS, day of January, hours waited, hours run, CPUs, GPU type, GPUs
JOBS = [("ann", "vision", "normal", 2, 1, 100, 8, "h100", 2), ("ann", "vision", "scavenger", 9, 0, 40, 4, "h100", 1),
        ("bob", "vision", "normal", 20, 2, 10, 4, "a100", 4), ("bob", "speech", "normal", 25, 6, 50, 2, "a100", 1)]


def planted(number, user, account, qos, start, waited, ran, cpus, kind="", gpus=0):
    tres = "cpu=%d,mem=100M,node=1" % cpus + (",gres/gpu=%d,gres/gpu:%s=%d" % (gpus, kind, gpus) if gpus else "")
    return record(number, User=user, UID=5000 + ord(user[0]), Account=account, QOS=qos, Submit=start - waited, Start=start,
                  End=start + ran, Timelimit="30-00:00:00", ReqTRES=tres, AllocTRES=tres)


def cluster_with_history(t, more=()):
    c = t.cluster(controllers=1, nodes=1, settings={"AccountingStorageTRES": "gres/gpu,gres/gpu:a100,gres/gpu:h100"})
    for words in TREE:
        c.run("sacctmgr", "-i", "add", *words.split()).ok()
    jobs = [(user, account, qos, BEGIN + (day - 1) * DAY, waited * HOUR, ran * HOUR, *size)
            for user, account, qos, day, waited, ran, *size in JOBS]
    import_jobs(c, HEADER + "".join(planted(number, *job) for number, job in enumerate([*jobs, *more], 1))).ok()
    return c


def table(c, *words, **options):
    return [line.split("|") for line in c.run("sreport", "-nP", *words, env=UTC, **options).ok().out.splitlines()]


@test(prolog=False)
def test_closing_a_month(t):
    """The manual's commands, on the history that its figures are of."""
    page = pathlib.Path(TOP, "deploy/docs/routine.md").read_text(encoding="utf-8")
    section = page.split("## Closing a month's bill")[1].split("\n## ")[0]
    c = cluster_with_history(t)
    write(c, "prices", re.search(r"^```text\n(.*?)^```$", section, re.M | re.S)[1])
    examples = [example for block in re.findall(r"^```console\n(.*?)^```$", section, re.M | re.S)
                for example in re.split(r"^\$ ", block, flags=re.M)[1:]]
    equal(len(examples), 3, "the commands of the section")
    for example in examples:
        command, shown = re.split(r"(?<!\\)\n", example, maxsplit=1)
        ran = c.run("bash", "-c", command, env=UTC).ok()
        check(matches(shown, ran.out) and not ran.err, "%s printed\n%s%s", command, ran.out, ran.err)


def check_costs(c):
    # The second job runs in scavenger. The price of an H100 rises two days into the first.
    prices = "prices=" + write(c, "prices", "\ufeff2025-01-01 cpu 0.01\r\n2025-01-01 GRES/GPU 1\r\n2025-01-01 gres/gpu:h100 3\r\n"
                                            "2025-01-04 gres/gpu:h100 4\r\n2025-01-01 gres/gpu 0.25 qos=Scavenger\r\n")
    cpu, a100, h100 = (800 + 160 + 40 + 100) * 0.01, 40 + 50, 2 * 48 * 3 + 2 * 52 * 4 + 40 * 0.25
    words = ("cluster", "AccountUtilizationByUser", "accounts=research", *JANUARY, prices, "format=account,login,tresname,cost")
    lines = table(c, "-T", "gres/gpu,cpu,gres/gpu:h100,gres/gpu:a100", *words)
    expected = {"gres/gpu": a100 + h100, "cpu": cpu, "gres/gpu:h100": h100, "gres/gpu:a100": a100}
    equal(lines[:4], [["research", "", name, "%.2f" % cost] for name, cost in expected.items()], "the department's lines")
    report = json.loads(c.run("sreport", "--json", *words, env=UTC).ok().out)["report"]
    equal([(line["tres"], line["cost"]) for line in report[:2]], [("cpu", cpu), ("gres/gpu", a100 + h100)], "the lines without -T, in JSON")
    said = c.run("sreport", "-T", "gres/gpu", *words, env=UTC).ok().err
    check("the cost of cpu is not in this report" in said, "a report without the CPUs says %r", said)
    partial = write(c, "partial", "2025-01-04 cpu 1\n2025-01-01 gres/gpu:h100 3\n")
    for words in ("user", "top"), ("cluster", "AccountUtilizationByUser", "users="):
        said = c.run("sreport", *words, *JANUARY, "prices=" + partial, env=UTC).ok().err
        equal(sorted(re.findall(r"some use of (\S+) in this period has no price", said)), ["cpu", "gres/gpu:a100"], "use without a price")
    typed_for_qos = write(c, "typed", "2025-01-01 gres/gpu 0.25 scavenger\n2025-01-01 gres/gpu:h100 0.5 scavenger\n")
    equal(table(c, "cluster", "UtilizationByQOS", *JANUARY, "prices=" + typed_for_qos, "format=qos,cost"),
          [["normal", "0.00"], ["scavenger", "20.00"]], "a price for a type in a QOS")


def check_rounding(c):
    """Each of the 40 jobs of February costs 1.4 hundredths. Each of its two users pays 0.28."""
    words = ("start=2025-02-01", "end=2025-03-01", "prices=" + write(c, "prices", "2025-01-01 cpu 0.84\n"), "format=cost")
    for report in ("cluster UserUtilizationByAccount", "cluster UtilizationByQOS", "cluster UtilizationByPartition", "user top group",
                   "job sizes flatview"):
        equal(sum(round(100 * float(cost)) for cost, in table(c, *report.split(), *words)), 56, "the bill by " + report)


def check_refusals(c):
    for text, *pieces in (("2025-01-01 gpu 1", "line 1: unknown TRES gpu", "gres/gpu:a100"),
                          ("#\n2025-01-01 gres/gpu:h10 1", "line 2: unknown TRES gres/gpu:h10", "gres/gpu:h100"),
                          ("2025-01-01 cpu 1 scavanger", "unknown QOS scavanger; valid names are", "scavenger"),
                          ("2025-01-01 cpu 1\n2025-01-01 cpu 2", "lines 1 and 2: cpu has two prices"),
                          ("01.07.2025 cpu 3", 'line 1: the date "01.07.2025" could begin with the day', "YYYY-MM-DD"),
                          ("07/01/25 cpu 3", "the day or the month"), ("2025-13-01 cpu 3", 'invalid date "2025-13-01"'),
                          ("2025-01-01,cpu,3", "separate the fields by spaces"), ("2025-01-01 cpu", "too few fields"),
                          ("2025-01-01 cpu 0,5", 'line 1: invalid price "0,5"', "decimal point"), ("# none", "has no prices")):
        c.run("sreport", "user", "top", *JANUARY, "prices=" + write(c, "prices", text)).refused(*pieces)
    prices = "prices=" + write(c, "prices", "2025-01-01 cpu 1 scavenger")
    c.run("sreport", "cluster", "UtilizationByNode", prices).refused("cannot use a price for a QOS")
    c.run("sreport", "cluster", "QuotaUtilization", "users=ann").refused("takes no users=")
    c.run("sacctmgr", "-i", "delete", "qos", "scavenger").ok()
    c.run("sreport", "user", "top", prices).ok()
    said = c.run("sreport", "cluster", "utilization", *JANUARY).ok().err
    check("capacity is known only from" in said, "the utilization of imported history says %r", said)


@test(prolog=False)
def test_prices_and_waits(t):
    # Job N of February waits for N minutes. They are spread over the month, which is read in several pieces.
    february = [("ann" if n % 2 else "bob", "vision" if n % 2 else "speech", "normal", BEGIN + 31 * DAY + n * 16 * HOUR, 60 * n, 60, 1)
                for n in range(1, 41)]
    c = cluster_with_history(t, february)
    check_costs(c)
    check_rounding(c)
    words = ("cluster", "QuotaUtilization", "accounts=research", "start=2025-02-01", "end=2025-03-01")
    equal(table(c, *words, "format=account,tresname,used,jobs,waitmedian,wait95"),
          [["research", "cpu", "40", "40", "00:20:00", "00:38:00"], ["speech", "cpu", "20", "20", "00:20:00", "00:38:00"],
           ["vision", "cpu", "20", "20", "00:19:00", "00:37:00"]], "the waits")
    line = json.loads(c.run("sreport", "--json", *words, env=UTC).ok().out)["report"][0]
    equal([line[name] for name in ("accounts", "quota", "borrowed", "lent", "lost", "waitmedian", "wait95")],
          ["research", 0, 0, 0, 0, 1200, 2280], "the department in JSON")
    check_refusals(c)


def let_seconds_pass(count):
    until = int(time.time()) + count
    wait_until("%d seconds" % count, 60, lambda: time.time() >= until)
    return until


def wait_for_running(c, *accounts):
    wait_until("jobs of " + ", ".join(accounts), 60, lambda: c.run("squeue", "-htR", "-Sa", "-o%a").ok().out.split() == list(accounts))


def expected_seconds(records, begin, end, raised):
    """{account: [quota, used, borrowed, lent]} by the definitions of quotas.md, second by second, on 8 GPUs."""
    sums = {account: [0, 0, 0, 0] for account in ("dept", "vision", "speech", "guests")}
    for second in range(begin, end):
        used = {account: sum(run["gpus"] for run in records if run["account"] == account and run["start"] <= second < run["end"])
                for account in sums}
        used["dept"] = used["vision"]
        quota = {"dept": 4, "speech": 2 if second < raised else 3, "guests": 0, "vision": 0}
        idle = {account: max(quota[account] - used[account], 0) for account in sums}
        borrowed = {account: max(used[account] - quota[account], 0) * (account != "vision") for account in sums}
        from_owners = min(max(sum(borrowed.values()) - (8 - sum(quota.values())), 0), sum(idle.values()))
        for account, figures in sums.items():
            lent = idle[account] * from_owners // sum(idle.values()) if from_owners else 0
            sums[account] = [sum(pair) for pair in zip(figures, (quota[account], used[account], borrowed[account], lent))]
    return sums


def check_privacy(c, words, whole):
    c.run("sacctmgr", "-i", "add", "user", USER + "," + OTHER, "account=vision").ok()
    c.run("sacctmgr", "-i", "add", "coordinator", "account=dept", "names=" + USER).ok()
    equal(table(c, *words, user=OTHER), whole, "a user's report without PrivateData")
    text = c.read(c.dir + "/muster.conf")
    for value in ("usage", "jobs", "accounts"):
        c.script(text + "PrivateData=%s\n" % value, "../muster.conf")
        c.run("scontrol", "reconfigure").ok()
        for user, accounts in ((OTHER, ()), (USER, ("dept", "vision"))):
            seen = table(c, *words, user=user)
            equal(seen, [line for line in whole if line[0] in accounts], "the report of %s with PrivateData=%s" % (user, value))


@test(sizes="ci full", prolog=False)
def test_quota_report(t):
    c = t.cluster(controllers=1, nodes=4, gpus=2, settings={"KillWait": "1"})
    for words in ("account dept QuotaTRES=gres/gpu=4", "account vision parent=dept", "account speech QuotaTRES=gres/gpu=2",
                  "account guests", "user root account=vision,speech,guests"):
        c.run("sacctmgr", "-i", "add", *words.split()).ok()
    begin = let_seconds_pass(1)
    script = 'echo checkpoint >>"$MUSTER_PROGRESS"; sleep 600'
    borrowers = [c.sbatch("-A", "speech", "--gres=gpu:2", "--wrap", script) for _ in range(3)]
    c.sbatch("-A", "guests", "--gres=gpu:2", "--borrow=no", "--wrap", "sleep 600")
    wait_for_running(c, "guests", "speech", "speech", "speech")
    wait_until("the checkpoints", 60, lambda: all(runs(c, job)[0]["checkpoint_sec"] for job in borrowers))
    let_seconds_pass(3)
    c.sbatch("-A", "vision", "--gres=gpu:2", "--wrap", "sleep 600")
    wait_for_running(c, "guests", "speech", "speech", "vision")
    let_seconds_pass(2)
    c.run("sacctmgr", "-i", "modify", "account", "speech", "set", "QuotaTRES=gres/gpu=3").ok()
    let_seconds_pass(2)
    c.run("scancel", "-t", "pending", "-u", "root").ok()
    c.run("scancel", "-u", "root").ok()
    wait_until("an empty queue", 60, lambda: not c.run("squeue", "-h").ok().out)
    end = let_seconds_pass(1)

    epoch = {"SLURM_TIME_FORMAT": "%s"}
    raised = int(c.run("sacctmgr", "-nP", "show", "transaction", "format=time", env=epoch).ok().out.split()[-1])
    shown = c.run("sacct", "-nPXD", "-o", "jobid,account,state,start,end", env=epoch).ok().out.splitlines()
    records = [{"job": job, "account": account, "state": state, "start": int(first), "end": int(last), "gpus": 2}
               for job, account, state, first, last in (line.split("|") for line in shown) if first.isdigit()]
    victim, = [run for run in records if run["state"] == "PREEMPTED"]
    lost = 2 * (victim["end"] - victim["start"] - runs(c, victim["job"])[0]["checkpoint_sec"])
    for first, last in ((begin, end), (begin, raised), (raised + 1, end)):
        sums = expected_seconds(records, first, last, raised)
        lost_then = lost if first <= victim["end"] < last else 0
        words = ("-t", "seconds", "cluster", "QuotaUtilization", "start=uts%d" % first, "end=uts%d" % last)
        seen = {account: list(map(int, figures)) for account, *figures in table(c, *words, "format=account,quota,used,borrowed,lent,lost")}
        sums["root"] = [0, sum(sums[account][1] for account in ("dept", "speech", "guests")), sums["guests"][2], 0]
        equal(seen, {account: figures + [lost_then * (account in ("root", "speech"))] for account, figures in sums.items()},
              "the seconds from %d to %d" % (first - begin, last - begin))
        check(sums["dept"][3] and sums["speech"][2] and sums["guests"][2] and lost > 0, "nothing was lent or lost: %s", sums)
    words = ("-t", "seconds", "cluster", "QuotaUtilization", "start=uts%d" % begin, "end=uts%d" % end,
             "format=account,quota,used,lent,wait95")
    check_privacy(c, words, table(c, *words))
