"""A generated queue: jobs that run on given nodes, and 10 to 40 that are released together."""
import dataclasses
import random

NODES, GPUS = ["n%d" % number for number in range(1, 7)], 4
# In order of priority. Only "high" preempts, and only "low".
QOS = ("high", "normal", "low")
DIRECTIVES = {
    "nodes": ["%d Sockets=1 CoresPerSocket=8 ThreadsPerCore=1 RealMemory=4000 Gres=gpu:%d" % (len(NODES), GPUS)],
    "conf": ["PriorityWeightQOS=300000", "PreemptType=preempt/qos", "PreemptMode=CANCEL",
             "SchedulerParameters=batch_sched_delay=0,sched_min_interval=0,sched_interval=1,bf_interval=1,bf_window=10080"],
}
SETUP = ["sacctmgr -i add qos low priority=1", "sacctmgr -i add qos high priority=3 preempt=low",
         "sacctmgr -i modify qos normal set priority=2", "sacctmgr -i modify user root set qos=low,normal,high",
         "wait_for sbatch --test-only -q high --wrap true"]
# The running jobs start within a second or two. After this time their ages are nearly equal, and lost work follows their GPUs.
AGE_SEC = 8
SETTLE_SEC = 9
# nodes, GPUs on each, and how common that is
SHAPES = {(1, 1): 8, (1, 2): 4, (1, 3): 1, (1, 4): 4, (2, 4): 2, (3, 4): 1, (2, 2): 1}


@dataclasses.dataclass(frozen=True)
class Job:
    name: str
    nodes: int
    gpus: int
    minutes: int
    qos: str
    nice: int = 0
    task: int = 0  # from 1 in an array

    @property
    def key(self):
        return self.name, self.task

    def __str__(self):
        return "%s%s: %d x %d GPUs, %d min, %s" % (self.name, "_%d" % self.task if self.task else "", self.nodes, self.gpus,
                                                   self.minutes, self.qos)

    def submission(self, *more):
        return "submit -o /dev/null -J %s -N%d --gres=gpu:%d -t%d -q %s --nice=%d %s --wrap 'exec sleep 3600'" % (
            self.name, self.nodes, self.gpus, self.minutes, self.qos, self.nice, " ".join(more))


class Queue:
    """`waiting` is in order of priority. Time limits differ by at least five minutes, so seconds do not decide."""

    def __init__(self, seed):
        self.seed, self.random = seed, random.Random(seed)
        self.running, self.places, self.waiting = [], {}, []
        self.fill_nodes()
        size = self.random.randint(10, 40)
        while len(self.waiting) < size:
            self.add_waiting(size - len(self.waiting))
        self.waiting.sort(key=lambda job: (QOS.index(job.qos), job.nice, job.task))

    def draw_shape(self):
        return self.random.choices(list(SHAPES), list(SHAPES.values()))[0]

    def fill_nodes(self):
        free = dict.fromkeys(NODES, GPUS)
        left_free = self.random.randint(2, 10)
        while sum(free.values()) > left_free:
            nodes, gpus = self.draw_shape()
            fitting = [node for node in NODES if free[node] >= gpus]
            if len(fitting) < nodes:
                continue
            job = Job("r%d" % len(self.running), nodes, gpus, 30 * self.random.randint(1, 16), self.random.choice(QOS[1:]))
            self.running.append(job)
            self.places[job] = self.random.sample(fitting, nodes)
            for node in self.places[job]:
                free[node] -= gpus

    def add_waiting(self, room):
        number = len(self.waiting)
        job = Job("w%d" % number, *self.draw_shape(), 30 * self.random.randint(0, 16) + 15,
                  self.random.choices(QOS, (1, 14, 5))[0], 10 * number)
        tasks = min(room, self.random.randint(2, 5)) if self.random.random() < 0.1 else 0
        self.waiting += [dataclasses.replace(job, task=task) for task in range(1, tasks + 1)] or [job]

    def commands(self):
        """The last one lists the running jobs."""
        commands = [job.submission("-w", ",".join(self.places[job])) for job in self.running]
        commands += ["wait_for prints '' squeue -h -t PD", "scontrol update PartitionName=main State=DOWN"]
        last_tasks = {job.name: job for job in self.waiting}
        commands += [job.submission(*(["-a", "1-%d" % job.task] if job.task else [])) for job in last_tasks.values()]
        return commands + ["sleep %d" % AGE_SEC, "scontrol update PartitionName=main State=UP", "sleep %d" % SETTLE_SEC,
                           "wait_for prints '' squeue -h -t CG", "squeue -h -r -t R -o '%j %K %N'"]
