"""Checks decisions on small GPU sites against arithmetic and brute force. It reads only which jobs run where.

    gpu_oracle.py SCENARIO_PROGRAM [FIRST_SEED [COUNT]]

Each seed makes a queue and a preemption. The queue has jobs of a high QOS that wait for whole nodes, and small jobs of a
low one. It is scheduled in several forms, under both policies:
- delay: no small job delays the start that a job of the high QOS would have had.
- array, partition: an array of those jobs, or a busy partition with other nodes and users, changes no small job's start.
- idle: the first small job starts if it would end before its node's running job does.
For the preemption, every victim must be needed, and the lost work is compared with the least of all sets of victims."""
import collections
import itertools
import os
import random
import re
import statistics
import subprocess
import sys
import tempfile

GPUS = 4
WINDOW_MINUTES = 1440
WORK_RATIO_MAX = 1.2
Job = collections.namedtuple("Job", "nodes gpus minutes")
Form = collections.namedtuple("Form", "responsive array partition")
FORMS = [Form(*choice) for choice in itertools.product((False, True), repeat=3)]


def node_numbers(text):
    numbers = []
    for piece in re.findall(r"[\d-]+", text):
        low, _, high = piece.partition("-")
        numbers += range(int(low), int(high or low) + 1)
    return numbers


def run(program, scenarios):
    """Runs lists of lines. Returns for each the state and the node numbers of its jobs, by ID."""
    with tempfile.TemporaryDirectory() as folder:
        paths = [os.path.join(folder, "%d.scn" % i) for i in range(len(scenarios))]
        for path, lines in zip(paths, scenarios):
            with open(path, "w") as out:
                out.write("\n".join(lines + ["decide", "show jobs", ""]))
        done = subprocess.run([program, *paths], capture_output=True, text=True, env=dict(os.environ, SHOW="1"), check=False)
    if done.returncode:
        sys.exit(done.stderr)
    outputs = re.split(r"^ok .*\n", done.stdout, flags=re.M)[:len(scenarios)]
    return [{int(job): (state, node_numbers(nodes)) for job, state, nodes in re.findall(r"^ *(\d+) \S+ +\S+ +(\w+) +\d+ (.*)", text, re.M)}
            for text in outputs]


class Queue:
    """Each node runs one job. The IDs are those, then the small jobs, then the rest."""

    def __init__(self, rng):
        count = rng.randint(2, 6)
        longest = rng.choice((600, 600, 4320))
        self.running = [Job([node], rng.randint(1, GPUS), rng.randint(30, longest)) for node in range(1, count + 1)]
        self.width = rng.choice((1, 1, count))
        self.tasks = rng.randint(2, 8) if self.width == 1 else 1
        self.minutes = rng.randint(30, 300)
        self.small = [Job(None, rng.randint(1, 2), rng.randint(10, 2 * longest)) for _ in range(rng.randint(1, 6))]

    def lines(self, form):
        count = len(self.running)
        lines = ["nodes %d cpus=16 gpu=%d" % (count + 1, GPUS), "partition a Nodes=n[1-%d] default" % count,
                 "partition b Nodes=n%d" % (count + 1), "config PriorityType=priority/multifactor PriorityWeightQOS=100000"]
        if form.responsive:
            lines.append("config MusterSchedulerPolicy=responsive")
        lines += ["qos high priority=100", "qos top priority=200"]
        lines += ["submit user=alice --gres=gpu:%d -t%d -w n%d" % (job.gpus, job.minutes, job.nodes[0]) for job in self.running]
        lines.append("decide")
        lines += ["submit user=carol --gres=gpu:%d -t%d" % (job.gpus, job.minutes) for job in self.small]
        if form.partition:
            lines += ["submit user=dave -p b -q top --gres=gpu:%d -t60" % GPUS] * 2
        high = "submit user=bob -q high -N%d --gres=gpu:%d -t%d" % (self.width, GPUS, self.minutes)
        return lines + ([high + " -a1-%d" % self.tasks] if form.array else [high] * self.tasks)

    def small_starts(self, jobs):
        first = len(self.running) + 1
        return [job._replace(nodes=jobs[first + i][1]) for i, job in enumerate(self.small) if jobs[first + i][0] == "R"]

    def high_starts(self, running):
        """In minutes, if all jobs run to their limits."""
        free = [max(job.minutes for job in running if job.nodes == own.nodes) for own in self.running]
        starts = []
        for _ in range(self.tasks):
            free.sort()
            starts.append(free[self.width - 1])
            free[:self.width] = [starts[-1] + self.minutes] * self.width
        return starts

    def violations(self, results):
        promised = self.high_starts(self.running)
        first = self.small[0]
        has_gap = any(job.gpus + first.gpus <= GPUS and first.minutes <= job.minutes for job in self.running)
        for form, jobs in results.items():
            started = self.small_starts(jobs)
            pairs = enumerate(zip(promised, self.high_starts(self.running + started)))
            if any(now > before and (i == 0 or before <= WINDOW_MINUTES) for i, (before, now) in pairs):
                yield "delay" + "".join(" with " + name for name, is_on in form._asdict().items() if is_on)
            for name in ("array", "partition"):
                if started != self.small_starts(results[form._replace(**{name: False})]):
                    yield name
            if has_gap and not form.responsive and jobs[len(self.running) + 1][0] != "R":
                yield "idle"


