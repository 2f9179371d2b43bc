"""python3 tests/cluster/release_record.py DIR: records the fixture of the previous release in the directory DIR.

Run it as root, with the tree built in build/. See tests/logs/release-0.1.0/README.md."""
import ctypes
import json
import os
import pathlib
import socket
import subprocess
import sys
import time
import types

sys.path.append(os.path.dirname(os.path.dirname(os.path.abspath(__file__))))  # The tests import packages of tests/.
import release_build  # noqa: E402
import release_data  # noqa: E402
import wire  # noqa: E402
from harness import TOP, USER, Cluster, check, wait_until  # noqa: E402
from test_gpus import cards, drained  # noqa: E402

CLONE_NEWNS, CLONE_NEWUTS = 0x20000, 0x4000000
# 2024-01-01. The data is old from the start, so it is neither about to expire nor in the future of any host.
RECORDED_AT = 1704067200
CONTENTS = ["state/c1", "spool/n1", "keys", "home/backup", "home/archive", "home/log-export", "home/receipt"]
# The options of 0.7.0 that change what an event does. Later releases read them only from stored configurations.
OPTIONS = "compat_core_spec,compat_drain_reason,compat_memory_cpus,compat_partition_lists,compat_power_down,compat_resume_busy"
CLUSTER = {"nodes": 2, "nvml": 2,
           "settings": {**release_data.SETTINGS, "SlurmctldParameters": OPTIONS, "MaxMemPerCPU": "500", "MaxNodeCount": "3"}}
SHIM = """
#include <sys/syscall.h>
#include <sys/utsname.h>
#include <time.h>
#include <unistd.h>
int clock_gettime(clockid_t id, struct timespec *now)
{
    int code = syscall(SYS_clock_gettime, id, now);
    now->tv_sec += id == CLOCK_REALTIME || id == CLOCK_REALTIME_COARSE ? %d : 0;
    return code;
}
time_t time(time_t *ret)
{
    struct timespec now;
    clock_gettime(CLOCK_REALTIME, &now);
    return ret ? *ret = now.tv_sec : now.tv_sec;
}
int uname(struct utsname *ret)
{
    *ret = (struct utsname){"Linux", "localhost", "6.1.0", "#1", "x86_64"};
    return 0;
}
"""
# The step daemon is static and cannot preload the shim, so a copy is linked with it.
SET_UP = """
mount --make-rprivate /
mount -t tmpfs tmpfs /tmp
cp -a "$0" /tmp/build
cp "$1" /tmp
cd /tmp/build
cat >shim.c
cc -shared -fPIC shim.c -o /tmp/shim.so
sh -c "$(ninja -t commands -s exec/muster-shepherd | sed 's/ -o / shim.c -o /')"
echo 00000000-0000-4000-8000-000000000001 >/tmp/boot
"""


def hide_host(build):
    """Replaces this host's name, paths, environment, clock, kernel version and boot id."""
    check(ctypes.CDLL(None).unshare(CLONE_NEWNS | CLONE_NEWUTS) == 0, "cannot create namespaces: run this as root")
    socket.sethostname("localhost")
    subprocess.run(["sh", "-ec", SET_UP, build, TOP + "/build/tests/cluster/libboot.so"], input=SHIM % (RECORDED_AT - time.time()),
                   text=True, check=True)
    os.environ.clear()
    os.environ.update(PATH="/usr/bin:/bin", MUSTER_BUILD="/tmp/build", LD_PRELOAD="/tmp/shim.so /tmp/libboot.so",
                      MUSTER_BOOT_ID="/tmp/boot")


def use_options(c):
    """Events whose results depend on OPTIONS, and the answers that show it. Leaves n2 drained."""
    c.run("scontrol", "create", "PartitionName=second", "Nodes=n1", "DefMemPerNode=1200").ok()
    for change in ("add account chemistry", "add user %s Account=chemistry Partition=debug,second" % USER):
        c.run("sacctmgr", "-i", *change.split()).ok()
    listed = release_data.submit(c, "listed", "true", "-A", "chemistry", "-p", "debug,second")
    large = c.sbatch("-J", "large", "-D", "/", "-o", "/dev/null", "-p", "second", "--gres=gpu:1", "--mem-per-gpu=1200", "--wrap", "true",
                     user=USER)
    release_data.check_results(c, {listed: "COMPLETED|0:0", large: "COMPLETED|0:0"})
    c.run("scontrol", "create", "NodeName=spec", "Sockets=2", "CoresPerSocket=4", "CoreSpecCount=2", "State=CLOUD").ok()
    cards(c, "n2", lambda text: text + "xid card=0 code=79\n")
    drained(c, "n2", "Xid 79")
    at = "--at @%d" % wire.digest(c.socket(c.leader()))[0]
    answers = release_data.ask(c, {
        "sacct -P -X -j %d -o JobID,Account,State" % listed: "chemistry|COMPLETED",
        "sacct -P -X -j %d -o JobID,AllocCPUS,State" % large: "|1|COMPLETED",
        "scontrol %s show node spec" % at: "CPUSpecList=6-7",
        "sinfo %s -R -n n2 -o %%N|%%E" % at: "gpu 0 (GPU-00000000): Xid 79",
    })
    c.run("scontrol", "delete", "NodeName=spec").ok()
    return answers


def record(c, into):
    finished = release_data.make_history(c)
    recent_answers = {**release_data.make_recent_history(c), **use_options(c), **release_data.add_service_and_drain(c)}
    results = release_data.submit_pending(c)
    unreported = release_data.submit(c, "unreported", release_data.gate(c, "job") + "; exit 7")
    results[unreported] = "FAILED|7:0"
    c.read("job.started")
    answers = {**release_data.record_answers(c, finished), **recent_answers}
    expected = {"cluster": CLUSTER, "answers": answers, "backup": release_data.write_exports(c), "results": results}
    # The job ends with the controller down, so only the node's spool has its exit code.
    c.stop("c1")
    release_data.open_gate(c, "job")
    wait_until("the end of the job", 30, lambda: "exit 7:0" in c.read("../log/n1.log"))
    c.stop("n1")
    subprocess.run(["tar", "-cJf", into / "data.tar.xz", "--sparse", "--sort=name", "--mtime=@%d" % RECORDED_AT, "--exclude=reserve",
                    "--exclude=*.sock", "-C", c.dir, *CONTENTS], check=True)
    (into / "expected.json").write_text(json.dumps(expected, indent=1) + "\n")


def main():
    if len(sys.argv) != 2:
        sys.exit(__doc__)
    into = pathlib.Path(sys.argv[1]).resolve()
    if (into / "data.tar.xz").exists():
        sys.exit("%s has a fixture already, which must not be recorded again" % into)
    into.mkdir(exist_ok=True)
    hide_host(release_build.build())
    owner = types.SimpleNamespace(dir="/tmp", clusters=[], say=print)
    try:
        record(Cluster(owner, "fixture", name="fixture", controllers=1, gpus=0, **CLUSTER), into)
    finally:
        for c in owner.clusters:
            c.down()


if __name__ == "__main__":
    main()
