"""Checks what muster why says about waits. See muster-why(1).

A planted wait has a known cause, which the text must name. The waits of the generated sites arise by themselves. For both, the
scenario command `answers` checks the statements, follows the advice and waits for the start."""
import argparse
import collections
import os
import random
import re
import subprocess
import sys
import tempfile

from generate import generate
from program import Program

MOMENTS_PER_SITE = 4
COUNTS = "waits|reason |advice|exact|rightly|starts-too|failures|causes|went"


class Site:
    """The partitions main and urgent share n1 to n5, of which n5 has the feature big. Other users keep n6 to n9 busy."""

    def __init__(self, seed):
        self.rng = rng = random.Random(seed)
        self.jobs = 0
        self.lines = ["nodes 4 cpus=8 gpu=4 mem=64000 feature=std", "nodes 1 cpus=8 gpu=4 mem=64000 feature=big",
                      "nodes 4 cpus=8 gpu=4 mem=64000 feature=std", "partition main nodes=n[1-5] default",
                      "partition urgent nodes=n[1-5] PriorityTier=5", "partition other nodes=n[6-9]",
                      "config AccountingStorageEnforce=limits AccountingStorageTRES=gres/gpu Licenses=solver:2 DefMemPerCPU=1000",
                      "config SlurmdTimeout=60000 SelectTypeParameters=CR_Core_Memory"]
        if rng.random() < .5:
            self.lines.append("config PriorityType=priority/multifactor PriorityWeightAge=1000 PriorityCalcPeriod=30")
        if rng.random() < .3:
            self.lines.append("config EpilogSlurmctld=/epilog")
        self.lines += ["account lab", "account rest", "user alice account=lab", "user bob account=rest"]
        for _ in range(rng.randrange(12)):
            self.submit("-pother -N%d --gres=gpu:%d" % (rng.randint(1, 3), rng.randint(1, 4)))

    def submit(self, options, user="bob"):
        minutes = self.rng.randint(20, 600)
        self.last = "submit user=%s -t%d runs=%d %s" % (user, minutes, minutes * 60, options)
        self.lines += [self.last, "elapse %d" % self.rng.randint(1, 20)]
        self.jobs += 1
        return self.jobs

    def own(self, options):
        return self.submit(options, "alice")


# Each cause submits the explained job last. It returns the pieces of the text, and the advice that must be among the given.
# A piece that begins with ! must be absent.

def queue(site):
    site.submit("-N5 --exclusive")
    ahead = [site.submit("-N5 --exclusive") for _ in range(site.rng.randint(1, 4))]
    site.own("--gres=gpu:1")
    return ["held by job %d, and is behind job" % (ahead[0] - 1)], None


def feature(site):
    holder = site.submit("-Cbig --exclusive")
    drained = site.rng.randint(0, 1)
    site.lines += ["node n1 drain reason=fan"] * drained
    site.own("-Cbig --gres=gpu:1")
    return ["on n5, held by job %d" % holder, "--constraint=big", "4 idle nodes: 4 lack the feature big."], "Features"


def own_reservation(site):
    site.lines.append("resv course create start=0 duration=20000 nodes=n4 users=alice,bob")
    holder = site.submit("--reservation=course --exclusive")
    site.own("--reservation=course")
    return ["on n4, held by job %d" % holder, "4 idle nodes: 4 are outside its reservation course."], "ReservationName"


def other_reservation(site):
    site.lines.append("resv theirs create start=0 duration=%d nodes=n[1-3] users=bob" % site.rng.randint(60, 900))
    site.own("-N3 --exclusive")
    return ["Reservation theirs has n[1-3]", "5 idle nodes: 3 are reserved; 2 suit it, but are not enough."], "NumNodes"


def scattered_gpus(site):
    site.submit("-N5 --gres=gpu:2")
    option, advice = site.rng.choice([("--gpus=4", "--gpus"), ("--gres=gpu:4", "gpu"), ("-n1 --gpus-per-task=3", "--gpus-per-task")])
    site.own("-N1 " + option)
    return ["GPUs on n", "held by job %d until" % (site.jobs - 1), "GPUs on n[1-5]"], advice


def exclusive(site):
    holder = site.submit("-N5")
    site.own("--exclusive")
    return ["exclusive access on n", "held by job %d" % holder], "--exclusive"


def tier(site):
    site.submit("-N5 --exclusive")
    ahead = site.submit("-N5 --exclusive -purgent --nice=500")
    site.own("-N1")
    return ["is behind job %d" % ahead, "higher PriorityTier", "in partition urgent"], None


def limit(site):
    gpus = site.rng.randint(1, 4)
    site.lines.append("account lab GrpTRES=gres/gpu=%d" % gpus)
    for _ in range(site.rng.randint(2, 5)):
        site.own("--gres=gpu:%d" % gpus)
    return ["GrpTRES of gres/gpu of association lab is %d GPU" % gpus], None


def singleton(site):
    for _ in range(site.rng.randint(2, 5)):
        site.own("-Jnightly -dsingleton")
    return ["It depends on singleton"], None


