"""Runs a function in its own mount, PID, IPC and network namespaces, so that tests see neither each other nor the host's services.

Where namespaces cannot be created, the function runs without them, and only its processes are cleaned up."""
import contextlib
import ctypes
import functools
import os
import pathlib
import signal
import socket
import stat
import subprocess
import sys
import tempfile
import traceback

CLONE_NEWNS, CLONE_NEWIPC, CLONE_NEWPID, CLONE_NEWNET = 0x20000, 0x8000000, 0x20000000, 0x40000000
MS_BIND, MS_REC, MS_PRIVATE = 0x1000, 0x4000, 0x40000
PR_SET_PDEATHSIG, PR_SET_CHILD_SUBREAPER = 1, 36
# Directories that are replaced by empty ones, and their modes.
PRIVATE = {"/tmp": "1777", "/var/tmp": "1777", "/dev/shm": "1777", "/run": "755",
           "/etc/slurm": "755", "/etc/muster": "755", "/usr/local/etc/muster": "755",
           "/var/lib/xkb": "755"}  # X servers with the same display number would delete each other's keymap there.
# Open MPI ignores the loopback interface, so there is a second one. It leads nowhere.
NETWORK = """link set lo up
link add eth0 type veth peer name eth1
address add 10.97.0.1/24 dev eth0
link set eth0 addrgenmode none up
link set eth1 addrgenmode none up
"""

libc = ctypes.CDLL(None, use_errno=True)


def mount(source, target, kind="", flags=0, options=""):
    if libc.mount(os.fsencode(source), os.fsencode(target), kind.encode(), ctypes.c_ulong(flags), options.encode()):
        raise OSError(ctypes.get_errno(), "cannot mount %s: %s" % (target, os.strerror(ctypes.get_errno())))


def closed_directories():
    """The directories above the checkout that other users cannot enter, such as /root. The tests' users must reach the programs."""
    checkout = pathlib.Path(__file__).resolve().parents[2]
    return [str(path) for path in checkout.parents if not path.stat().st_mode & stat.S_IXOTH]


def make_private_directories(visible, tmp):
    """Empties the PRIVATE directories and the closed ones. Those in VISIBLE stay where they are. TMP, if given, becomes /tmp."""
    mount("none", "/", flags=MS_REC | MS_PRIVATE)
    mount("proc", "/proc", "proc")
    paths = {form(path) for path in visible if os.path.isdir(path) for form in (os.path.abspath, os.path.realpath)}
    closed = dict.fromkeys(closed_directories(), "755")
    held = {path: os.open(path, os.O_PATH) for path in sorted(paths) if path not in closed}
    for path, mode in (closed | PRIVATE).items():
        if path == "/tmp" and tmp:
            os.chmod(tmp, 0o1777)
            mount(tmp, path, flags=MS_BIND)
        elif os.path.isdir(path):
            mount("tmpfs", path, "tmpfs", options="mode=" + mode)
    for path, fd in held.items():
        if not os.path.exists(path):
            os.makedirs(path)
            mount("/proc/self/fd/%d" % fd, path, flags=MS_BIND | MS_REC)
        os.close(fd)


def make_private_network():
    subprocess.run(["ip", "-batch", "-"], input=NETWORK, text=True, check=True)
    # The host's name may stand for an address that does not exist here.
    name = socket.gethostname()
    with open("/run/hosts", "w") as f:
        f.write("127.0.0.1 localhost\n127.0.0.1 %s %s\n" % (name, name.split(".")[0]))
    mount("/run/hosts", "/etc/hosts", flags=MS_BIND)


def enter_private_network():
    """Gives the usual private network to a test that has used the host's network for its downloads."""
    if libc.unshare(CLONE_NEWNET):
        raise OSError(ctypes.get_errno(), "cannot create a network namespace")
    make_private_network()


def fork(function):
    """Starts a child that exits with FUNCTION's result, and gets SIGTERM if its parent dies. Returns its process ID."""
    sys.stdout.flush()
    child = os.fork()
    if child:
        return child
    code = 1
    try:
        libc.prctl(PR_SET_PDEATHSIG, signal.SIGTERM)
        code = function()
    except BaseException:
        traceback.print_exc()
    finally:
        sys.stdout.flush()
        os._exit(code if isinstance(code, int) else 1)


def supervise(child):
    """Passes SIGTERM on to CHILD and returns its exit code. Reaping the orphans too adds their CPU time to this process's."""
    signal.signal(signal.SIGTERM, lambda *_: os.kill(child, signal.SIGTERM))
    while True:
        pid, status = os.wait()
        if pid == child:
            code = os.waitstatus_to_exitcode(status)
            return code if code >= 0 else 128 - code


@functools.cache
def can_isolate():
    def try_namespaces():
        if libc.unshare(CLONE_NEWNS | CLONE_NEWIPC | CLONE_NEWPID | CLONE_NEWNET):
            return 1
        try:
            mount("none", "/", flags=MS_REC | MS_PRIVATE)
        except OSError:
            return 1
        return subprocess.call(["ip", "link", "set", "lo", "up"], stderr=subprocess.DEVNULL)
    return os.waitpid(fork(try_namespaces), 0)[1] == 0


def kill_descendants():
    """Call this in a subreaper, which becomes the parent of each generation in turn."""
    with contextlib.suppress(ChildProcessError):
        while True:
            for pid in filter(str.isdigit, os.listdir("/proc")):
                with contextlib.suppress(OSError, IndexError):
                    parent = int(pathlib.Path("/proc", pid, "stat").read_bytes().rpartition(b")")[2].split()[1])
                    if parent == os.getpid():
                        os.kill(int(pid), signal.SIGKILL)
            os.wait()


def run(function, visible, limit_sec, host=(), tmp=None, optional=False):
    """Returns FUNCTION's exit code, and kills it after LIMIT_SEC. Call this once, in a child.

    HOST may name "network" and "pids" to share those with the host. Without "pids", all that FUNCTION started dies with it.
    With OPTIONAL, FUNCTION also runs on a host that has no namespaces."""
    is_isolated = not optional or can_isolate()

    def run_with_limit():
        def kill(*_):
            print("killed after %d s" % limit_sec, flush=True)
            os.kill(child, signal.SIGKILL)
            if is_isolated:
                os._exit(1)  # The end of the namespace's first process also kills what the child may be blocked on.

        libc.prctl(PR_SET_CHILD_SUBREAPER, 1)
        child = fork(function)
        signal.signal(signal.SIGALRM, kill)
        signal.alarm(limit_sec)
        code = supervise(child)
        signal.alarm(0)
        return code

    def init():
        make_private_directories(visible + [os.path.dirname(os.path.realpath("/etc/resolv.conf"))], tmp)
        if "network" not in host:
            make_private_network()
        return run_with_limit()

    os.umask(0o022)
    os.environ.pop("TMPDIR", None)
    tempfile.tempdir = None
    if not is_isolated:
        code = run_with_limit()
        signal.signal(signal.SIGTERM, signal.SIG_IGN)
        kill_descendants()
        return code
    if libc.unshare(CLONE_NEWNS | CLONE_NEWIPC | (0 if "pids" in host else CLONE_NEWPID) | (0 if "network" in host else CLONE_NEWNET)):
        print("cannot create namespaces (%s): run as root, with CAP_SYS_ADMIN" % os.strerror(ctypes.get_errno()))
        return 1
    return supervise(fork(init))
