"""Who is charged for the idle time of a reservation, and where a report ends.

Slurm 24.11 with slurmdbd gave the payers of each kind of reservation below. The amounts are arithmetic."""
import collections
import pathlib

import rest
from harness import USER, check, equal, test, wait_until
from test_billing import OTHER, let_seconds_pass, table
from test_import import write

CPUS, SECONDS = 4, 3
PARENTS = {"research": "root", "ops": "root", "vision": "research"}
# Name, options, idle CPUs, idle GPUs, whether that is Allocated, and the (account, user) that pay. Each has a node of its own.
RESERVATIONS = [
    ("people", "users=%s,%s" % (USER, OTHER), 3, 0, True, [("vision", USER), ("ops", USER), ("vision", OTHER)]),  # a job has one CPU
    ("teams", "accounts=research,ops", 4, 0, True, [("research", ""), ("ops", "")]),
    ("both", "accounts=ops users=" + USER, 4, 0, True, [("ops", USER)]),
    ("most", "accounts=vision users=-%s corecnt=2" % USER, 2, 0, True, [("vision", "")]),
    ("repair", "accounts=-ops users=%s flags=maint" % USER, 4, 0, False, [("vision", USER)]),
    ("gpus", "accounts=ops tres=gres/gpu=1", 4, 1, True, [("ops", "")]),
    ("others", "users=-" + USER, 4, 0, True, []),
    ("drained", "accounts=ops", 0, 0, True, [("ops", "")]),
]


def reserve(c, name, node, options):
    c.run("scontrol", "create", "reservation", "reservationname=" + name, "start=now", "duration=60", "nodes=" + node,
          *options.split()).ok()
    wait_until("the start of " + name, 60, lambda: "State=ACTIVE" in c.run("scontrol", "show", "reservation", name).ok().out)


def start_job(c, *options, **more):
    job = c.sbatch(*options, "--wrap", "sleep 600", **more)
    wait_until("the job's start", 60, lambda: c.run("squeue", "-hj", job, "-o%T").ok().out == "RUNNING\n")
    return job


def amounts(c, *words, **options):
    """{the first columns: the last one}, without zeros."""
    return {tuple(line[:-1]): int(line[-1]) for line in table(c, "-t", "seconds", *words, **options) if int(line[-1])}


