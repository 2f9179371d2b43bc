"""muster why beside a long queue, while many users ask at once."""
import concurrent.futures
import pwd
import random
import statistics
import subprocess
import threading
import time

import benchlib
import gpu_site
from bench_live_site import add_queue, request
from bench_watchers import cpu_nanoseconds
from harness import Cluster, check, wait_until

ASKERS, TARGET_MS = 50, 1000
REPEATERS, PAUSE_SEC = 100, 10
UIDS = [user.pw_uid for user in pwd.getpwall() if user.pw_uid]  # with fewer than 50, some ask twice
JOB = ("--gres=gpu:1", "-c2", "--mem=10", "-t60", "-o", "/dev/null", "--wrap", "sleep 3600")


def wait_quiet(cluster: Cluster) -> None:
    def is_quiet() -> bool:
        before = cpu_nanoseconds(cluster)
        time.sleep(0.5)
        return cpu_nanoseconds(cluster) - before < 25e6
    wait_until("an idle controller", 600, is_quiet)


def failure(commands: benchlib.Commands, uid: int, words: list[str]) -> str:
    """The error of a question that gets no answer, else an empty string."""
    ran = subprocess.run(["muster", *words], env=commands.environment, cwd="/", user=uid, group=pwd.getpwnam("nobody").pw_gid,
                         extra_groups=[], capture_output=True, check=False)
    return "" if ran.returncode == 0 and ran.stdout else "exit code %d: %s" % (ran.returncode, ran.stderr.decode())


def measure(bench: benchlib.Bench, cluster: Cluster, what: str, questions: list[list[str]]) -> None:
    """The questions are asked all at once. Then some are asked alone, for the most costly."""
    commands = benchlib.Commands.of(cluster)
    wait_quiet(cluster)
    before = cpu_nanoseconds(cluster)
    with concurrent.futures.ThreadPoolExecutor(ASKERS) as pool:
        results = list(pool.map(lambda n: failure(commands, UIDS[n % len(UIDS)], questions[n]), range(ASKERS)))
    mean_ms = (cpu_nanoseconds(cluster) - before) / 1e6 / ASKERS
    most_ms = 0.0
    for question in questions[::7]:
        before = cpu_nanoseconds(cluster)
        results.append(failure(commands, UIDS[0], question))
        most_ms = max(most_ms, (cpu_nanoseconds(cluster) - before) / 1e6)
    failures = [result for result in results if result]
    bench.row(what + ", controller's CPU", mean_ms, "ms", most_ms=most_ms, target=TARGET_MS, failed=len(failures))
    check(mean_ms <= TARGET_MS, "%s takes %.0f ms", what, mean_ms)
    check(most_ms <= TARGET_MS, "%s takes up to %.0f ms", what, most_ms)
    check(not failures, "%d of %d requests failed: %s", len(failures), len(results), failures[:1])


def bench_why(bench: benchlib.Bench) -> None:
    cluster = bench.cluster(controllers=1, nodes=6, cpus=4, gpus=2)
    commands = benchlib.Commands.of(cluster)
    running, pending = 12, 0
    commands.rate(4, running, "sbatch", *JOB)
    for count in bench.sized((100, 1000), (100, 1000, 100000), (100, 1000, 100000)):
        commands.run("muster", "bench", "submit", "-c", 8, "-n", count - pending, "--run")
        pending = count
        check(len(commands.lines("squeue", "-h", "-tPD", "-o%i")) == count, "%d jobs are not pending", count)
        jobs = [str(running + count * (n + 1) // ASKERS) for n in range(ASKERS)]
        measure(bench, cluster, "why with %d pending jobs" % count, [["why", job] for job in jobs])
        measure(bench, cluster, "the same with --what-would-help", [["why", job, "--what-would-help"] for job in jobs])
        measure(bench, cluster, "muster gpus with %d pending jobs" % count, [["gpus"]] * ASKERS)
    commands.run("scancel", "-u", "root")


def submission_ms(site: gpu_site.Site, rng: random.Random) -> list[float]:
    """The deciles of 100 submissions, five in a second."""
    times = []
    for _ in range(100):
        times.append(site.commands.seconds(*request(rng, 0)) * 1000)
        time.sleep(0.2)
    return statistics.quantiles(times, n=10)


def bench_expected_starts(bench: benchlib.Bench) -> None:
    """A full GPU site with quotas. Each timed question follows a submission, and so needs a new simulation."""
    nodes, pending = bench.sized((64, 600), (1024, 10000), (1024, 10000))
    rng, stop = random.Random(1), threading.Event()
    with gpu_site.running(bench, gpu_site.local.find_build(), nodes, controllers=1) as site:
        site.fill()
        add_queue(site, rng, pending)
        jobs = site.commands.lines("squeue", "-h", "-tPD", "-o%i")[::pending // REPEATERS][:REPEATERS]
        alone = submission_ms(site, rng)
        for name, questions in (("muster why", [("muster", "why", job) for job in jobs[::20]]),
                                ("squeue --start", [("squeue", "--start")] * 5)):
            times = []
            for words in questions:
                site.commands.run(*request(rng, 0))
                times.append(site.commands.seconds(*words) * 1000)
            bench.row(f"{name} with {pending} pending jobs on {nodes} nodes", statistics.median(times), "ms",
                      most=max(times), target=TARGET_MS)
        starts = site.commands.lines("muster", "forecast")[1:]
        bench.row("starts within the bound", sum("(rough)" not in line for line in starts), "jobs", with_a_start=len(starts))

        def repeat(number: int) -> list[str]:
            words, results = ["why", jobs[number]] if number % 2 else ["squeue", "--start", "-j", jobs[number]], []
            while not stop.wait(PAUSE_SEC if results else PAUSE_SEC * number / REPEATERS):
                results.append(failure(site.commands, UIDS[number % len(UIDS)], words))
            return results
        with concurrent.futures.ThreadPoolExecutor(REPEATERS) as pool:
            answers = pool.map(repeat, range(len(jobs)))
            try:
                beside = submission_ms(site, rng)
            finally:
                stop.set()
        results = [result for each in answers for result in each]
        bench.row(f"sbatch beside {REPEATERS} users who repeat them", beside[4], "ms", alone=alone[4], ninth_decile=beside[8],
                  ninth_decile_alone=alone[8], answers=len(results), failed=sum(map(bool, results)))
