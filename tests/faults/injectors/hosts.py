"""Faults of a daemon's process, clock and disk."""
import contextlib
import signal

import inject
from harness import local

DAY = 86400
CLOCK_STEPS = (90, 3600, DAY, 365 * DAY, 365 * DAY, -90, -3600, -365 * DAY)


def end_daemons(bed, names, number=signal.SIGKILL):
    for name in names:
        local.signal_daemon(bed.c, name, number, "down")
    for name in names:
        bed.expect("the exit of " + name, lambda: not local.child_of(bed.c, name))
        local.wait_unsupervised(bed.c, name)


@contextlib.contextmanager
def down(bed, names, number=signal.SIGKILL):
    end_daemons(bed, names, number)
    yield
    for name in names:
        bed.start(name)


def kill(bed, fault):
    """SIGKILL, and a later start."""
    with down(bed, fault.targets):
        yield


def stop(bed, fault):
    """SIGTERM, and a later start."""
    with down(bed, fault.targets, signal.SIGTERM):
        yield


def pause(bed, fault):
    """SIGSTOP, as when a hypervisor hangs."""
    with inject.paused(bed, *fault.targets):
        yield


def step_clock(bed, fault):
    """The clock jumps by 90 seconds to a year, in either direction, and is corrected."""
    seconds = fault.draw.choice(CLOCK_STEPS)
    with inject.together(bed.clocks[name].stepped(seconds) for name in fault.targets):
        bed.note("the clock of %s is off by %d s" % (",".join(fault.targets), seconds))
        yield


def stall_disk(bed, fault):
    """The device under StateSaveLocation completes no write."""
    with inject.together(bed.disks[name].stalled() for name in fault.targets):
        yield


def slow_disk(bed, fault):
    """A write takes up to 0.3, 1 or 2 seconds."""
    with bed.disks[fault.target].slow(fault.draw.choice((0.3, 1, 2))):
        yield


def nearly_fill_disk(bed, fault):
    """The disk has less room than a controller needs to accept jobs."""
    with inject.together(bed.disks[name].full(60) for name in fault.targets):
        yield


def fill_disk(bed, fault):
    """The disk has no room at all. Half of the time the controller also restarts."""
    with bed.disks[fault.target].full():
        if fault.draw.random() < 0.5:
            with down(bed, fault.targets):
                bed.note("restart %s on its full disk" % fault.target)
        yield