class Preemption:
    """Nearly full nodes, whose jobs have run for their MINUTES."""

    def __init__(self, rng):
        self.count = rng.randint(2, 5)
        free = dict.fromkeys(range(1, self.count + 1), GPUS)
        self.running = []
        while any(free.values()) and len(self.running) < 12:
            gpus = min(rng.choice((1, 1, 2, GPUS)), max(free.values()))
            fitting = [node for node in free if free[node] >= gpus]
            nodes = rng.sample(fitting, min(len(fitting), rng.choice((1, 1, 1, 2, 3))))
            for node in nodes:
                free[node] -= gpus
            self.running.append(Job(nodes, gpus, int(3000 ** rng.random())))
        self.running.sort(key=lambda job: -job.minutes)
        self.width, self.gpus = rng.choice((1, 1, 2, self.count)), rng.choice((1, 2, 3, GPUS))

    def lines(self):
        lines = ["nodes %d cpus=16 gpu=%d" % (self.count, GPUS), "partition low Nodes=ALL default",
                 "partition urgent Nodes=ALL PriorityTier=2",
                 "config SlurmdTimeout=0 PreemptType=preempt/partition_prio PreemptMode=CANCEL"]
        for job, later in zip(self.running, [job.minutes for job in self.running[1:]] + [0]):
            names = ",".join("n%d" % node for node in job.nodes)
            lines += ["submit user=alice -N%d --gres=gpu:%d -t9-0 -w %s" % (len(job.nodes), job.gpus, names), "decide",
                      "tick %d" % (60 * (job.minutes - later))]
        return lines + ["submit user=bob -p urgent -N%d --gres=gpu:%d -t10" % (self.width, self.gpus)]

    def fits_without(self, victims):
        used = collections.Counter()
        for i, job in enumerate(self.running):
            used.update({} if i in victims else dict.fromkeys(job.nodes, job.gpus))
        return sum(GPUS - used[node] >= self.gpus for node in range(1, self.count + 1)) >= self.width

    def work(self, victims):
        return sum(len(job.nodes) * job.gpus * job.minutes for job in map(self.running.__getitem__, victims))

    def least_work(self):
        everyone = range(len(self.running))
        sets = sorted(itertools.chain.from_iterable(itertools.combinations(everyone, n) for n in range(len(everyone) + 1)), key=self.work)
        return self.work(next(filter(self.fits_without, sets)))

    def judge(self, jobs):
        """Returns a violation or None, and the lost work as a multiple of the least."""
        victims = {i for i in range(len(self.running)) if jobs[i + 1][0] != "R"}
        ratio = self.work(victims) / max(self.least_work(), 1)
        if not self.fits_without(victims):
            return "too few victims", ratio
        return "needless victim" if any(self.fits_without(victims - {victim}) for victim in victims) else None, ratio


def main():
    program = sys.argv[1]
    first = int(sys.argv[2]) if len(sys.argv) > 2 else 1
    count = int(sys.argv[3]) if len(sys.argv) > 3 else 8
    found, ratios = collections.defaultdict(set), []
    for seed in range(first, first + count):
        rng = random.Random(seed)
        queue, preemption = Queue(rng), Preemption(rng)
        *results, preempted = run(program, [queue.lines(form) for form in FORMS] + [preemption.lines()])
        violation, ratio = preemption.judge(preempted)
        ratios += [ratio] if ratio else []
        for name in filter(None, [*queue.violations(dict(zip(FORMS, results))), violation]):
            found[name].add(seed)
    for name, seeds in sorted(found.items()):
        print("%s: %d seeds, the first is %d" % (name, len(seeds), min(seeds)))
    mean = statistics.fmean(ratios or [1])
    print("%d seeds; %d preemptions lost %.3f times the least work on average, at most %.2f times" % (
        count, len(ratios), mean, max(ratios, default=1)))
    return 1 if found or mean > WORK_RATIO_MAX else 0


if __name__ == "__main__":
    sys.exit(main())
