"""A user's other groups: they open partitions, and the one that he works in is his job's."""
import ctypes
import os
import subprocess

from harness import USER, Skip, equal, test

CLONE_NEWNS, LAB = 0x20000, 54321


def join_lab(t):
    """For this test and what it starts, and for nobody else on the host."""
    path = os.path.join(t.dir, "group")
    with open("/etc/group") as old, open(path, "w") as new:
        new.write(old.read() + "musterlab:x:%d:%s\n" % (LAB, USER))
    os.chmod(path, 0o644)
    if ctypes.CDLL(None).unshare(CLONE_NEWNS) or subprocess.run(["mount", "--make-rprivate", "/"]).returncode:
        raise Skip("this host gives no mounts of one's own")
    subprocess.run(["mount", "--bind", path, "/etc/group"], check=True)


@test(build="plain")
def test_other_groups(t):
    join_lab(t)
    c = t.cluster(nodes=1)
    c.run("scontrol", "update", "partitionname=debug", "allowgroups=musterlab").ok()
    c.run("sbatch", "--wrap", "true", user="daemon").refused("group not permitted")
    equal(c.run("srun", "id", "-gn", user=USER).ok().out, "nogroup\n", "the group of a member's job")
    for gid, name in ((LAB, "musterlab"), (0, "nogroup")):
        ran = c.run("setpriv", "--reuid", USER, "--regid", gid, "--clear-groups", "srun", "id", "-gn").ok()
        equal(ran.out.strip(), name, "the group of a job submitted in group %d" % gid)
