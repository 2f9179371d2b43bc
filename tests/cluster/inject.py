"""Fault injectors for cluster tests. Each fault is a context manager that heals on leaving, and fails if it has no effect.

    c = t.cluster(netns=True, start=False)
    disks, clocks = inject.state_disks(c), inject.clocks(c)
    local.up(c.c)
    with disks[c.leader()].stalled(), inject.cut_link(c, "c1", "c2"), clocks["c3"].stepped(3600):
        ...
"""
import contextlib
import ctypes
import errno
import fcntl
import os
import signal
import socket
import struct
import subprocess
import threading

from harness import TOP, Skip, check, local, wait_until

CLONE_NEWNET = 0x40000000
FIFREEZE, FITHAW = 0xC0045877, 0xC0045878
libc = ctypes.CDLL(None, use_errno=True)


@contextlib.contextmanager
def together(faults):
    with contextlib.ExitStack() as stack:
        for fault in faults:
            stack.enter_context(fault)
        yield


# ---- network: needs a cluster with netns=True

@contextlib.contextmanager
def inside(c, name):
    """Puts this thread into the network namespace of the daemon NAME."""
    with open("/proc/thread-self/ns/net") as own, open("/run/netns/" + local.netns_name(c.c, name)) as other:
        check(libc.setns(other.fileno(), CLONE_NEWNET) == 0, "cannot enter the network of %s", name)
        try:
            yield
        finally:
            libc.setns(own.fileno(), CLONE_NEWNET)


def socket_on(c, name, kind=socket.SOCK_STREAM):
    with inside(c, name):
        return socket.socket(socket.AF_INET, kind)


def reaches(c, source, target):
    """Whether a datagram from SOURCE arrives at TARGET."""
    with socket_on(c, source, socket.SOCK_DGRAM) as sender, socket_on(c, target, socket.SOCK_DGRAM) as receiver:
        receiver.bind((local.describe(c.c, target)["addr"], 0))
        receiver.settimeout(0.02)
        try:
            sender.sendto(b"?", receiver.getsockname())
            return bool(receiver.recv(1))
        except OSError:
            return False


@contextlib.contextmanager
def cut_link(c, source, *targets, one_way=False):
    """Silently drops the packets from SOURCE to each of TARGETS and, unless ONE_WAY, back. Cuts may overlap."""
    pairs = [(source, target) for target in targets] + ([] if one_way else [(target, source) for target in targets])
    dropped = c.c.setdefault("dropped", [])

    def neighbour(verb, sender, receiver, *words):
        local.ip("-n", local.netns_name(c.c, sender), "neigh", verb, local.describe(c.c, receiver)["addr"], "dev", "eth0", *words)
    for pair in pairs:
        dropped.append(pair)
        neighbour("replace", *pair, "lladdr", "02:00:00:00:00:01", "nud", "permanent")  # Nobody has this address.
    try:
        for pair in pairs:
            check(not reaches(c, *pair), "%s still reaches %s", *pair)
        yield
    finally:
        for pair in pairs:
            dropped.remove(pair)
            if pair not in dropped:
                neighbour("del", *pair)


def isolated(c, name):
    """Cuts NAME off from all other daemons. The test's own commands still reach it."""
    return cut_link(c, name, *(other for other in local.daemons(c.c) if other != name))


@contextlib.contextmanager
def unplugged(c, name):
    """Takes NAME off the bridge, so that it also loses hosts that are not daemons."""
    port = ("-n", local.netns_name(c.c, "hub"), "link", "set", "v-" + name)
    local.ip(*port, "nomaster")
    try:
        check(not reaches(c, name, next(other for other in local.daemons(c.c) if other != name)), "%s is still connected", name)
        yield
    finally:
        local.ip(*port, "master", "br0")


# ---- processes

def process_state(pid):
    with open("/proc/%d/stat" % pid) as f:
        return f.read().rsplit(")", 1)[1].split()[0]


@contextlib.contextmanager
def paused(c, *names):
    def pause():
        pids = [local.signal_daemon(c.c, name, signal.SIGSTOP) for name in names]
        return all(process_state(pid) == "T" for pid in pids)
    try:
        wait_until("the pause of " + " ".join(names), 30, pause, 0.01)
        yield
    finally:
        for name in names:
            local.signal_daemon(c.c, name, signal.SIGCONT)


def find_library(c, source):
    """The shared library of tests/cluster/SOURCE.c. Compiles it if the build has not."""
    library = os.path.join(c.c["build"], "tests/cluster/lib%s.so" % source)
    if not os.path.exists(library):
        library = os.path.join(c.test.dir, "lib%s.so" % source)
    if not os.path.exists(library):
        subprocess.run(["gcc", "-D_GNU_SOURCE", "-shared", "-fPIC", "-o", library, "%s/tests/cluster/%s.c" % (TOP, source)], check=True)
    return library


def preload(c, name, source, **variables):
    """Loads tests/cluster/SOURCE.c into the daemon NAME from its next start on."""
    library = find_library(c, source)
    env = local.describe(c.c, name).setdefault("env", {})
    env.update(variables, LD_PRELOAD=(env.get("LD_PRELOAD", "") + " " + library).strip())
    return library


# ---- clocks: needs build="plain"

