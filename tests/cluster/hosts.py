"""Separate Debian hosts on one machine, for tests of the packages.

A host is an overlay on this machine's root file system, with its own mount, PID, IPC, UTS and network namespaces. What it installs or
writes stays in memory. It has neither Slurm nor Muster, no package lists and no view of the checkout. The hosts share /home
and a bridge that leads nowhere else. Each sees only its own subtree of the kernel's cgroups."""
import contextlib
import os
import pathlib
import shlex
import shutil
import signal
import socket
import struct
import subprocess
import threading
import time

import debs
import host_cgroups
from harness import CRASH_IN_LOG, CRASH_REPORT, SLOW, TOP, Result, Skip, check, local, wait_until

USERS = {"ann": 42001, "bob": 42002}
NETWORK = "192.0.2."
NAMESPACES = ["--mount", "--pid", "--ipc", "--uts", "--net"]
PATH = "/usr/sbin:/usr/bin:/sbin:/bin"
# Runs in a host's new namespaces, with its root directory as $1. The two %s are Host.cgroup_mounts and Host.first_process.
BOOT = """set -e
cd "$1"
mount --bind . . && cd "$1"
hostname "$2"
ip link set lo up
mount -t proc proc proc
mount -t sysfs sysfs sys
%s
mount -t tmpfs -o mode=755 tmpfs dev
cp -a /dev/null /dev/zero /dev/full /dev/random /dev/urandom /dev/tty dev
mkdir dev/pts
mkdir -m 1777 dev/shm
mount -t devpts -o newinstance,ptmxmode=666 devpts dev/pts
ln -s pts/ptmx /proc/self/fd dev
ln -s fd/0 dev/stdin && ln -s fd/1 dev/stdout && ln -s fd/2 dev/stderr
for directory in run var/lib/apt/lists etc/apt/apt.conf.d ".$4"; do
    [ ! -d "$directory" ] || mount -t tmpfs -o mode=755 tmpfs "$directory"
done
mount -t tmpfs tmpfs tmp
mount --bind "$3/home" home
mount --bind "$3/packages" srv
pivot_root . mnt
umount -l /mnt
echo up
exec >/dev/null 2>&1
%s
"""
# Runs once, in the layer that all hosts share.
PREPARE = """set -e
rm -f /var/lib/man-db/auto-update /var/lib/dpkg/updates/*
installed=$(dpkg-query -W -f '${Package} ${db:Status-Status}\\n' | awk '$2 != "not-installed" && /^(slurm|sview|muster-)/ {print $1}')
[ -z "$installed" ] || dpkg --purge --force-depends $installed
rm -rf /etc/slurm /etc/muster /var/lib/muster /var/spool/muster /var/log/slurm /etc/default/slurm* /etc/default/sackd
sed -i '/^slurm:/d' /etc/passwd /etc/shadow /etc/group /etc/gshadow
sed -i 's/^hosts:.*/hosts: files/' /etc/nsswitch.conf
rm -f /etc/hosts /etc/hostname /etc/munge/munge.key
mungekey --create --keyfile /etc/munge/munge.key
chown munge: /etc/munge/munge.key
"""


def run(*words):
    done = subprocess.run([str(word) for word in words], stdin=subprocess.DEVNULL, capture_output=True, text=True)
    check(done.returncode == 0, "%s: %s", " ".join(done.args), done.stderr)


def processes():
    """(pid, parent's pid, name) of every process of the test."""
    for stat in pathlib.Path("/proc").glob("[0-9]*/stat"):
        with contextlib.suppress(OSError):
            head, _, tail = stat.read_text(errors="replace").rpartition(") ")
            if not tail.startswith("Z"):
                yield int(stat.parent.name), int(tail.split()[1]), head.partition("(")[2]


