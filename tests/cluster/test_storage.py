"""Damaged, missing and incomplete controller storage is never served or voted on, and is repaired."""
import concurrent.futures
import contextlib
import os
import pathlib
import shutil
import struct
import subprocess

import inject
import storage
import wire
from harness import Clients, check, equal, local, test, wait_until
from storage import accounting, hold_jobs, logged, recover, restart, run_jobs, state, wait_logged, wait_same_accounting

REBUILT = "and caught up"


def wait_healthy(c):
    wait_same_accounting(c)
    wait_until("the end of all repairs", 60, lambda: "(" not in c.run("muster", "controller", "list").ok().out)


@test(sizes="ci full", prolog=False)
def test_power_cut_leaves_torn_files(t):
    """All controllers have a torn Raft write, with a whole batch after the hole, and a zeroed page in the write-ahead log."""
    c = storage.cluster(t)
    jobs = hold_jobs(c, 4, 4)
    wait_same_accounting(c)
    for name in c.controllers():
        c.kill(name)
    for name in c.controllers():
        storage.overwrite(storage.largest(state(c, name), "view/*.log"), 8192, bytes(4096))
        path, offsets = storage.open_segment(state(c, name))
        start, end = max(zip(offsets, offsets[1:]), key=lambda batch: batch[1] - batch[0])
        storage.overwrite(path, offsets[-1], path.read_bytes()[start:end] * 2)
        storage.overwrite(path, offsets[-1] // 512 * 512 + 1024, bytes(512))
        c.start(name)
    run_jobs(c, jobs[-1:], 4)
    equal(sorted(c.states()), jobs, "jobs")
    for name in c.controllers():
        check(not (state(c, name) / "damaged").exists(), "%s took a torn write for damage", name)
    # RocksDB 7.8 reads table formats up to 5. The footer ends with the format and a magic number.
    c.stop("c1")  # A compaction may be writing a table.
    equal({struct.unpack("<I", path.read_bytes()[-12:-8])[0] for path in state(c, "c1").glob("view/*.sst")}, {5}, "table formats")
    c.start("c1")
    wait_healthy(c)


@test(sizes="ci full", prolog=False)
def test_damaged_log_does_not_vote(t):
    """Only c1 and c2 have the jobs. With c1 damaged, c1 and c3 must not elect a leader, even after a restart."""
    c = storage.cluster(t)
    c.stop("c3")
    jobs = hold_jobs(c, 12)
    c.kill("c1")
    c.kill("c2")
    storage.flip_open_segment(state(c, "c1"))
    c.start("c1")
    c.kill("c1")
    c.start("c1")
    c.start("c3")
    check(c.run("sbatch", "--wrap", "true", timeout=4).code != 0, "c1 and c3 accepted a job")
    wait_logged(c, "c1", "will not vote until it has caught up")
    equal(accounting(c, "c1"), None, "what c1 serves")
    c.run("muster", "doctor").refused("c1", "Raft log")
    c.start("c2")
    wait_logged(c, "c1", REBUILT)
    wait_healthy(c)
    check(list(state(c, "c1").glob("damaged/raft/open-*")), "the damaged log was not kept")
    c.kill("c2")  # c1 votes again.
    run_jobs(c, jobs[-1:])
    equal(sorted(c.states()), jobs, "jobs")


def raise_term(c, count):
    for _ in range(count):
        restart(c, c.leader())


def reverted_controller(t, snapshots, c2_wins=False):
    """An old copy of c1 and the lagging c3 make a history of their own. The side that loses the next election must give up its history."""
    c = storage.cluster(t, snapshots=snapshots)
    first = hold_jobs(c, 1)
    c.stop("c3")
    c.stop("c1")
    shutil.copytree(state(c, "c1"), t.dir + "/old", ignore=shutil.ignore_patterns("reserve"))
    c.start("c1")
    raise_term(c, 8 if c2_wins else 0)
    overruled = hold_jobs(c, 30)
    c.stop("c2")
    c.stop("c1")
    shutil.rmtree(state(c, "c1"))
    os.rename(t.dir + "/old", state(c, "c1"))
    c.start("c1")
    c.start("c3")
    raise_term(c, 0 if c2_wins else 4)
    second = hold_jobs(c, 1)
    if c2_wins:  # Together, c1 and c3 could win the election that c2's term causes.
        c.stop("c3")
    terms_led = storage.logged(c, "c2").count("leader in term")
    c.start("c2")
    if c2_wins:
        wait_logged(c, "c2", "leader in term", terms_led)
        c.start("c3")
    wait_healthy(c)
    for name in ["c1", "c3"] if c2_wins else ["c2"]:
        wait_logged(c, name, "its history differs from the cluster's")
        c.run("muster", "log", "dump", state(c, name) / "damaged").ok()
    equal(sorted(c.states()), first + (overruled if c2_wins else second), "jobs")
    run_jobs(c, first)


@test(sizes="ci full", build="plain", prolog=False)
def test_reverted_controller(t):
    reverted_controller(t, 0)


@test(sizes="full", build="plain", prolog=False)
def test_reverted_controller_before_snapshot(t):
    reverted_controller(t, 8)


@test(sizes="full", build="plain", prolog=False)
def test_reverted_majority_is_overruled(t):
    reverted_controller(t, 0, c2_wins=True)


def rebuild_after(t, kinds, running):
    c = storage.cluster(t, snapshots=8, scrub_msec=500)
    jobs = hold_jobs(c, 30)
    for kind in kinds:
        name = t.draw.choice(c.controllers())
        t.say("%s of %s", kind, name)
        restart(c, name)
        jobs += hold_jobs(c, 18)
        wait_healthy(c)
        # A compaction or a snapshot must not replace the damaged file. A lost write-ahead log shows only if a snapshot needs it.
        if kind in ("table", "no table"):
            storage.settled_table(c, name)
        elif kind in ("closed segment", "snapshot", "snapshot position", "snapshot metadata", "write-ahead log"):
            jobs += storage.reach_snapshot(c, name)
        before = logged(c, name).count(REBUILT)
        if not running:
            c.kill(name)
        {**storage.LOG_DAMAGE, **storage.VIEW_DAMAGE}[kind](state(c, name))
        if not running:
            c.start(name)
        wait_logged(c, name, REBUILT, before)
        wait_healthy(c)
        aside = {path.name for path in state(c, name).glob("damaged/*")}
        check(aside <= {"raft", "view"}, "set aside: %s", aside)
    equal(sorted(c.states()), jobs, "jobs")
    run_jobs(c, jobs[:1])
    c.check_history(*c.controllers())


@test(sizes="ci full", build="plain", prolog=False)
def test_rebuild_from_peers(t):
    rebuild_after(t, ["MANIFEST", "no raft directory"], False)


@test(sizes="full", prolog=False, seconds=400)
def test_rebuild_any_damage_at_start(t):
    rebuild_after(t, [*storage.LOG_DAMAGE, *storage.VIEW_DAMAGE], False)


@test(sizes="full", prolog=False, seconds=400)
def test_rebuild_any_damage_while_running(t):
    rebuild_after(t, [*storage.LOG_DAMAGE, *storage.VIEW_DAMAGE], True)


@test(sizes="full", build="plain", prolog=False, seconds=400)
def test_random_damage(t):
    """Any file of a stopped controller is cut short, emptied, partly zeroed, altered or deleted."""
    c = storage.cluster(t, snapshots=16, scrub_msec=200)
    jobs = hold_jobs(c, 40)
    ways = {"cut": os.truncate, "empty": lambda path, _: os.truncate(path, 0), "delete": lambda path, _: path.unlink(),
            "flip": storage.flip, "zero": lambda path, at: storage.overwrite(path, at, bytes(512))}
    patterns = ["view/MANIFEST*", "view/CURRENT", "view/*.log", "view/*.sst", "raft/identity", "raft/raft/0*", "raft/raft/open-*",
                "raft/raft/metadata*", "raft/raft/snapshot*"]
    for pattern in patterns * 3:
        name, way = t.draw.choice(c.controllers()), t.draw.choice(sorted(ways))
        restart(c, name)
        jobs += hold_jobs(c, 4)
        c.run("scancel", jobs[-1]).ok()
        wait_healthy(c)
        c.kill(name)
        used = [(path, size) for path in sorted(state(c, name).glob(pattern)) if (size := len(path.read_bytes().rstrip(b"\0")))]
        for path, size in t.draw.sample(used, min(1, len(used))):
            t.say("%s %s of %s", way, path.name, name)
            ways[way](path, t.draw.randrange(size))
        c.start(name)
        wait_healthy(c)
        wait_until("a sound archive", 60, lambda name=name: c.run("muster", "log", "verify", state(c, name)).code == 0)
        wait_healthy(c)
    equal(sorted(c.states()), jobs, "jobs")
    run_jobs(c, jobs[:1])


@test(sizes="ci full", build="plain", prolog=False)
def test_voter_rebuilds_view_from_spare(t):
    c = storage.cluster(t, 2, snapshots=8)
    jobs = hold_jobs(c, 45) + storage.trim_log(c, "c1")
    wait_same_accounting(c)
    c.check_equal()  # c2 must have reached the last snapshot of c1.
    c.kill("c1")
    shutil.rmtree(state(c, "c1") / "view")
    c.start("c1")
    wait_healthy(c)
    wait_logged(c, "c1", "installed a snapshot")
    run_jobs(c, [jobs[0], jobs[-1]])


@test(sizes="ci full", prolog=False)
def test_damaged_table_is_not_served(t):
    """Two controllers cannot read an environment. The jobs still run, and both repair themselves."""
    c = storage.cluster(t, scrub_msec=8000)
    jobs = hold_jobs(c, 3, 40)
    for name in ("c1", "c2"):
        wait_same_accounting(c)
        restart(c, name)
    restart(c, "c3")  # The agent leaves it.
    for name in ("c1", "c2"):
        storage.flip(storage.settled_table(c, name))
    run_jobs(c, jobs, 40)
    for name in ("c1", "c2"):
        wait_logged(c, name, REBUILT)
    wait_healthy(c)
    c.wait_idle()


def start_fails(c, *words):
    before = logged(c, "c1").count("ended with 65")
    c.start("c1")
    wait_logged(c, "c1", "ended with 65", before)
    c.stop("c1")
    for word in (*words, "muster controller recover %s --name c1 --i-have-lost-the-others" % state(c, "c1")):
        check(word in logged(c, "c1"), "%r is not in the log", word)


@test(sizes="ci full", prolog=False)
def test_single_controller_replays_long_log(t):
    """Controllers compare digests at every 1,024th entry. The only one passes that entry before it has started."""
    c = storage.cluster(t, 1)
    c.run("muster", "bench", "submit", "-c", 1, "-n", 1100, timeout=100).ok()
    check(wire.digest(c.socket("c1"))[0] > 1024, "the submissions shared their entries")
    c.kill("c1")
    storage.VIEW_DAMAGE["no CURRENT"](state(c, "c1"))
    c.start("c1")
    wait_until("the jobs", 60, lambda: len(c.run("squeue", "-h", "-o", "%i").out.split()) == 1100)
    wait_logged(c, "c1", "rebuilding it")


@test(prolog=False)
def test_single_controller_repairs(t):
    c = storage.cluster(t, 1)
    where = state(c, "c1")
    jobs = hold_jobs(c, 4)

    def start_and_check():
        c.start("c1")
        jobs.extend(hold_jobs(c, 2))
        equal(sorted(c.states()), jobs, "jobs")
        run_jobs(c, jobs[-1:])

    t.say("the view is rebuilt from a log that reaches back to the start")
    c.kill("c1")
    storage.VIEW_DAMAGE["no CURRENT"](where)
    start_and_check()

    t.say("the log is rebuilt from the view")
    for damage, words in ((storage.flip_open_segment, "bad batch"), (storage.LOG_DAMAGE["no raft directory"], "before the query")):
        c.kill("c1")
        damage(where)
        start_fails(c, words)
        recover(c, "c1").ok()
        start_and_check()

    t.say("the view of a backup is brought up to date from the log")
    storage.VIEW_DAMAGE["MANIFEST"](where)
    c.run("muster", "backup", t.dir + "/backup").ok()  # The running controller does not need that file.
    jobs += hold_jobs(c, 2)
    c.kill("c1")
    start_fails(c, "query database of controller c1 is damaged")
    recover(c, "c1").refused("copy that of a backup")
    os.rename(where / "view", t.dir + "/view")
    shutil.copytree(t.dir + "/backup/view", where / "view")
    storage.flip(where / "raft/raft/metadata1", 0)  # The entries must be carried into a new log.
    recover(c, "c1").ok()
    start_and_check()


@test(sizes="ci full", prolog=False)
def test_backups_are_verified(t):
    c = storage.cluster(t, 1)
    where, backup = state(c, "c1"), pathlib.Path(t.dir, "backup")
    old = hold_jobs(c, 5, 40)
    run_jobs(c, old, 40)
    restart(c, "c1")
    storage.settled_table(c, "c1")
    c.run("muster", "backup", "%s/view/backup" % where).refused("outside StateSaveLocation")
    c.run("muster", "backup", backup).ok()
    files = [path for path in backup.glob("*/**/*") if path.is_file() and path.stat().st_size]
    equal({path.stat().st_nlink for path in files}, {1}, "link counts in the backup")

    t.say("a restore into a mount point")
    c.stop("c1")
    shutil.rmtree(where)
    inject.mount_image(t, t.dir + "/image", str(where), 256 << 20)
    (where / "lost+found").mkdir()
    for path in files:
        storage.flip(path)
        c.run("muster", "restore", backup, where, "--name=c1").refused(path.name, "damaged")
        equal(os.listdir(where), ["lost+found"], "what a refused restore leaves")
        storage.flip(path)
    c.run("muster", "restore", backup, where, "--name=c1").ok()
    table, = storage.blob_tables(where)
    c.start("c1")
    waiting = hold_jobs(c, 1)
    c.states()  # A write to the database that meets the damage would stop the controller.
    # Storing that job read a block of the table into the cache, and a backup would use this good copy.
    restart(c, "c1")

    t.say("the only copy is damaged: no backup, but jobs run")
    storage.flip(table)
    c.run("muster", "backup", t.dir + "/second").refused("damaged")
    check(not os.path.exists(t.dir + "/second"), "a failed backup left its directory")
    wait_logged(c, "c1", "its query database is damaged")
    c.run("muster", "doctor").refused("query database is damaged")
    expected = c.states()
    c.stop("c1")
    recover(c, "c1").refused("--discard-damaged-history")
    check("1 unreadable range " in recover(c, "c1", "--discard-damaged-history").ok().out, "the loss is not reported")
    c.start("c1")
    equal(c.states(), expected, "jobs after the recovery")
    kept = [job for job in old if "BULK=" in c.run("sacct", "-j", job, "--env-vars").out]
    equal(len(kept), len(old) - 1, "environments that were saved")
    c.run("scancel", *waiting).ok()
    run_jobs(c, hold_jobs(c, 1))
    c.run("muster", "backup", t.dir + "/second").ok()
    c.run("muster", "log", "verify").ok()


@test(sizes="ci full", build="plain", prolog=False)
def test_partial_history(t):
    """c2 cannot finish copying the history while c1 cannot read a part of it."""
    c = storage.cluster(t, 2, snapshots=8)
    c.stop("c2")
    jobs = hold_jobs(c, 5, 100) + hold_jobs(c, 45) + storage.trim_log(c, "c1")
    restart(c, "c1")
    table = storage.settled_table(c, "c1")
    storage.flip(table)
    c.start("c2")
    wait_logged(c, "c2", "installed a snapshot")
    equal(accounting(c, "c2"), None, "what c2 serves")
    equal(sorted(c.states()), jobs, "jobs")
    reply = wire.request(c.socket("c2"), wire.field(storage.ASK_CONTROL, wire.field(1, "backup") + wire.field(2, t.dir + "/backup")))
    check(b"still copying the history" in wire.one(reply, 2, b""), "the reply to a backup of c2: %s", reply)
    wait_until("progress in the list", 30, lambda: "(copying history: " in c.run("muster", "controller", "list").out)
    check("% of the history" in c.run("muster", "doctor").out, "doctor shows no progress")
    wait_until("a second voter", 30, lambda: c.run("muster", "controller", "promote", "c2").code == 0)
    c.run("muster", "controller", "remove", "c1").refused("last complete copy")
    storage.flip(table)
    wait_healthy(c)
    run_jobs(c, jobs[:1], 100)


@test(sizes="ci full", build="plain", prolog=False)
def test_full_disk_heals(t):
    c = storage.cluster(t, 1, start=False, settings={"MinJobAge": "2"})
    where = state(c, "c1")
    inject.mount_image(t, t.dir + "/image", str(where), 800 << 20, "-Jsize=4")
    local.up(c.c, None, 60)
    scripts = (b"#!/bin/sh\n#" + t.draw.randbytes(1500000).hex().encode() for _ in range(12))
    c.run("scancel", *[c.sbatch("-H", stdin=script.decode()) for script in scripts]).ok()
    restart(c, "c1")

    def table_mib():
        return sum(status.st_size for status in storage.listing(where, "view/*.sst").values()) >> 20

    t.say("retention frees space")
    with inject.full(str(where), 8), contextlib.ExitStack() as fillers:
        def refused():
            fillers.enter_context(inject.full(str(where), 36))  # RocksDB may still be compressing its tables.
            return "No space left" in c.run("sbatch", "-H", "--wrap", "true").err
        wait_until("a refusal", 30, refused, 0.3)
        check(table_mib() >= 14, "the tables have only %d MiB", table_mib())
        with open(c.dir + "/muster.conf", "a") as conf:
            conf.write("MusterKeepScripts=00:00:01\nMusterKeepEnvironments=00:00:01\n")
        with contextlib.ExitStack() as later_fillers:
            def shrunk():  # The controller compacts only while space is short, which that compression could end.
                later_fillers.enter_context(inject.full(str(where), 36))
                return c.run("scontrol", "reconfigure").ok() and table_mib() < 2
            wait_until("smaller tables", 40, shrunk, 1)
        wait_until("submissions again", 30, lambda: c.run("sbatch", "-H", "--wrap", "true").code == 0, 0.3)
        c.stop("c1")

    t.say("a start waits for space")
    with inject.full(str(where)):
        local.launch(c.c, "c1")
        wait_logged(c, "c1", "will start as soon as space is freed")
        pid = local.child_of(c.c, "c1")
    wait_until("c1 to serve", 60, lambda: accounting(c, "c1"))
    run_jobs(c, hold_jobs(c, 1))
    equal(local.child_of(c.c, "c1"), pid, "process of c1")


@test(build="plain", prolog=False)
def test_backup_of_lagging_controller(t):
    """A backup that may lack acknowledged jobs says so."""
    c = storage.cluster(t)
    hold_jobs(c, 1)
    wait_same_accounting(c)
    c.stop("c1")
    hold_jobs(c, 1)
    for name in ("c2", "c3"):
        c.stop(name)
    local.launch(c.c, "c1")
    said = wait_until("a backup", 60, lambda: c.run("muster", "backup", t.dir + "/stale").out)
    check("may lack changes" in said, "the backup without a leader says %r", said)
    local.launch(c.c, "c2")
    hold_jobs(c, 1)
    said = c.run("muster", "backup", t.dir + "/current").ok().out
    check("Warning" not in said, "the backup with a leader says %r", said)


@test(sizes="ci full", build="plain", prolog=False)
def test_backup_to_frozen_disk(t):
    """The controller runs jobs while a backup waits for its target."""
    c = storage.cluster(t, 1)
    target = t.dir + "/target"
    inject.mount_image(t, t.dir + "/image", target, 128 << 20)
    tasks = pathlib.Path("/proc/%d/task" % local.child_of(c.c, "c1"))
    with concurrent.futures.ThreadPoolExecutor() as pool:
        subprocess.run(["fsfreeze", "-f", target], check=True)
        try:
            backup = pool.submit(c.run, "muster", "backup", target + "/backup")
            wait_until("a blocked thread", 30, lambda: any(inject.process_state(int(task.name)) == "D" for task in tasks.iterdir()))
            run_jobs(c, hold_jobs(c, 1))
            check(not backup.done(), "the backup did not wait")
        finally:
            subprocess.run(["fsfreeze", "-u", target], check=True)
        backup.result().ok()


@test(sizes="full", build="plain", prolog=False, seconds=300, host="disk")
def test_sound_storage_raises_no_alarm(t):
    """Constant verification beside writes, snapshots, backups and kills finds no damage."""
    c = storage.cluster(t, snapshots=64, scrub_msec=100)
    writers = Clients(t, 2, lambda *_: hold_jobs(c, 1, 60))
    try:
        for number in range(20):
            name = t.draw.choice(c.controllers())
            c.kill(name)
            hold_jobs(c, t.draw.randrange(30))
            c.start(name)
            wait_until(name + " to serve", 60, lambda name=name: accounting(c, name))
            if number % 5 == 0:
                wait_until("a backup", 60, lambda: c.run("muster", "backup", t.dir + "/backup").code == 0)
                shutil.rmtree(t.dir + "/backup")
    finally:
        writers.stop()
    for name in c.controllers():
        equal([line for line in logged(c, name).splitlines() if "damaged" in line or "verify" in line], [], "alarms of " + name)
