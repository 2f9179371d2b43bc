"""muster whatif and muster bisect tell an effect from chance, and from growing demand."""
import collections
import itertools
import json
import math
import os
import re
import time

from harness import check, equal, local, test
from test_import import HEADER, import_jobs, record
from test_year import good, run

HISTORY = "log/ctld/muster-history"
BEGIN = 1735689600
CONF = """ClusterName=small
SlurmctldHost=c1
SlurmdTimeout=0
SelectTypeParameters=CR_CPU
PriorityWeightAge=10000
PriorityWeightJobSize=10000
PriorityMaxAge=1-0
PriorityCalcPeriod=600
NodeName=n[1-8] CPUs=8 RealMemory=64000
PartitionName=main Nodes=ALL Default=YES MaxTime=INFINITE
"""
# One weight of the demo changes by 1 % at most.
NEGLIGIBLE = [("--set", "PriorityWeight%s=%d" % (name, weight)) for name, weights in
              (("Age", (9900, 9920, 9950, 10050, 10080, 10100)), ("Fairshare", (9900, 9950, 10050, 10100))) for weight in weights]
# 96 or 40 GPUs instead of 64, and the sign of what that does to the mean wait of a busy cluster.
REAL = [(("--add-nodes", "gpu[09-12]"), -1), (("--set", "AccountingStorageEnforce=limits", "qos:normal:GrpTRES=gres/gpu=40"), 1)]
SETTINGS = ["SchedulerType=sched/builtin", "MusterSchedulerPolicy=responsive", "PriorityWeightFairshare=0", "PriorityWeightAge=0",
            "PriorityWeightJobSize=1000000", "PreemptExemptTime=0", "PreemptExemptTime=12:00:00", "SchedulerParameters=bf_max_job_test=1",
            "PriorityType=priority/basic", "PriorityWeightTRES=gres/gpu=1000000"]


def simulate(t, name, *workload):
    """Gives the directory of the history."""
    conf, archive = os.path.join(t.dir, "own.conf"), os.path.join(t.dir, name)
    with open(conf, "w") as f:
        f.write(CONF)
    good(run(t, HISTORY, "sim", *workload, "--conf", conf, "--into", archive))
    return archive


def generate_demo(t, seed, nodes=8, setting=""):
    """The demo's week. On 8 nodes, its fair-share priorities are close enough for small changes to move starts. On 12 it has quotas."""
    conf, archive = os.path.join(t.dir, "own.conf"), os.path.join(t.dir, "demo%d%s" % (seed, setting.replace("/", "")))
    lines = local.DEMO_CONF.format(dir=t.dir, run=t.dir, addr="127.0.0.1", port=1, peer=2).replace("01-12", "01-%02d" % nodes).splitlines()
    local.write(conf, "\n".join([line for line in lines if line.split("=")[0] != setting.split("=")[0]] + [setting, ""]))
    local.write(os.path.join(t.dir, "gres.conf"), "NodeName=gpu[01-%02d] Name=gpu Type=h100 File=/dev/nvidia[0-7]\n" % nodes)
    good(run(t, HISTORY, "sim", "--demo", "--seed", seed, "--conf", conf, "--into", archive))
    return archive


def whatif(t, archive, *words, start="@1"):
    return good(run(t, HISTORY, "whatif", archive, "--from", start, *words))


def effects(report):
    """The groups, of any kind, whose difference the report calls an effect."""
    groups = [report["all"], *report["accounts"], *report["users"], *report["shapes"]]
    return [group["name"] for group in groups if group.get("wait_mean_range", {}).get("effect")]


def count_verdicts(t, seed):
    counts = collections.Counter()
    archive = generate_demo(t, seed)
    for change in NEGLIGIBLE:
        report = json.loads(whatif(t, archive, "--json", *change, start="-2days"))
        ratio = report["all"]["what_if"]["wait_mean"] / report["all"]["real"]["wait_mean"]
        counts["negligible, moved a start"] += report["sooner"] + report["later"] > 0
        counts["negligible, over 1 % in one replay"] += abs(ratio - 1) > 0.01
        counts["negligible, called an effect"] += bool(effects(report))
    for change, sign in REAL:
        wait = json.loads(whatif(t, archive, "--json", *change, start="-2days"))["all"]["wait_mean_range"]
        counts["real, found"] += wait["effect"] and sign * wait["difference"] > 0
    return counts


