"""Pyxis's options in sbatch, salloc and the environment, saved images, and root's containers."""
import os

from harness import USER, check, equal, test
from test_containers import bundle, nothing_left, oci, runtime

ENTRY_POINT = 'cd /inside; export ENTERED=yes; exec "$@"'


def cluster_with_image(t):
    path = bundle(t)
    begin = runtime(t, path)
    c = t.cluster(controllers=1, nodes=1, cpus=2, gpus=2)
    kept = oci(c, t, begin + "--log=%m/log ")
    c.run("sh", "-ec", 'cd %s/rootfs; mkdir etc; echo image > etc/name; echo "$0" > etc/rc; tar -cf %s/root.tar .' % (path, c.home),
          ENTRY_POINT).ok()
    return c, kept


@test(sizes="ci full")
def test_pyxis_everywhere(t):
    c, kept = cluster_with_image(t)
    script = c.script("#!/bin/sh\n#SBATCH --container-image ./root.tar\n#SBATCH --container-mounts=/usr --container-workdir=/inside\n"
                      'echo $(cat /etc/name) $PWD $(id -u) "$@" ${SLURM_CONTAINER-none}\n')
    job = c.sbatch("-o", "out", script, "word", user=USER)
    ended = c.wait_ended(job)[job][0]
    with open(os.path.join(c.home, "out")) as f:
        equal((ended, f.read()), ("COMPLETED", "image /inside 0 word none\n"), "a batch script in an image")
    inherited = c.run("salloc", "--container-image=./root.tar", "--container-mounts=/usr", "--container-readonly", "sh", "-c",
                      "srun cat /etc/name; srun touch /inside/a || echo read-only; srun --container-writable touch /inside/a", user=USER)
    equal(inherited.ok().out, "image\nread-only\n", "steps that inherit from salloc")
    variables = {"PYXIS_CONTAINER_IMAGE": "./root.tar", "PYXIS_CONTAINER_MOUNTS": "/usr", "PYXIS_CONTAINER_WORKDIR": "/etc"}
    equal(c.run("srun", "cat", "name", user=USER, env=variables).ok().out, "image\n", "options from the environment")
    equal(c.run("srun", "echo", "host", user=USER, env={"PYXIS_CONTAINER_MOUNTS": "/usr"}).ok().out, "host\n",
          "a variable without an image")
    c.run("sbatch", "--container-image=a", "--container=/b", "--wrap", "true").refused("cannot be combined")
    nothing_left(c, kept)


@test(sizes="ci full")
def test_pyxis_entry_point_and_save(t):
    c, kept = cluster_with_image(t)

    def run(image, *words):
        return c.run("srun", "--container-image=./" + image, "--container-mounts=/usr", *words, user=USER)

    show = ("sh", "-c", "echo ${ENTERED-no} $PWD")
    equal(run("root.tar", "--container-entrypoint", *show).ok().out, "yes /inside\n", "with the entry point")
    equal(run("root.tar", "--container-entrypoint", "--container-workdir=/etc", *show).ok().out, "yes /etc\n", "with a directory too")
    equal(run("root.tar", *show).ok().out.split()[0], "no", "without it")
    source = "root.tar"
    for saved in ("first.tar.gz", "second.sqsh"):
        done = run(source, "-n2", "--container-save=" + saved, "sh", "-c", "touch /inside/%s$SLURM_PROCID" % saved[0]).ok()
        equal(done.err, "", "the messages while saving " + saved)
        source = saved
    equal(run(source, "ls", "/inside").ok().out.split(), ["f0", "f1", "s0", "s1"], "what the saved image holds")
    failed = run("root.tar", "--container-save=nowhere/a.tar", "true")
    check("could not be saved as" in failed.err, "saving into a missing directory: %s", failed.err)
    nothing_left(c, kept)


@test()
def test_container_of_root(t):
    """It starts although the job is denied devices, and stays in its step's cgroups."""
    c, kept = cluster_with_image(t)
    done = c.run("salloc", "sh", "-c", "srun cat /proc/self/cgroup > outside; "
                 "srun --container-image=%s/root.tar --container-mounts=/usr cat /proc/self/cgroup" % c.home).ok()
    with open(os.path.join(c.home, "outside")) as f:
        outside = f.read()
    check("/step_0" in outside, "the cgroups of a plain step: %s", outside)
    equal(done.out.replace("/step_1", "/step_0"), outside, "the container's cgroups")
    nothing_left(c, kept)
