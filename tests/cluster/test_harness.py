"""The test driver and the harness must notice planted faults. Each fault is a small test, run the way real tests are."""
import contextlib
import io
import os
import pathlib
import shutil
import signal
import subprocess
import sys
import time

from driver import cluster, isolation, meson, pool
from driver.results import Results
from harness import TOP, USER, Skip, check, equal, local, test, wait_until
from load import Load


def run_tasks(tasks, allowed=()):
    """(exit code, output) of a run."""
    results, printed, add = Results(allowed), io.StringIO(), Results.add

    def add_quietly(*arguments):
        with contextlib.redirect_stdout(printed):
            return add(results, *arguments)
    results.add = add_quietly
    pool.run(tasks, results, 1)
    with contextlib.redirect_stdout(printed):
        code = results.finish()
    return code, printed.getvalue().replace("skipped: ", "skipped, ")


def run_test(function, allowed=(), seconds=100):
    function.build, function.seconds, function.host, function.sizes = "plain", seconds, [], ["fast"]
    return run_tasks([cluster.task(function, 1)], allowed)


def expect_failure(function, *messages, **options):
    code, output = run_test(function, **options)
    for message in messages:
        check(code == 1 and message in output, "%s: exit code %d, expected %r in:\n%s", function.__name__, code, message, output)


@test(sizes="ci full", build="plain")
def test_harness_skips(t):
    def whole(t):
        raise Skip("no tape drive")

    def part(t):
        t.skip_part("no tape drive")

    def untidy(t):
        os.unlink("/tmp/bystander-root")
        whole(t)

    expect_failure(whole, "not in tests/allowed-skips")
    expect_failure(part, "not in tests/allowed-skips", allowed=[("cluster/part", "no GPU"), ("cluster/whole", "no tape")])
    expect_failure(untidy, "FAILED cluster/untidy", allowed=[("cluster/untidy", "no tape")])
    equal(run_test(part, [("cluster/part", "no tape")])[0], 0, "the exit code with an allowed skip")


@test(build="plain", prolog=False)
def test_harness_last_tasks(t):
    """A last task waits for the others whether they pass or fail, and runs even if it wants more CPUs than there are."""
    def task(name, code, **options):
        def body(_directory):
            for mark in "()":
                with open(t.dir + "/order", "a") as f:
                    f.write(name + mark)
                time.sleep(0.2)
            return code
        return pool.Task(name, body, **options)
    printed = run_tasks([task("d", 0, cpus=1, last=True), task("c", 0, cpus=pool.CPUS + 1, last=True), task("a", 0), task("b", 1)])[1]
    with open(t.dir + "/order") as f:
        equal(f.read(), "a(a)b(b)c(c)d(d)", "the starts and ends of the tasks")
    check(printed.endswith("3 passed, 1 failed\n"), "the run printed %r", printed)


@test(build="plain")
def test_harness_verdicts(t):
    good, bad = pool.Task("good", lambda _: 0), pool.Task("bad", lambda _: 1)
    equal(run_tasks([good])[0], 0, "the exit code of a good run")
    equal(run_tasks([])[0], 1, "the exit code of an empty run")
    equal(run_tasks([good, pool.Task("silent", lambda _: 77)])[0], 1, "the exit code after a skip without a reason")
    equal(run_tasks([good, pool.Task("killed", lambda _: os.kill(os.getpid(), signal.SIGKILL))])[0], 1, "the exit code after a kill")
    equal(run_tasks([good, pool.Task("stuck", lambda _: isolation.run(signal.pause, [], 1))])[0], 1, "the exit code after a hang")
    check(run_tasks([pool.Task("later", lambda _: 0, after=(bad,)), bad])[1].endswith("0 passed, 2 failed\n"),
          "a test ran without its build")
    expect_failure(lambda t: time.sleep(600), "time limit", seconds=1)
    equal(meson.judge_tap(0, "1..2\nok - a\nok - b\n"), ("PASS", 2), "good TAP")
    for code, tap in ((0, ""), (0, "1..0\n"), (0, "1..2\nok\n"), (0, "1..1\nnot ok\n"), (0, "1..1\nok - a # SKIP\n"), (1, "1..1\nok\n")):
        equal(meson.judge_tap(code, tap)[0], "FAIL", "TAP %r with exit code %d" % (tap, code))


