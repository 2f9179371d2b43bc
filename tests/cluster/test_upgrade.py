"""Rolling upgrade: programs of level n and n+1 side by side, in every order of restart."""
import fcntl
import itertools
import os
import re
import subprocess
import time

import wire
from harness import TOP, USER, check, equal, local, test, wait_until
from load import Load
from release_build import reuse_objects
from test_kills import FAST

PROGRAMS = ["log/ctld/musterd", "log/ctld/muster-history", "log/program/muster-program", "exec/muster-agent", "exec/muster-shepherd"]


def own_level():
    with open(os.path.join(TOP, "proto/schema/version.h")) as f:
        return int(re.search(r"define MU_LEVEL (\d+)u?", f.read()).group(1))


def next_build(level):
    """A build whose programs know one level more."""
    where = os.path.join(TOP, "build-next")
    env = {**os.environ, **reuse_objects(r"MU_LEVEL|events\.def")}
    os.makedirs(where, exist_ok=True)
    with open(os.path.join(where, "lock"), "w") as lock:
        fcntl.flock(lock, fcntl.LOCK_EX)  # Two tests use this build.
        if not os.path.exists(os.path.join(where, "build.ninja")):
            subprocess.run(["meson", "setup", where, "--buildtype=plain", "-Dc_args=-DMU_LEVEL=%du" % level], cwd=TOP, env=env, check=True, stdout=subprocess.DEVNULL)
        subprocess.run(["ninja", "-C", where, "-j", "2", *PROGRAMS], cwd=TOP, env=env, check=True, stdout=subprocess.DEVNULL)
    return where


def level_of(c, name):
    answer = wire.fields(wire.one(wire.request(c.socket(name), wire.field(wire.ASK_DIGEST, b"")), 22, b""))
    return wire.one(answer, 5)


def wait_upgraded(c, level=None):
    """Waits until every running controller has this build's feature version, or LEVEL."""
    running = [name for name in c.controllers() if local.child_of(c.c, name)]
    wait_until("the new feature version", 60, lambda: {level_of(c, name) for name in running} == {level or own_level()})


def use(c, name, build):
    """The daemon's program from its next start on."""
    local.describe(c.c, name)["build"] = build


def restart_agent(c, build):
    c.stop("n1")
    use(c, "n1", build)
    c.start("n1")


def use_history(c, build):
    """A history with events of the new level needs the new program."""
    link = os.path.join(c.dir, "bin", "muster-history")
    os.unlink(link)
    os.symlink(local.find_program(build, "muster-history"), link)


@test(sizes="ci full", build="plain", seconds=600)
def test_upgrade(t):
    level = own_level()
    old, new = os.environ["MUSTER_BUILD"], next_build(level + 1)
    orders = list(itertools.permutations(("c1", "c2", "c3")))
    for number, order in enumerate(orders if os.environ["MUSTER_TEST_SIZE"] == "full" else t.draw.sample(orders, 2)):
        c = t.cluster("c%d" % number, nodes=1, settings=FAST)
        load = Load(c, 3)
        try:
            for name in order:
                time.sleep(t.draw.uniform(0.5, 1.5))
                equal(level_of(c, c.leader()), level, "level before the last upgrade")
                c.stop(name)
                use(c, name, new)
                c.start(name)
                wait_until("%s after its upgrade" % name, 30, lambda: wire.digest(c.socket(name), 5)[0] > 0)
            wait_upgraded(c, level + 1)
            restart_agent(c, new)
        finally:
            load.stop()
        load.verify()
        c.check_equal()
        c.sbatch("-H", "--wrap", "true", user=USER)
        victim = t.draw.choice(order)
        c.stop(victim)
        done = c.run(local.find_program(old, "musterd"), "-D", "-f", os.path.join(c.dir, "muster.conf"), "-n", victim, timeout=20)
        with open(os.path.join(c.dir, "log", victim + ".log"), errors="replace") as f:
            words = done.err + f.read()[-3000:]
        check(done.code not in (None, 0), "a program of level %d runs on a State of level %d", level, level + 1)
        check("feature version" in words, "the refusal does not name the level: %r", words[-400:])
        c.start(victim)
        use_history(c, new)
        c.check_history()
        t.say("order %s: no divergence, downgrade refused", " ".join(order))
        c.down()


@test(sizes="ci full", build="plain", seconds=600)
def test_upgrade_after_removal(t):
    """A controller that was removed never reports the next level: it must not be waited for."""
    level = own_level()
    new = next_build(level + 1)
    c = t.cluster(nodes=1, settings=FAST)
    wait_until("the levels of all three", 30, lambda: c.run("muster", "log", "dump").out.count("replica_level") >= 3)
    c.stop("c3")
    wait_until("the removal", 30, lambda: c.run("muster", "controller", "remove", "c3").code == 0)
    for name in ("c1", "c2"):
        c.stop(name)
        use(c, name, new)
        c.start(name)
        c.leader(30)
    wait_upgraded(c, level + 1)
    use_history(c, new)
