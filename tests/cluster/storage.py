"""Damages a controller's files, and asks single controllers. log/raft/log_format.h draws the Raft files."""
import base64
import contextlib
import os
import pathlib
import shutil
import struct

import wire
from harness import check, equal, local, wait_until

ASK_QUERY, ASK_CONTROL, ROWS, ROW = 20, 30, 20, 1  # field numbers in wire.proto
ACCOUNTING = 7


def cluster(t, controllers=3, snapshots=0, scrub_msec=0, start=True, **options):
    c = t.cluster(controllers=controllers, nodes=1, start=False, **options)
    for name in c.controllers():
        wanted = {"MUSTER_SNAPSHOT_ENTRIES": snapshots, "MUSTER_SCRUB_MSEC": scrub_msec}
        c.c["controllers"][name].setdefault("env", {}).update({key: str(value) for key, value in wanted.items() if value})
    if start:
        local.up(c.c, None, 60)
    return c


def state(c, name):
    return pathlib.Path(c.dir, "state", name)


def logged(c, name):
    return "".join(path.read_text(errors="replace") for path in sorted(pathlib.Path(c.dir, "log").glob("*%s.*" % name)))


def wait_logged(c, name, text, before=0):
    wait_until("%r in the log of %s" % (text, name), 60, lambda: logged(c, name).count(text) > before)


def accounting(c, name):
    """The job records as this controller serves them, or None if it refuses."""
    reply = wire.request(c.socket(name), wire.field(ASK_QUERY, wire.field(1, ACCOUNTING)))
    return None if wire.one(reply, 1) else wire.fields(wire.one(reply, ROWS, b"")).get(ROW, [])


def wait_same_accounting(c):
    def same():
        answers = [accounting(c, name) for name in c.controllers()]
        return answers[0] and answers.count(answers[0]) == len(answers)
    wait_until("the same job records on all controllers", 60, same)


def hold_jobs(c, count, kib=0):
    """Held jobs that print the length of a variable of KIB random KiB."""
    def environment():
        return {"BULK": base64.b64encode(c.test.draw.randbytes(kib * 768)).decode()}
    return [c.sbatch("-H", "--mem=16", "--wrap", "echo ${#BULK}", env=environment()) for _ in range(count)]


def run_jobs(c, jobs, kib=0):
    c.run("scontrol", "release", ",".join(map(str, jobs))).ok()
    c.wait_ended(*jobs)
    for job in jobs:
        equal(c.read("slurm-%d.out" % job), "%d\n" % (kib * 1024), "output of job %d" % job)


def restart(c, name):
    """This closes the open segment, and turns the write-ahead log into tables."""
    c.stop(name)
    c.start(name)
    wait_until(name + " to serve", 60, lambda: accounting(c, name))


def await_database(c):
    """Waits until the query database has all earlier changes. squeue and sinfo can answer before that. So can sacct
    on a slow host, but then it warns."""
    wait_until("the query database", 100, lambda: not c.run("sacct", "-nX", "-j", 1, "-o", "JobID").err)


def blob_tables(where):
    """The tables of scripts and environments. A table's properties name its column family."""
    return [path for path in where.glob("view/*.sst") if b"nameblob" in path.read_bytes()]


def settled_table(c, name):
    """After a restart: the only table of scripts and environments, once RocksDB has rewritten it with zstd, which a query
    brings about. It then stays until three more have been written."""
    def settled():
        table, = blob_tables(state(c, name))
        return b"ressionZSTD" in table.read_bytes() and table
    return wait_until("the compaction on " + name, 30, lambda: accounting(c, name) and settled())


def closed_segments(where):
    """Oldest first. A name is FIRST-LAST, with leading zeros."""
    return sorted(where.glob("raft/raft/0*"))


def hold_jobs_until(c, what, condition):
    """Raft takes a snapshot only when entries arrive, and skips it while the last one is still being written."""
    jobs = []
    wait_until(what, 60, lambda: condition() or jobs.extend(hold_jobs(c, 1)))
    return jobs


