"""Every command must bill the same time for each account, and that time must fit the clocks of the jobs themselves."""
import collections
import json
import time

from harness import USER

from .checks import Violation

ACCOUNTS = ("red", "green", "blue")
SETTINGS = {"PriorityDecayHalfLife": "0", "PriorityUsageResetPeriod": "NONE"}
RUN_FIELDS = "JobID,JobName,Account,End,CPUTimeRAW"
# The controllers correct an End that is late by more than three seconds. The rest is for rounding and for a busy host.
LATE_SEC = 6
Record = collections.namedtuple("Record", "name account end cpu_sec")


def set_up(c):
    names = ",".join(ACCOUNTS)
    c.run("sacctmgr", "-i", "add", "account", names, "GrpTRESMins=cpu=100000000").ok()
    c.run("sacctmgr", "-i", "add", "user", USER + ",root", "account=" + names).ok()
    c.run("sacctmgr", "-i", "modify", "qos", "normal", "set", "GrpTRESMins=billing=100000000").ok()


def rows(c, *words):
    return [line.split("|") for line in c.run(*words, timeout=300, env={"SLURM_TIME_FORMAT": "%s"}).ok().out.splitlines()]


def read_runs(c):
    runs = []
    for job_id, name, account, end, cpu_sec in rows(c, "sacct", "-aDXnP", "-S", "1970-01-01", "-o", RUN_FIELDS):
        _, separator, task = job_id.partition("_")
        runs.append(Record(name + separator + task, account, int(end), int(cpu_sec)))
    return runs


def read_totals(c):
    """{command: {account or "QOS": CPU-seconds}}. muster budget has whole minutes."""
    window = [time.strftime(edge + "=%FT%T", time.localtime(time.time() + offset)) for edge, offset in (("start", -86400), ("end", 86400))]
    report = rows(c, "sreport", "-nP", "-t", "seconds", "cluster", "AccountUtilizationByUser", *window, "format=Accounts,Login,Used")
    shares = rows(c, "sshare", "-anP", "-o", "Account,User,RawUsage")
    budgets = json.loads(c.run("muster", "budget", "--user", USER, "--json").ok().out)["budgets"]
    totals = {command: {account.strip(): int(used) for account, user, used in table if not user}
              for command, table in (("sreport", report), ("sshare", shares))}
    totals["muster budget"] = {budget["account"] or "root": budget["used_minutes"] * 60 for budget in budgets}
    return totals


def check_totals(runs, totals):
    """The account root has the sum of all. In muster budget, the QOS of all jobs stands for it."""
    for account in (*ACCOUNTS, "root"):
        cpu_sec = sum(run.cpu_sec for run in runs if account in (run.account, "root"))
        for command, used in totals.items():
            expected = cpu_sec // 60 * 60 if command == "muster budget" else cpu_sec
            if used.get(account, 0) != expected:
                yield Violation("wrong bill", account, "sacct has %d CPU-seconds, and %s has %s" % (cpu_sec, command, used.get(account)))


def parse_clocks(text):
    """{(job, event): time}, of the last "done" of its script and of the last start of an Epilog."""
    clocks = {}
    for name, event, sec in map(str.split, text.splitlines()):
        clocks[name, event] = max(int(sec), clocks.get((name, event), 0))
    return clocks


def last_ends(runs):
    return {run.name: run.end for run in runs}


def check_clocks(runs, clocks):
    for name, end in last_ends(runs).items():
        done, epilog = clocks.get((name, "done")), clocks.get((name, "epilog"))
        if done and not done <= end <= done + LATE_SEC:
            yield Violation("wrong end", name, "it is %d s after the script's last line" % (end - done))
        if epilog and end > epilog + LATE_SEC:
            yield Violation("wrong end", name, "it is %d s after the start of the last Epilog" % (end - epilog))


def violations(t, c):
    runs, totals, clocks = read_runs(c), read_totals(c), parse_clocks(c.read("clocks"))
    late = [end - clocks[name, "done"] for name, end in last_ends(runs).items() if (name, "done") in clocks]
    t.say("CPU-seconds: sacct %d, %s", sum(run.cpu_sec for run in runs), {command: used.get("root") for command, used in totals.items()})
    t.say("End minus the script's own clock, in seconds: %s", dict(sorted(collections.Counter(late).items())))
    return [*check_totals(runs, totals), *check_clocks(runs, clocks)]
