"""Readers beside a long queue: the cost of an empty answer, many watchers, and far more queries than can be served."""
import collections
import os
import statistics
import subprocess
import tempfile
import threading
import time

import benchlib
import wire
from harness import USER, check, wait_until

ASK_QUERY, WHAT_JOBS = 20, 1


def queue_jobs(commands, count):
    commands.run("muster", "bench", "submit", "-c", "64", "-n", count)


def cpu_nanoseconds(cluster):
    total = 0
    for pid in benchlib.controller_pids(cluster):
        for thread in os.listdir("/proc/%d/task" % pid):
            with open("/proc/%d/task/%s/schedstat" % (pid, thread)) as f:
                total += int(f.read().split()[0])
    return total


def empty_answer_ms(cluster, commands, *words):
    """The controllers' CPU time for one squeue, once they have finished writing what came before: the least of six rounds."""
    def settled():
        before = cpu_nanoseconds(cluster)
        time.sleep(0.5)
        return cpu_nanoseconds(cluster) - before < 50e6
    wait_until("idle controllers", 120, settled)

    def one_round():
        before = cpu_nanoseconds(cluster)
        for _ in range(40):
            check(not commands.lines("squeue", "-h", *words), "the answer is not empty")
        return (cpu_nanoseconds(cluster) - before) / 40e6
    return min(one_round() for _ in range(6))


def bench_empty_answer(bench):
    cluster = bench.cluster(nodes=1)
    commands = benchlib.Commands.of(cluster)
    new = empty_answer_ms(cluster, commands, "-u", USER)
    bench.row("empty answer of a new cluster, controllers' CPU", new, "ms")
    queued = 0
    for count in bench.sized((30000,), (30000, 300000), (30000, 300000)):
        queue_jobs(commands, count - queued)
        queued = count
        cost = empty_answer_ms(cluster, commands, "-u", USER)
        bench.row("empty answer beside %d jobs" % count, cost, "ms", ratio=cost / new, target=2)
    commands.run("scancel", "-u", "root")
    wait_until("the purge", 600, lambda: not commands.lines("squeue", "-h", "-t", "all", "-o", "%i"), 2)
    cost = empty_answer_ms(cluster, commands)
    bench.row("empty answer after they are gone", cost, "ms", ratio=cost / new, target=2)


def start_seconds(commands, fifo):
    """From sbatch to the script's first line."""
    began = time.perf_counter()
    commands.run("sbatch", "-o", "/dev/null", "--mem", "16", "--wrap", "echo >" + fifo)
    subprocess.run(["cat", fifo], stdout=subprocess.DEVNULL, timeout=60, check=True)
    return time.perf_counter() - began


def starts(commands, fifo, seconds):
    end, times = time.monotonic() + seconds, []
    while time.monotonic() < end:
        times.append(start_seconds(commands, fifo))
        time.sleep(0.2)
    return times


def watch(bench, commands, fifo, idle, seconds):
    count = bench.sized(300, 1000, 1000)
    with tempfile.TemporaryFile() as errors, tempfile.TemporaryFile() as output:
        watchers = []
        try:
            for _ in range(count):
                watchers.append(subprocess.Popen(["squeue", "-u", USER, "-i", "2"], env=commands.environment, stdout=output, stderr=errors))
            times = starts(commands, fifo, seconds)
            check(all(watcher.poll() is None for watcher in watchers), "a watcher has exited")
        finally:
            for watcher in watchers:
                watcher.kill()
            for watcher in watchers:
                watcher.wait()
        errors.seek(0)
        output.seek(0)
        said, answers = errors.read(500), output.read().count(b"JOBID")
    check(not said, "a watcher failed: %s", said)
    check(answers >= count * (seconds // 2), "%d watchers got only %d answers in %d s", count, answers, seconds)
    median = statistics.median(times)
    bench.row("job start beside %d watchers" % count, median * 1000, "ms", ratio=median / idle, target=3,
              worst_ms=max(times) * 1000, answers=answers)


def flood(cluster, query, rate, seconds, sent):
    """Sends RATE queries a second, whether or not they are answered. Each client gives up after 2 s."""
    began, waiting = time.monotonic(), collections.deque()
    while time.monotonic() < began + seconds:
        while len(sent) < (time.monotonic() - began) * rate:
            peer = wire.Peer(cluster.socket(cluster.controllers()[len(sent) % 3]))
            peer.socket.sendall(b"\0SP\0\0\x30\0\0" + peer.frame(b"\x80\0\0\1" + wire.envelope(query)))
            sent.append(None)
            waiting.append((time.monotonic(), peer))
        while waiting and waiting[0][0] < time.monotonic() - 2:
            waiting.popleft()[1].close()
        time.sleep(0.005)
    for _, peer in waiting:
        peer.close()


def overload(bench, cluster, commands, fifo, idle, seconds):
    """A query about the past has no index, so each of these reads the whole queue."""
    position = cluster.check_equal()[0] - 1
    query = wire.field(ASK_QUERY, wire.field(1, WHAT_JOBS) + wire.field(4, 4242) + wire.field(20, "@%d" % position))

    def one(name):
        began = time.perf_counter()
        check(not wire.one(wire.request(cluster.socket(name), query, 60), 1), "the query failed")
        return time.perf_counter() - began
    for name in cluster.controllers():
        one(name)
    capacity = len(os.sched_getaffinity(0)) / min(one("c1") for _ in range(3))
    sent = []
    sender = threading.Thread(target=flood, args=(cluster, query, 10 * capacity, seconds, sent))
    sender.start()
    times = starts(commands, fifo, seconds)
    sender.join()
    check(len(sent) >= 9 * capacity * seconds, "only %d queries were sent", len(sent))
    recovery = max(commands.seconds("sinfo") for _ in range(6))
    median = statistics.median(times)
    bench.row("job start under 10 times the queries that can be served", median * 1000, "ms", ratio=median / idle,
              worst_ms=max(times) * 1000,
              queries=len(sent))
    bench.row("slowest sinfo just afterwards", recovery, "s", target=2)


def bench_watchers(bench):
    cluster = bench.cluster(nodes=2)
    commands = benchlib.Commands.of(cluster)
    fifo = os.path.join(cluster.home, "started")
    os.mkfifo(fifo)
    idle = statistics.median(start_seconds(commands, fifo) for _ in range(20))
    bench.row("job start on an idle cluster", idle * 1000, "ms")
    queue_jobs(commands, bench.sized(30000, 100000, 100000))
    seconds = bench.sized(6, 10, 60)
    watch(bench, commands, fifo, idle, seconds)
    overload(bench, cluster, commands, fifo, idle, seconds)


def bench_undo_plan(bench):
    cluster = bench.cluster(nodes=1)
    commands = benchlib.Commands.of(cluster)
    count = bench.sized(3000, 30000, 30000)
    queue_jobs(commands, count)
    commands.run("scancel", "-u", "root")
    wait_until("the cancellation", 120, lambda: not commands.lines("squeue", "-h", "-o", "%i"))
    planned = sum(line.startswith("would:") for line in commands.lines("muster", "undo", "--last", "--plan"))
    check(planned == count, "the plan restores %d of %d jobs", planned, count)
    before = cpu_nanoseconds(cluster)
    seconds = commands.median_seconds(5, "muster", "undo", "--last", "--plan")
    bench.row("undo --plan of %d cancelled jobs" % count, seconds, "s",
              controllers_cpu_s=(cpu_nanoseconds(cluster) - before) / 5e9, target=1)
