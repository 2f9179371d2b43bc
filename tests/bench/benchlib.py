"""What the benchmarks share.

tests/bench/run calls every function bench_NAME(bench) of every file tests/bench/bench_*.py with a Bench of its own.
A benchmark fails by raising harness.Failed, as every helper here does when a request fails."""
import os
import random
import shutil
import statistics
import subprocess
import sys
import tempfile
import time

import harness
import release_build

local = harness.local
SETTINGS = {"MinJobAge": "5", "MaxArraySize": "1000001", "MaxJobCount": "4000000", "SlurmctldDebug": "error", "SlurmdDebug": "error"}


class Bench:
    """One benchmark's directory, clusters and results. It stands in for harness.Test."""

    def __init__(self, size, rows, output):
        self.size, self.rows, self.output = size, rows, output
        self.dir = tempfile.mkdtemp(prefix="muster-bench-", dir="/tmp")
        os.chmod(self.dir, 0o755)
        self.clusters, self.after, self.name, self.seed = [], [], "bench", 0
        self.draw = random.Random(0)

    def __enter__(self):
        return self

    def __exit__(self, *_):
        for cluster in self.clusters:
            cluster.down()
        for step in reversed(self.after):
            step()
        shutil.rmtree(self.dir, ignore_errors=True)

    def say(self, sentence, *values):
        print(sentence % values, file=sys.stderr)

    def sized(self, fast, ci, full):
        """The value for this run's --size."""
        return {"fast": fast, "ci": ci, "full": full}[self.size]

    def cluster(self, settings=None, **options):
        """Starts three controllers that sync, and by default 4 nodes of 8 CPUs. They stop when the benchmark ends."""
        options = {"nodes": 4, "cpus": 8, "settings": {**SETTINGS, **(settings or {})}, **options}
        return harness.Cluster(self, "c%d" % len(self.clusters), **options)

    def row(self, what, value, unit, **beside):
        """Reports one figure. The keywords are related figures, such as ratio and target."""
        self.rows.append(dict(what=what, value=value, unit=unit, **beside))
        shown = "  ".join("%s %s" % (key.replace("_", " "), "%.3g" % v if isinstance(v, float) else v) for key, v in beside.items())
        print("%-58s %12s %-7s %s" % (what, "%.4g" % value, unit, shown), file=self.output, flush=True)

    def conclude(self, judgement):
        """Reports a pins.Judgement of all the benchmark's figures, and fails if one of them does."""
        judgement.reject_unknown_pins()
        harness.check(judgement.report(self.output) == 0, "see the figures above")


def baseline_build(*targets):
    """The build to compare with in the same run: $MUSTER_BENCH_BASELINE, or else the previous release's TARGETS at -O2."""
    if os.environ.get("MUSTER_BENCH_BASELINE", "") not in ("", release_build.PREVIOUS):
        return os.environ["MUSTER_BENCH_BASELINE"]
    if not release_build.available():
        raise harness.Skip("the released commit is not in this repository")
    return release_build.build_optimized(*targets)


def simulated_nodes_program(cluster):
    """It is from the controllers' build, because it speaks only that release's protocol."""
    return os.path.join(cluster.c["build"], release_build.SIMULATED_NODES)


def cpu_of(pids):
    """User and system seconds of the processes and of the children that they have waited for."""
    ticks = 0
    for pid in pids:
        try:
            with open("/proc/%d/stat" % pid) as stat:
                ticks += sum(int(field) for field in stat.read().rsplit(")", 1)[1].split()[11:15])
        except (FileNotFoundError, ProcessLookupError):
            pass
    return ticks / os.sysconf("SC_CLK_TCK")


def machine_cpu():
    """Seconds for which the CPUs have been busy. Only this includes the kernel's threads and processes that nobody waits for."""
    with open("/proc/stat") as stat:
        user, nice, system, _idle, _iowait, irq, softirq = map(int, stat.readline().split()[1:8])
    return (user + nice + system + irq + softirq) / os.sysconf("SC_CLK_TCK")


def commands_cpu():
    """CPU seconds of all commands that this process has waited for."""
    times = os.times()
    return times.children_user + times.children_system


def controller_pids(cluster):
    return [local.child_of(cluster.c, name) for name in cluster.up_controllers()]


def controllers_cpu(cluster):
    return cpu_of(controller_pids(cluster))


def resident_mb(pid):
    with open("/proc/%d/statm" % pid) as statm:
        return int(statm.read().split()[1]) * os.sysconf("SC_PAGE_SIZE") / 1e6


class Commands:
    """Runs commands with less overhead than harness.Cluster.run. A command that fails ends the benchmark."""

    def __init__(self, environment, directory):
        self.environment, self.directory, self.paths = environment, directory, {}

    @classmethod
    def of(cls, cluster):
        return cls(local.environment(cluster.c), cluster.home)

    def run(self, *words, stdout=subprocess.DEVNULL):
        if words[0] not in self.paths:
            self.paths[words[0]] = shutil.which(words[0], path=self.environment["PATH"])
        words = [str(word) for word in words]
        ran = subprocess.run(words, executable=self.paths[words[0]], env=self.environment, cwd=self.directory,
                             stdin=subprocess.DEVNULL, stdout=stdout, stderr=subprocess.PIPE)
        harness.check(ran.returncode == 0, "%s: exit code %d: %s", " ".join(words), ran.returncode,
                      ran.stderr.decode(errors="replace")[-300:])
        return ran.stdout

    def lines(self, *words):
        return self.run(*words, stdout=subprocess.PIPE).decode().splitlines()

    def seconds(self, *words):
        began = time.perf_counter()
        self.run(*words)
        return time.perf_counter() - began

    def median_seconds(self, count, *words):
        return statistics.median(self.seconds(*words) for _ in range(count))

    def rate(self, clients, count, *words):
        """Runs the command COUNT times, CLIENTS at a time. Returns commands a second."""
        # Python's own time for starting processes would be taken from the cluster under test.
        began = time.perf_counter()
        ran = subprocess.run(["xargs", "-P", str(clients), "-I", "{}", shutil.which(words[0], path=self.environment["PATH"]),
                              *map(str, words[1:])], input=b"x\n" * count, env=self.environment, cwd=self.directory,
                             stdout=subprocess.DEVNULL, stderr=subprocess.PIPE)
        harness.check(ran.returncode == 0, "%s failed: %s", words[0], ran.stderr.decode(errors="replace")[-300:])
        return count / (time.perf_counter() - began)

    def queued(self):
        return len(self.lines("squeue", "-h", "-o", "%i"))

    def wait_empty(self, seconds=600, pause=0.1):
        harness.wait_until("an empty queue", seconds, lambda: self.queued() == 0, pause)
