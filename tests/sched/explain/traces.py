"""The trace of a decision names the fact that decided it.

    traces.py SCENARIO_PROGRAM [FIRST_SEED [COUNT]]

Each seed makes a cluster with random sizes, bystanders and one planted fact. The trace must give that fact as the only cause
for its node or job. The same scenario without the fact must come to another decision, and its trace must not name the fact.
Which decision was made is read from the state, and not from the trace."""
import collections
import json
import os
import random
import re
import subprocess
import sys
import tempfile

PLANTS = []
plant = PLANTS.append
# SUBJECT is a node's name, a job's ID or None. The fact's text must contain TEXT.
Fact = collections.namedtuple("Fact", "cause subject text", defaults=[""])
TIERS = ["config PreemptType=preempt/partition_prio PreemptMode=REQUEUE", "partition low Nodes=ALL PriorityTier=1",
         "partition high Nodes=ALL PriorityTier=9"]
GPU_LIMITS = "config AccountingStorageEnforce=limits AccountingStorageTRES=gres/gpu"


class Site:
    """Two nodes that matter, a and b, among others that are drained, reserved or too small."""

    def __init__(self, seed, has_fact):
        self.random = r = random.Random(seed)
        self.has_fact = has_fact
        self.cpus, self.gpus, self.minutes = r.choice([16, 32, 64]), r.choice([4, 8]), r.randint(30, 300)
        self.kinds = [r.choice(["drained", "reserved", "small"]) for _ in range(r.randint(2, 9))]
        first, second = sorted(r.sample(range(len(self.kinds)), 2))
        self.kinds[first], self.kinds[second] = "a", "b"
        self.a, self.b = f"n{first + 1}", f"n{second + 1}"
        self.options = {"a": "", "b": ""}
        self.setup = ["config SlurmdTimeout=0 SelectTypeParameters=CR_Core_Memory DefMemPerCPU=1", "partition main Nodes=ALL default"]
        self.lines, self.jobs, self.watched = [], 0, None
        self.expected_gpus = None  # the scenario itself checks them

    def fact(self, present, absent=""):
        return present if self.has_fact else absent

    def submit(self, options="", user="bob"):
        defaults = [word for word in ("-N1", "-c2", f"-t{self.minutes}") if f" {word[:2]}" not in " " + options]
        self.lines.append(f"submit user={user} {' '.join(defaults)} {options}")
        self.jobs += 1
        return self.jobs

    def run(self, node, options="", user="bob"):
        job = self.submit(f"-w {node} {options}", user)
        self.lines += ["decide", f"expect job {job} state=RUNNING"]
        return job

    def fill(self, node, options="", user="bob"):
        return self.run(node, f"-c{self.cpus} {options}", user)

    def watch(self, options=""):
        self.watched = self.submit(options, "alice")

    def wait(self):
        self.lines.append(f"tick {self.random.randint(5, 200)}")

    def scenario(self):
        nodes, bystanders = [], []
        for number, kind in enumerate(self.kinds, 1):
            cpus = 1 if kind == "small" else self.cpus
            nodes.append(f"nodes 1 {self.options.get(kind, '')} cpus={cpus} gpu={self.gpus} mem=8000")
            if kind == "drained":
                bystanders.append(f"node n{number} drain reason=other op")
            if kind == "reserved":
                bystanders.append(f"resv r{number} create start=0 duration=9000 nodes=n{number} users=root op")
        return [*nodes, *self.setup, "found", "check trace", *bystanders, *self.lines, "decide", "show jobs"]


# Facts that keep the job from node a, which it would otherwise get.

@plant
def weight(s):
    value = s.random.randint(2, 999)
    s.options["a"] = s.fact(f"weight={value}")
    s.watch()
    return Fact("HIGHER_WEIGHT", s.a, f"{value} against 1")


@plant
def drain(s):
    s.lines.append(s.fact(f"node {s.a} drain reason=fan op"))
    s.watch()
    return Fact("OUT_OF_SERVICE", s.a, "fan")


