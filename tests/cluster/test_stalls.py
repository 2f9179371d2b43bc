"""Controllers that stall, pause or lose a link for longer than SlurmdTimeout, and nodes that fall silent together."""
import concurrent.futures
import contextlib
import pathlib
import shutil
import time

import inject
import storage
import wire
from harness import USER, check, equal, local, test, wait_until
from hung_mount import HungMount
from survivors import TIMEOUT_SEC, Survivors, expect_fault, expect_health, plan, run_on_every_node


@contextlib.contextmanager
def outlasting_the_timeout():
    end = time.monotonic() + 2 * TIMEOUT_SEC
    yield
    time.sleep(max(0, end - time.monotonic()))


def others(c, name):
    return [other for other in c.controllers() if other != name]


@test(sizes="ci full", build="plain", prolog=False, seconds=180)
def test_follower_without_its_leader(t):
    c = plan(t, netns=True, nodes=3)
    local.up(c.c)
    running = Survivors(c)
    leader = c.leader()
    follower = others(c, leader)[0]
    with inject.cut_link(c, follower, leader), outlasting_the_timeout():
        run_on_every_node(c)
        if c.leader() == leader:
            expect_fault(c, follower, "no leader")
    with inject.cut_link(c, "c1", "c2", "c3"):
        expect_fault(c, "c1", "no quorum")
        job = run_on_every_node(c)
        for _ in range(8):  # A query starts at a random controller.
            check(job in c.states(job), "sacct was answered by the controller that is cut off")
    expect_health(c)
    running.finish()


def pause_controllers(t, controllers, nodes, settings=None):
    c = plan(t, settings, controllers=controllers, nodes=nodes)
    local.up(c.c)
    running = Survivors(c)
    with inject.paused(c, *c.controllers()), outlasting_the_timeout():
        pass
    run_on_every_node(c)
    expect_health(c)
    running.finish()
    return c


@test(prolog=False)
def test_paused_controller(t):
    """With one node, which no hold protects. Afterwards its own silence still counts."""
    c = pause_controllers(t, 1, 1)
    c.kill("n1")
    wait_until("n1 to be down", 60, lambda: "down" in c.run("sinfo", "-h", "-o", "%T").out, 0.5)
    expect_fault(c, "c1", "no node can run jobs")


@test(sizes="full", prolog=False)
def test_paused_controllers(t):
    pause_controllers(t, 3, 3, {"MusterOutageHold": "0"})


@test(sizes="full", prolog=False)
def test_paused_follower(t):
    c = plan(t, nodes=3)
    local.up(c.c)
    running = Survivors(c)
    with inject.paused(c, others(c, c.leader())[0]), outlasting_the_timeout():
        run_on_every_node(c)
    expect_health(c)
    running.finish()


@test(sizes="ci full", build="plain", prolog=False, seconds=240)
def test_stalled_disk(t):
    c = plan(t, nodes=3)
    disks = inject.state_disks(c)
    local.up(c.c)
    running = Survivors(c)
    for choose in (c.leader, lambda: others(c, c.leader())[0]):
        name = choose()
        with disks[name].stalled(), outlasting_the_timeout():
            run_on_every_node(c)
            expect_fault(c, name, "stalled")
        expect_health(c)
    running.finish()


@test(sizes="ci full", build="plain", prolog=False, seconds=180)
def test_stalled_leader_waits_for_a_majority(t):
    """The follower that returns is behind, so the first transfer can fail."""
    c = plan(t, nodes=1)
    disks = inject.state_disks(c)
    local.up(c.c)
    running = Survivors(c)
    leader = c.leader()
    absent = others(c, leader)[0]
    c.kill(absent)
    with disks[leader].stalled():
        expect_fault(c, leader, "stalled")
        c.start(absent)
        run_on_every_node(c)
    expect_health(c)
    running.finish()


@test(sizes="full", build="plain", prolog=False)
def test_all_disks_stalled(t):
    c = plan(t, nodes=1)
    disks = inject.state_disks(c)
    local.up(c.c)
    running = Survivors(c)
    leader = c.leader()
    with disks["c1"].stalled(), disks["c2"].stalled(), disks["c3"].stalled(), outlasting_the_timeout():
        expect_fault(c, leader, "stalled")
    run_on_every_node(c)
    expect_health(c)
    running.finish()


def node_states(c):
    return c.run("sinfo", "-h", "-N", "-o", "%T").ok().out.split()


@test(sizes="ci full", prolog=False, seconds=180)
def test_most_nodes_silent(t):
    c = plan(t, controllers=1, nodes=3)
    local.up(c.c)
    running = Survivors(c)
    with inject.paused(c, "n1", "n2", "n3"), outlasting_the_timeout():
        expect_fault(c, "c1", "3 of 3 nodes are not responding")
        waiting = c.sbatch("--mem=16", "-o", "late", "--wrap", "echo ran")
        wait_until("its reason", 20, lambda: c.run("squeue", "-h", "-j", waiting, "-o", "%r").out != "None\n")
        equal(c.states(waiting)[waiting][0], "PENDING", "a job while the nodes are silent")
    c.wait_ended(waiting)
    equal(c.read("late"), "ran\n", "its output")
    expect_health(c)
    running.finish()

    c.run("muster", "controller", "confirm", "outage").refused("no outage")
    c.run("muster", "controller", "confirm", "weather").refused("weather", "outage, clock or removals")
    c.kill("n1")
    c.kill("n2")
    expect_fault(c, "c1", "2 of 3 nodes")
    with inject.paused(c, "n3"):  # The hold does not hide a node that falls silent later.
        expect_fault(c, "c1", "3 of 3 nodes")
    expect_fault(c, "c1", "2 of 3 nodes")  # n3 must have been heard before the hold ends.
    c.run("muster", "controller", "confirm", "outage", user=USER).refused("denied")
    c.run("muster", "controller", "confirm", "outage").ok()
    wait_until("two nodes down", 60, lambda: node_states(c) == ["down*", "down*", "idle"], 0.5)