class Host:
    first_process = "while :; do sleep infinity & wait; done"  # Reaps orphans until it is killed.

    def __init__(self, site, name, lower, address=None):
        self.site, self.name, self.address = site, name, address
        self.upper, work, self.root = (site.dir / name / part for part in ("upper", "work", "root"))
        for directory in (self.upper, work, self.root):
            directory.mkdir(parents=True)
        run("mount", "-t", "overlay", "-o", "lowerdir=%s,upperdir=%s,workdir=%s" % (lower, self.upper, work), "overlay", self.root)
        self.env = {"PATH": PATH, "LANG": "C.UTF-8", "DEBIAN_FRONTEND": "noninteractive"}
        self.unshare = self.init = None

    @property
    def cgroup_mounts(self):
        return "mount --rbind /sys/fs/cgroup sys/fs/cgroup && " + host_cgroups.mount_command(self.site.cluster, self.name, ".")

    def launcher(self):
        """The words before the command that boots the host, in its new namespaces."""
        return []

    def entry(self):
        """The words before a command that is to run in the host."""
        return ["nsenter", "--target", str(self.init), *NAMESPACES]

    def start_services(self):
        self.start_munge()

    def boot(self):
        script = BOOT % (self.cgroup_mounts, self.first_process)
        self.unshare = subprocess.Popen(["unshare", *NAMESPACES, "--kill-child", *self.launcher(), "bash", "-c", script, "init",
                                         self.root, self.name, self.site.dir, TOP], env={"PATH": PATH}, stdin=subprocess.DEVNULL,
                                        stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True)
        with self.unshare.stdout as output:
            said = output.readline()
        check(said == "up\n", "%s does not boot: %s", self.name, said)
        self.init = next(pid for pid, parent, _ in processes() if parent == self.unshare.pid)
        if self.address:
            run("ip", "link", "add", self.name, "type", "veth", "peer", "name", "eth0", "netns", self.init)
            run("ip", "link", "set", self.name, "master", "site", "addrgenmode", "none", "up")
            # A fixed hardware address keeps the other hosts' ARP caches valid over a reboot.
            self.run("ip link set eth0 address 02:00:00:00:00:%02x addrgenmode none up && ip address add %s/24 dev eth0"
                     % (int(self.address.split(".")[-1]), self.address)).ok()
            self.start_services()

    def power_off(self):
        """The cable goes first, so that no other host hears of it."""
        if not self.init:
            return
        if self.address:
            run("ip", "link", "delete", self.name)
        os.kill(self.init, signal.SIGKILL)
        self.init = None
        self.unshare.wait(30 * SLOW)

    def run(self, command, user=None, timeout=60):
        """Runs a shell command as root in the directory of the packages, or as USER in that user's home."""
        home = "/home/" + user if user else "/root"
        become = ["setpriv", "--reuid", user, "--regid", user, "--init-groups"] if user else []
        words = [*self.entry(), *become, "bash", "-c", "cd %s || exit\n%s" % (home if user else "/srv", command)]
        began = time.monotonic()
        try:
            done = subprocess.run(words, env=dict(self.env, HOME=home), stdin=subprocess.DEVNULL, capture_output=True, text=True,
                                  errors="replace", timeout=timeout * SLOW)
            code, out, err = done.returncode, done.stdout, done.stderr
        except subprocess.TimeoutExpired as late:
            code, out, err = None, *((part or b"").decode(errors="replace") for part in (late.stdout, late.stderr))
        check(not CRASH_REPORT.search(err), "%s crashed on %s: %s", command, self.name, err)
        return Result([self.name + ":", command], code, out, err, time.monotonic() - began)

    def path(self, path):
        """The host's file PATH, as the test can open it. It must not lead through an absolute symbolic link."""
        return pathlib.Path("/proc/%d/root" % self.init if self.init else self.root, path.lstrip("/"))

    def pids(self, *names):
        """The test's process IDs of the host's programs with these names."""
        def is_here(pid):
            with contextlib.suppress(OSError):
                return os.readlink("/proc/%d/ns/pid" % pid) == os.readlink("/proc/%d/ns/pid" % self.init)
        return [pid for pid, _, name in processes() if name in names and is_here(pid)]

    def stop(self, *names):
        for pid in self.pids(*names):
            with contextlib.suppress(ProcessLookupError):
                os.kill(pid, signal.SIGTERM)
        wait_until("the end of %s on %s" % (names, self.name), 30, lambda: not self.pids(*names), 0.02)

    def start_munge(self, variables=""):
        """As munge.service does."""
        self.run("install -d -o munge -g munge /run/munge && %s setpriv --reuid munge --regid munge --clear-groups munged" % variables).ok()

    def compile_library(self, source, path):
        run("gcc", "-shared", "-fPIC", "-D_GNU_SOURCE", "-I", TOP, "-o", self.path(path), os.path.join(TOP, source))

    def add_gpus(self, count):
        """A fake NVML library in the place of NVIDIA's, and devices that can be opened."""
        devices = local.stand_in_devices(str(self.path("/")), "new", count)
        check(len(devices) == count, "this kernel has too few devices to stand in for %d GPUs", count)
        for minor, device in enumerate(devices):
            os.rename(device, self.path("/dev/nvidia%d" % minor))
        self.compile_library("tests/exec/fake_nvml.c", "/usr/lib/libnvidia-ml.so.1")
        self.path("/etc/fake-gpus").write_text(local.cards(count, 1).replace("GPU-0", "GPU-" + self.name))
        self.env["FAKE_NVML"] = "/etc/fake-gpus"

    def logs(self):
        return {"%s:%s" % (self.name, path.name): path.read_text(errors="replace")
                for path in self.root.glob("var/log/slurm/*") if path.is_file()}


