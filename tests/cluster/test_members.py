"""Controllers that come and go while all others work."""
import contextlib
import os
import re
import shutil
import socket
import threading
import time

import storage
import wire
from harness import check, equal, test, wait_until
from test_kills import FAST

CODE, PING_REPLY, QUORUM, VOTERS = 1, 21, 140, 1  # fields in wire.proto


def asks(c, *names):
    """The environment of commands that ask these controllers, in this order."""
    with open(os.path.join(c.dir, "muster.conf")) as f:
        lines = f.read().splitlines()
    hosts = {re.match(r"SlurmctldHost=([^(]+)", line).group(1): line for line in lines if line.startswith("SlurmctldHost=")}
    path = os.path.join(c.home, "asks-" + "-".join(names) + ".conf")
    with open(path, "w") as f:
        f.write("\n".join([hosts[n] for n in names] + ["MessageTimeout=3"] +
                          [line for line in lines if not line.startswith(("SlurmctldHost=", "MessageTimeout="))]) + "\n")
    return {"SLURM_CONF": path}


def lead(c, name):
    if c.leader() != name:
        c.run("muster", "controller", "transfer", name).ok()


@test(build="plain", seconds=150)
def test_controller_removed(t):
    """A removed controller that still runs, the first that everybody asks, sends people and nodes to the others."""
    c = t.cluster(settings=FAST)
    lead(c, "c2")
    first, alone = asks(c, "c1", "c2", "c3"), asks(c, "c1")
    began = time.monotonic()
    waits = c.sbatch("-N2", "-o", "/dev/null", "--wrap", "sleep 4")
    c.run("muster", "controller", "remove", "c1").ok()
    done = c.run("sbatch", "-W", "-N2", "-o", "/dev/null", "--wrap", "srun true", env=first).ok()
    check(time.monotonic() - began < 40, "sbatch -W took %d s", time.monotonic() - began)
    job = int(done.out.split()[-1])
    for words in (["squeue", "-t", "all"], ["sinfo"], ["sacct", "-X", "-S", "1970-01-01"], ["muster", "controller", "list"], ["scontrol", "ping"]):
        seen = c.run(*words, env=first).ok()
        if words[0] == "scontrol":
            check("stops if either fails" in seen.err, "no warning about two voters: %r", seen.err)
        else:
            equal(seen.err, "", "what %s says beside its answer" % words[0])
        check(words[0] not in ("squeue", "sacct") or str(job) in seen.out, "%s does not know job %d: %s", words[0], job, seen.out)
        check(words[0] != "muster" or not re.search("^c1 ", seen.out, re.M), "the removed one is on the list: %s", seen.out)
    for n in range(4):
        c.sbatch("-o", "/dev/null", "-w", "n%d" % (n % 2 + 1), "--wrap", "true # %d" % n)
    equal({state for state, _, _ in c.wait_ended().values()}, {"COMPLETED"}, "how jobs ended, %d among them" % waits)
    c.wait_idle(20)
    c.run("squeue", env=alone).refused("was removed from its cluster")
    # Started again it has forgotten that, and hears it again.
    c.stop("c1")
    c.start("c1")
    wait_until("its word", 30, lambda: "was removed from its cluster" in c.run("squeue", env=alone).err, 1)
    c.stop("c1")


def members(c, name):
    """{name: (is up, votes)} as that controller sees them."""
    return {n: (m["role"] != "down", m["voter"]) for n, m in wire.controllers(c.socket(name)).items()}


def lose(c, *names):
    for name in names:
        c.kill(name)
    leader = c.leader()
    wait_until("the loss to be noticed", 30, lambda: not any(members(c, leader)[name][0] for name in names))


def add_empty(c, name):
    shutil.rmtree(storage.state(c, name))
    c.start(name)
    storage.wait_logged(c, name, "is waiting for `muster controller add`")
    c.run("muster", "controller", "add", name).ok()
    wait_until("the vote of " + name, 60, lambda: members(c, c.leader()).get(name) == (True, True))


def run_job(c):
    job = c.sbatch("--wrap", "echo done")
    c.wait_ended(job)
    equal(c.read("slurm-%d.out" % job), "done\n", "the job's output")