def chain(site):
    root = site.own("-N1")
    for _ in range(site.rng.randint(2, 6)):
        site.own("-dafterok:%d" % site.jobs)
    return ["That job waits for job %d, which is RUNNING." % root], None


def held_root(site):
    root = site.own("-H")
    for _ in range(site.rng.randint(2, 6)):
        site.own("-dafterany:%d" % site.jobs)
    return ["has no expected start", "That job waits for job %d, which is held." % root], None


def failed_root(site):
    root = site.own("-N1")
    for _ in range(site.rng.randint(2, 6)):
        site.own("-dafterok:%d" % site.jobs)
    site.lines += ["end %d exit=1" % root, "elapse 5"]
    return ["can never start as things are", "can never start, because job %d is FAILED." % root], None


def license_in_use(site):
    holder = site.submit("-Lsolver:2")
    site.own("-Lsolver:1")
    return ["1 of license solver, held by job %d" % holder], "Licenses"


def requeue_delay(site):
    site.lines += ["requeue %d" % site.own("-N1"), "elapse 0"]
    return ["the delay that follows a requeue"], None


def throttle(site):
    tasks = site.rng.randint(1, 3)
    site.own("-a1-9%%%d" % tasks)
    return ["Its array may run %d task" % tasks], None


def begin_time(site):
    site.own("--begin=%d" % site.rng.randint(600, 90000))
    if site.rng.random() < .5:
        return ["It may start from ", "What helps: An earlier begin time"], None
    holder = site.submit("-wn1 --exclusive")  # It runs for at least 20 minutes.
    site.own("-wn1 --begin=600")
    return [". It waits for 1 CPU on n1, held by job %d" % holder, "Also: It may start from ", "!What helps"], None


def maintenance(site):
    site.lines.append("resv upgrade create start=900 duration=120 nodes=n[1-5] users=root flags=MAINT")
    site.own("-N1")
    return ["Maintenance reservation upgrade has n[1-5]", "would not finish before that", "5 idle nodes: 5 are reserved."], "TimeLimit"


def drained_nodes(site):
    site.lines.append("node n[1-2] drain reason=fan")
    site.own("-N4")
    return ["has no expected start", "2 are out of service: n[1-2]", "fan", "2 are out of service (n[1-2]); 3 suit it"], "NumNodes"


def closed_partition(site):
    site.lines.append("part main State=DOWN")
    site.own("-N1")
    return ["has no expected start", "Partition main is DOWN."], "Partition"


def memory(site):
    holder = site.submit("-N5 --mem=40000")
    site.own(site.rng.choice(["--mem=30000", "-c2 --mem-per-cpu=15000", "-N1 --gpus=2 --mem-per-gpu=15000"]))
    return ["of memory on n", "held by job %d" % holder], None


def user_limit(site):
    site.lines.append("qos normal MaxJobsPerUser=20 MaxTRESPerUser=gres/gpu=16")
    site.own("-N4 --gres=gpu:3")
    site.own("-N5 --gres=gpu:1")
    return ["of QOS normal for ", "is 16 GPUs; 12 are used and this job would add 5."], "NumNodes"


CAUSES = [queue, feature, own_reservation, other_reservation, scattered_gpus, exclusive, tier, limit, singleton, chain, held_root,
          failed_root, license_in_use, requeue_delay, throttle, begin_time, maintenance, drained_nodes, closed_partition, memory,
          user_limit]


def run(program, lines, totals):
    """Returns what the scenario printed. A scenario that failed is kept."""
    with tempfile.NamedTemporaryFile("w", suffix=".scn", delete=False) as file:
        file.write("\n".join(lines) + "\n")
    done = subprocess.run([program, file.name], capture_output=True, text=True, env=dict(os.environ, SHOW="1"))
    for name, number in re.findall(r"^count (.*) (\d+)$", done.stdout, re.M):
        totals[name] += int(number)
    if done.returncode:
        print(done.stderr + "Repeat it with: %s %s" % (program, file.name))
        totals["failures"] += 1
    else:
        os.unlink(file.name)
    return done.stdout


def resubmit(site, option, value):
    """The lines that follow advice which scontrol update cannot, and expect the start."""
    again = re.sub(option + r"(=\S+)?", "%s=%s" % (option, value) if value else "", site.last)
    return ["cancel %d user=alice" % site.jobs, again, "elapse 0", "expect job $last state=RUNNING"]


def check_planted(program, seed, totals):
    site, cause = Site(seed), CAUSES[seed % len(CAUSES)]
    pieces, wanted = cause(site)
    text = run(program, site.lines + ["show answer %d" % site.jobs, "answers job=%d" % site.jobs], totals)
    advice = dict(re.findall(r"^advice (\S+) (\S*)$", text, re.M))
    missing = [piece for piece in pieces if (piece.lstrip("!") in text) == piece.startswith("!")]
    if wanted and wanted not in advice:
        missing.append(wanted)
    if missing:
        print("seed %d, %s: %s is missing from:\n%s" % (seed, cause.__name__, missing, text))
        totals["failures"] += 1
    for what, value in advice.items():
        if what.startswith("--"):
            run(program, site.lines + resubmit(site, what, value), totals)
            totals["advice-followed"] += 1


