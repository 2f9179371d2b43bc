"""The files of the Slurm that answers are recorded from: Debian 13's packages. Nothing is installed on the host."""
import fcntl
import os
import pathlib
import platform
import shutil
import subprocess

import harness
import release_build
import slurm_packages

VERSION = "24.11"
SUITE = "trixie"
PACKAGES = [*slurm_packages.CLUSTER, *slurm_packages.ACCOUNTING, "slurmrestd", "slurm-wlm-jwt-plugin", "libslurm-dev", "munge", "python3",
            "slurm-wlm-torque"]


def bootstrap(root):
    """An interrupted run leaves no ROOT. The mounts that debootstrap makes stay in its own namespace."""
    harness.check(shutil.which("debootstrap"), "install debootstrap, or set MUSTER_SLURM_ROOT to a Debian 13 root that has Slurm")
    partial = root.with_name(root.name + "-partial")
    shutil.rmtree(partial, ignore_errors=True)
    ran = subprocess.run(["unshare", "--mount", "debootstrap", "--variant=minbase", "--include=" + ",".join(PACKAGES), SUITE, partial],
                         stdout=2)
    harness.check(ran.returncode == 0, "debootstrap failed: see %s/debootstrap/debootstrap.log", partial)
    partial.rename(root)


def find():
    """A directory whose usr/ can be laid over the host's. Downloads the packages on first use."""
    if named := os.environ.get("MUSTER_SLURM_ROOT"):
        harness.check(os.path.exists(named + "/usr/bin/sinfo"), "MUSTER_SLURM_ROOT=%s has no usr/bin/sinfo", named)
        return pathlib.Path(named).resolve()
    if platform.freedesktop_os_release().get("VERSION_CODENAME") == SUITE:
        return slurm_packages.unpack("slurm-" + SUITE, PACKAGES)
    root = release_build.cache_directory() / ("root-" + SUITE)
    with open(root.with_suffix(".lock"), "a") as lock:
        fcntl.flock(lock, fcntl.LOCK_EX)
        if not root.exists():
            bootstrap(root)
    return root
