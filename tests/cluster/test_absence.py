"""An empty state directory, a cloned node and a wrong file that is taken back lose nothing and run nothing twice."""
import contextlib
import os
import re
import shutil
import signal
import subprocess

from clones import start_clone
from harness import TOP, USER, Skip, check, equal, local, test, wait_until
from marked_jobs import Job

QUICK = {"MusterHeartbeat": "1"}


def state(c, name):
    return os.path.join(c.dir, "state", name)


def logged(c, name, text):
    for ending in (".log", ".err"):
        with contextlib.suppress(FileNotFoundError), open(os.path.join(c.dir, "log", name + ending), errors="replace") as file:
            if text in file.read():
                return True
    return False


def doctor(c, *words):
    return c.run("muster", "doctor", *words).out


def node_line(c, node):
    return c.run("sinfo", "-hN", "-p", "debug", "-n", node, "-o", "%t|%E").ok().out.strip()


def unmount_state(c):
    """Stops all controllers, and leaves each with an empty StateSaveLocation."""
    for name in c.controllers():
        c.kill(name)
    for name in c.controllers():
        os.rename(state(c, name), state(c, name) + ".disk")
        os.mkdir(state(c, name), 0o700)


def mount_state(c):
    for name in c.controllers():
        c.kill(name)
    for name in c.controllers():
        shutil.rmtree(state(c, name))
        os.rename(state(c, name) + ".disk", state(c, name))
    for name in c.controllers():
        local.launch(c.c, name)
    c.leader(60)


def start_refused(c, text):
    for name in c.controllers():
        local.launch(c.c, name)
    for name in c.controllers():
        wait_until("the refusal of " + name, 30, lambda name=name: logged(c, name, text))


def late_mount(t, controllers):
    c = t.cluster(controllers=controllers, nodes=1)
    job = Job(c, "job")
    if controllers == 1:  # As after an upgrade from a release that kept no record.
        c.stop("c1")
        with contextlib.suppress(FileNotFoundError):
            os.unlink(os.path.join(c.dir, "keys", "cluster.used"))
        c.start("c1")
        c.leader(60)
    unmount_state(c)
    start_refused(c, "has served a cluster")
    check("--new-cluster" in doctor(c, "--name", "c1"), "doctor does not name the remedy")
    c.stop("n1")
    c.start("n1")
    mount_state(c)
    job.completes_once()
    equal(c.sbatch("-H", "--wrap", "true"), job.id + 1, "the next job ID")


@test(sizes="ci full", prolog=False)
def test_empty_state_of_one_controller(t):
    late_mount(t, 1)


@test(sizes="ci full", prolog=False)
def test_empty_state_of_three_controllers(t):
    late_mount(t, 3)


@test(sizes="ci full", prolog=False)
def test_empty_state_is_mounted_under_a_running_controller(t):
    """It has been waiting for its peers to add it, and must not write into the real state."""
    c = t.cluster(controllers=3, nodes=1)
    c.kill("c3")
    disk = state(c, "c3") + ".disk"
    os.rename(state(c, "c3"), disk)
    c.start("c3")
    wait_until("c3 to wait", 30, lambda: logged(c, "c3", "is waiting for `muster controller add`"))
    subprocess.run(["mount", "--bind", disk, state(c, "c3")], check=True)
    t.after.append(lambda: subprocess.run(["umount", state(c, "c3")], check=True))
    wait_until("the exit of c3", 30, lambda: logged(c, "c3", "A file system was mounted"))
    c.wait_ended(c.sbatch("--wrap", "true"))
    c.check_equal()


