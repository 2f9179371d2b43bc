"""Damage to a controller's files. One that has peers must repair it by itself."""
import shutil
import signal
import subprocess

from harness import check

from .. import checks, observe
from ..records import now
from .hosts import down, end_daemons

PAGE = 4096


def remove(path):
    if path.is_dir():
        shutil.rmtree(path)
    else:
        path.unlink()


def empty(directory):
    for path in directory.iterdir():
        remove(path)


def ended_runs(bed):
    return {(run.name, run.restarts) for run in observe.runs(bed) if run.state not in checks.ACTIVE}


def forget_since(bed, moment, ended_before):
    """With all controllers down. A node may act on their last orders until it has heard from their successor."""
    bed.sleep(1)
    bed.generation += 1
    bed.excuses.forgotten.append((moment, now()))
    # A preempted run leaves no mark of its end.
    ended = {(mark.name, mark.restarts) for mark in bed.work.marks() if mark.event == "end" or mark.name.startswith(checks.PREEMPTIBLE)}
    bed.excuses.forgotten_ends |= ended - ended_before


def used_bytes(path):
    return len(path.read_bytes().rstrip(b"\0"))


def flip_bit(bed, path, draw):
    offset = int(used_bytes(path) * draw.uniform(0.1, 0.8))
    with open(path, "r+b") as f:
        f.seek(offset)
        byte = f.read(1)[0]
        f.seek(offset)
        f.write(bytes([byte ^ 1 << draw.randrange(8)]))
    bed.note("flipped a bit at byte %d of %s" % (offset, path.relative_to(bed.root)))


def newest_segment(bed, name):
    """The open segment, or the last closed one if that is empty."""
    return next(path for path in sorted(bed.state(name).glob("raft/raft/[0o]*-*"), reverse=True) if used_bytes(path) > 64)


def release_restored(bed):
    bed.expect("the release of all restored jobs", lambda: "Not released" not in bed.insist("scontrol", "release", "restored"))


def flip_log_bit(bed, fault):
    """A bit flips in the Raft log. A controller without peers may ask its operator to recover it."""
    errors = bed.root / "log" / (fault.target + ".err")

    def asks_for_recovery():
        return "muster controller recover" in errors.read_text()[known:]
    complete, ended = now(), ended_runs(bed) if len(bed.controllers()) == 1 else None
    with down(bed, fault.targets):
        known = len(errors.read_text())
        flip_bit(bed, newest_segment(bed, fault.target), fault.draw)
    if len(bed.controllers()) == 1:
        bed.expect("a start or advice", lambda: asks_for_recovery() or bed.listens(fault.target))
        if asks_for_recovery():
            with down(bed, fault.targets):
                words = "muster", "controller", "recover", bed.state(fault.target), "--name", fault.target, "--i-have-lost-the-others"
                result = bed.run(*words)
                bed.generation += 1
                bed.note((result.out + result.err).strip())
                if "--discard-damaged-history" in result.err:  # The bit was in the only copy of an entry.
                    bed.insist(*words, "--discard-damaged-history")
                    bed.has_all_events = False
                    forget_since(bed, complete, ended)
            release_restored(bed)
    yield


def flip_log_bit_while_one_lags(bed, fault):
    """A bit flips in one log of the bare majority that has the newest jobs, and the intact ones start last."""
    majority = len(fault.targets) // 2 + 1
    damaged, intact, lagging = fault.target, fault.targets[1:majority], fault.targets[majority:]
    end_daemons(bed, lagging)
    for _ in range(4):
        bed.work.submit("recent", [])
    with down(bed, intact):
        with down(bed, [damaged]):
            flip_bit(bed, newest_segment(bed, damaged), fault.draw)
        for name in lagging:
            bed.start(name)
        yield


def flip_table_bit(bed, fault):
    """A bit flips in the largest table of the query database."""
    def tables():
        return list(bed.state(fault.target).glob("view/*.sst"))
    if not tables():
        with down(bed, fault.targets, signal.SIGTERM):
            bed.note("restart %s, so that it writes tables" % fault.target)
        bed.expect("a table", lambda: tables() and bed.listens(fault.target))
    with down(bed, fault.targets):
        flip_bit(bed, max(tables(), key=lambda path: path.stat().st_size), fault.draw)
    yield


def remove_files(bed, fault):
    """A file of the query database or the Raft log is gone, or all of either."""
    patterns = ["view", "view/CURRENT", "view/MANIFEST-*", "view/*.sst", "view/*.log", "raft/raft", "raft/raft/0*"]
    fault.draw.shuffle(patterns)
    with down(bed, fault.targets):
        path = next(path for pattern in patterns for path in sorted(bed.state(fault.target).glob(pattern), reverse=True))
        remove(path)
        bed.note("removed %s" % path.relative_to(bed.root))
    yield


def tear_database_log(bed, fault):
    """All controllers lose power, and the last page of the database's unsynced log reads as zeros."""
    def newest_log(name):
        return max(bed.state(name).glob("view/*.log"))
    bed.work.submit("recent", [])
    with down(bed, fault.targets):
        sizes = {path: path.stat().st_size for path in map(newest_log, fault.targets)}
        check(any(sizes.values()), "all database logs are empty")
        for path, size in sizes.items():
            with open(path, "r+b") as f:
                f.write(bytes(size - f.seek(max(size - 1, 0) // PAGE * PAGE)))
        yield


def revert(bed, fault):
    """A controller is put back to an earlier copy of its disk while the others are up."""
    state, copy = bed.state(fault.target), bed.root / "copy"
    with down(bed, [fault.target]):
        subprocess.run(["cp", "-a", "--sparse=always", state, copy], check=True)
    bed.work.submit("recent", [])
    yield
    with down(bed, [fault.target]):
        bed.work.submit("recent", [])  # A majority of the others now has every entry. Raft cannot keep one that only a minority has.
        empty(state)
        subprocess.run(["cp", "-aT", copy, state], check=True)
    remove(copy)


def start_without_state(bed, fault):
    """All controllers start before their state disks are mounted. They must not found a new cluster."""
    def refusals(name):
        return (bed.root / "log" / (name + ".err")).read_text().count("has served a cluster")
    with down(bed, fault.targets):
        before = {name: refusals(name) for name in fault.targets}
        for name in fault.targets:
            subprocess.run(["mount", "-n", "-t", "tmpfs", "-o", "mode=700", "none", bed.state(name)], check=True)
    bed.expect("the refusal to start", lambda: all(refusals(name) > before[name] for name in fault.targets))
    yield
    with down(bed, fault.targets):
        for name in fault.targets:
            subprocess.run(["umount", "-n", bed.state(name)], check=True)
