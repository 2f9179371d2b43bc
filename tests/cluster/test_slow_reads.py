"""A slow answer arrives by every route, and a controller that hangs is left for the next."""
import concurrent.futures
import contextlib
import json
import os
import pathlib
import re
import time
from collections.abc import Callable, Iterator

import inject
import rest
import test_drmaa
from harness import Cluster, Test, check, equal, local, test
from test_munge import far

# How long muster-web and the commands wait for the first of three silent controllers.
PATIENCE_SEC, SOCKET_PATIENCE_SEC = 5, 2.5
MESSAGE_TIMEOUT_SEC, JOBS = 10, 400
PLAIN = {"sizes": "ci full", "build": "plain", "prolog": False, "seconds": 300}
SACCT = ("sacct", "-nXP", "-o", "jobid,state")


def start(t: Test) -> Cluster:
    c = t.cluster(nodes=1, start=False, settings={"AuthAltTypes": "auth/jwt"})
    for name in c.controllers():
        inject.preload(c, name, "slow_reads", SLOW_READS=os.path.join(c.dir, name + ".slow"))
    local.up(c.c)
    return c


@contextlib.contextmanager
def slowed(c: Cluster, msec: int, *names: str) -> Iterator[None]:
    markers = [os.path.join(c.dir, name + ".slow") for name in names or c.controllers()]
    for marker in markers:
        local.write(marker, str(msec))
    try:
        yield
    finally:
        for marker in markers:
            os.unlink(marker)


def cancelled_jobs(c: Cluster) -> str:
    """Returns a position at which they all were pending."""
    c.run("scontrol", "update", "partitionname=debug", "state=down").ok()
    c.run("muster", "bench", "submit", "-c", "1", "-n", JOBS, "--run", timeout=200).ok()
    position = re.findall(r"As of (@\d+)", c.run("squeue", "--as-of").ok().out)[0]
    c.run("scancel", "--me").ok()
    c.wait_ended(JOBS)
    return str(position)


def check_arrives(c: Cluster, what: str, msec: int, ask: Callable[[], object], least_sec: float = PATIENCE_SEC) -> None:
    """All controllers need longer than LEAST_SEC. The slow answer comes first, because they cache past states."""
    with slowed(c, msec):
        began = time.monotonic()
        slow = ask()
        took = time.monotonic() - began
    c.test.say("%s: %.1f s", what, took)
    check(slow, "%s: the answer is empty", what)
    equal(slow, ask(), what)
    check(took > least_sec, "%s took only %.1f s: slow its reads down further", what, took)


def output(c: Cluster, *words: object, env: dict[str, str] | None = None) -> Callable[[], str]:
    return lambda: str(c.run(*words, env=env, timeout=120).ok().out)


def report(c: Cluster) -> tuple[str, ...]:
    time.sleep(1)
    return "sreport", "-nP", "-t", "seconds", "cluster", "utilization", "start=now-1hour", time.strftime("end=%FT%T")


@test(**PLAIN)
def test_slow_history(t: Test) -> None:
    c = start(t)
    position = cancelled_jobs(c)
    check_arrives(c, "squeue --at", 10, output(c, "squeue", "-h", "-o", "%i %T", "--at", position))
    pages: list[int] = []

    def sacct() -> str:
        result = c.run(*SACCT, "-vv", timeout=120).ok()
        pages.append(result.err.count("query request"))
        return str(result.out)
    check_arrives(c, "sacct", 15, sacct)
    check(pages[0] >= pages[1] + 2, "slow and fast reads took %s pages", pages)
    check_arrives(c, "sreport", 30, output(c, *report(c)), MESSAGE_TIMEOUT_SEC)
    check_arrives(c, "muster log", 15, output(c, "muster", "log", "dump", f"1-{JOBS}"))


@test(**PLAIN)
def test_slow_answers_by_other_routes(t: Test) -> None:
    c = start(t)
    cancelled_jobs(c)
    token = rest.token_of(c)
    check_arrives(c, "sreport over TCP", 15, output(c, *report(c), env={"SLURM_JWT": token}))
    web = rest.Client(rest.serve(c), token)
    check_arrives(c, "muster-web", 15, lambda: [job["job_id"] for job in web.get(rest.SLURMDB + "jobs").ok()["jobs"]])
    pending = c.sbatch("--begin=now+1hour", "--wrap", "true")
    check_arrives(c, "muster why", 15, lambda: json.loads(output(c, "muster", "why", "--json", pending)()).keys(), SOCKET_PATIENCE_SEC)


@test(**PLAIN)
def test_slow_answer_to_drmaa(t: Test) -> None:
    c = start(t)
    session = test_drmaa.start(c)
    job = session.runJob(test_drmaa.template(session, "sh", "-c", "exit 3"))
    c.wait_ended(int(job))
    with slowed(c, 1000):
        began = time.monotonic()
        equal(session.wait(job, test_drmaa.FOREVER).exitStatus, 3, "the exit status")
        check(time.monotonic() - began > SOCKET_PATIENCE_SEC, "the reads were not slowed down")
    session.exit()


@test(**PLAIN)
def test_hanging_reader_is_left(t: Test) -> None:
    """Commands choose their controller at random. One whose disk hangs still answers pings, but must not keep them."""
    hang_sec = 15
    c = start(t)
    job = c.sbatch("--wrap", "true")
    c.wait_ended(job)
    with slowed(c, hang_sec * 1000, "c1"), concurrent.futures.ThreadPoolExecutor(16) as pool:
        results = list(pool.map(lambda _: c.run(*SACCT), range(16)))
    equal({result.ok().out for result in results}, {f"{job}|COMPLETED\n"}, "the answers")
    slowest = max(result.took for result in results)
    t.say("the slowest command: %.1f s", slowest)
    check(slowest < MESSAGE_TIMEOUT_SEC, "a command waited for the disk")
    time.sleep(hang_sec - slowest)


@test(**PLAIN)
def test_timeout_names_the_whole_wait(t: Test) -> None:
    """On a controller's host, a command tries the socket for a while, and then the network."""
    c = start(t)
    env = far(c, "beside_c1", MessageTimeout=4)
    sockets = pathlib.Path(c.dir, "nowhere")
    sockets.mkdir()
    (sockets / "musterd.c1.sock").symlink_to(c.socket("c1"))
    with inject.paused(c, *c.controllers()):
        error = c.run("squeue", env=env).refused("no controller answered within").err
    check(float(re.findall(r"within ([\d.]+) s", error)[0]) >= 4, "the message is: %s", error)
