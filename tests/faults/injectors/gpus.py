"""What happens to the GPUs of one node or of all, short of a GPU that breaks by itself. None of it may end a run."""
import contextlib
import os
import pathlib
import signal
import time

from harness import local

from .. import limits, observe


@contextlib.contextmanager
def changed_cards(bed, fault, change, reason, after_sec=2):
    """If the fault lasts longer than AFTER_SEC, each node that is otherwise in service must show REASON."""
    paths = {node: pathlib.Path(local.gpu_root(bed.c, node), "cards") for node in fault.targets}
    healthy = {node: path.read_text() for node, path in paths.items()}

    def put(node, text):
        local.write(str(paths[node]), text)
        os.utime(paths[node], (0, 0))
        local.signal_daemon(bed.c, node, signal.SIGHUP)  # starts a scan

    def is_shown():
        states = observe.nodes(bed)
        return all(reason in states[node][1] or (states[node][1] != "none" and not states[node][1].startswith("gpu")) for node in paths)
    for node in paths:
        put(node, change(healthy[node]))
    bed.expect("a call to the driver", lambda: all(path.stat().st_atime for path in paths.values()))
    yield
    if reason and fault.duration > after_sec:
        bed.expect("%r on %s" % (reason, fault.targets), is_shown)
        bed.totals["GPU states seen"] += 1
    for node in paths:
        put(node, healthy[node])


def adding(lines):
    return lambda text: text + lines


def hang_driver(bed, fault):
    """Calls to NVML block."""
    with changed_cards(bed, fault, adding("hang driver=1\n"), "does not respond", limits.GPU_TIMEOUT):
        yield


def upgrade_driver(bed, fault):
    """The driver's packages are upgraded, so NVML no longer starts."""
    with changed_cards(bed, fault, adding("upgraded driver=1\n"), "reboot the node"):
        yield


def restart_fabric_manager(bed, fault):
    """The GPUs register with the NVLink fabric anew."""
    with changed_cards(bed, fault, adding("fabric card=0 state=1\nfabric card=1 state=2\n"), "fabric is not ready"):
        yield


def reset(bed, fault):
    """A GPU gives errors, as during a reset."""
    with changed_cards(bed, fault, adding("resetting card=1 at=%d takes=3600000\n" % (time.time() * 1000)), "cannot be observed"):
        yield


def change_mig_mode(bed, fault):
    """A GPU is put into MIG mode, and back."""
    with changed_cards(bed, fault, lambda text: text.replace("minor=1", "minor=1 mig=1"), "MIG layout"):
        yield


def remap_row(bed, fault):
    """A contained memory error leaves a row to be remapped, and the driver asks for a reset when work has ended."""
    with changed_cards(bed, fault, adding("xid card=0 code=94\nremap card=0 pending=1\nrecovery card=0 action=4\n"), "reset required"):
        yield


def end_persistence(bed, fault):
    """nvidia-persistenced has stopped, so an idle GPU takes a second to open."""
    with changed_cards(bed, fault, adding("persistence card=0 mode=0\npersistence card=1 mode=0\n"), ""):
        yield


def require_resets(bed, fault):
    """The driver of every node reports that its GPUs need a reset, and then takes that back."""
    with changed_cards(bed, fault, adding("recovery card=0 action=1\nrecovery card=1 action=1\n"), "reset required", 0):
        yield