@test(sizes="ci full", build="plain", prolog=False)
def test_two_of_five_replaced(t):
    """The first is replaced while the second is still a member, and down."""
    c = t.cluster(controllers=5, nodes=1)
    lose(c, "c2", "c3")
    follower = "c1" if c.leader() != "c1" else "c4"
    c.run("muster", "controller", "remove", follower).refused("2 of 4", "c2", "c3", "muster controller remove")
    for name in ("c3", "c2"):
        c.run("muster", "controller", "remove", name).ok()
        run_job(c)
        add_empty(c, name)
    equal(members(c, c.leader()), {name: (True, True) for name in c.controllers()}, "the members")
    lose(c, "c1", "c4")  # Now the quorum needs both replacements.
    run_job(c)
    for name in ("c1", "c4"):
        c.run("muster", "controller", "remove", name).ok()
    equal(sorted(members(c, c.leader())), ["c2", "c3", "c5"], "the members")
    run_job(c)
    for name in c.controllers():
        check("its disk was replaced" not in storage.logged(c, name), "%s advises removing a controller", name)


class Gate:
    """A relay to a port on the loopback address. It passes only a number of bytes towards it until it is opened."""

    def __init__(self, port, allowed_bytes):
        self.left, self.opened = allowed_bytes, threading.Event()
        self.listener = socket.create_server(("127.0.0.1", 0))
        self.address = "127.0.0.1:%d" % self.listener.getsockname()[1]
        threading.Thread(target=self.accept, args=(port,), daemon=True).start()

    def accept(self, port):
        while True:
            near, _ = self.listener.accept()
            with contextlib.suppress(OSError):
                far = socket.create_connection(("127.0.0.1", port))
                threading.Thread(target=self.copy, args=(near, far, True), daemon=True).start()
                threading.Thread(target=self.copy, args=(far, near, False), daemon=True).start()

    def copy(self, source, sink, counted):
        with contextlib.suppress(OSError):
            while data := source.recv(1 << 16):
                if counted:
                    self.left -= len(data)
                if counted and self.left < 0:
                    self.opened.wait()
                sink.sendall(data)
            sink.shutdown(socket.SHUT_WR)


@test(sizes="ci full", prolog=False)
def test_joining_hides_former_members(t):
    """The copy of the log is held up at a point where the cluster still had the three voters of before a recovery."""
    c = storage.cluster(t)
    storage.hold_jobs(c, 50, 100)
    recovered_pos = c.check_equal()[0]
    for name in c.controllers():
        c.kill(name)
    storage.recover(c, "c1").ok()
    c.start("c1")
    c.leader(among=["c1"])
    shutil.rmtree(storage.state(c, "c2"))
    c.start("c2")
    storage.wait_logged(c, "c2", "is waiting for `muster controller add`")
    gate = Gate(c.c["controllers"]["c2"]["peer"], 5 << 19)
    t.after.append(gate.opened.set)
    c.run("muster", "controller", "add", "c2", gate.address).ok()
    wait_until("a part of the log on c2", 60, lambda: gate.left < 0 and wire.digest(c.socket("c2"))[0] > 2)

    reply = wire.request(c.socket("c2"), wire.field(wire.ASK_PING, b""))
    ping = wire.fields(wire.one(reply, PING_REPLY, b""))
    check(wire.one(reply, CODE), "c2 serves a list of members")
    equal(wire.one(wire.fields(wire.one(ping, QUORUM, b"")), VOTERS), 0, "the voters that c2 counts")
    equal(members(c, "c2"), {}, "the members that c2 lists")
    listed = c.run("muster", "controller", "list", env=asks(c, "c2", "c1")).ok()
    equal([line.split()[0] for line in listed.out.splitlines()[1:]], ["c1", "c2"], "the members")
    equal(listed.err, "", "what the list says of the quorum")
    doctor = c.run("muster", "doctor").out
    check("c2 is still joining" in doctor and "TOKEN on c2" not in doctor and "promote c2" not in doctor, "doctor says: %s", doctor)
    check(wire.digest(c.socket("c2"))[0] < recovered_pos, "c2 was not held up in the former membership")

    gate.opened.set()
    wait_until("c2 to join", 60, lambda: members(c, "c2") == {"c1": (True, True), "c2": (True, False)})
    c.check_equal()
    for advice in ("its disk was replaced", "was a data directory copied", "has no quorum"):
        check(advice not in storage.logged(c, "c2").split("is waiting for")[-1], "c2 logged: %s", advice)


@test(sizes="ci full", build="plain", prolog=False)
def test_transfer_to_a_repairing_controller(t):
    """A transfer suspends confirmed reads, which the repair needs. Repeated attempts must not hold the repair up."""
    c = t.cluster(controllers=3, nodes=1)
    name = next(name for name in c.controllers() if name != c.leader())
    c.stop(name)
    shutil.rmtree(storage.state(c, name) / "raft/raft")
    c.start(name)
    storage.wait_logged(c, name, "until it has caught up")
    wait_until(name + " as the leader", 40, lambda: c.run("muster", "controller", "transfer", name) and c.leader(60) == name)
    run_job(c)