def trim_log(c, name):
    """Holds jobs until the log has lost the entries that founded the cluster, so that only a snapshot can replace them."""
    def is_trimmed():
        segments = closed_segments(state(c, name))
        return segments and int(segments[0].name.split("-")[0]) > 20
    return hold_jobs_until(c, "a shorter log on " + name, is_trimmed)


def reach_snapshot(c, name):
    """Holds jobs until the newest snapshot is so recent that no other is due, with one for every 8 entries."""
    def is_recent():
        meta = newest(state(c, name), "raft/raft/snapshot-*.meta")
        position, = struct.unpack_from("<Q", meta.with_suffix("").read_bytes().ljust(16, b"\0"), 8)
        return c.check_equal()[0] - position < 4
    return hold_jobs_until(c, "a recent snapshot on " + name, is_recent)


def recover(c, name, *options):
    return c.run("muster", "controller", "recover", state(c, name), "--name", name, "--i-have-lost-the-others", *options)


def overwrite(path, offset, data):
    with open(path, "r+b") as f:
        f.seek(offset)
        f.write(data)


def flip(path, offset=None):
    data = path.read_bytes()
    offset = len(data) // 2 if offset is None else offset
    overwrite(path, offset, bytes([data[offset] ^ 4]))


def listing(where, pattern):
    """{path: its status}. A running controller may replace a file between the two system calls."""
    while True:
        with contextlib.suppress(FileNotFoundError):
            return {path: path.lstat() for path in where.glob(pattern)}


def largest(where, pattern):
    files = listing(where, pattern)
    return max(files, key=lambda path: files[path].st_size)


def newest(where, pattern):
    files = listing(where, pattern)
    return max(files, key=lambda path: files[path].st_mtime_ns)


def remove_directory(path):
    """In one step, because a running controller creates and deletes files in it."""
    os.rename(path, "%s.removed" % path)
    shutil.rmtree("%s.removed" % path)


def open_segment(where):
    """The open segment that is in use, and the offsets of its batches, followed by that of their end."""
    for path in where.glob("raft/raft/open-*"):
        data, offsets = path.read_bytes().ljust(24, b"\0"), [8]  # A spare one is empty until it is allocated.
        while count := struct.unpack_from("<Q", data, offsets[-1] + 8)[0]:
            lengths = [struct.unpack_from("<I", data, offsets[-1] + 28 + 16 * i)[0] for i in range(count)]
            offsets.append(offsets[-1] + 16 + 16 * count + sum(lengths))
        if len(offsets) > 1:
            return path, offsets
    return check(False, "no open segment in %s has data", where)


def flip_open_segment(where):
    path, offsets = open_segment(where)
    flip(path, offsets[len(offsets) // 2] - 4)


LOG_DAMAGE = {
    "closed segment": lambda d: flip(closed_segments(d)[-1]),
    "no raft directory": lambda d: remove_directory(d / "raft"),
    "snapshot": lambda d: flip(newest(d, "raft/raft/snapshot-*[0-9]"), 30),
    "snapshot position": lambda d: flip(newest(d, "raft/raft/snapshot-*[0-9]"), 12),
    "snapshot metadata": lambda d: flip(newest(d, "raft/raft/snapshot-*.meta")),
    "metadata": lambda d: flip(d / "raft/raft/metadata1", 8),
    "no metadata": lambda d: (d / "raft/raft/metadata2").unlink(),
}
VIEW_DAMAGE = {
    "MANIFEST": lambda d: flip(newest(d, "view/MANIFEST-*"), 20),
    "no view directory": lambda d: remove_directory(d / "view"),
    "CURRENT": lambda d: flip(d / "view/CURRENT", 10),
    "no CURRENT": lambda d: (d / "view/CURRENT").unlink(),
    "write-ahead log": lambda d: flip(largest(d, "view/*.log"), 20),
    "table": lambda d: flip(blob_tables(d)[0], 20),
    "no table": lambda d: blob_tables(d)[0].unlink(),
}