@test(sizes="full", build="plain", seconds=1800, prolog=False)
def test_whatif_error_rates(t):
    """Ten changes too small to matter and two real ones, on the last two days of each of ten histories."""
    counts = sum((count_verdicts(t, seed) for seed in range(1, 11)), collections.Counter())
    print(dict(counts))
    check(counts["negligible, moved a start"] >= 10, "too few changes put the rule to the test: %s", counts)
    check(counts["negligible, called an effect"] <= 5 and counts["real, found"] >= 18, "of 100 negligible and 20 real changes: %s", counts)


@test(sizes="full", build="plain", seconds=600, prolog=False)
def test_whatif_predictions(t):
    """Each change is predicted from the demo's week, and then made in a simulation of the same week."""
    archive = generate_demo(t, 1, nodes=12)
    verdicts = 0
    for setting in SETTINGS:
        report = json.loads(whatif(t, archive, "--json", "--set", setting))
        made = json.loads(whatif(t, generate_demo(t, 1, 12, setting), "--json"))["all"]["real"]["wait_mean"]
        wait, difference = report["all"]["wait_mean_range"], made - report["all"]["real"]["wait_mean"]
        print("%s: predicted %+.0f s (effect: %s), simulated %+.0f s" % (setting, wait["difference"], wait["effect"], difference))
        check(report["baseline"]["reproduced"], "the record is not reproduced: %s", report["baseline"])
        check(not wait["effect"] or wait["difference"] * difference > 0, "%s has the wrong sign: %s", setting, wait)
        verdicts += wait["effect"]
    check(verdicts >= 3, "only %d changes were called an effect", verdicts)


@test(sizes="ci full", build="plain", prolog=False)
def test_whatif_reproduces_the_demo(t):
    """Its week has reclaims, checkpoints, outages and reservations. No history uses more GPUs than it has."""
    report = json.loads(whatif(t, generate_demo(t, 1, nodes=12), "--jobs", "--add-nodes", "gpu[13-14]"))
    baseline = report["baseline"]
    check(report["all"]["real"]["preemptions"] > 20 and baseline["reproduced"], "the record is not reproduced: %s", baseline)
    check(abs(baseline["recorded"] / baseline["unchanged"]["mean"] - 1) < 0.3, "the replays are far from the record: %s", baseline)
    for side, capacity in (("real", 96), ("what_if", 112)):
        steps = collections.Counter()
        for job in report["jobs"]:
            phases = job[side]["phases"]
            for before, phase in zip([{"gpus": 0}] + phases, phases):
                steps[phase["from_usec"]] += phase["gpus"] - before["gpus"]
        most = max(itertools.accumulate(steps[usec] for usec in sorted(steps)))
        check(0.8 * capacity < most <= capacity, "%s uses up to %d of %d GPUs", side, most, capacity)


@test(build="plain", prolog=False)
def test_whatif_without_verdict(t):
    """Under Slurm each job waited for an hour beside an idle node, for a cause that no record shows."""
    c = t.cluster(controllers=1, nodes=1, cpus=4)
    whole = {"AllocTRES": "cpu=4,mem=100M,node=1"}
    import_jobs(c, HEADER + "".join(record(1 + i, Submit=BEGIN + i, Start=BEGIN + 3600 + 100 * i, End=BEGIN + 3700 + 100 * i, **whole)
                                    for i in range(4))).ok()
    moves_nothing = ("--set", "KillWait=7")
    for change in ((), ("--add-nodes", "n2"), moves_nothing, (*moves_nothing, "--replays", 0)):
        command = ("muster", "whatif", "--from", "2000-01-01", *change)
        text, report = c.run(*command).ok().out, json.loads(c.run(*command, "--json").ok().out)
        check(re.match(r"no verdict: .*\n  recorded: +1 h 2 min\n  unchanged replays: +2 min", text) and "effect:" not in text
              and "who waits" not in text and "no effect" not in text, "the report: %s", text)
        equal((report["baseline"]["reproduced"], effects(report)), (False, []), "the baseline and the effects")


