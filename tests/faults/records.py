"""What the campaign plans and observes."""
import dataclasses
import random
import time
import typing


def now():
    """The clock of /proc/uptime, which jobs read too."""
    return time.clock_gettime(time.CLOCK_BOOTTIME)


class Violation(Exception):
    def __init__(self, check, text):
        super().__init__("check %d: %s" % (check, text))
        self.check = check


@dataclasses.dataclass(eq=False)
class Fault:
    kind: typing.Any
    targets: list
    start: float  # seconds into the round
    duration: float
    draw: random.Random
    claims: set
    after: list  # faults that must heal first
    began: float = 0
    ended: float = 0

    @property
    def target(self):
        return self.targets[0]

    def __str__(self):
        return "%s(%s) for %g s" % (self.kind.name, ",".join(self.targets), self.duration)


class Job(typing.NamedTuple):
    """An acknowledged submission. Its name is unique."""
    name: str
    id: int
    requeue: bool
    time: float
    parents: tuple = ()  # the Jobs that must end before it starts


@dataclasses.dataclass
class Session:
    """An srun or salloc. Each task prints one line, and exits with CODE."""
    name: str
    tasks: int
    code: int
    time: float
    result: typing.Optional[tuple] = None  # the command's exit code and output; None while it runs


class Mark(typing.NamedTuple):
    """A line that a job wrote."""
    event: str  # start, ready, shared, unplugged or end
    name: str
    restarts: int
    node: str
    time: float
    id: int = 0


class Run(typing.NamedTuple):
    """A row of sacct -D."""
    name: str
    id: int
    restarts: int
    state: str
    nodes: frozenset
    failed_node: str
    elapsed: int
    exit_code: str = "0:0"


class Health(typing.NamedTuple):
    code: typing.Optional[int]  # doctor's exit code; None if it did not finish
    findings: str  # its faults and warnings
    ready: dict  # {controller: (status of /readyz, or None without an answer; body)}


@dataclasses.dataclass
class Excuses:
    """What the injected faults allow."""
    lost: set = dataclasses.field(default_factory=set)  # nodes whose runs may end as NODE_FAIL
    broken: set = dataclasses.field(default_factory=set)  # nodes that may be drained, and where launches may fail
    failing: set = dataclasses.field(default_factory=set)  # nodes where launches may fail, and that nobody resumes
    accepted: set = dataclasses.field(default_factory=set)  # ended Runs that the faults of their round explained
    round_began: float = float("inf")
    forgotten: list = dataclasses.field(default_factory=list)  # (from, to): periods that a restore or recovery discards
    forgotten_ends: set = dataclasses.field(default_factory=set)  # (name, restarts) of the runs whose end it discards
    skipped_ids: list = dataclasses.field(default_factory=list)  # ranges that only the controllers before it can have issued
    used: set = dataclasses.field(default_factory=set)  # (kind, subject) of each case that a check has let pass

    def note(self, kind, *subject):
        self.used.add((kind, subject))

    def may_lose(self, start):
        """The nodes that a run which started at START may lose. A broken node may fail to launch a new run's step."""
        return self.lost | (self.broken | self.failing if start and start >= self.round_began else set())

    def end_round(self):
        for nodes in (self.lost, self.broken, self.failing):
            nodes.clear()

    def is_rewound(self):
        return any(last >= self.round_began for _, last in self.forgotten)

    def is_forgotten(self, moment, margin_sec=0):
        return any(first <= moment <= last + margin_sec for first, last in self.forgotten)
