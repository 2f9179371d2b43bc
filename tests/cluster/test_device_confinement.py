"""A job opens only its own GPUs unless the site's file says otherwise, also after an upgrade."""
import os
import re

import host_cgroups
from harness import USER, Cluster, Test, check, equal, local, test
from plain_hosts import Site
from test_cgroups import V2, restart_agent
from test_first_start import HEAD, N1
from upgrades import install, start_previous

EXAMPLE_PLUGINS = "task/affinity,task/cgroup"  # The example file of 0.6.0 had these, and no cgroup.conf.
RESTRICTED = "setpriv --bounding-set -sys_admin,-net_admin "  # Neither version of cgroups then lets a process deny devices.


def show_gpus(c: Cluster) -> str:
    """A line of shell that prints the GPUs that it can open, and CUDA_VISIBLE_DEVICES."""
    return "echo open $(for n in 0 1; do (: <%s/dev/n1-gpu$n) 2>/dev/null && echo $n; done) cuda $CUDA_VISIBLE_DEVICES" % c.dir


def seen_by_step(c: Cluster, *options: object) -> str:
    return c.run("srun", *options, "sh", "-c", show_gpus(c), user=USER).ok().out.strip()


def start_gpu_job(c: Cluster) -> int:
    job = c.sbatch("--gres=gpu:1", "--mem=50", "-o", "%j", "--wrap", "echo runs; sleep 900", user=USER)
    c.wait_text(str(job), "runs")
    return job


@test(sizes="ci full", prolog=False)
def test_devices_are_confined_by_default(t: Test) -> None:
    """Where nothing confines a job, its variable must have the node's number of its GPU."""
    c = t.cluster(controllers=1, nodes=1, gpus=2)
    start_gpu_job(c)
    slurm_conf = re.sub(r"(?m)^TaskPlugin=.*\n", "", c.read("../muster.conf"))
    for plugins, cgroup_conf, is_confined in (
            (EXAMPLE_PLUGINS, "", True), ("task/none", "", True), ("task/affinity", "ConstrainDevices=yes\n", True),
            (EXAMPLE_PLUGINS, "ConstrainDevices=no\n", False), (None, "ConstrainDevices=no\n", False),
            (None, "CgroupPlugin=disabled\n", False)):
        case = "with TaskPlugin=%s and %r" % (plugins, cgroup_conf)
        local.write(c.dir + "/muster.conf", slurm_conf + ("TaskPlugin=%s\n" % plugins if plugins else ""))
        local.write(c.dir + "/cgroup.conf", cgroup_conf)
        c.run("scontrol", "reconfigure").ok()
        restart_agent(c)
        c.wait_registered()
        expected = ["open cuda", "open 1 cuda 0"] if is_confined else ["open 0 1 cuda", "open 0 1 cuda 1"]
        equal([seen_by_step(c, "--mem=50"), seen_by_step(c, "--mem=50", "--gres=gpu:1")], expected, "the GPUs " + case)
        shown = re.findall(r"(?m)^ConstrainDevices += (.*)", c.run("scontrol", "show", "config").ok().out)
        equal(shown, ["yes" if is_confined else "no"], "scontrol show config " + case)
        tested = c.run(local.find_program(c.c["build"], "musterd"), "-t", "-f", c.dir + "/muster.conf").ok()
        equal("jobs can open only the GPUs" in tested.out + tested.err, is_confined, "musterd -t " + case)
    restart_agent(c, "")  # Only an agent with cgroups can remove those of the first job.
    c.run("scancel", "--user", USER).ok()
    c.wait_idle()


@test(prolog=False)
def test_files_of_a_busy_node_stay(t: Test) -> None:
    """In another order, the index that is free would name the device that is in use."""
    c = t.cluster(controllers=1, nodes=1, gpus=2)
    job = start_gpu_job(c)
    gres = c.read("../gres.conf")
    first, second = c.dir + "/dev/n1-gpu0", c.dir + "/dev/n1-gpu1"
    line = "NodeName=n1 Name=gpu Type=test File=%s\n"
    swapped = line % (second + "," + first)
    for text in swapped, line % second + line % first, line % ("/dev/full," + second), "", "AutoDetect=nvml\n":
        local.write(c.dir + "/gres.conf", text)
        c.run("scontrol", "reconfigure").refused("Node n1 has jobs")
    for text in line % (first + "," + second), gres:
        local.write(c.dir + "/gres.conf", text)
        c.run("scontrol", "reconfigure").ok()
    equal(seen_by_step(c, "--mem=50", "--gres=gpu:1"), "open 1 cuda 0", "the GPU of a second job")
    c.run("scancel", job).ok()
    c.wait_idle()
    local.write(c.dir + "/gres.conf", swapped)
    c.run("scontrol", "reconfigure").ok()


