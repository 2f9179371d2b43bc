"""The jobs that the checks judge: long ones that span a round of faults, and short ones submitted during it."""
import fcntl
import itertools
import pathlib

from harness import USER

from . import checks, interactive
from .records import Job, Mark, now

GPU = "--gres=gpu:1"


class Workload:
    def __init__(self, bed):
        self.bed, self.jobs, self.refused = bed, [], 0
        self.sessions = []  # that have not been judged
        self.judged_sessions = []
        self.numbers = itertools.count(1)
        self.directory, self.output = bed.shared_directory("jobs"), bed.shared_directory("users/out")
        self.script = bed.script(pathlib.Path(__file__).with_name("job.sh").read_text())
        for name in ("marks", "open"):
            (self.directory / name).touch()
            (self.directory / name).chmod(0o666)
        self.gate, self.long_jobs, self.expedited_pair = None, [], set()
        # The preemptible job changes its node, because the one before it may still need the GPU.
        self.scavenged_nodes, self.scavenged_node = itertools.cycle(bed.nodes), None

    def marks(self):
        rows = (line.split() for line in (self.directory / "marks").read_text().split("\n")[:-1])
        return [Mark(event, name, int(restarts), node, float(time), int(job)) for event, name, restarts, node, time, job in rows]

    def writes(self):
        """{job name: the run of each of its writes, in their order}"""
        return {path.name.partition(".")[2]: [int(run) for run in path.read_text().split()] for path in self.directory.glob("writes.*")}

    def submit(self, label, options, requeue=True, gate="open", insist=True, parents=(), expedite=False):
        name = "%s-%d" % (label, next(self.numbers))
        if parents:
            options = [*options, "--dependency=afterany:" + ":".join(str(parent.id) for parent in parents)]
        requeue_option = "--requeue=expedite" if expedite else "--requeue"
        words = ["sbatch", "--parsable", "-J", name, "-t", "50", "-o", self.output / "%x", "--open-mode=append", *options,
                 requeue_option if requeue else "--no-requeue", *["--token=" + name] * insist,
                 self.script, self.bed.dir, self.directory / gate]
        printed = self.bed.insist(*words, user=USER) if insist else self.bed.remote(*words, user=USER).out
        if printed:
            self.jobs.append(Job(name, int(printed), requeue, now(), tuple(parents)))
        else:
            self.refused += 1
            self.bed.note("the submission of %s failed" % name)
        return name

    def start_session(self, form, options, draw, gate="open"):
        name = "%s-%s-%d" % (checks.INTERACTIVE, form, next(self.numbers))
        task = [self.script, self.bed.dir, self.directory / gate]
        self.sessions.append(interactive.start(self.bed, name, form, options, task, 2 if "-N2" in options else 1, draw))
        return name

    def ending_sessions(self):
        return [session for session in self.sessions if session.name not in self.long_jobs]

    def long_jobs_gpus(self):
        return {node: 1 + (node == self.scavenged_node) for node in self.bed.nodes}

    def submit_short(self, draw):
        options = draw.choice([[GPU], [GPU, "-w", self.scavenged_node], [GPU, "-w", draw.choice(self.bed.nodes)], ["-N2"]])
        if draw.random() < 0.3:
            self.start_session(draw.choice(["srun", "salloc"]), options, draw)
            return
        running = [job for job in self.jobs if job.name in self.long_jobs]
        parents = draw.sample(running, 2) if draw.random() < 0.25 else ()
        self.submit("short", options, draw.random() < 0.7, insist=False, parents=parents)

    def usable_nodes(self, also_harmed=()):
        """The nodes that must take new jobs. An expedited job that loses one of its nodes keeps the other one free.

        If only one node is then left, the waiting jobs of two nodes fill it with their backfill reservations."""
        harmed = self.bed.excuses.lost | self.bed.excuses.broken | set(also_harmed)
        kept = self.expedited_pair if self.expedited_pair & harmed else set()
        usable = [node for node in self.bed.nodes if node not in harmed | kept]
        return [] if kept - harmed and len(usable) < 2 else usable

    def probe(self, nodes, when):
        names = [self.submit("probe-" + node, ["-w", node]) for node in nodes]
        self.bed.eventually(lambda: checks.progress(names, self.marks(), when))

    def replace_long_jobs(self, draw):
        """Lets the long jobs end, and submits one for each node, one for two nodes, and one that the short jobs preempt.

        srun or salloc runs the job of one node, and another one on two nodes. They avoid nodes that a fault has harmed."""
        if self.gate:
            fcntl.flock(self.gate, fcntl.LOCK_UN)
            self.gate.close()
        self.gate = open(self.directory / ("gate.%d" % next(self.numbers)), "w")
        fcntl.flock(self.gate, fcntl.LOCK_EX)
        pair = draw.sample(self.bed.nodes, 2)
        shapes = {node: [GPU, "-w", node] for node in self.bed.nodes} | {"pair": ["-N2", "-w", ",".join(pair)]}
        unharmed = [node for node in self.bed.nodes if node not in self.bed.excuses.lost | self.bed.excuses.broken]
        unharmed = draw.sample(unharmed, min(len(unharmed), 2))
        sessions = [(draw.choice(["srun", "salloc"]), shapes.pop(node)) for node in unharmed[:1]]
        if len(unharmed) == 2:
            sessions.append((draw.choice(list(interactive.FORMS)), ["-N2", "-w", ",".join(unharmed)]))
        expedited = {label for label in shapes if draw.random() < 0.5}
        self.expedited_pair = set(pair) if "pair" in expedited else set()
        # A controller that has just started may not know yet that a node has rebooted, and the job then loses that node.
        self.long_jobs = [self.submit("long-" + label, options, draw.random() < 0.6 or bool(self.bed.excuses.lost), self.gate.name,
                                      expedite=label in expedited) for label, options in shapes.items()]
        self.scavenged_node = next(self.scavenged_nodes)
        self.long_jobs.append(self.submit(checks.PREEMPTIBLE, [GPU, "-p", "scavenger", "-w", self.scavenged_node], gate=self.gate.name))
        self.long_jobs += [self.start_session(form, options, draw, self.gate.name) for form, options in sessions]
