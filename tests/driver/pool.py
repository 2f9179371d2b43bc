"""Runs builds and tests in parallel, each in a process of its own.

There are two lanes. Tasks that compute get one CPU each. Tasks that mostly wait, as cluster tests do, run several to a CPU beside them."""
import contextlib
import dataclasses
import gc
import os
import pathlib
import select
import shutil
import signal
import tempfile
import time
import typing

from . import isolation

CPUS = len(os.sched_getaffinity(0))
NICE = 10


def default_jobs():
    """How many waiting tasks run at a time. Each is allowed 1.5 GiB of memory."""
    memory = os.sysconf("SC_PHYS_PAGES") * os.sysconf("SC_PAGE_SIZE")
    return max(1, min(4 * CPUS, memory // (1536 << 20), 16))


def judge_exit_code(code, _output):
    return {0: "PASS", 77: "SKIP"}.get(code, "FAIL"), 1


@dataclasses.dataclass(eq=False)
class Task:
    name: str
    body: typing.Callable  # called in the child with an empty directory; returns the exit code
    cpus: int = 0  # CPUs that it keeps busy; 0 if it mostly waits
    background: bool = False  # it has no deadlines of its own, so it gives way to the tasks that mostly wait
    after: tuple = ()  # tasks that must pass first
    judge: typing.Callable = judge_exit_code  # (exit code, output) -> (verdict, number of test cases)
    verbose: bool = False  # print its output even if it passes
    on_verdict: typing.Callable = None  # called with the verdict that counts
    last: bool = False  # it starts only when all tasks without this mark have ended


class Process:
    """A running task."""

    def __init__(self, task, low_priority):
        self.task, self.low_priority = task, low_priority
        # The name is unique on the host because the names of a cluster's cgroups are derived from it.
        self.directory = tempfile.mkdtemp(prefix="muster-test-", dir="/tmp")
        self.output = tempfile.TemporaryFile("a+", errors="replace")
        self.began = time.monotonic()
        self.pid = isolation.fork(self.child)
        self.pidfd = os.pidfd_open(self.pid)

    def fileno(self):
        return self.pidfd

    def child(self):
        os.setsid()
        os.dup2(os.open(os.devnull, os.O_RDONLY), 0)
        for fd in (1, 2):
            os.dup2(self.output.fileno(), fd)
        # A run in the background or under nohup ignores these, which the commands must not inherit.
        for number in (signal.SIGHUP, signal.SIGINT, signal.SIGQUIT, signal.SIGTERM):
            signal.signal(number, signal.SIG_DFL)
        if self.low_priority:
            os.nice(NICE)
            with contextlib.suppress(OSError):  # With autogroups, nice() counts only within a session: sched(7).
                pathlib.Path("/proc/self/autogroup").write_text(str(NICE))
        return self.task.body(self.directory)

    def discard(self):
        """Waits for the end of a task that was stopped."""
        os.waitpid(self.pid, 0)
        shutil.rmtree(self.directory, ignore_errors=True)

    def finish(self, results, keep):
        """Waits for the end and adds it to RESULTS. Returns whether the task passed."""
        _, status, usage = os.wait4(self.pid, 0)
        os.close(self.pidfd)
        with self.output:
            self.output.seek(0)
            output = self.output.read()
        code = os.waitstatus_to_exitcode(status)
        verdict, cases = self.task.judge(code, output)
        detail = "%.1f s, %.1f s CPU" % (time.monotonic() - self.began, usage.ru_utime + usage.ru_stime)
        if verdict == "FAIL":
            detail += ", exit code %d" % code
        if verdict == "FAIL" and keep:
            detail += ", kept " + self.directory
        else:
            shutil.rmtree(self.directory, ignore_errors=True)
        verdict = results.add(self.task.name, verdict, detail, output, cases, self.task.verbose)
        if self.task.on_verdict:
            self.task.on_verdict(verdict)
        return verdict == "PASS"


def has_room(task, running, jobs):
    if task.cpus:
        return sum(process.task.cpus for process in running) < CPUS
    return sum(not process.task.cpus for process in running) < jobs


def start_order(tasks):
    """The last tasks go to the end. The largest of them comes first, because it then finds every CPU free."""
    return [task for task in tasks if not task.last] + sorted((task for task in tasks if task.last), key=lambda task: -task.cpus)


def has_turn(task, running):
    """Any other task that can start has started when a last task is considered."""
    return not task.last or all(process.task.last for process in running)


def should_give_way(task, waiting, running):
    """Once only computing tasks are left, a low priority would just starve them on a machine that has other work."""
    return task.background and any(not other.cpus for other in waiting + [process.task for process in running])


def run(tasks, results, jobs, keep=False):
    """Starts TASKS in their order, as far as lanes and dependencies allow."""
    gc.freeze()  # A collection in a child would copy every page of this process.
    waiting, running, passed = start_order(tasks), [], set()
    try:
        while True:
            for task in list(waiting):
                if passed.issuperset(task.after) and has_turn(task, running) and has_room(task, running, jobs):
                    waiting.remove(task)
                    running.append(Process(task, should_give_way(task, waiting, running)))
            if not running:
                break
            for process in select.select(running, [], [])[0]:
                running.remove(process)
                if process.finish(results, keep):
                    passed.add(process.task)
    finally:
        for process in running:
            os.kill(process.pid, signal.SIGTERM)
        for process in running:
            process.discard()
    if waiting:
        results.add("%d tests and builds that need a failed build" % len(waiting), "FAIL")
