"""With hold_feature_version, a cluster can go back to the previous release with all its data and its running jobs."""
import concurrent.futures
import shutil

import release_data
import storage
from harness import USER, equal, local, test, wait_until
from release_data import check_answers, check_results, gate, open_gate, submit
from test_upgrade import level_of, wait_upgraded
from upgrade_load import Service, check_commands
from upgrades import previous_build, upgrade

HOLD = "hold_feature_version"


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


def check_held(c, level):
    c.run("muster", "adopt").refused(HOLD)
    wait_until("the note in the list", 30,
               lambda: c.run("muster", "controller", "list").out.count("(feature version held)") == len(c.controllers()))
    equal({level_of(c, name) for name in c.controllers()}, {level}, "the feature version")


def check_rollback(t, controllers):
    old = previous_build()
    c = t.cluster(controllers=controllers, cpus=8, gpus=0, settings={**release_data.SETTINGS, "SlurmctldParameters": HOLD}, start=False)
    new, c.c["build"] = c.c["build"], old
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
    check_commands(c)
    if controllers > 1:  # What a controller rebuilds from its peers must suit the release too.
        for name, part in (("c2", "view"), ("c3", "raft/raft")):
            c.stop(name)
            shutil.rmtree("%s/state/%s/%s" % (c.dir, name, part))
            before = storage.logged(c, name).count("has rebuilt its")
            c.start(name)
            storage.wait_logged(c, name, "has rebuilt its", before)
            c.check_equal(90)
    service = Service(t, c)
    interactive = concurrent.futures.ThreadPoolExecutor().submit(
        c.run, "srun", "--mem=200", "sh", "-c", gate(c, "srun") + "; echo survived; exit 8", user=USER, timeout=600)
    c.read("srun.started", 60)
    check_held(c, level)
    answers = release_data.record_answers(c, finished + [requeued])
    backup = release_data.write_exports(c)

    install(c, old, reversed(daemons))
    check_answers(c, answers, "after going back")
    equal(release_data.replay(c, "backup"), backup, "the release's replay of a backup made under the hold")
    finish_job(c, "back", job)
    open_gate(c, "srun")
    equal((interactive.result().code, interactive.result().out), (8, "survived\n"), "an srun that was attached while going back")
    service.finish()
    release_data.release_pending(c)
    check_results(c, pending)
    check_commands(c)
    c.check_history()

    job = start_job(c, "forward")
    install(c, new, daemons)
    check_held(c, level)
    local.write(c.dir + "/muster.conf", c.read("../muster.conf").replace("SlurmctldParameters=" + HOLD, ""))
    c.run("scontrol", "reconfigure").ok()
    wait_upgraded(c)
    finish_job(c, "forward", job)


@test(sizes="ci full", build="plain", seconds=900, prolog=False)
def test_rollback(t):
    check_rollback(t, 3)


@test(sizes="full", build="plain", seconds=900, prolog=False)
def test_rollback_one_controller(t):
    check_rollback(t, 1)
