"""The leader raises the feature version by itself. What holds it back, and what happens if the leader dies meanwhile."""
import json
import os
import signal
import subprocess

import inject
import release_data
import storage
import stored_clusters
from harness import TOP, USER, check, equal, local, test, wait_until
from load import Load
from test_clusters import Follower
from test_join import Site
from test_upgrade import level_of, own_level, wait_upgraded
from upgrades import previous_build, start_previous, upgrade

HOLD = "SlurmctldParameters=hold_feature_version\n"
RISES = "The feature version rises"


def start_history_server(t, c, build):
    conf = c.script("\n".join(["ClusterName=reader", "SlurmctldHost=localhost", "MusterKeyDir=%s/keys" % c.dir,
                               "MusterFollower=%s/history.sock" % t.dir, "MusterFollow=%s/muster.conf" % c.dir,
                               "MusterFollowerDir=%s/history" % t.dir, ""]), "reader.conf")
    server = Follower(t, conf, c, local.find_program(build, "musterd"))
    wait_until("the history server", 60, lambda: c.run("sacct", "-n", "-M", c.c["name"], env={"SLURM_CONF": conf}).code == 0)
    return server


def wait_held_back(c, *words):
    """A controller may need a moment to notice the last change."""
    def is_named():
        plan = c.run("muster", "adopt", "--plan")
        return plan.code == 1 and all(word in plan.err for word in words)
    wait_until("the obstacle " + words[0], 60, is_named)
    equal(level_of(c, c.leader()), own_level() - 1, "the feature version")


def restart(c, name, build):
    c.stop(name)
    local.describe(c.c, name)["build"] = build
    c.start(name)
    c.leader(60)


@test(sizes="ci full", build="plain", seconds=900, prolog=False)
def test_feature_version_obstacles(t):
    c, new = start_previous(t, controllers=3, gpus=0)
    old, conf = c.c["build"], c.read("../muster.conf")
    local.link_programs(new, c.dir)

    wait_held_back(c, "leading controller runs an earlier release")
    upgrade(c, "c1", new)
    wait_held_back(c, "controller c2 runs an earlier release", "controller c3 runs")
    wait_until("doctor's warning", 60, lambda: "is unfinished" in c.run("muster", "doctor").out)
    upgrade(c, "c2", new)
    c.stop("c3")
    wait_held_back(c, "controller c3 is down", "muster controller remove c3")

    # Only the file that c3 reads at its start has the hold.
    local.write(c.dir + "/muster.conf", conf + HOLD)
    local.describe(c.c, "c3")["build"] = new
    c.start("c3")
    wait_held_back(c, "controller c3 holds", "hold_feature_version")
    c.run("muster", "adopt").refused("controller c3 holds")
    c.run("muster", "adopt", user=USER).refused("only root and SlurmUser")
    status = json.loads(c.run("muster", "adopt", "--json").out)["adoptions"][0]
    equal((status["held"], status["feature_version"], len(status["obstacle"])), (True, own_level() - 1, 1), "the status in JSON")

    server = start_history_server(t, c, old)
    local.write(c.dir + "/muster.conf", conf)
    c.run("scontrol", "reconfigure").ok()
    wait_until("the end of the hold", 60, lambda: "holds" not in c.run("muster", "adopt", "--plan").err)
    wait_held_back(c, "a history server of an earlier release")
    with open(c.home + "/adopt.err", "w") as err:
        waiting = subprocess.Popen([c.dir + "/bin/muster", "adopt"], env=local.environment(c.c),
                                   stdout=subprocess.PIPE, stderr=err, text=True)
    c.wait_text("adopt.err", "Waiting: a history server")
    server.stop()
    check("has feature version %d" % own_level() in waiting.communicate(timeout=120)[0], "muster adopt did not wait for the rise")
    equal((waiting.returncode, level_of(c, c.leader())), (0, own_level()), "the exit code of muster adopt, and the version after it")

    for build in (old, new):
        local.link_programs(build, c.dir)
        c.run("muster", "adopt", "--apply").ok()
    wait_until("the end of doctor's warning", 30, lambda: "is unfinished" not in c.run("muster", "doctor").out)
    equal(c.run("srun", "echo", "ran", user=USER).ok().out, "ran\n", "a job on the released agent")
    check(os.path.samefile("/proc/%d/exe" % local.child_of(c.c, "n1"), local.find_program(old, "muster-agent")), "n1 is not old")