def check_generated(program, seed, totals):
    lines = generate(seed, Program(program, 900), days=2, checks=())
    pauses = [number for number, line in enumerate(lines) if line.startswith("elapse")]
    for number in sorted(random.Random(seed).sample(pauses, min(MOMENTS_PER_SITE, len(pauses))), reverse=True):
        lines.insert(number, "answers")
    counts = collections.Counter()
    run(program, lines, counts)
    print("site %d: %d waits" % (seed, counts["waits"]), flush=True)
    totals.update({name: counts[name] for name in counts if re.match(COUNTS, name)})


def random_request(rng, nodes, jobs):
    minutes = rng.choice([10, 30, 45, 60, 120, 240])
    words = ["user=user%d -t%d runs=%d" % (rng.randint(1, 4), minutes, minutes * 60),
             "-N%d --gres=gpu:%d" % (rng.choice([1, 1, 1, 2, 3]), rng.choice([1, 2, 4, 4]))]
    rare = ["--exclusive", "-Lsolver:%d" % rng.randint(1, 2), "--nice=100", "-purgent", "--borrow=no", "-wn%d" % rng.randint(1, nodes),
            "--begin=%d" % rng.randint(1000, 9000), "-a1-%d" % rng.randint(2, 6), "-dafterany:%d" % rng.randint(1, jobs // 2 + 1)]
    return " ".join(words + [word for word in rare if rng.random() < .07])


def check_queue(program, seed, totals):
    """A short history with quotas, limits, services, reservations and faults, whose last job is first tried with --test-only."""
    rng = random.Random(seed)
    nodes = rng.randint(3, 8)
    lines = ["nodes %d cpus=8 gpu=4" % nodes, "partition main nodes=ALL default AllowServices=YES",
             "partition urgent nodes=ALL PriorityTier=5",
             "config AccountingStorageEnforce=limits AccountingStorageTRES=gres/gpu Licenses=solver:2 SlurmdTimeout=60000"]
    policies = ["PriorityType=priority/multifactor PriorityWeightAge=1000 PriorityWeightFairshare=1000 PriorityCalcPeriod=15",
                "PreemptType=preempt/partition_prio PreemptMode=REQUEUE", "PreemptExemptTime=10"]
    lines += ["config " + policy for policy in policies if rng.random() < .3]
    for team in (1, 2, 3):
        lines.append("account team%d %s" % (team, rng.choice(["", "QuotaTRES=gres/gpu=4", "QuotaTRES=gres/gpu=%d" % (nodes // 3 * 4),
                                                              "GrpTRES=gres/gpu=12", "GrpJobs=2"])))
    lines += ["user user%d account=team%d" % (user, min(user, 3)) for user in (1, 2, 3, 4)]
    for jobs in range(rng.randint(8, 22)):
        node = rng.randint(1, nodes)
        changes = ["node n%d drain reason=fan" % node, "node n%d down reason=power" % node,
                   "node n%d drain gpus=%d reason=ecc" % (node, rng.randrange(4)),
                   "submit user=user%d -Js%d --replicas=%d --gres=gpu:%d --server=20 -t240" % (
                       rng.randint(1, 4), jobs, rng.randint(1, 3), rng.randint(1, 2)),
                   "resv r%d create start=%d duration=90 nodes=n%d users=root flags=IGNORE_JOBS" % (jobs, rng.randint(1400, 9000), node)]
        lines += ["try " + change for change in changes if rng.random() < .03]
        lines += ["try submit " + random_request(rng, nodes, jobs), "elapse %d" % rng.randint(1, 60)]
    last = re.sub(r" -a\S+", "", random_request(rng, nodes, 1))  # Once a task has started, why is about the next.
    run(program, lines + ["heard all", "submit would=-1 " + last, "try submit " + last, "answers"], totals)


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("program", help="build/tests/sched/scenario")
    parser.add_argument("--seed", type=int, default=1, help="the first seed (default: 1)")
    parser.add_argument("--planted", type=int, default=len(CAUSES), help="how many planted waits (default: one of each cause)")
    parser.add_argument("--sites", type=int, default=1, help="how many generated sites (default: 1)")
    parser.add_argument("--queues", type=int, default=20, help="how many generated queues (default: 20)")
    options = parser.parse_args()
    failed = False
    for title, check, count in (("Planted", check_planted, options.planted), ("Generated", check_generated, options.sites),
                                ("Queues", check_queue, options.queues)):
        totals = collections.Counter()
        for seed in range(options.seed, options.seed + count):
            check(options.program, seed, totals)
        print("%s, from seed %d: %s" % (title, options.seed, ", ".join("%s %d" % item for item in sorted(totals.items()))))
        if totals["failures"] or (count and not totals["exact-starts"]):
            failed = True
    sys.exit(1 if failed else 0)


if __name__ == "__main__":
    main()