@plant
def later_reservation(s):
    start = s.fact(60 * (s.minutes - 5), 60 * (s.minutes + 5))
    s.lines.append(f"resv course create start={start} duration=60 nodes={s.a} users=root op")
    s.watch()
    return Fact("RESERVED", s.a, "course")


@plant
def reserved_cores(s):
    s.lines.append(s.fact(f"resv cores create start=0 duration=600 nodes={s.a} corecnt={s.cpus - 1} users=root op"))
    s.watch()
    return Fact("RESERVED_PART", s.a)


@plant
def feature(s):
    option, cause = s.random.choice([("constraint", "NO_FEATURE"), ("prefer", "NOT_PREFERRED")])
    s.options = {"a": s.fact("feature=old", "feature=fast"), "b": "feature=fast"}
    s.watch(f"--{option}=fast")
    return Fact(cause, s.a, "fast")


@plant
def exclusion(s):
    s.watch(s.fact(f"--exclude={s.a}"))
    return Fact("NOT_REQUESTED", s.a)


@plant
def small_memory(s):
    s.options["a"] = s.fact("mem=1000")
    s.watch("--mem=2000")
    return Fact("TOO_SMALL", s.a)


def neighbor(cause, holds, wants=""):
    def with_neighbor(s):
        s.run(s.a, s.fact(holds.format(cpus=s.cpus - 1, gpus=s.gpus - 1)))
        s.watch(wants)
        return Fact(cause, s.a)
    return with_neighbor


plant(neighbor("NO_FREE_CPUS", "-c{cpus}"))
plant(neighbor("NO_FREE_MEMORY", "--mem=7950", "--mem=100"))
plant(neighbor("NO_FREE_GRES", "--gres=gpu:{gpus}", "--gres=gpu:2"))
plant(neighbor("EXCLUSIVE", "--exclusive"))
plant(neighbor("EXCLUSIVE_USER", "--exclusive-user"))


@plant
def plan_on_node(s):
    s.run(s.a, "-t10")
    waiter = s.submit(f"-w {s.a} -c{s.cpus} " + s.fact("", "--hold"))
    s.watch()
    return Fact("PLANNED", s.a, f"job {waiter} of bob")


@plant
def node_in_use(s):
    s.run(s.fact(s.b, s.a), "--gres=gpu:1")
    s.watch("--gres=gpu:1")
    return Fact("KEPT_WHOLE", s.a)


@plant
def tighter_node(s):
    s.run(s.a, "--gres=gpu:2")
    s.run(s.b, "--gres=gpu:" + s.fact("3", "2"))
    s.watch("--gres=gpu:1")
    return Fact("LOOSER_FIT", s.a)


@plant
def stranded_gpus(s):
    s.run(s.a, "--gres=gpu:1 " + s.fact("--mem=4000"))
    s.run(s.b, "--gres=gpu:1")
    s.watch("--gres=gpu:1 --mem=3900")
    return Fact("STRANDS_GPUS", s.a)


@plant
def idle_gpu_node(s):
    s.options["b"] = s.fact("gpu=0")
    s.watch()
    return Fact("IDLE_GPU_NODE", s.a)


@plant
def least_loaded(s):
    s.setup.append("partition spread Nodes=ALL " + s.fact("LLN=YES"))
    s.run(s.a)
    s.watch("-p spread")
    return Fact("MORE_LOAD", s.a, f"{s.cpus - 2} against {s.cpus}")


@plant
def topology(s):
    plugin, cause = s.random.choice([("tree", "OTHER_SWITCH"), ("block BlockSizes=2", "OTHER_BLOCK")])
    s.kinds = ["a", "drained", "b", "b"]
    s.setup += s.fact([f"config TopologyPlugin=topology/{plugin}", "switch s1 Nodes=n[1-2]", "switch s2 Nodes=n[3-4]"], [])
    s.watch("-N2")
    return Fact(cause, "n1")


