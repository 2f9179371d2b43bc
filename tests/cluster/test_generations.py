"""Nodes and clients follow a log that continues from an earlier position."""
import os
import shutil

from harness import check, equal, test, wait_until
from marked_jobs import Job


def state(c, name="c1"):
    return os.path.join(c.dir, "state", name)


def backup(c, name):
    path = os.path.join(c.dir, name)
    c.run("muster", "backup", path).ok()
    return path


def restore(c, path):
    c.kill("c1")
    shutil.rmtree(state(c))
    c.run("muster", "restore", path, state(c), "--name", "c1").ok()
    c.start("c1")


def put_back(c, copy, name="c1"):
    shutil.rmtree(state(c, name))
    shutil.copytree(copy, state(c, name))


def lengthen_log(c, entries=200):
    c.run("scontrol", stdin="".join("update nodename=n1 comment=%d\n" % n for n in range(entries))).ok()


def logged(c, name, text):
    with open(os.path.join(c.dir, "log", name + ".log"), errors="replace") as file:
        return text in file.read()


@test()
def test_restore(t):
    c = t.cluster(controllers=1, nodes=1, cpus=8)
    survivor, ended, requeued = Job(c, "survivor"), Job(c, "ended", "--no-requeue"), Job(c, "requeued")
    pending = Job(c, "pending", "-H", wait=False)
    saved = backup(c, "backup")
    ended.completes_once()
    requeued.completes_once()
    lengthen_log(c)
    c.run("scontrol", "release", pending.id).ok()
    pending.wait_started()
    later, unreported = Job(c, "later"), Job(c, "unreported")
    c.kill("n1")
    unreported.let_finish()
    restore(c, saved)
    # The node comes back with one running and one finished job whose IDs now belong to others.
    heirs = [Job(c, "heir%d" % n, "--no-requeue", wait=False) for n in range(2)]
    equal([job.id for job in heirs], [later.id, unreported.id], "job IDs after the restore")
    c.start("n1")
    heirs[0].wait_started()
    check(not later.first_run_is_alive() and not pending.first_run_is_alive(), "a job that the backup lacks still runs")
    for job in heirs + [survivor]:
        job.completes_once()
    ended.expect(["NODE_FAIL"], [0])
    requeued.expect(["NODE_FAIL", "COMPLETED"], [0, 1])
    c.run("scontrol", "release", pending.id).ok()
    pending.expect(["COMPLETED"], [0, 0])


@test(prolog=False)
def test_repeated_restores(t):
    """The same backup twice, an older one and the newer one again, at feature version 3. Signals still arrive."""
    c = t.cluster(controllers=1, nodes=1, cpus=4, settings={"SlurmctldParameters": "hold_feature_version=3"})
    job = c.sbatch("--mem=16", "--wrap", "trap 'echo >> signals' USR1; : > signals; while :; do sleep 0.1; done")
    c.read("signals", 30)
    older = backup(c, "older")
    lengthen_log(c)
    newer = backup(c, "newer")
    for count, saved in enumerate((newer, newer, older, newer), 1):
        lost = Job(c, "lost%d" % count)
        restore(c, saved)
        Job(c, "new%d" % count).completes_once()
        check(not lost.first_run_is_alive(), "a job that the backup lacks still runs")
        c.run("scancel", "-b", "-s", "USR1", job).ok()
        wait_until("signal %d" % count, 30, lambda: len(c.read("signals")) == count)
    c.run("scancel", job).ok()
    c.wait_ended(job)


@test(prolog=False)
def test_recover_behind(t):
    """The survivor was behind. Later the old majority comes back, and has no say on the node."""
    c = t.cluster(nodes=1, cpus=4)
    survivor = Job(c, "survivor")
    c.check_equal()
    c.stop("c1")
    lengthen_log(c)
    lost = Job(c, "lost")
    c.kill("c2")
    c.kill("c3")
    c.run("muster", "controller", "recover", state(c), "--i-have-lost-the-others").ok()
    c.start("c1")
    new = Job(c, "new")
    check(not lost.first_run_is_alive(), "a job that the survivor lacks still runs")
    c.stop("c1")
    c.start("c2")
    c.start("c3")
    c.leader()
    c.run("scancel", survivor.id, lost.id).ok()
    wait_until("doctor's finding", 60, lambda: "predates a restore or recovery" in c.run("muster", "doctor").out, 1)
    c.kill("c2")
    c.kill("c3")
    c.start("c1")
    new.completes_once()
    survivor.completes_once()


def revert_directories(t, controllers, outgrow):
    c = t.cluster(controllers=controllers, nodes=1, cpus=4)
    survivor, ended = Job(c, "survivor"), Job(c, "ended", "--no-requeue")

    def while_stopped(action):
        for name in c.controllers():
            c.stop(name)
        for name in c.controllers():
            action(name, os.path.join(c.dir, "copy-" + name))
            c.start(name)
        c.leader()

    while_stopped(lambda name, copy: shutil.copytree(state(c, name), copy))
    ended.completes_once()
    lengthen_log(c)
    lost = Job(c, "lost")
    c.kill("n1")
    while_stopped(lambda name, copy: put_back(c, copy, name))
    new = Job(c, "new", wait=False)
    lengthen_log(c, outgrow)
    c.start("n1")
    new.completes_once()
    check(not lost.first_run_is_alive(), "a job that the copy lacks still runs")
    ended.expect(["NODE_FAIL"], [0])
    survivor.completes_once()
    return c


@test(prolog=False)
def test_old_copy_of_one_controller(t):
    """It is noticed although the log is longer than before when the node returns."""
    check(logged(revert_directories(t, 1, 400), "c1", "it is an older copy"), "the controller does not report it")


@test(sizes="full", prolog=False)
def test_old_copies_of_three_controllers(t):
    revert_directories(t, 3, 0)


@test(prolog=False)
def test_jobs_outlive_an_empty_controller(t):
    """A controller that starts on an empty disk before the restore costs no job."""
    c = t.cluster(controllers=1, nodes=1)
    job = Job(c, "job")
    saved = backup(c, "backup")
    c.kill("c1")
    shutil.rmtree(state(c))
    c.start("c1")
    wait_until("the agent's refusal", 60, lambda: logged(c, "n1", "has started a new cluster"))
    restore(c, saved)
    job.completes_once()
