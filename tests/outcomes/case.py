"""One use of a plant: it submits jobs, acts on them, and notes what their records must be."""
import contextlib
import os
import random
import subprocess
import time
import zlib

from harness import USER, Deadline, check, local

from .bills import ACCOUNTS
from .checks import Job, Run
from .testbed import NODES, make_pipe

PATIENCE_SEC = 240
PROGRAM_SEC = (0, 0, 0.2, 1, 3)
COMPLETED = "COMPLETED 0:0"
PREAMBLE = ('job=$SLURM_JOB_NAME${SLURM_ARRAY_TASK_ID:+_$SLURM_ARRAY_TASK_ID}; '
            'mark() { echo "$job $1 ${2:-job}" >>journal; [ $1 != done ] || echo "$job done $(date +%s)" >>clocks; }; '
            "mark script $SLURMD_NODENAME; ")


class Case:
    def __init__(self, bed, name, seed):
        self.bed, self.name, self.draw = bed, name, random.Random(seed)
        self.nodes = sorted(self.draw.sample(NODES, self.draw.choice((1, 2, 2, 3))))
        self.lengths = {program: self.draw.choice(PROGRAM_SEC) for program in ("prolog", "epilog")}
        self.account = ACCOUNTS[zlib.crc32(name.encode()) % len(ACCOUNTS)]
        self.jobs, self.ids = [], []
        self.cleanup = contextlib.ExitStack()
        self.gate = self.client = None

    def command(self, *words, user=None):
        return self.bed.cluster.run(*words, user=user, timeout=PATIENCE_SEC).ok().out

    def update(self, setting):
        self.command("scontrol", "update", "JobId=" + self.ids[0], setting)

    def options(self, name, nodes):
        comment = "%(prolog)s,%(epilog)s" % self.lengths if name == self.name else "0,%s" % self.draw.choice(PROGRAM_SEC)
        return ["-J", name, "-A", self.account, "-w", ",".join(nodes), "-N%d" % len(nodes), "-n%d" % max(len(nodes), 2),
                "--comment=" + comment]

    def sbatch(self, name, nodes, script, *options):
        words = ["--parsable", "-o", "output/%x", "--open-mode=append", *self.options(name, nodes), *options]
        self.ids.append(self.command("sbatch", *words, "--wrap", PREAMBLE + script, user=USER).strip())

    def expect(self, *runs, suffix=""):
        self.jobs.append(Job(self.name + suffix, self.nodes, list(runs)))

    def submit(self, script, *options):
        """Submits the job that expect() has described. One in three gets a successor of each kind."""
        if self.draw.randrange(3):
            self.sbatch(self.name, self.nodes, script, *options)
            return
        parents = tuple(self.jobs)
        succeeds = all(job.runs[-1].result == COMPLETED for job in parents)
        self.sbatch(self.name, self.nodes, script, "--hold", *options)
        for kind, starts in (("afterok", succeeds), ("afternotok", not succeeds)):
            name, nodes = self.name + "+" + kind, [self.draw.choice(NODES)]
            if starts:
                self.jobs.append(Job(name, nodes, [Run(COMPLETED, {"batch": COMPLETED})], parents))
            else:
                self.jobs.append(Job(name, [], [Run("CANCELLED", {})], parents))
            self.sbatch(name, nodes, "true", "--kill-on-invalid-dep=yes", "--dependency=%s:%s" % (kind, self.ids[0]))
        self.command("scontrol", "release", self.ids[0])

    def start_client(self, command, *words):
        """Starts srun or salloc."""
        c = self.bed.cluster
        output = self.cleanup.enter_context(open("%s/output/%s" % (c.home, self.name), "w"))
        self.client = subprocess.Popen([command, *self.options(self.name, self.nodes), *words], env=local.environment(c.c), cwd=c.home,
                                       stdin=subprocess.DEVNULL, stdout=output, stderr=subprocess.STDOUT,
                                       start_new_session=True)
        self.cleanup.callback(self.client.wait)
        self.cleanup.callback(self.client.kill)

    def wait_client(self):
        self.wait("the end of the command", lambda: self.client.poll() is not None)
        return self.client.returncode

    def ranks(self):
        """The program of a step whose tasks die with their peers."""
        for rank in range(max(len(self.nodes), 2)):
            make_pipe(self.bed.cluster, self.name, rank)
        return "./rank.sh"

    def close_gate(self, program):
        """Makes the job's "prolog" or "epilog" wait for open_gate()."""
        self.lengths[program] = "gate"
        self.gate = os.open(make_pipe(self.bed.cluster, self.name, "gate"), os.O_RDWR)
        self.cleanup.callback(os.close, self.gate)

    def open_gate(self):
        os.write(self.gate, b"\n" * 100)

    @contextlib.contextmanager
    def stopped_agent(self):
        self.bed.cluster.stop(self.nodes[0])
        try:
            yield
        finally:
            self.bed.cluster.start(self.nodes[0])

    def take_lane(self):
        """Moves the case to nodes on which it has a resource to itself. Returns the option that requests it."""
        pair = self.draw.choice(sorted(self.bed.lanes))
        self.nodes = sorted(self.draw.sample(pair, min(len(self.nodes), 2)))
        lane = self.bed.lanes[pair].get()
        self.cleanup.callback(self.bed.lanes[pair].put, lane)
        return lane

    def wait(self, what, condition):
        began, deadline, wakeup = time.monotonic(), Deadline(PATIENCE_SEC), self.bed.wakeups[self.name]
        while not condition():
            is_late = time.monotonic() - began > PATIENCE_SEC and deadline.remaining() <= 0
            check(not is_late and not self.bed.has_failed(), "waited in vain for %s", what)
            wakeup.wait(1)
            wakeup.clear()

    def wait_mark(self, event, places=("job",)):
        def is_everywhere():
            return {mark.place for mark in self.bed.marks.get(self.name, ()) if mark.event == event} >= set(places)
        self.wait("the mark '%s'" % event, is_everywhere)

    def wait_gone(self):
        began = time.monotonic()

        def is_gone():
            asked, cases = self.bed.listing
            return asked > began and self.name not in cases
        self.wait("the end of its jobs", is_gone)