@test(sizes="full", prolog=False)
def test_maintenance_is_no_outage(t):
    c = plan(t, controllers=1, nodes=3)
    local.up(c.c)
    c.run("scontrol", "update", "nodename=n[2-3]", "state=drain", "reason=maintenance").ok()
    c.stop("n2")
    c.stop("n3")
    wait_until("n3 to be down", 60, lambda: "State=DOWN" in c.run("scontrol", "show", "node", "n3").out, 0.5)
    check("nodes_silent" not in c.read("../log/c1.log"), "an outage was reported")


@test(sizes="full", prolog=False)
def test_outage_hold_is_bounded(t):
    c = plan(t, {"MusterOutageHold": "10"}, controllers=1)
    local.up(c.c)
    c.kill("n1")
    c.kill("n2")
    expect_fault(c, "c1", "2 of 2 nodes")
    wait_until("both nodes down", 60, lambda: node_states(c) == ["down*", "down*"], 0.5)


@test(sizes="ci full", build="plain", prolog=False)
def test_transfer_with_a_controller_down(t):
    c = plan(t, {"SlurmdTimeout": "300", "MessageTimeout": "3"}, nodes=1)
    disks = inject.state_disks(c)
    local.up(c.c)
    first = c.leader()
    second, stopped = others(c, first)
    c.kill(stopped)
    wait_until("the transfer", 30, lambda: c.run("muster", "controller", "transfer", second, timeout=20).code == 0)
    equal(c.leader(), second, "the leader")
    before = wire.digest(c.socket(second))[0]
    c.run("muster", "controller", "transfer", stopped, timeout=20).refused(stopped, "not responding")
    check(wire.digest(c.socket(second))[0] < before + 10, "the refused transfer filled the log")
    with disks[second].full(100):
        wait_until("the leader with a full disk to leave", 30, lambda: c.leader() == first)
        run_on_every_node(c)


@test(sizes="ci full", build="plain", prolog=False)
def test_hung_prolog_is_reported(t):
    server = HungMount(t.dir + "/site")
    t.after.append(server.close)
    shutil.copy("/bin/true", server.backing + "/prolog")
    c = plan(t, {"Prolog": t.dir + "/site/prolog"})
    local.up(c.c)
    server.hang()
    job = c.sbatch("-N2", "-o", "out", "--wrap", "echo ran")
    expect_fault(c, c.leader(), "site/prolog has waited for its file server")
    server.resume()
    c.wait_ended(job)
    equal(c.read("out"), "ran\n", "the output")
    expect_health(c)


@test(sizes="ci full", build="plain", prolog=False)
def test_srun_ends_with_its_lost_node(t):
    c = plan(t, {"KillWait": "1"}, controllers=1)
    local.up(c.c)
    script = "[ $SLURMD_NODENAME = n1 ] || { sleep 1; kill -STOP %d; }; sleep 300" % local.child_of(c.c, "n2")
    c.run("srun", "-N2", "--mem=16", "sh", "-c", script).refused("n2")
    c.kill("n2")
    c.start("n2")
    equal(c.wait_ended(1)[1][0], "NODE_FAIL", "the job's state")


@test(sizes="full", prolog=False)
def test_all_files_deleted_under_the_leader(t):
    c = plan(t, nodes=1)
    local.up(c.c)
    running = Survivors(c)
    leader = c.leader()
    for part in ("raft", "view"):
        storage.remove_directory(storage.state(c, leader) / part)
    wait_until("the repair", 120, lambda: "has rebuilt" in c.read("../log/%s.log" % leader), 1)
    run_on_every_node(c)
    expect_health(c)
    running.finish()


def only_controller(c, name):
    """Variables for a command that knows no other controller than NAME."""
    lines = pathlib.Path(c.dir, "muster.conf").read_text().splitlines(keepends=True)
    kept = [line for line in lines if not line.startswith("SlurmctldHost=") or line.startswith("SlurmctldHost=%s(" % name)]
    return {"SLURM_CONF": c.script("".join(kept), name + ".conf")}


@test(sizes="ci full", build="plain", prolog=False, seconds=240)
def test_requests_outlast_a_stall(t):
    """A command fails only after MessageTimeout, although a controller keeps its request for at most 12 seconds."""
    c = t.cluster(nodes=1, settings={"MessageTimeout": "100"}, start=False)
    disks = inject.state_disks(c)
    local.up(c.c)
    c.sbatch("--hold", "--wrap", "true")
    with concurrent.futures.ThreadPoolExecutor() as pool:
        with inject.together([disks[name].stalled() for name in others(c, c.leader())]):
            answers = [pool.submit(c.sbatch, "--hold", "--wrap", "true", env=only_controller(c, name), timeout=120)
                       for name in c.controllers()]
            time.sleep(15)
            equal([answer.result() for answer in answers if answer.done()], [], "the jobs accepted during the stall")
        equal(sorted(answer.result() for answer in answers), [2, 3, 4], "the accepted jobs")
    equal(sorted(c.run("squeue", "-h", "-o", "%i").ok().out.split()), ["1", "2", "3", "4"], "the queue")
