"""Until it adopts a release, a cluster can go back to the release that it came from, with all its data."""
import shutil

import release_build
import release_data
import storage
from harness import Skip, equal, local, test, wait_until
from release_data import check_answers, check_results, gate, open_gate, submit
from test_release import check_commands, upgrade
from test_upgrade import adopt, level_of


def install(c, build, names):
    for name in names:
        upgrade(c, name, build)
    c.wait_registered()
    local.link_programs(build, c.dir)


def start_job(c, name):
    """Its second step starts after open_gate()."""
    job = submit(c, name, "srun sh -c '%s' && srun echo done >%s/%s.out" % (gate(c, name), c.home, name), "-N2")
    wait_until("both tasks of " + name, 60, lambda: len(c.read(name + ".started", 60)) == 2)
    return job


def finish_job(c, name, job):
    open_gate(c, name)
    check_results(c, {job: "COMPLETED|0:0"})
    equal((c.read(name + ".out"), len(c.read(name + ".started"))), ("done\n" * 2, 2), "output and starts of " + name)


def check_not_adopted(c, level):
    wait_until("the note in the list", 30, lambda: c.run("muster", "controller", "list").out.count("not adopted)") == len(c.controllers()))
    if level < 4:
        c.run("muster", "key", "rotate").refused("muster adopt")
    equal({level_of(c, name) for name in c.controllers()}, {level}, "the feature version")


def check_rollback(t, version, controllers):
    if not release_build.available():
        raise Skip("the released commit is not in the git history")
    settings = {**release_data.SETTINGS, "PrologTimeout": "600", "FastSchedule": "1"}  # Releases up to 0.5.0 did not store these.
    c = t.cluster(controllers=controllers, cpus=8, gpus=0, settings=settings, start=False)
    new, old = c.c["build"], release_build.build(version)
    c.c["build"] = old
    for controller in c.c["controllers"].values():
        controller["env"] = {"MUSTER_SNAPSHOT_ENTRIES": "64"}
    local.up(c.c)
    daemons, level = c.controllers() + list(c.c["nodes"]), level_of(c, "c1")

    install(c, new, daemons)
    c.run("scontrol", "reconfigure").ok()
    finished = release_data.make_history(c)
    pending = release_data.submit_pending(c)
    requeued = submit(c, "requeued", gate(c, "requeued"))
    c.read("requeued.started", 60)
    c.run("scontrol", "requeuehold", requeued).ok()
    wait_until("the requeue", 60, lambda: c.run("squeue", "-h", "-j", requeued, "-o", "%t").out.strip() in ("PD", "RH"))
    c.run("scancel", requeued).ok()
    job = start_job(c, "back")
    for name in daemons:
        c.kill(name)
    for name in daemons:
        c.start(name)
    c.leader(60)
    c.wait_registered()
    check_commands(c, None)
    if controllers > 1:  # What a controller rebuilds from its peers must suit the release too.
        for name, part in (("c2", "view"), ("c3", "raft/raft")):
            c.stop(name)
            shutil.rmtree("%s/state/%s/%s" % (c.dir, name, part))
            before = storage.logged(c, name).count("has rebuilt its")
            c.start(name)
            storage.wait_logged(c, name, "has rebuilt its", before)
            c.check_equal(90)
    check_not_adopted(c, level)
    answers = release_data.record_answers(c, finished + [requeued])
    backup = release_data.write_exports(c)

    install(c, old, reversed(daemons))
    check_answers(c, answers, "after going back")
    equal(release_data.replay(c, "backup"), backup, "the release's replay of a backup made before the adoption")
    finish_job(c, "back", job)
    release_data.release_pending(c)
    check_results(c, pending)
    check_commands(c, None)
    c.check_history()

    job = start_job(c, "forward")
    install(c, new, daemons)
    check_not_adopted(c, level)
    adopt(c)
    finish_job(c, "forward", job)


@test(sizes="ci full", build="plain", seconds=900, prolog=False)
def test_rollback(t):
    check_rollback(t, release_build.PREVIOUS, 3)


@test(sizes="ci full", build="plain", seconds=900, prolog=False)
def test_rollback_0_5(t):
    check_rollback(t, "0.5.0", 3)


@test(sizes="ci full", build="plain", seconds=900, prolog=False)
def test_rollback_0_4(t):
    check_rollback(t, "0.4.0", 3)


@test(sizes="ci full", build="plain", seconds=900, prolog=False)
def test_rollback_0_3(t):
    check_rollback(t, "0.3.0", 3)


@test(sizes="ci full", build="plain", seconds=900, prolog=False)
def test_rollback_one_controller(t):
    check_rollback(t, "0.2.0", 1)


@test(sizes="ci full", build="plain", seconds=900, prolog=False)
def test_rollback_0_2(t):
    check_rollback(t, "0.2.0", 3)
