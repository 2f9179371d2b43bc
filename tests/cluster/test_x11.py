"""--x11: X clients on the nodes reach an Xvfb in another network namespace."""
import contextlib
import os
import pathlib
import re
import subprocess

from harness import USER, check, equal, local, test, wait_until
from relay import SubmitHost
from test_logins import OTHER_USER, Sshd, give_logins, ssh_cluster
from test_munge import Munge

SIZE = "321x234"
SHOW_SIZE = "xdpyinfo | grep -o '%s pixels'" % SIZE
# Stores a property of 2 MB on the root window and reads it back. In big-endian order, which Xlib does not use here.
BULK_CLIENT = """
import os, socket, struct, subprocess
cookie = bytes.fromhex(subprocess.check_output(["xauth", "-i", "list"], text=True).split()[-1])
link = socket.create_connection(("127.0.0.1", 6000 + int(os.environ["DISPLAY"].split(":")[1].split(".")[0])))
read = link.makefile("rb").read
link.sendall(struct.pack(">cxHHHHxx", b"B", 11, 0, 18, 16) + b"MIT-MAGIC-COOKIE-1\\0\\0" + cookie)
status, words = struct.unpack(">B5xH", read(8))
setup = read(4 * words)
root, = struct.unpack_from(">I", setup, 32 + (struct.unpack_from(">H", setup, 16)[0] + 3) // 4 * 4 + 8 * setup[21])
data = b"".join(b"plain-%010d" % i for i in range(125000))
for at in range(0, len(data), 200000):
    link.sendall(struct.pack(">BBHIIIB3xI", 18, 2 if at else 0, 6 + 50000, root, 9, 31, 8, 200000) + data[at:at + 200000])
link.sendall(struct.pack(">BBHIIIII", 20, 1, 6, root, 9, 0, 0, len(data) // 4))
print(status, read(4 * struct.unpack(">4xI24x", read(32))[0]) == data)
"""


class Xvfb:
    """Display 7, on a Unix socket and on TCP, in the network namespace that the words ENTER lead to."""

    def __init__(self, t, enter):
        self.cookie, self.authority = os.urandom(16).hex(), os.path.join(t.dir, "authority")
        pathlib.Path(self.authority).touch()
        subprocess.run(["xauth", "-f", self.authority, "add", "unix:7", ".", self.cookie], check=True)
        os.chmod(self.authority, 0o644)
        server = subprocess.Popen([*enter, "Xvfb", ":7", "-screen", "0", SIZE + "x8", "-auth", self.authority, "-listen", "tcp",
                                   "-noreset", "-extension", "GLX", "-displayfd", "1"], stdout=subprocess.PIPE)
        t.after.append(lambda: (server.terminate(), server.communicate()))
        equal(server.stdout.readline(), b"7\n", "the display of Xvfb")

    def env(self, display=":7"):
        return {"DISPLAY": display, "XAUTHORITY": self.authority}


def x11_cluster(t, settings=None, **options):
    munge = Munge(t, os.path.join(t.dir, "munge"))
    settings = {"AuthInfo": "socket=" + munge.socket, "PrologFlags": "X11", **(settings or {})}
    c = t.cluster(controllers=1, gpus=0, settings=settings, **options)
    host = SubmitHost(t, c)
    return c, host, Xvfb(t, ["nsenter", "--net=/run/netns/" + host.name])


def tunnels():
    return subprocess.run(["pgrep", "-f", "^muster-x11|^s(run|alloc) "], capture_output=True, text=True).stdout.split()


def stored_data(c):
    """The contents of the daemons' files. Those that a daemon removes meanwhile are left out."""
    for part in ("state", "spool", "log"):
        for directory, _, names in os.walk(os.path.join(c.dir, part)):
            for path in (pathlib.Path(directory, name) for name in names):
                with contextlib.suppress(FileNotFoundError):
                    if path.is_file():
                        yield path.read_bytes()


@test(sizes="ci full")
def test_x11_reaches_xvfb(t):
    """Local and TCP displays, the choice of nodes, and bulk data. Neither the data nor the cookie is on the network or on disk."""
    c, host, x = x11_cluster(t, nodes=2)
    host.run("srun", "xdpyinfo", env=x.env("localhost:7")).refused("unable to open display")
    for display in (":7", "localhost:7.0"):
        seen = host.run("srun", "--x11", "-N2", "sh", "-c", SHOW_SIZE, env=x.env(display)).ok().out
        equal(seen.count(SIZE), 2, "the number of nodes that see " + display)
    where = "if xdpyinfo >/dev/null 2>&1; then echo $SLURMD_NODENAME; fi"
    for words, nodes in (("srun --x11=first -N2", "n1"), ("srun --x11=batch -N2", "n1"), ("salloc --x11=LAST -N2 srun", "n2"),
                         ("salloc --x11=all -N2 srun", "n1 n2"), ("salloc -N2 srun --x11=last", "n2"),
                         ("salloc --x11=first -N2 srun --x11", "n1 n2"), ("srun -w n1 : --x11 -w n2", "n2")):
        seen = host.run(*words.split(), "sh", "-c", where, env=x.env("localhost:7")).ok().out
        equal(sorted(seen.split()), nodes.split(), "the nodes with a display after " + words)
    equal(host.run("srun", "--x11", "/usr/bin/python3", "-c", BULK_CLIENT, env=x.env()).ok().out, "1 True\n", "the bulk client's result")
    check(host.bytes_of("n1") + host.bytes_of("n2") > 4000000, "the X11 traffic did not pass the recording relay")
    check(not host.saw("plain-0000") and not host.saw("The X.Org Foundation"), "X11 traffic in clear text")
    c.wait_idle()
    stored = list(stored_data(c))
    check(stored, "the daemons have stored nothing")
    for data in stored + [seen for _, seen in host.streams]:
        check(x.cookie.encode() not in data and bytes.fromhex(x.cookie) not in data, "the display's cookie has left the submit host")
    wait_until("the end of the tunnels", 30, lambda: not tunnels())
    equal(list(pathlib.Path("/tmp").glob(".Xauthority-*")), [], "authority files that are left")