@test(prolog=False)
def test_empty_state_and_new_cluster(t):
    """The request is good for one cluster and one day. Idle nodes follow to it, and back to the real one."""
    c = t.cluster(controllers=1, nodes=1)
    held = c.sbatch("-H", "-J", "real", "--wrap", "true")
    c.run("musterd", "-n", "c1", "--new-cluster").refused("would discard all jobs")
    unmount_state(c)
    c.run("musterd", "-n", "c1", "--new-cluster").ok()
    os.utime(os.path.join(state(c, "c1"), "new-cluster"), (0, 0))
    start_refused(c, "has served a cluster")
    c.kill("c1")
    c.run("musterd", "-n", "c1", "--new-cluster").ok()
    c.start("c1")
    c.leader(60)
    local.enrol(c.c)
    equal(c.wait_ended(c.sbatch("-J", "new", "--wrap", "true")), {1: ("COMPLETED", "0:0", "new")}, "the new cluster's jobs")
    check(not os.path.exists(os.path.join(state(c, "c1"), "new-cluster")), "the request is still there")
    mount_state(c)
    c.run("scontrol", "release", held).ok()
    equal(c.wait_ended(held), {held: ("COMPLETED", "0:0", "real")}, "the real cluster's jobs")


@test(sizes="ci full", prolog=False)
def test_empty_state_and_read_only_keys(t):
    """Without a record, and where none can be written, as after an upgrade."""
    c = t.cluster(controllers=1, nodes=1)
    keys = os.path.join(c.dir, "keys")
    held = c.sbatch("-H", "--wrap", "true")
    unmount_state(c)
    with contextlib.suppress(FileNotFoundError):
        os.unlink(os.path.join(keys, "cluster.used"))
    subprocess.run(["mount", "--bind", "-o", "ro", keys, keys], check=True)
    t.after.append(lambda: subprocess.run(["umount", keys], check=True))
    start_refused(c, "may have served a cluster")
    mount_state(c)
    equal(list(c.states()), [held], "the jobs")


@test(sizes="ci full", prolog=False)
def test_empty_state_is_refused_by_nodes(t):
    """Where the record of the key's use is lost too, no node joins the accidental cluster."""
    c = t.cluster(controllers=1, nodes=2)
    job = Job(c, "job", "-w", "n1")
    unmount_state(c)
    with contextlib.suppress(FileNotFoundError):
        os.unlink(os.path.join(c.dir, "keys", "cluster.used"))
    c.stop("n1")
    c.start("c1")
    c.leader(60)
    local.enrol(c.c)
    c.start("n1")
    for node in ("n1", "n2"):
        wait_until("the refusal of " + node, 30, lambda node=node: logged(c, node, "has started a new cluster"))
    wait_until("the condition", 30, lambda: "refuses this cluster" in doctor(c))
    check("Other cluster" in c.run("sinfo", "-R", "-o", "%E").ok().out, "sinfo -R does not give the reason")
    equal(local.idle_nodes(c.c), set(), "nodes in service")
    mount_state(c)
    job.completes_once()
    equal(c.wait_ended(c.sbatch("-w", "n2", "--wrap", "true"))[job.id + 1][0], "COMPLETED", "a job on the idle node")


@test(sizes="ci full", build="plain", prolog=False)
def test_clone_beside_its_node(t):
    c = t.cluster(controllers=3, nodes=1, gpus=0, settings=QUICK)
    running = Job(c, "running", "--no-requeue")
    start_clone(t, c, "n1")
    wait_until("the drain", 30, lambda: "Two hosts" in node_line(c, "n1"))
    check(re.search(r"127.0.0.1 \(boot (\w+)\) is registered, 127.0.0.1 \(boot (?!\1)\w+\) is refused", node_line(c, "n1")), "the reason")
    wait_until("the condition", 30, lambda: "node n1: Two hosts" in doctor(c))
    check(running.first_run_is_alive(), "the running job was killed")
    c.stop("clone")
    c.run("scontrol", "update", "nodename=n1", "state=resume").ok()
    for job in [running, Job(c, "later", "--no-requeue")]:
        job.completes_once()


