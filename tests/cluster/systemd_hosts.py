"""The hosts of hosts.py with systemd as their first process, on overlays of a small Debian root.

Each has a cgroup subtree of its own, and sees /sys and /proc/sys read-only, so that nothing in it changes this machine."""
import contextlib
import os
import pathlib
import re
import subprocess

import debs
import hosts
from harness import TOP, wait_until
from portable import cached, leave_network, run

PACKAGES = "systemd,dbus,openssh-server,python3,python3-apt,iproute2,procps,passwd,dnf,rpm,gnupg,curl"
CGROUPS = pathlib.Path("/sys/fs/cgroup")
# Joins the cgroups in $CGROUP_DIRECTORIES, and runs the arguments.
JOIN = 'for directory in $CGROUP_DIRECTORIES; do echo $$ >"$directory/cgroup.procs" || exit; done; exec "$@"'
# With cgroup v1 the top directory is read-only, or systemd would mount the controllers that this machine leaves unused.
PROTECT = """
mount -o remount,bind,ro sys
mount --bind proc/sys proc/sys
mount --bind proc/sys/net proc/sys/net
mount -o remount,bind,ro proc/sys
if [ "$(stat -f -c %T /sys/fs/cgroup)" = cgroup2fs ]; then
    mount -t cgroup2 cgroup2 sys/fs/cgroup
else
    mount -t tmpfs -o mode=755 tmpfs sys/fs/cgroup
    findmnt -rn -t cgroup,cgroup2 -o TARGET,FSTYPE,FS-OPTIONS | grep ^/sys/fs/cgroup/ | while read -r target type options; do
        mkdir ".$target"
        mount -t "$type" -o "$options" "$type" ".$target"
    done
    find /sys/fs/cgroup -maxdepth 1 -type l -exec cp -a {} sys/fs/cgroup ';'
    mount -o remount,ro,mode=755 sys/fs/cgroup
fi
"""
# In a container, systemd expects shared mounts. They are shared only within the host.
SYSTEMD = """mount --make-rshared /
exec setpriv --bounding-set -sys_time,-sys_module,-sys_rawio,-syslog env container=muster-test /lib/systemd/systemd"""


def root():
    """This machine's Debian release with systemd, sshd and Muster's libraries. MUNGE is not installed, but its package is in /mirror."""
    depends = " ".join(run("dpkg-deb", "-f", path, "Depends") for path in debs.build().values())
    wanted = ",".join([PACKAGES, *sorted(set(re.findall(r"\blib[\w.+-]+", depends)))])
    with cached("systemd-root", wanted) as (path, stale):
        if stale:
            release = re.search(r"VERSION_CODENAME=(\w+)", pathlib.Path("/etc/os-release").read_text())[1]
            mirror = 'mkdir "$1/mirror" && chroot "$1" sh -c "cd /mirror && apt-get download munge" && cd "$1/mirror" && ' \
                     "apt-ftparchive packages . >Packages"
            run("unshare", "--mount", "mmdebstrap", "--variant=apt", "--include=" + wanted, "--dpkgopt=force-unsafe-io",
                "--customize-hook=" + mirror, release, path, run(TOP + "/deploy/debian-mirrors").split()[0])
            (path / "etc/apt/sources.list").write_text("deb [trusted=yes] file:/mirror ./\n")
    return path


def own_cgroups():
    """Where this process may make subtrees: with v1 below its own cgroups, with v2 at the top, which alone may delegate controllers."""
    if (CGROUPS / "cgroup.controllers").exists():
        return [CGROUPS]
    found = []
    for line in pathlib.Path("/proc/self/cgroup").read_text().splitlines():
        _, controllers, path = line.split(":", 2)
        found.append(CGROUPS / (controllers.removeprefix("name=") or "unified") / path.lstrip("/"))
    return [path for path in found if path.is_dir()]


def join(cgroups):
    """Creates CGROUPS, and returns the words before a command that is to run in them."""
    for path in cgroups:
        if not path.exists():
            path.mkdir()
            for name in ("cpuset.cpus", "cpuset.mems") if path.is_relative_to(CGROUPS / "cpuset") else ():
                (path / name).write_text((path.parent / name).read_text())
    return ["env", "CGROUP_DIRECTORIES=" + " ".join(map(str, cgroups)), "sh", "-c", JOIN, "join"]


class Host(hosts.Host):
    first_process = SYSTEMD
    cgroup_mounts = PROTECT

    def launcher(self):
        self.cgroups = [parent / ("muster_%s_%s" % (self.site.cluster, self.name)) for parent in own_cgroups()]
        return join(self.cgroups) + ["unshare", "--cgroup"]

    def entry(self):
        return super().entry() + ["--cgroup"]

    def start_services(self):
        wait_until("the boot of " + self.name, 120, lambda: self.run("systemctl is-active ssh multi-user.target").out == "active\n" * 2, 1)

    def remove_cgroups(self):
        for top in self.cgroups:
            for folder, _, _ in os.walk(top, topdown=False):
                with contextlib.suppress(OSError):
                    os.rmdir(folder)
        return not any(path.exists() for path in self.cgroups)

    def power_off(self):
        super().power_off()
        wait_until("the removal of the cgroups of " + self.name, 60, self.remove_cgroups)

    def logs(self):
        units = "-u musterd -u muster-agent -u muster-web -u sackd"
        return {self.name: self.run("journalctl -q -o cat " + units).out} if self.init else {}


class Site(hosts.Site):
    """The test leaves this machine's network, and has the address `address` on the hosts' bridge. Root's key for them is `ssh_key`."""
    host_class = Host
    prepare = "systemctl mask getty.target timers.target systemd-logind.service; rm -f /etc/hosts /etc/hostname; : >/etc/machine-id"
    address = hosts.NETWORK + "1"

    def __init__(self, t, names, lower=None):
        lower = lower or root()
        leave_network()
        super().__init__(t, names, with_packages=False, root=lower)
        run("ip", "link", "set", "lo", "up")
        run("ip", "address", "add", self.address + "/24", "dev", "site")
        self.ssh_key = self.dir / "ssh_key"
        run("ssh-keygen", "-q", "-t", "ed25519", "-N", "", "-f", self.ssh_key)
        for host in self.hosts.values():
            host.path("/root/.ssh").mkdir(mode=0o700, exist_ok=True)
            host.path("/root/.ssh/authorized_keys").write_text(self.ssh_key.with_suffix(".pub").read_text())

    def serve(self, t, directory):
        """Serves DIRECTORY over HTTP to the hosts, and returns its URL."""
        server = subprocess.Popen(["/usr/bin/python3", "-m", "http.server", "-b", self.address, "-d", directory, "80"],
                                  stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL)
        t.after += [server.wait, server.kill]
        wait_until("the HTTP server", 30, lambda: run("ss", "-Hltn", "sport", "80"))
        return "http://" + self.address