@test(sizes="ci full", build="plain", prolog=False)
def test_whatif_ranges(t):
    """The margin is that of Student's t-test, and the text leads with the verdict."""
    archive = simulate(t, "history", "--generate", 200, "--users", 6, "--load", 100, "--begin", BEGIN)
    more_nodes = ("--add-nodes", "n[9-12]")
    wait = json.loads(whatif(t, archive, "--json", "--replays", 2, *more_nodes))["all"]["wait_mean_range"]
    spreads = [wait[side]["max"] - wait[side]["min"] for side in ("without", "with")]
    check(min(spreads) > 0, "the replays are not perturbed: %s", wait)
    # Two values that are D apart have the variance D * D / 2. The two-sided 1 % point of t with 2 degrees of freedom is 9.925.
    margin = 9.925 * math.hypot(*spreads) / 2
    check(abs(wait["margin"] / margin - 1) < 0.001, "the margin should be %f: %s", margin, wait)
    text = whatif(t, archive, *more_nodes)
    check(re.match(r"effect: the mean wait falls by \d+ (h|min).*; chance explains up to \d+ ", text.splitlines()[1]),
          "the report: %s", text)
    check("in 5 replays" in text and "slices" not in text, "the report: %s", text)
    baseline = json.loads(whatif(t, archive, "--json", *more_nodes))["baseline"]
    is_in_range = baseline["unchanged"]["min"] <= baseline["recorded"] <= baseline["unchanged"]["max"]
    check("%s of %d unchanged replays (" % ("within the range" if is_in_range else "close to the mean", baseline["replays"]) in text,
          "the report does not say how %s is reproduced: %s", baseline, text)
    check("cannot tell an effect from chance" in whatif(t, archive, "--replays", 0, *more_nodes), "no warning without replays")
    for count in (1, 101, "many"):
        done = run(t, HISTORY, "whatif", archive, "--from", "@1", "--replays", count)
        check(done.returncode == 1 and "from 2 to 100" in done.stderr, "--replays %s: %s", count, done.stderr)


@test(build="plain", prolog=False)
def test_whatif_demand(t):
    """Jobs take the whole cluster for 1,000 s. Twelve come 1,200 s apart, and then twenty-four 600 s apart."""
    trace = os.path.join(t.dir, "trace.swf")
    submits = [1200 * i for i in range(12)] + [14400 + 600 * i for i in range(24)]
    with open(trace, "w") as f:
        f.write("; UnixStartTime: %d\n" % BEGIN)
        f.writelines("%d %d 0 1000 64 -1 -1 64 2000 -1 1 1 1 -1 1 -1 -1 -1\n" % (1 + i, at) for i, at in enumerate(submits))
    archive = simulate(t, "history", "--swf", trace)
    report = json.loads(whatif(t, archive, "--jobs"))
    check(report["demand"]["grew"] and "note: demand grew" in whatif(t, archive), "whatif sees no growth: %s", report["demand"])
    first = report["jobs"][0]["submit_usec"] // 10**6
    bisect = (HISTORY, "bisect", archive, "--metric", "wait:mean", "--good", first, "--bad", first + 28799, "--window", 14399)
    text = good(run(t, *bisect))
    equal(text.splitlines()[-1], "Demand simply grew: the work that users submitted went from 213 to 427 CPU-hours (+100 %).", text)
    check("1 h 16 min for 24 jobs" in text, "the mean of 0, 400, ... 9,200 s is not readable: %s", text)


@test(build="plain", prolog=False)
def test_whatif_present(t):
    """A pending job waits until now, also if nothing is logged. In a directory that is named, it waits until the last entry."""
    c = t.cluster(controllers=1, nodes=1)
    c.run("scontrol", "update", "nodename=n1", "state=drain", "reason=test").ok()
    c.sbatch("--wrap", "true")

    def horizon(*words):
        return json.loads(c.run("muster", "whatif", *words, "--from", "@1", "--json").ok().out)["horizon_usec"] / 1e6
    horizon()
    c.stop("c1")
    stopped = time.time()
    check(horizon(c.dir + "/state/c1") < stopped <= horizon(), "the waits do not end at the last entry and now, respectively")