def replace_paused_node(t, same_boot):
    """The node that returns ends its run, and takes no other."""
    c = t.cluster(controllers=1, nodes=1, gpus=0, settings=QUICK)
    lost = Job(c, "lost", "--no-requeue")
    local.signal_daemon(c.c, "n1", signal.SIGSTOP)
    t.before_down.append(lambda: local.signal_daemon(c.c, "n1", signal.SIGCONT))
    start_clone(t, c, "n1", same_boot)
    equal(c.wait_ended(lost.id)[lost.id][0], "NODE_FAIL", "the job of the former boot")
    jobs = [Job(c, "job%d" % k, "--no-requeue") for k in range(3)]
    local.signal_daemon(c.c, "n1", signal.SIGCONT)
    wait_until("the drain", 30, lambda: "Two hosts" in node_line(c, "n1"))
    wait_until("the condition", 30, lambda: "node n1: Two hosts" in doctor(c))
    wait_until("the end of the former boot's job", 30, lambda: not lost.first_run_is_alive())
    for job in jobs:
        job.completes_once()
    c.stop("clone")
    wait_until("the first host's return", 60, lambda: "node n1: Two hosts" not in doctor(c), 0.5)
    c.run("scontrol", "update", "nodename=n1", "state=resume").ok()
    Job(c, "later").completes_once()


@test(sizes="ci full", build="plain", prolog=False)
def test_clone_replaces_a_paused_node(t):
    replace_paused_node(t, same_boot=False)


@test(sizes="full", prolog=False)
def test_clone_with_the_same_boot_id(t):
    """As two containers on one host have."""
    replace_paused_node(t, same_boot=True)


@test(prolog=False)
def test_removed_nodes_keep_their_state(t):
    c = t.cluster(controllers=1, nodes=3, gpus=0, settings=dict(QUICK, ReconfigFlags="KeepPartState"))
    conf = os.path.join(c.dir, "muster.conf")
    with open(conf) as file:
        right = file.read() + "PartitionName=spare Nodes=n1\n"
    local.write(conf, right)
    c.run("scontrol", "reconfigure").ok()
    c.run("scontrol", "update", "partitionname=spare", "state=down").ok()
    c.run("scontrol", "update", "nodename=n2", "state=down", "reason=no power").ok()
    c.run("scontrol", "update", "nodename=n3", "state=drain", "reason=bad GPU", "comment=ticket 7").ok()
    wrong = [line for line in right.splitlines() if not line.startswith(("NodeName=n2", "NodeName=n3", "PartitionName=spare"))]
    local.write(conf, "\n".join(wrong).replace("n1,n2,n3", "n1") + "\n")
    c.run("scontrol", "reconfigure").ok()
    equal(c.run("sinfo", "-hN", "-o", "%N").ok().out.split(), ["n1"], "the nodes of the wrong file")
    c.stop("c1")
    local.write(conf, right)
    c.start("c1")
    c.leader(60)
    c.run("scontrol", "reconfigure").ok()
    for node in ("n2", "n3"):
        wait_until("the registration of " + node, 30, lambda node=node: "Version=" in c.run("scontrol", "show", "node", node).out)
    equal([node_line(c, "n2"), node_line(c, "n3")], ["down|no power", "drain|bad GPU"], "the nodes")
    check("Comment=ticket 7" in c.run("scontrol", "show", "node", "n3").ok().out, "the comment is lost")
    equal(c.run("sinfo", "-h", "-p", "spare", "-o", "%a").ok().out, "down\n", "the partition")


@test(sizes="ci full", build="plain", prolog=False)
def test_cut_off_controller_denies_no_job(t):
    """Commands ask the controllers in a random order, so some of them begin with the one that lacks the job."""
    c = t.cluster(controllers=3, nodes=1, gpus=0, netns=True)
    tool, leader = os.path.join(TOP, "deploy/local-cluster"), c.leader()
    cut_off = next(name for name in c.controllers() if name != leader)
    c.run(tool, "cut", c.dir, cut_off).ok()
    c.wait_logged(cut_off, "has no quorum")
    job = c.sbatch("-H", "--wrap", "true")
    for _ in range(15):
        equal(c.run("squeue", "-h", "-j", job, "-o", "%i").ok().out, "%d\n" % job, "the listing")
    c.run(tool, "heal", c.dir, cut_off).ok()