class Clock:
    """The wall clock of one daemon. Create it before the daemon starts."""

    def __init__(self, c, name):
        self.cluster, self.name, self.offset_sec = c, name, 0
        self.path = os.path.join(c.dir, "skew." + name)
        with open(self.path, "wb") as f:
            f.write(bytes(8))
        preload(c, name, "skew", MUSTER_SKEW=self.path)

    def set(self, offset_sec):
        self.offset_sec = offset_sec
        with open(self.path, "r+b") as f:
            f.write(struct.pack("<q", int(offset_sec * 1e6)))

    def is_used(self):
        with open("/proc/%d/maps" % local.child_of(self.cluster.c, self.name)) as f:
            return self.path in f.read()

    @contextlib.contextmanager
    def stepped(self, seconds):
        wait_until("%s to use the test's clock" % self.name, 30, lambda: not local.child_of(self.cluster.c, self.name) or self.is_used())
        self.set(self.offset_sec + seconds)
        try:
            yield
        finally:
            self.set(self.offset_sec - seconds)


def clocks(c):
    return {name: Clock(c, name) for name in local.daemons(c.c)}


# ---- disks

def mount_image(t, image, where, size_bytes, *mkfs_options):
    with open(image, "wb") as f:
        f.truncate(size_bytes)
    subprocess.run(["mkfs.ext4", "-qF", "-m0", "-b4096", "-N4096", "-Elazy_journal_init=1", *mkfs_options, image], check=True)
    os.makedirs(where, exist_ok=True)
    if subprocess.run(["mount", "-o", "loop,noinit_itable", image, where]).returncode:
        raise Skip("this host cannot mount a file (no loop device)")
    t.after.append(lambda: subprocess.run(["umount", "-l", where], check=True))
    os.rmdir(os.path.join(where, "lost+found"))


@contextlib.contextmanager
def full(where, leave_mib=0):
    """Fills the file system of the directory WHERE, which must be the test's own, with a file that has no name."""
    def excess():
        space = os.statvfs(where)
        return space.f_bavail * space.f_frsize - (leave_mib << 20)
    check(os.path.ismount(where), "%s is not a mount point", where)
    with open(os.open(where, os.O_TMPFILE | os.O_WRONLY), "wb") as filler:
        def fill():
            with contextlib.suppress(OSError):  # Others write meanwhile.
                os.posix_fallocate(filler.fileno(), os.fstat(filler.fileno()).st_size, excess())
            return excess() <= 0
        wait_until("a full %s" % where, 30, fill, 0.01)
        try:
            yield
        finally:
            filler.truncate(0)


class Disk:
    """An ext4 file system at WHERE. Its image lies on a second one, so that freezing the second stalls the device."""

    def __init__(self, t, where, size_bytes=3 << 30):
        self.where = where
        self.backing = os.path.join(t.dir, "backing." + os.path.relpath(where, t.dir).replace("/", "."))
        mount_image(t, self.backing + ".img", self.backing, 2 * size_bytes, "-O^has_journal")
        mount_image(t, os.path.join(self.backing, "image"), where, size_bytes, "-Jsize=4")
        os.chmod(where, 0o700)
        self.lock, self.is_closed = threading.Lock(), False
        t.before_down.append(self.close)

    def control(self, request):
        fd = os.open(self.backing, os.O_RDONLY)
        try:
            fcntl.ioctl(fd, request, 0)
        finally:
            os.close(fd)

    def freeze(self):
        with self.lock:
            if not self.is_closed:
                self.control(FIFREEZE)

    def close(self):
        """A frozen file system outlives the test and blocks sync(2) on the host, so no thread may freeze it again."""
        with self.lock:
            self.is_closed = True
            self.thaw()

    def thaw(self):
        try:
            self.control(FITHAW)
        except OSError as error:
            check(error.errno == errno.EINVAL, "cannot thaw %s: %s", self.backing, error)

    def write_through(self):
        with open(os.open(self.where, os.O_TMPFILE | os.O_WRONLY), "wb", buffering=0) as f:
            f.write(b"x")
            os.fsync(f.fileno())

    @contextlib.contextmanager
    def stalled(self):
        """No write reaches the device. A process that waits for one cannot be killed or paused meanwhile."""
        probe = threading.Thread(target=self.write_through, daemon=True)
        try:
            self.freeze()
            probe.start()
            yield
            check(probe.is_alive(), "a write to the stalled %s returned", self.where)
        finally:
            self.thaw()
        probe.join()

    @contextlib.contextmanager
    def slow(self, delay_sec):
        """The device works for 20 ms in every DELAY_SEC."""
        ending, stalls = threading.Event(), []

        def throttle():
            while not ending.wait(0.02 if stalls else 0):
                self.freeze()
                stalls.append(delay_sec)
                ending.wait(delay_sec)
                self.thaw()
        thread = threading.Thread(target=throttle, daemon=True)
        thread.start()
        try:
            wait_until("the first stall of " + self.where, 30, lambda: stalls, 0.01)
            yield
        finally:
            ending.set()
            thread.join()

    def full(self, leave_mib=0):
        """With 100 MiB left a controller refuses submissions; with none its writes fail."""
        return full(self.where, leave_mib)


def state_disks(c):
    """A Disk for each controller of a cluster that has not started."""
    return {name: Disk(c.test, os.path.join(c.dir, "state", name)) for name in c.controllers()}