@test(sizes="ci full", build="plain")
def test_harness_tripwires(t):
    leak = os.path.join(t.dir, "leak")
    subprocess.run(["gcc", "-w", "-fsanitize=address", "-xc", "-o", leak, "-"], text=True, check=True,
                   input="#include <stdlib.h>\nint main(void) { for (int i = 0; i < 9; i++) malloc(9); }")
    os.environ["MUSTER_LEAK_DIR"] = t.dir  # Keeps it visible.

    def careless(t):
        c = t.cluster(controllers=1, nodes=1)
        c.run("srun", "sh", "-c", "rm /tmp/bystander-{0}; echo >bystander-{0}".format(USER), user=USER).ok()
        os.rmdir("/dev/shm/bystander-root.empty")
        c.run("sinfo", env={"PATH": os.environ["PATH"]})
        c.run("sh", "-c", "kill -SEGV $$")
        c.run(leak)
        agent = local.signal_daemon(c.c, "n1", signal.SIGBUS)
        wait_until("a new agent", 30, lambda: local.child_of(c.c, "n1") not in (0, agent))

    expect_failure(careless, "/tmp/bystander-%s was removed" % USER, "home/bystander-%s was changed" % USER,
                   "/dev/shm/bystander-root.empty was removed", "not the cluster's: sinfo", "crashed, exit code -11",
                   "LeakSanitizer", "n1 ended with -7")


@test(sizes="ci full", build="plain")
def test_harness_replay(t):
    def swap_archive(t, name, stopped):
        """Puts a valid archive of another cluster in the place of NAME's."""
        c, other = t.cluster(nodes=1), t.cluster("other", controllers=1, nodes=1)
        for _ in range(30):  # It must be the longer one.
            other.sbatch("-H", "--wrap", "true")
        other.down()
        shutil.copytree(os.path.join(other.dir, "state/c1"), os.path.join(c.dir, "copy"))
        for controller in stopped:
            c.stop(controller)
        if c.up_controllers():  # An election writes into the directory, and a controller exits if that fails.
            c.leader(60)
            c.check_equal()
        os.rename(os.path.join(c.dir, "state", name), os.path.join(c.dir, "moved"))
        os.rename(os.path.join(c.dir, "copy"), os.path.join(c.dir, "state", name))

    expect_failure(lambda t: swap_archive(t, "c2", ["c1"]), "digest of the replay of c2's archive")
    expect_failure(lambda t: swap_archive(t, "c3", ["c1", "c2", "c3"]), "the archives differ")


@test(sizes="ci full", build="plain")
def test_harness_load(t):
    def duplicate(t):
        c = t.cluster(controllers=1, nodes=1)
        load = Load(c, 0)
        load.submit(t.draw)
        c.sbatch("-J", "k1", "--wrap", "true")
        load.verify()

    expect_failure(duplicate, "job k1 exists twice")


@test(sizes="ci full", build="plain")
def test_harness_beside_slurm(t):
    """Tests pass on a host with Slurm's commands, configuration and variables. The mounts are this test's own."""
    for directory in ("/usr/bin", "/etc"):
        layer = pathlib.Path(t.dir, os.path.basename(directory))
        layer.mkdir()
        if directory == "/etc":
            (layer / "slurm").mkdir()
            (layer / "slurm/slurm.conf").write_text("NoSuchKey=1\n")
        else:
            for command in local.COMMANDS:
                (layer / command).symlink_to("false")
        isolation.mount("overlay", directory, "overlay", options="lowerdir=%s:%s" % (layer, directory))
    site = {"SLURM_CONF": "/etc/slurm/slurm.conf", "SLURM_JOB_ID": "999", "SBATCH_PARTITION": "site", "SQUEUE_STATES": "RUNNING"}
    ran = subprocess.run([sys.executable, os.path.join(TOP, "tests/cluster/run"), "--only", "cluster/habits"], text=True,
                         env=dict(os.environ, MUSTER_BUILD_SAN=os.environ["MUSTER_BUILD"], **site), capture_output=True)
    check(ran.returncode == 0, "beside Slurm:\n%s%s", ran.stdout, ran.stderr)
    equal(run_test(lambda t: equal(os.listdir("/etc/slurm"), [], "/etc/slurm"))[0], 0, "the exit code of a look for slurm.conf")
