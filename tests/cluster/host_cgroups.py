"""A cgroup subtree for each host of a test. Without one, all agents that are not emulated would share Slurm's paths on this machine."""
import contextlib
import os
import pathlib

from harness import local

CONTROLLERS = {"cpuacct", "cpuset", "devices", "freezer", "memory", "pids"}
ROOT = pathlib.Path("/sys/fs/cgroup")


def hierarchies():
    """The mount points that an agent uses."""
    if (ROOT / "cgroup.controllers").exists():
        return [ROOT]
    mounts = [line.split() for line in pathlib.Path("/proc/self/mounts").read_text().splitlines()]
    return sorted({pathlib.Path(mount[1]) for mount in mounts if mount[2] == "cgroup" and CONTROLLERS & set(mount[3].split(","))})


def make(path):
    """Creates a cgroup, and its missing parents, so that a process can join it."""
    if path.exists():
        return path
    make(path.parent)
    path.mkdir(exist_ok=True)
    if (path / "cgroup.controllers").exists():
        for controller in ("cpu", "cpuset", "memory", "pids"):
            with contextlib.suppress(OSError):
                (path.parent / "cgroup.subtree_control").write_text("+" + controller)
    elif (path / "cpuset.cpus").exists():
        for name in ("cpuset.cpus", "cpuset.mems"):
            (path / name).write_text((path.parent / name).read_text())
    return path


def mount_command(cluster, host, root=""):
    """A shell command for the mount namespace of HOST, whose files are below ROOT. It mounts the subtrees over the hierarchies."""
    if not local.has_writable_cgroups():
        return ":"
    return " && ".join("mount --bind %s %s%s" % (make(mount / ("muster_" + cluster) / ("host_" + host)), root, mount)
                       for mount in hierarchies())


def remove(cluster):
    """Returns whether all cgroups of the cluster are gone."""
    for folder in local.cgroups({"name": cluster}):
        with contextlib.suppress(OSError):
            os.rmdir(folder)
    return not local.cgroups({"name": cluster})
