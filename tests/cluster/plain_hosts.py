"""Hosts for tests of the first start: each has its own host name, /etc, /run and /var directories and cgroups, and runs the built
programs under Slurm's names. They share the test's network namespace and one munged."""
import contextlib
import glob
import os
import re
import shutil
import signal
import subprocess

import host_cgroups
from harness import CRASH_IN_LOG, SLOW, Result, check, local, wait_until
from test_munge import Munge

PROGRAMS = dict({name: "muster" for name in local.COMMANDS + ("muster", "sackd")}, slurmctld="musterd", slurmd="muster-agent")
SETUP = """set -e
hostname "$1"
sh -c "$4"
mount -t overlay overlay -o lowerdir=/etc,upperdir="$2/etc",workdir="$2/work" /etc
rm -rf /etc/slurm /etc/muster /etc/munge
mkdir "$2/sanitizer" && mount --bind /run/sanitizer "$2/sanitizer"
for d in /run /var/lib /var/log /var/spool; do mount -t tmpfs -o mode=755 tmpfs $d; done
mkdir /etc/slurm /run/munge /run/sanitizer
mount --bind "$2/sanitizer" /run/sanitizer
ln -s "$3" /run/munge/munge.socket.2
printf '127.0.0.1 localhost\\n127.0.1.1 %s\\n' "$1" > /etc/hosts.new && mv /etc/hosts.new /etc/hosts
echo 'nameserver 127.0.0.1' > /etc/resolv.new && mv /etc/resolv.new /etc/resolv.conf
getent passwd slurm > /dev/null || echo 'slurm:x:64030:64030::/nonexistent:/bin/false' >> /etc/passwd
echo ready
exec sleep infinity
"""


def has_exited(pid):
    """A process leaves its namespaces before it frees its locks and ports, and its other threads can hold them for longer."""
    try:
        with open("/proc/%d/stat" % pid) as f:
            return f.read().rpartition(") ")[2].startswith("Z") and len(os.listdir("/proc/%d/task" % pid)) <= 1
    except (FileNotFoundError, ProcessLookupError):
        return True


class Site:
    def __init__(self, t):
        self.t = t
        # Cgroups are named after the cluster. The name does not follow the seed, which a test's second run shares.
        self.name = "s" + os.urandom(4).hex()
        t.after.append(lambda: host_cgroups.remove(self.name))
        self.munge = Munge(t, os.path.join(t.dir, "munge"))
        self.bin = os.path.join(t.dir, "bin")
        os.mkdir(self.bin)
        for name, program in PROGRAMS.items():
            os.symlink(local.find_program(local.find_build(), program), os.path.join(self.bin, name))

    def host(self, name, label=None):
        return Host(self, name, os.path.join(self.t.dir, label or name))


class Host:
    def __init__(self, site, name, directory):
        self.site = site
        for part in ("etc", "work"):
            os.makedirs(os.path.join(directory, part))
        self.holder = subprocess.Popen(["unshare", "--mount", "--uts", "sh", "-c", SETUP, "sh", name, directory, site.munge.socket,
                                        host_cgroups.mount_command(site.name, name)], stdout=subprocess.PIPE, cwd="/")
        site.t.after.append(self.close)
        check(self.holder.stdout.readline() == b"ready\n", "host %s was not set up", name)

    def path(self, path):
        return "/proc/%d/root%s" % (self.holder.pid, path)

    def read(self, path):
        with open(self.path(path)) as f:
            return f.read()

    def exists(self, path):
        return self.run("test -e " + path).code == 0

    def write(self, path, text, mode=0o644):
        with open(self.path(path), "w", newline="") as f:
            f.write(text)
        os.chmod(self.path(path), mode)

    def configure(self, *lines):
        self.write("/etc/slurm/slurm.conf", "\n".join(("ClusterName=" + self.site.name,) + lines) + "\n")

    def run(self, command, user=None):
        """Runs a shell command. Its output is a pipe, so a daemon that kept it open would make this time out."""
        words = ["nsenter", "-t", str(self.holder.pid), "--mount", "--uts"]
        words += ["setpriv", "--reuid", user, "--regid", "65534", "--clear-groups"] if user else []
        done = subprocess.run(words + ["sh", "-c", command], env=dict(os.environ, PATH=self.site.bin + ":" + os.environ["PATH"]),
                              stdin=subprocess.DEVNULL, capture_output=True, text=True, timeout=60 * SLOW)
        check(not CRASH_IN_LOG.search(done.stderr), "%s crashed: %s", command, done.stderr)
        return Result([command], done.returncode, done.stdout, done.stderr, 0)

    def wait_output(self, command, part, seconds=30):
        return wait_until("%r in the output of %s" % (part, command), seconds, lambda: (r := self.run(command)) and part in r.out and r.out)

    def pids(self, name):
        """This host's processes whose command name matches the pattern NAME."""
        namespace, found = os.readlink("/proc/%d/ns/uts" % self.holder.pid), []
        for entry in filter(str.isdigit, os.listdir("/proc")):
            with contextlib.suppress(OSError), open("/proc/%s/comm" % entry) as f:
                if re.fullmatch(name, f.read().strip()) and os.readlink("/proc/%s/ns/uts" % entry) == namespace:
                    found.append(int(entry))
        return found

    def stop(self, name, number=signal.SIGTERM):
        pids = self.pids(name)
        for pid in pids:
            with contextlib.suppress(ProcessLookupError):
                os.kill(pid, number)
        wait_until("the end of " + name, 30, lambda: all(map(has_exited, pids)) and not self.pids(name))

    def remove(self, directory):
        shutil.rmtree(self.path(directory))

    def close(self):
        try:
            wait_until("the end of the jobs", 30, lambda: not self.pids("muster-shepherd"))
        finally:
            self.stop("slurmd|sackd|slurmctld")
            logs = "".join(self.read(path[len(self.path("")):]) for path in glob.glob(self.path("/var/log/slurm/*.log")))
            self.holder.kill()
            self.holder.communicate()
        check(not any(CRASH_IN_LOG.search(line) for line in logs.splitlines()), "a daemon crashed: %s", logs[-3000:])