def check_leader_dies(t, is_stalled):
    """A released history server keeps the version back until the test is ready."""
    old = previous_build()
    c = t.cluster(nodes=1, gpus=0, start=False)
    new, c.c["build"] = c.c["build"], old
    disks = inject.state_disks(c) if is_stalled else {}
    local.up(c.c)
    server = start_history_server(t, c, old)
    running = release_data.submit(c, "running", release_data.gate(c, "running") + "; exit 9")
    c.read("running.started", 60)
    local.link_programs(new, c.dir)
    for name in c.controllers():
        restart(c, name, new)
        c.check_equal()
    wait_until("the reports of all voters", 60,
               lambda: c.run("muster", "log", "dump").out.count("replica_level") >= 2 * len(c.controllers()))
    wait_held_back(c, "a history server of an earlier release")

    load, leader = Load(c, 2), c.leader()
    try:
        wait_until("a submission", 60, lambda: load.printed)
        server.stop()
        with inject.together(disk.stalled() for name, disk in disks.items() if name != leader):
            wait_until("the leader's proposal", 60, lambda: RISES in storage.logged(c, leader), 0.002)
            if is_stalled:
                equal(level_of(c, leader), own_level() - 1, "the feature version while no follower can write")
            c.kill(leader)
        wait_upgraded(c)
        c.start(leader)
    finally:
        load.stop()
    release_data.open_gate(c, "running")
    release_data.check_results(c, {running: "FAILED|9:0"})
    equal(len(c.read("running.started")), 1, "the starts of the running job")
    load.verify()
    c.check_equal()
    wait_upgraded(c)


@test(sizes="ci full", build="plain", seconds=900, prolog=False)
def test_feature_version_leader_dies(t):
    check_leader_dies(t, False)


@test(sizes="ci full", build="plain", seconds=900, prolog=False)
def test_feature_version_leader_dies_before_commit(t):
    check_leader_dies(t, True)


@test(sizes="ci full", seconds=240, prolog=False)
def test_feature_version_hold_on_old_data(t):
    """The hold keeps data of an older release at the previous one's version, where the previous release can still run it."""
    fixture = os.path.join(TOP, "tests/logs/release-0.5.0/data.tar.xz")
    c = t.cluster(name="fixture", controllers=1, nodes=1, gpus=0, settings=release_data.SETTINGS, start=False)
    local.prepare(c.c)
    subprocess.run(["tar", "-xf", fixture, "-C", c.dir], check=True)
    conf = c.read("../muster.conf")
    local.write(c.dir + "/muster.conf", conf + HOLD)
    c.start("c1")
    c.leader(60)
    wait_held_back(c, "controller c1 holds")
    jobs = c.run("squeue", "-h", "-o", "%i %j %T").ok().out
    check("held PENDING" in jobs, "the stored jobs are missing: %r", jobs)
    new = c.c["build"]
    restart(c, "c1", previous_build())
    equal(c.run("squeue", "-h", "-o", "%i %j %T").ok().out, jobs, "the jobs under the previous release")
    local.write(c.dir + "/muster.conf", conf)
    restart(c, "c1", new)
    wait_upgraded(c)


@test(sizes="ci full", build="plain", seconds=600, prolog=False)
def test_feature_version_of_unadopted_cluster(t):
    """Three controllers of the previous release serve older data, and are upgraded in turn."""
    old = previous_build()
    c = Site(t, ["SlurmctldHost=c1"], name=stored_clusters.NAME)
    local.link_programs(old, c.dir)
    subprocess.run(["tar", "-xf", stored_clusters.special_case("user-names"), "-C", c.path("c1", ""),
                    "--transform", "s,^state/c1,var/state,;s,^keys,etc/keys,", "state/c1", "keys"], check=True)
    c.start("c1")
    token = wait_until("a token", 60, lambda: c.run("muster", "controller", "token", host="c1").out.strip())
    c.join("c2", token).ok()
    c.join("c3", c.token()).ok()
    c.wait_all_up()
    equal(level_of(c, "c1"), 6, "the feature version before the upgrade")
    jobs = [c.run("sbatch", "--parsable", "-H", "--wrap", "true", host="c1").ok().out.strip()]

    local.link_programs(c.c["build"], c.dir)
    for host in ("c2", "c3", "c1"):
        c.kill(host, signal.SIGTERM)
        c.start(host)
        wait_until(host + " after its upgrade", 60, lambda: c.run("scontrol", "ping", host=host).code == 0)
        jobs.append(c.run("sbatch", "--parsable", "-H", "--wrap", "true", host=host).ok().out.strip())
    wait_until("the new feature version", 60, lambda: {level_of(c, host) for host in ("c1", "c2", "c3")} == {own_level()})
    equal(c.run("squeue", "-h", "-S", "i", "-o", "%i", host="c3").ok().out.split(), jobs, "the jobs")