@plant
def gpu_links(s):
    s.lines.append(s.fact(f"node {s.a} register group=2 link={s.random.randint(1, 6)}"))
    s.run(s.a, "--gres=gpu:1")
    s.watch(f"-w {s.a} --gres=gpu:2")
    s.expected_gpus = s.fact("2,3", "1,2")
    s.lines += ["decide", f"expect job {s.watched} gpu@{s.a}={s.expected_gpus}"]
    return Fact("GPUS_LINKED", s.a, "GPU 2-3")


# Facts that let the job go before an earlier one.

@plant
def backfill(s):
    s.fill(s.a)
    wide = s.submit(f"-N2 -c{s.cpus}")
    s.watch(f"-t{s.minutes + s.fact(-5, 5)}")
    return Fact("PLANNED_LATER", wide, "Resources (needs 2 nodes)")


@plant
def limit_of_earlier_job(s):
    s.setup.append(GPU_LIMITS)
    s.lines += ["account team", "user alice account=team", "user bob account=team " + s.fact("MaxJobs=1")]
    s.fill(s.a)
    earlier = s.submit(f"-c{s.cpus}")
    s.watch("-t5")
    return Fact("NOT_PLANNED|PLANNED_ELSEWHERE|PLANNED_LATER", earlier, "AssocMaxJobsLimit")


@plant
def license_of_earlier_job(s):
    s.setup.append("config Licenses=solver:" + s.fact("1", "2"))
    s.fill(s.a, "--licenses=solver:1")
    earlier = s.submit(f"-c{s.cpus} --licenses=solver:1")
    s.watch("-t5")
    return Fact("PLANNED_ELSEWHERE", earlier, "Licenses")


def precedence(factor, earlier_options, own_options):
    def with_precedence(s):
        s.setup += ["config PriorityType=priority/multifactor PriorityWeightQOS=10000", "partition urgent Nodes=ALL PriorityTier=5"]
        s.lines += ["qos normal priority=10", "qos gold priority=100"]
        s.fill(s.a)
        earlier = s.submit(f"-c{s.cpus} --qos=normal " + s.fact(earlier_options))
        s.watch(s.fact(own_options, "--qos=normal"))
        return Fact("NEXT_IN_QUEUE", earlier, factor)
    return with_precedence


plant(precedence("by nice value", "--nice=50", "--qos=normal"))
plant(precedence("by PriorityTier", "", "--qos=normal -p urgent"))
plant(precedence("by QOS", "", "--qos=gold"))


@plant
def quota(s):
    s.setup.append(GPU_LIMITS)
    s.lines += ["account own " + s.fact(f"QuotaTRES=gres/gpu={s.gpus}"), "account guest",
                "user alice account=own", "user bob account=guest"]
    s.fill(s.a)
    s.submit(f"--gres=gpu:{s.gpus}")
    s.watch("--gres=gpu:1")
    return Fact("WITHIN_QUOTA", None, "account own")


# Facts that spare the younger of two running jobs, which would otherwise lose less.

def two_victims(s, younger_options="-p low", between=None):
    s.setup += TIERS
    nodes = s.random.sample([s.a, s.b], 2)
    older = s.fill(nodes[0], "-p low --gres=gpu:1")
    s.lines.append(f"tick {between or s.random.randint(5, 200)}")
    younger = s.fill(nodes[1], younger_options if "--gres" in younger_options else younger_options + " --gres=gpu:1")
    s.wait()
    s.watch("-p high")
    return older, younger


def other_partition(cause, setting, text):
    def in_other_partition(s):
        s.setup.append("partition other Nodes=ALL " + s.fact(setting, "PriorityTier=1"))
        return Fact(cause, two_victims(s, "-p other")[1], text)
    return in_other_partition


plant(other_partition("HIGHER_RANK", "PriorityTier=5", "PriorityTier (5 in partition other, against 1)"))
plant(other_partition("NOT_LOWER", "PriorityTier=9", "partition other"))
plant(other_partition("PREEMPT_MODE_OFF", "PriorityTier=1 PreemptMode=OFF", "partition other"))


