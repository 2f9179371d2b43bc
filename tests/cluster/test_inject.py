"""local-cluster's cut, and the fault injectors, as the daemons feel them."""
import os

import inject
from harness import TOP, USER, check, equal, local, test, wait_until


@test(sizes="ci full", build="plain", prolog=False)
def test_cut_disconnects_a_node(t):
    c = t.cluster(netns=True, controllers=1, gpus=0, settings={"SlurmdTimeout": "4", "MusterHeartbeat": "1"})
    tool = os.path.join(TOP, "deploy/local-cluster")
    c.run(tool, "cut", c.dir, "n2").ok()
    wait_until("n2 to be down", 60, lambda: "down" in c.run("sinfo", "-h", "-n", "n2", "-o", "%T").out, 0.5)
    c.run(tool, "cut", c.dir, "munge").refused("munge has no link")
    c.run(tool, "heal", c.dir, "n2").ok()
    c.wait_idle()
    c.wait_ended(c.sbatch("-N2", "-o", "out", "--wrap", "srun printenv SLURMD_NODENAME; cd %s; ls *.sock" % c.c["run"], user=USER))
    equal(sorted(c.read("out").split()), ["agent.n1.sock", "n1", "n2"], "a step on both nodes, and the sockets that the job sees")
    check("munge" in c.run(tool, "status", c.dir).ok().out, "status leaves out munged")


@test(build="plain", prolog=False)
def test_injectors(t):
    c = t.cluster(netns=True, controllers=1, nodes=1, gpus=0, start=False)
    disk, clock = inject.state_disks(c)["c1"], inject.Clock(c, "n1")
    local.up(c.c)

    def submit(seconds):
        return c.run("sbatch", "-H", "--wrap", "true", timeout=seconds)
    with inject.cut_link(c, "c1", "n1", one_way=True):
        with inject.isolated(c, "n1"):
            check(not inject.reaches(c, "n1", "c1"), "the isolated node reaches c1")
        check(not inject.reaches(c, "c1", "n1"), "healing one cut healed another")
        wait_until("the other direction", 10, lambda: inject.reaches(c, "n1", "c1"))
    for fault in (disk.stalled(), disk.slow(60), inject.paused(c, "c1")):
        with fault:
            equal(submit(0.5).code, None, "exit code of a submission that must wait")
        submit(60).ok()
    with disk.full(100):
        wait_until("a refusal", 30, lambda: "No space left" in submit(20).err, 0.5)
    with clock.stepped(200 * 366 * 86400):
        c.stop("n1")
    check("[22" in c.read(c.dir + "/log/n1.log"), "the agent logged nothing in the 23rd century")