@test()
def test_x11_tunnel_is_private_and_lasts(t):
    """Only the job's user gets through. The tunnel of salloc --no-shell outlives the command and the agent."""
    c, host, x = x11_cluster(t, nodes=1)
    job = re.search(r"allocation (\d+)", host.run("salloc", "--x11", "--no-shell", env=x.env()).ok().err)[1]
    step = ["srun", "--jobid", job, "sh", "-c"]
    display, authority, cookie = c.run(*step, "echo $DISPLAY $XAUTHORITY; xauth -i list | sed 's/.* //'", user=USER).ok().out.split()
    check(len(cookie) == 32 and cookie != x.cookie, "the job's cookie is %r", cookie)
    own = {"DISPLAY": display, "XAUTHORITY": authority}
    c.run("xdpyinfo", user=USER, env=own).ok()
    c.run("xdpyinfo", user=OTHER_USER, env=own).refused("this display belongs to a job")
    wrong = os.path.join(c.home, "wrong")
    c.run("sh", "-c", "touch $0; xauth -f $0 add $1 . $2", wrong, display, x.cookie, user=OTHER_USER).ok()
    c.run("xdpyinfo", user=OTHER_USER, env={**own, "XAUTHORITY": wrong}).refused("this display belongs to a job")
    c.run("srun", "--x11", "--jobid", job, "true", user=OTHER_USER, env=x.env()).refused("denied")
    c.kill("n1")
    c.run("xdpyinfo", user=USER, env=own).ok()
    c.start("n1")
    wait_until("a step with the display", 60, lambda: SIZE in c.run(*step, SHOW_SIZE, user=USER).out)
    c.run("scancel", job).ok()
    c.wait_idle()
    wait_until("the end of the tunnel", 30, lambda: not tunnels() and not os.path.exists(authority))


@test()
def test_x11_home_xauthority(t):
    home = give_logins(t)
    c, host, x = x11_cluster(t, {"X11Parameters": "home_xauthority"}, nodes=1)
    path = home / ".Xauthority"
    c.run("sh", "-c", "touch $0; xauth -f $0 add unix:3 . $1", path, "ab" * 16, user=USER).ok()
    out = host.run("srun", "--x11", "sh", "-c", "echo $XAUTHORITY; " + SHOW_SIZE, env=x.env()).ok().out
    equal(out.split()[:2], [str(path), SIZE], "the authority file and the screen")
    entries = c.run("xauth", "-f", path, "list", user=USER).ok().out
    check(len(entries.splitlines()) == 2 and "ab" * 16 in entries, "the user's file has %r", entries)
    home.chmod(0o500)
    host.run("srun", "--x11", "true", env=x.env()).refused("X11 forwarding to n1 failed: cannot lock %s" % path)
    c.wait_idle()


@test(sizes="ci full", build="plain")
def test_x11_in_ssh_login(t):
    """A login that joins the job gets its display, with the authority file in the job's private /var/tmp."""
    c = ssh_cluster(t, {"PrologFlags": "X11", "JobContainerType": "job_container/tmpfs", "TmpFS": "/var/tmp"}, nodes=1, start=False)
    c.script("BasePath=%s/base AutoBasePath=true Dirs=/var/tmp\n" % t.dir, "../job_container.conf")
    local.up(c.c, None, 60)
    sshd, x = Sshd(t, c), Xvfb(t, [])
    job = re.search(r"allocation (\d+)", c.run("salloc", "--x11", "--no-shell", user=USER, env=x.env()).ok().err)[1]
    check(SIZE in sshd.run(SHOW_SIZE).ok().out, "the login does not see the display")
    check(SIZE in c.run("srun", "--jobid", job, "sh", "-c", SHOW_SIZE, user=USER).ok().out, "a step does not see the display")
    sshd.configure("disable_x11=1")
    equal(sshd.run("echo $DISPLAY").ok().out, "\n", "DISPLAY with disable_x11=1")
    c.run("scancel", job).ok()
    c.wait_idle()