@plant
def checkpoint(s):
    older, younger = two_victims(s)
    s.lines.append(s.fact(f"checkpoint {older}"))
    return Fact("MORE_WORK", younger, "on 1 GPU")


@plant
def more_gpus(s):
    return Fact("MORE_WORK", two_victims(s, "-p low --gres=gpu:" + s.fact("4", "1"), between=2)[1], "on 4 GPUs")


@plant
def exempt_time(s):
    s.setup.append(s.fact("config PreemptExemptTime=00:05:00"))
    return Fact("EXEMPT", two_victims(s, between=400)[1])


@plant
def youngest_first(s):
    s.setup.append(s.fact("config PreemptParameters=youngest_first"))
    return Fact("STARTED_EARLIER", two_victims(s, "-p low --gres=gpu:4", between=2)[0])


@plant
def unpreemptable_neighbor(s):
    s.setup += TIERS
    s.fill(s.a, "-p low")
    s.wait()
    younger = s.run(s.b, "-p low")
    s.run(s.b, s.fact("-p high", "-p low"))
    s.watch(f"-p high -c{s.cpus}")
    return Fact("NO_ROOM_GAINED", younger)


@plant
def reservation_after_victim(s):
    s.setup += TIERS
    s.fill(s.a, "-p low")
    s.wait()
    younger = s.fill(s.b, "-p low -t10")
    s.lines.append(s.fact(f"resv course create start=1200 duration=60 nodes={s.b} users=root op"))
    s.watch("-p high")
    return Fact("NO_ROOM_GAINED", younger)


@plant
def own_quota_of_victim(s):
    s.setup.append(GPU_LIMITS)
    whole = f"QuotaTRES=gres/gpu={s.gpus}"
    s.lines += [f"account own {whole}", "account guest", "account third " + s.fact(whole),
                "user alice account=own", "user bob account=guest", "user carol account=third"]
    s.run(s.a, f"--gres=gpu:{s.gpus}")
    s.wait()
    younger = s.run(s.b, f"--gres=gpu:{s.gpus}", "carol")
    s.watch(f"--gres=gpu:{s.gpus}")
    return Fact("NOT_BORROWING", younger, "third")


@plant
def idle_gpus(s):
    s.setup += [*TIERS, "partition lab Nodes=ALL PriorityTier=1 IdleGpuTime=10"]
    older = s.fill(s.a, "-p lab --gres=gpu:1")
    s.lines.append("tick 600")
    younger = s.fill(s.b, "-p lab --gres=gpu:1")
    s.lines += s.fact([f"idle {older} {s.a} 600", "decide", f"idle {older} {s.a} 600 warned"], [])
    s.watch("-p high")
    return Fact("NOT_IDLE", younger)


# Facts about an account that owns one node's GPUs.

def owner_and_guest(s, owner, guest, has_quota=True):
    s.setup.append(GPU_LIMITS)
    s.lines += ["account own " + (f"QuotaTRES=gres/gpu={s.gpus}" if has_quota else ""), "account guest",
                f"user {owner} account=own", f"user {guest} account=guest"]
    return f"--gres=gpu:{s.gpus}"


@plant
def upcoming_owner(s):
    gpus = owner_and_guest(s, "bob", "alice")
    owner = s.submit(f"{gpus} --begin=" + s.fact("60", "6000"))
    s.watch(gpus)
    return Fact("KEPT_FOR_QUOTA", s.a, f"job {owner} of bob")


@plant
def own_background_job_and_borrower(s):
    s.setup += TIERS
    gpus = owner_and_guest(s, "alice", "bob")
    s.lines += s.fact([f"account own QuotaTRES=gres/gpu={2 * s.gpus}"], [])
    s.run(s.a, f"{gpus} -p low", "alice")
    s.run(s.b, f"{gpus} -p high")
    s.watch(f"{gpus} -N2 -p high")
    s.lines += ["decide", *s.fact(["end 1 signal=15", "end 2 signal=15"], [])]
    return Fact("IN_PLACE_OF_OWN", None, "account own")