@test(prolog=False)
def test_gpus_without_files_are_reported(t: Test) -> None:
    c = t.cluster(controllers=1, nodes=2, gpus=1, settings={"TaskPlugin": EXAMPLE_PLUGINS})
    gres = c.read("../gres.conf")
    for text, open_nodes, is_any_confined in (
            (gres, [], True), ("AutoDetect=nvml\n", [], True), (gres.splitlines()[0], ["n2"], True), ("", ["n1 and 1 more"], False)):
        local.write(c.dir + "/gres.conf", text)
        report = c.run("musterd", "-t", "-f", c.dir + "/muster.conf").ok().err
        equal(re.findall(r"every job can open the GPUs of node (.*?),", report), open_nodes, "the nodes named with %r" % text)
        equal("confines each step" in report, is_any_confined, "whether steps are said to be confined with %r" % text)


@test(sizes="ci full", build="plain", seconds=900, prolog=False)
def test_upgrade_confines_devices(t: Test) -> None:
    """Steps of a job find their GPU whichever release has started the job, also after going back."""
    c, new = start_previous(t, gpus=2, settings={"TaskPlugin": EXAMPLE_PLUGINS, "SlurmctldParameters": "hold_feature_version"})
    old = c.c["build"]
    os.unlink(c.dir + "/cgroup.conf")
    restart_agent(c)
    c.wait_registered()
    equal(seen_by_step(c, "--mem=50"), "open 0 1 cuda", "a job without GPUs before the upgrade")
    first, second = start_gpu_job(c), start_gpu_job(c)
    install(c, new)
    equal(seen_by_step(c, "--mem=50"), "open cuda", "a job without GPUs after the upgrade")
    equal(seen_by_step(c, "--jobid", second), "open 1 cuda 0", "a new step of an old job")
    c.run("scancel", second).ok()
    c.wait_ended(second)
    third = start_gpu_job(c)
    install(c, old)
    equal(seen_by_step(c, "--jobid", third), "open 1 cuda 0", "a step of a confined job after going back")
    install(c, new)
    c.run("scancel", first, third).ok()
    c.wait_ended(first, third)


@test(sizes="ci full", prolog=False)
def test_node_that_cannot_confine_devices(t: Test) -> None:
    """It runs jobs unless the file asks for confinement."""
    site = Site(t)
    head, node = site.host("head"), site.host("n1")
    for host in (head, node):
        host.configure(*HEAD, N1 + " Gres=gpu:1", "GresTypes=gpu", "TaskPlugin=" + EXAMPLE_PLUGINS)
        host.write("/etc/slurm/gres.conf", "Name=gpu File=/dev/full\n")
    head.run("slurmctld").ok()
    node.run(RESTRICTED + "slurmd").ok()
    equal(head.run("srun sh -c ': </dev/full && echo opened'").ok().out, "opened\n", "the output of a job")
    check("can open each other's devices" in node.read("/var/log/slurm/slurmd.log"), "the agent does not say so")
    if not V2:
        devices = host_cgroups.ROOT / "devices"  # The host's subtree is mounted over the hierarchy.
        report = node.run("unshare --mount sh -c 'umount %s %s && muster doctor'" % (devices, devices)).out
        check(re.search(r"(?m)^warn\w* +cgroups .*each other's GPUs", report), "muster doctor without the controller: %s", report)
    node.stop("slurmd")
    node.write("/etc/slurm/cgroup.conf", "ConstrainDevices=yes\n")
    node.run(RESTRICTED + "slurmd").ok()
    ran = head.run("srun echo ran")
    check(ran.code and not ran.out, "a job has run without the confinement that the file requires: %s", ran.out)