def expected_cpu_seconds():
    """By (account, user), without sub-accounts."""
    sums = collections.Counter({("vision", USER): SECONDS})
    for _, _, cpus, _, _, payers in RESERVATIONS:
        sums.update({payer: cpus * SECONDS // len(payers) for payer in payers})
    return sums


def along_tree(own):
    sums = collections.Counter({payer: seconds for payer, seconds in own.items() if payer[1]})
    for (account, _), seconds in own.items():
        while account:
            sums[account, ""] += seconds
            account = PARENTS.get(account)
    return dict(sums)


def check_reports(c, period):
    own = expected_cpu_seconds()
    by_user = ("cluster", "AccountUtilizationByUser", *period, "format=account,login,used")
    equal(amounts(c, *by_user), along_tree(own), "the CPU seconds along the tree")
    equal(amounts(c, "-T", "gres/gpu", *by_user), along_tree({("ops", ""): SECONDS}), "the GPU seconds")
    equal(amounts(c, *by_user, "users=" + OTHER), {("vision", OTHER): SECONDS}, "the lines of one user")
    for report in ("cluster UserUtilizationByAccount", "user TopUsage"):
        equal(amounts(c, *report.split(), *period, "format=account,login,used"),
              {payer: seconds for payer, seconds in own.items() if payer[1]}, report)
    equal(amounts(c, "cluster", "AccountUtilizationByQOS", "accounts=ops", *period, "format=qos,used"),
          {("high",): along_tree(own)["ops", ""]}, "the QOS of idle time")
    for report in ("cluster UserUtilizationByWCKey format=used", "job SizesByAccount format=size0"):
        equal([line[0] for line in table(c, "-t", "seconds", *report.split(), *period)], [str(SECONDS)], report)
    allocated = SECONDS + sum(cpus * SECONDS for _, _, cpus, _, counts, _ in RESERVATIONS if counts)
    equal(table(c, "-t", "seconds", "cluster", "Utilization", *period, "format=allocated,down,planneddown,idle"),
          [[str(seconds) for seconds in (allocated, CPUS * SECONDS, CPUS * SECONDS, 2 * SECONDS)]], "the cluster's CPU seconds")


def check_costs(c, period):
    words = (*period, "format=cost", "prices=" + write(c, "prices", "2025-01-01 cpu 3600\n"))
    for report in ("AccountUtilizationByUser", "UtilizationByQOS", "UtilizationByReservation"):
        ran = c.run("sreport", "-nP", "cluster", report, *words).ok()
        costs = [float(cost) for cost in ran.out.split()]
        equal(costs[0] if report.startswith("Account") else sum(costs), sum(expected_cpu_seconds().values()), "the bill of " + report)
        check("with an association: others;" in ran.err and "leaves out" not in ran.err, "%s warns %r", report, ran.err)
    for report in ("user TopUsage", "job SizesByAccount"):
        said = c.run("sreport", *report.split(), *words).ok().err
        check("leaves out costs of idle reservations" in said, "%s warns %r", report, said)


def check_page(c, begin, end):
    client = rest.Client(rest.serve(c), rest.token_of(c))
    reply = client.get("/muster/v1/usage?from=%d&to=%d&series=%d,%d,%d" % (begin, end, begin, begin + 1, end)).ok()
    expected = along_tree(expected_cpu_seconds())
    equal({(line["account"], line["user"]): line["cpu_sec"] for line in reply["tree"]}, expected, "the page's tree")
    equal(reply["maintenance"]["cpu_sec"], sum(cpus * SECONDS for _, _, cpus, _, counts, _ in RESERVATIONS if not counts),
          "the charges that are not Allocated")
    each_second = expected["root", ""] // SECONDS
    equal((reply["cpu_series"], reply["gpu_series"]), ([each_second, each_second * (SECONDS - 1)], [1, SECONDS - 1]), "the page's series")


def check_privacy(c, period):
    """The share of OTHER depends on a job of USER, on associations and on a reservation that may be hidden."""
    text = c.read(c.dir + "/muster.conf")
    for value in ("usage", "jobs", "jobs,reservations,accounts,users"):
        c.script(text + "PrivateData=%s\n" % value, "../muster.conf")
        c.run("scontrol", "reconfigure").ok()
        equal(amounts(c, "cluster", "UtilizationByReservation", *period, "format=reservation,used", user=OTHER),
              {("" if "reservations" in value else "people",): SECONDS}, "a user's report with PrivateData=" + value)


def check_finished_job(c, job):
    """A report up to the present reads finished jobs from roll-ups. Job and idle time add up to the reservation's."""
    c.run("scancel", job).ok()
    c.wait_ended(job)
    c.run("scontrol", "delete", "reservation=people").ok()
    period = ("start=now-2days", "end=now+2days")
    (held, idle), = table(c, "-t", "seconds", "reservation", "Utilization", "names=people", *period, "format=allocated,idle")
    check(int(held) >= SECONDS, "the job held %s CPU seconds", held)
    equal(amounts(c, "cluster", "UtilizationByReservation", *period, "format=reservation,used")["people",], int(held) + int(idle),
          "the charges for a deleted reservation")


@test(sizes="ci full", prolog=False)
def test_idle_reservations(t):
    c = t.cluster(controllers=1, nodes=len(RESERVATIONS), cpus=CPUS,
                  settings={"AccountingStorageTRES": "gres/gpu", "KillWait": "1", "AuthAltTypes": "auth/jwt"})
    for words in ("qos high", "account research", "account ops qos=high defaultqos=high", "account vision parent=research",
                  "user %s account=vision,ops" % USER, "user %s account=vision" % OTHER):
        c.run("sacctmgr", "-i", "add", *words.split()).ok()
    for number, (name, options, *_) in enumerate(RESERVATIONS, 1):
        reserve(c, name, "n%d" % number, options)
    c.run("scontrol", "update", "nodename=n%d" % len(RESERVATIONS), "state=drain", "reason=test").ok()
    job = start_job(c, "-A", "vision", "--reservation=people", user=USER)
    # A reservation keeps the payers that it had.
    c.run("sacctmgr", "-i", "add", "user", OTHER, "account=research").ok()
    c.run("sacctmgr", "-i", "delete", "user", USER, "account=ops").ok()
    end = let_seconds_pass(SECONDS + 1)
    period = ("start=uts%d" % (end - SECONDS), "end=uts%d" % end)
    check_reports(c, period)
    check_costs(c, period)
    check_page(c, end - SECONDS, end)
    check_privacy(c, period)
    check_finished_job(c, job)


@test(sizes="ci full", prolog=False)
def test_reserved_gpus_are_charged_once(t):
    c = t.cluster(controllers=1, nodes=2, cpus=CPUS, settings={"AccountingStorageTRES": "gres/gpu", "AuthAltTypes": "auth/jwt"})
    for words in ("account ops", "user %s account=ops" % USER):
        c.run("sacctmgr", "-i", "add", *words.split()).ok()
    reserve(c, "course", "n[1-2]", "accounts=ops TRESPerNode=cpu=2,gres/gpu=1")
    start_job(c, "--reservation=course", "-wn2", "--gres=gpu:1", user=USER)
    end = let_seconds_pass(SECONDS + 1)
    used = amounts(c, "-T", "gres/gpu", "cluster", "AccountUtilizationByUser", "start=uts%d" % (end - SECONDS), "end=uts%d" % end,
                   "format=account,login,used")
    equal(used, along_tree({("ops", ""): SECONDS, ("ops", USER): SECONDS}), "the seconds of one idle and one used GPU")
    census = c.run("muster", "gpus").ok().out.splitlines()[1]
    equal(census.split()[-5:], ["2", "1", "1", "0", "4"], "the free, used, reserved, down and all GPUs")
    nodes = rest.Client(rest.serve(c), rest.token_of(c)).get("/muster/v1/nodes").ok()["nodes"]
    equal([node["gpus_free"] for node in nodes], [1, 1], "the free GPUs on the page")


@test(sizes="ci full", prolog=False)
def test_report_reaches_the_end_of_its_period(t):
    """This cluster logs nothing for minutes while its job runs."""
    c = t.cluster(controllers=1, nodes=1, cpus=CPUS, settings={"MusterHeartbeat": "300", "SlurmdTimeout": "1800", "KillWait": "1"})
    job = start_job(c, "-n2")
    end = let_seconds_pass(SECONDS + 1)
    period = ("start=uts%d" % (end - SECONDS), "end=uts%d" % end)
    for report in ("AccountUtilizationByUser users=", "QuotaUtilization"):
        equal(amounts(c, "cluster", *report.split(), *period, "format=account,used"), {("root",): 2 * SECONDS}, report)
    equal(amounts(c, "cluster", "Utilization", *period, "format=reported"), {(): CPUS * SECONDS}, "the capacity")
    c.run("scancel", job).ok()
    c.wait_ended(job)


@test(sizes="ci full", prolog=False)
def test_time_that_is_not_charged(t):
    """Nodes under maintenance, threads that a job may not use, and a period whose jobs have been purged."""
    c = t.cluster(controllers=1, nodes=2, cpus=CPUS, settings={"SelectTypeParameters": "CR_CPU", "KillWait": "1"})
    conf = pathlib.Path(c.dir, "muster.conf")
    conf.write_text(conf.read_text().replace("CPUs=4", "Sockets=1 CoresPerSocket=2 ThreadsPerCore=2"))
    c.run("scontrol", "reconfigure").ok()
    for node in ("n1", "n2"):
        c.stop(node)
        c.start(node)
    c.wait_registered()
    c.run("sacctmgr", "-i", "add", "account", "team,ops").ok()
    reserve(c, "standing", "n1", "accounts=team")
    reserve(c, "repair", "n1", "accounts=ops flags=maint")
    job = start_job(c, "-w", "n2", "-n2", "--hint=nomultithread")
    equal(c.run("sinfo", "-hn", "n2", "-o%C").ok().out, "4/0/0/4\n", "the CPUs that the job holds")
    end = let_seconds_pass(SECONDS + 1)

    def charges(*period):
        return amounts(c, "cluster", "AccountUtilizationByUser", *period, "format=account,login,used")
    period = ("start=uts%d" % (end - SECONDS), "end=uts%d" % end)
    equal(charges(*period), {("root", ""): 6 * SECONDS, ("root", "root"): 2 * SECONDS, ("ops", ""): 4 * SECONDS}, "the CPU seconds")
    c.run("scancel", job).ok()
    c.wait_ended(job)
    recorded = int(c.run("sacct", "-nXj", job, "-o", "cputimeraw").ok().out)
    equal(charges("start=now-2days", "end=now+2days")["root", "root"], recorded, "the CPU seconds of the finished job")
    conf.write_text(conf.read_text() + "PurgeJobAfter=0-00:00:01\n")
    c.run("scontrol", "reconfigure").ok()
    wait_until("the purge", 90, lambda: ("root", "root") not in charges(*period), 0.5)
    wait_until("the end of the idle charges", 30, lambda: not charges(*period), 0.5)