@plant
def own_background_job(s):
    s.setup += TIERS
    gpus = owner_and_guest(s, "alice", "bob", s.has_fact)
    s.run(s.a, f"{gpus} -p low", "alice")
    s.run(s.b, f"{gpus} -p high")
    s.submit(f"{gpus} -p high")
    s.watch(f"{gpus} -p high")
    s.lines += ["decide", "end 1 signal=15"]
    return Fact("IN_PLACE_OF_OWN", None, "account own")


def run(program, sites):
    """The output of each."""
    with tempfile.TemporaryDirectory() as folder:
        for number, site in enumerate(sites):
            with open(f"{folder}/{number}", "w") as file:
                file.write("\n".join(site.scenario()) + "\n")
        ran = subprocess.run([program, *map(str, range(len(sites)))], cwd=folder, env={**os.environ, "SHOW": "1"},
                             capture_output=True, text=True, check=False)
    failed = re.search(r"^FAILED (\d+)", ran.stdout, re.M)
    assert ran.returncode == 0, ran.stderr[:2000] + ("\n".join(sites[int(failed[1])].scenario()) if failed else "")
    return re.split(r"^ok \d+: \d+ events\n", ran.stdout, flags=re.M)


def subjects(fact):
    spans = re.findall(r"(\d+)(?:-(\d+))?", fact["nodes"])
    nodes = [f"n{number}" for first, last in spans for number in range(int(first), int(last or first) + 1)]
    return nodes or [job["job_id"] for job in fact["jobs"]] or [None]


def names(site, output, planted):
    actions = [action for line in output.splitlines() if line.startswith("{")
               for action in json.loads(line)["decisions"][0]["actions"] if action["job"]["job_id"] == site.watched]
    for section in ("order", "placement", "gpus", "victims") if actions else ():
        about = [fact for fact in actions[0][section] if planted.subject in subjects(fact)]
        if len(about) == 1 and about[0]["cause"] in planted.cause.split("|") and planted.text in about[0]["text"]:
            return True
    return False


def decision(site, output):
    """The state of each job, and the nodes and GPUs of the watched one."""
    jobs = re.findall(r"^ +(\d+) +\S+ +\S+ +(\S+) +\d+ (\S*)", output, re.M)
    assert len(jobs) == site.jobs, output
    return [(state, int(job) == site.watched and state == "R" and nodes) for job, state, nodes in jobs], site.expected_gpus


def main():
    program, first = os.path.abspath(sys.argv[1]), int((sys.argv[2:] or [1])[0])
    count = int((sys.argv[3:] or [os.environ.get("MUSTER_SIZE_PLANTED_DECISIONS", 1000)])[0])
    seeds = range(first, first + count)
    print(f"seeds {first} to {seeds[-1]}")
    sites, controls = [Site(seed, True) for seed in seeds], [Site(seed, False) for seed in seeds]
    facts = [PLANTS[seed % len(PLANTS)](site) for seed, site in zip(seeds, sites)]
    for seed, control in zip(seeds, controls):
        PLANTS[seed % len(PLANTS)](control)
    failures = 0
    for seed, fact, site, control, output, without in zip(seeds, facts, sites, controls, run(program, sites), run(program, controls)):
        checks = {"is not named": names(site, output, fact), "is named in its absence": not names(control, without, fact),
                  "changes nothing": decision(site, output) != decision(control, without)}
        for problem in (problem for problem, holds in checks.items() if not holds):
            print(f"seed {seed}: {fact} {problem}", *([] if failures else [*site.scenario(), output]), sep="\n")
            failures += 1
    print(f"{count} decisions with {len(PLANTS)} kinds of fact: {failures} failures")
    sys.exit(failures > 0)


if __name__ == "__main__":
    main()