class Site:
    """Boots the hosts NAMES, each with MUNGE running, the packages in /srv and the accounts of USERS."""
    host_class = Host
    prepare = PREPARE

    def __init__(self, t, names, with_packages=True, root="/"):
        if not any(line.split()[-1] == "overlay" for line in pathlib.Path("/proc/filesystems").read_text().splitlines()):
            raise Skip("this kernel has no overlay file system")
        packages = debs.build() if with_packages else {}
        # Cgroups are named after the cluster, and other tests run on this kernel too.
        self.cluster = "lab" + os.urandom(4).hex()
        self.dir = pathlib.Path(t.dir, "site")
        self.hosts = {}
        self.dir.mkdir()
        run("mount", "-t", "tmpfs", "-o", "mode=755", "tmpfs", self.dir)
        t.after.append(self.close)
        for directory in ("home", "packages"):
            (self.dir / directory).mkdir()
        for package in packages.values():
            shutil.copy(package, self.dir / "packages")
        run("ip", "link", "add", "site", "type", "bridge")
        run("ip", "link", "set", "site", "up")
        self.lower = "%s:%s" % (self.prepare_base(root), root)
        self.addresses = {name: NETWORK + str(11 + i) for i, name in enumerate(names)}
        for name in names:
            self.create_host(name)

    def create_host(self, name):
        host = self.hosts[name] = self.host_class(self, name, self.lower, self.addresses[name])
        others = "".join("%s %s\n" % (address, other) for other, address in self.addresses.items() if other != name)
        host.path("/etc/hostname").write_text(name + "\n")
        host.path("/etc/hosts").write_text("127.0.0.1 localhost\n127.0.1.1 %s\n" % name + others)
        host.boot()
        return host

    def replace_host(self, name):
        """A new host takes the name and the address. Nothing of the old one's disk remains."""
        self[name].power_off()
        run("umount", self[name].root)
        shutil.rmtree(self.dir / name)
        return self.create_host(name)

    def __getitem__(self, name):
        return self.hosts[name]

    def prepare_base(self, root):
        host = self.hosts["base"] = Host(self, "base", root)
        host.boot()
        host.run(self.prepare, timeout=120).ok()
        for name, uid in USERS.items():
            host.run("groupadd --gid {1} {0} && useradd --uid {1} --gid {1} --no-log-init --create-home {0}".format(name, uid)).ok()
        host.power_off()
        run("umount", self.hosts.pop("base").root)
        return host.upper

    def home(self, user, name):
        return self.dir / "home" / user / name

    @contextlib.contextmanager
    def logs_on_failure(self):
        try:
            yield
        except BaseException:
            for host in self.hosts.values():
                for name, text in host.logs().items():
                    print("".join("    %s| %s\n" % (name, line[:300]) for line in text.splitlines()[-15:]), end="")
            raise

    def close(self):
        for host in self.hosts.values():
            host.power_off()
        crashes = [name + ": " + line for host in self.hosts.values() for name, text in host.logs().items()
                   for line in text.splitlines() if CRASH_IN_LOG.search(line)]
        run("umount", "--recursive", "--lazy", self.dir)
        wait_until("removal of the cgroups", 30, lambda: host_cgroups.remove(self.cluster))
        check(not crashes, "a daemon crashed: %s", "\n".join(crashes))


class Capture:
    """Every frame that passes the ports of the site's bridge. The test's network namespace has no other traffic."""

    ETH_P_ALL, SOL_PACKET, PACKET_STATISTICS, SO_RCVBUFFORCE = 3, 263, 6, 33

    def __init__(self, t):
        self.frames = []
        self.stopping = False
        self.socket = socket.socket(socket.AF_PACKET, socket.SOCK_RAW, socket.htons(self.ETH_P_ALL))
        self.socket.setsockopt(socket.SOL_SOCKET, self.SO_RCVBUFFORCE, 256 << 20)
        self.socket.settimeout(0.1)
        self.thread = threading.Thread(target=self.read, daemon=True)
        self.thread.start()
        t.after.append(self.socket.close)

    def read(self):
        with contextlib.suppress(OSError):
            while not self.stopping:
                with contextlib.suppress(TimeoutError):
                    frame, (_, _, kind, _, _) = self.socket.recvfrom(1 << 17)
                    if kind != socket.PACKET_OUTGOING:  # The bridge sends each frame on; once is enough.
                        self.frames.append(frame)

    def contains(self, text):
        return any(text.encode() in frame for frame in self.frames[:])

    def stop(self, source, target):
        """Ends the capture with a positive control: a marker that SOURCE sends in clear text to TARGET must appear in it."""
        marker = "control-" + os.urandom(8).hex()
        script = "import socket; socket.socket(type=socket.SOCK_DGRAM).sendto(b'%s', ('%s', 9))" % (marker, target.name)
        source.run("python3 -c " + shlex.quote(script)).ok()
        wait_until("the control marker in the capture", 30, lambda: self.contains(marker))
        self.stopping = True
        self.thread.join()
        _, dropped = struct.unpack("II", self.socket.getsockopt(self.SOL_PACKET, self.PACKET_STATISTICS, 8))
        check(not dropped, "the capture dropped %d frames", dropped)

    def payload_bytes(self, source, port):
        """How much TCP data the host SOURCE has sent to PORT."""
        total = 0
        for frame in self.frames:
            if frame[12:14] == b"\x08\x00" and frame[23] == socket.IPPROTO_TCP and frame[26:30] == socket.inet_aton(source.address):
                tcp = frame[14 + (frame[14] & 15) * 4:]
                total += len(tcp) - (tcp[12] >> 4) * 4 if int.from_bytes(tcp[2:4], "big") == port else 0
        return total
