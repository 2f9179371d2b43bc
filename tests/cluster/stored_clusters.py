"""Clusters that start on the files that an earlier release wrote. They need no git history."""
import fcntl
import os
import subprocess

from harness import TOP, Cluster, Test, local, wait_until

NAME = "fixture"  # The ClusterName of all stored data.


def special_case(name: str) -> str:
    """The path of an archive in the folder `stored`, whose README describes it."""
    return os.path.join(TOP, "tests/cluster/stored", name + ".tar.xz")


def unpack(archive: str, directory: str | os.PathLike) -> None:
    subprocess.run(["tar", "-xf", archive, "-C", directory], check=True)


def stored_cluster(t: Test, archive: str, **options: object) -> Cluster:
    """A cluster with one controller, whose directory holds the files of ARCHIVE. No daemon runs yet."""
    # The cluster's name fixes the names of the cgroups, so concurrent tests on one host take turns.
    fcntl.flock(os.open("/sys/fs/cgroup", os.O_RDONLY), fcntl.LOCK_EX)
    c = t.cluster(name=NAME, controllers=1, start=False, **{"nodes": 1, "gpus": 0, **options})
    local.prepare(c.c)
    unpack(archive, c.dir)
    return c


def start_agent(c: Cluster, name: str) -> None:
    """The node has a new boot ID, so a job that started before its registration would be requeued."""
    c.start(name)
    wait_until("the registration of " + name, 60,
               lambda: "SlurmdStartTime=2024-01-01" not in c.run("scontrol", "show", "node", name, env={"TZ": "UTC"}).ok().out)