@test(sizes="ci full", build="plain", prolog=False)
def test_link_that_loses_large_packets(t):
    c = t.cluster(controllers=3, nodes=1, gpus=0, netns=True)
    leader, hub = c.leader(), local.netns_name(c.c, "hub")
    for name in c.controllers():  # A veth pair passes segmentation offloads of any size.
        local.ip("-n", local.netns_name(c.c, name), "link", "set", "eth0", "gso_max_segs", "1")
    local.ip("-n", hub, "link", "set", "v-" + leader, "mtu", "1000")
    others = [name for name in c.controllers() if name != leader]
    wait_until("the condition", 60, lambda: logged(c, others[0], "large packets to " + leader))
    c.leader(60, among=others)
    wait_until("doctor's report", 30, lambda: "MTU" in doctor(c))
    local.ip("-n", hub, "link", "set", "v-" + leader, "mtu", "1500")
    wait_until("the end of the condition", 60, lambda: "MTU" not in doctor(c))
    c.wait_ended(c.sbatch("--wrap", "true", env={"LARGE": "x" * 5000}))


@test(sizes="ci full", prolog=False)
def test_new_addresses_for_all_controllers(t):
    """Doctor names the cause, and the manual's procedure loses nothing."""
    c = t.cluster(controllers=3, nodes=1, gpus=0)
    job, conf = Job(c, "job"), os.path.join(c.dir, "muster.conf")
    c.check_equal()
    for name in c.controllers():
        c.kill(name)
    with open(conf) as file:
        local.write(conf, file.read().replace("(127.0.0.1:", "(127.0.0.2:"))
    for name in c.controllers():
        local.launch(c.c, name)
    wait_until("doctor's advice", 30, lambda: "the others dial the stored address 127.0.0.1:" in doctor(c))
    for name in c.controllers():
        c.stop(name)
    c.run("muster", "controller", "recover", state(c, "c1"), "--name", "c1", "--i-have-lost-the-others").ok()
    c.start("c1")
    c.leader(60)
    c.run("scontrol", "reconfigure").ok()
    c.stop("n1")
    c.start("n1")
    for name in ("c2", "c3"):
        shutil.rmtree(state(c, name))
        c.start(name)
        wait_until("the addition of " + name, 60, lambda name=name: c.run("muster", "controller", "add", name).code == 0)
    job.completes_once()


def check_device_filter(c):
    own, other = (os.path.join(c.dir, "dev", "n1-gpu%d" % k) for k in range(2))
    if not os.path.exists(other):
        raise Skip("this kernel has too few devices that can stand in for GPUs")
    os.symlink(other, os.path.join(c.home, "link.0"))
    for option in ("--input", "--output", "--error"):
        # With a pattern the node opens the file, and not srun.
        c.run("srun", "--gres=gpu:1", option + "=link.%t", "touch", "ran", user=USER).refused("not allocated")
        wait_until("the release of the first GPU", 60, lambda: not c.run("squeue", "-h").ok().out)
        batch = c.sbatch("--gres=none", option + "=" + own, "--wrap", "touch ran", user=USER)
        equal(c.wait_ended(batch)[batch][0], "FAILED", "a job without GPUs and with " + option)
    check(not os.path.exists(os.path.join(c.home, "ran")), "a task ran")
    for device in (own, "/dev/zero"):
        c.wait_ended(c.sbatch("--gres=gpu:1", "--input=" + device, "-o", "out", "--wrap", "readlink /proc/self/fd/0", user=USER))
        equal(c.read("out").strip(), device, "the input of a task that may open it")


@test(sizes="ci full", prolog=False)
def test_standard_files_obey_the_device_filter(t):
    check_device_filter(t.cluster(controllers=1, nodes=1, gpus=2))


@test(prolog=False)
def test_standard_files_obey_the_device_filter_of_v2(t):
    """On a hybrid host, with its unified hierarchy. The device filter needs no controller there."""
    if os.path.exists("/sys/fs/cgroup/unified/cgroup.procs"):
        subprocess.run(["mount", "--bind", "/sys/fs/cgroup/unified", "/sys/fs/cgroup"], check=True)
    elif not os.path.exists("/sys/fs/cgroup/cgroup.controllers"):
        raise Skip("this host has no cgroup v2")
    local.CGROUP_CONF = "ConstrainDevices=yes\nConstrainCores=no\nConstrainRAMSpace=no\nConstrainSwapSpace=no\n"
    c = t.cluster(controllers=1, nodes=1, gpus=2, settings={"MusterPidsMax": "0"})
    c.wait_logged("n1", "cgroup v2")
    check_device_filter(c)
