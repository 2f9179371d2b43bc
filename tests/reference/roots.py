"""The root file systems of the reference site's hosts. They are made in the tests' cache, and nothing is installed on this machine."""
import hashlib
import platform
import re

import slurm_packages
from harness import TOP
from portable import cached, run

SLURM_SUITE = "trixie"
COMMON = ("systemd systemd-sysv dbus munge sssd-ldap libnss-sss slapd ldap-utils nfs-kernel-server autofs lmod openssh-server iproute2 "
          "procps python3 tmux mount passwd").split()
# Muster needs GnuTLS, and the site's mirror has only Slurm's packages.
SLURM = [*slurm_packages.CLUSTER, *slurm_packages.ACCOUNTING, "libpam-slurm-adopt", "apt", "libgnutls30t64"]
DPKG_OPTIONS = ["force-unsafe-io", "path-exclude=/usr/share/locale/*"]


def bootstrap(name, suite, packages):
    """Returns a disk image, which the guest reads faster than shared files. mmdebstrap starts no service."""
    wanted = ",".join(COMMON + packages)
    with cached(name, suite + " " + wanted) as (path, stale):
        if stale:
            run("unshare", "--mount", "--uts", "--pid", "--fork", "--mount-proc", "mmdebstrap", "--variant=essential",
                "--include=" + wanted, *("--dpkgopt=" + option for option in DPKG_OPTIONS), suite, path,
                run(TOP + "/deploy/debian-mirrors").split()[0])
    with cached(name + ".img", suite + " " + wanted) as (image, stale):
        if stale:
            run("mkfs.ext4", "-q", "-O", "^has_journal,^metadata_csum", "-d", path, image, "2G")
    return image


def for_muster(packages):
    """This machine's Debian release, with the libraries that the .deb files PACKAGES need."""
    depends = " ".join(run("dpkg-deb", "-f", path, "Depends") for path in packages)
    libraries = sorted(set(re.findall(r"\blib[\w.+-]+", depends)))
    digest = hashlib.sha256(" ".join(libraries).encode()).hexdigest()[:8]
    return bootstrap("reference-" + digest, platform.freedesktop_os_release()["VERSION_CODENAME"], libraries)


def for_slurm():
    """Debian 13, with its Slurm 24.11 installed."""
    return bootstrap("reference-slurm", SLURM_SUITE, SLURM)
