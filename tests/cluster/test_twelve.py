"""Twelve jobs that need all that control groups do. test_guest.py runs them where cgroup v2 is all there is."""
import os

from harness import USER, equal, local, test, wait_until

EAT = "python3 -c 'x = b\"x\" * (300 << 20)'"
OPEN = "n=0; for d in ../dev/n1-gpu*; do if (: <$d); then n=$((n + 1)); fi; done; echo $n"
# Name, options, script, state, output.
TWELVE = (("hello", "", "echo hello", "COMPLETED", "hello"),
          ("steps", "", "srun echo a; srun false; srun echo b", "COMPLETED", "a b"),
          ("cpus", "", "grep -c 'Cpus_allowed_list:.[0-9]*$' /proc/self/status", "COMPLETED", "1"),
          ("fork-bomb", "", "for i in $(seq 99); do sleep 900 & done; echo all", "FAILED", ""),
          ("oom", "", EAT, "OUT_OF_MEMORY", ""),
          ("oom-step", "", "srun --mem=30 %s; echo $?; srun --mem=30 echo next" % EAT, "COMPLETED", "1 next"),
          ("no-device", "", OPEN, "COMPLETED", "0"),
          ("device", "--gres=gpu:1", OPEN + "; srun --gres=none sh -c '%s'" % OPEN, "COMPLETED", "1 0"),
          ("daemon", "", "(setsid sleep 900 &); echo left", "COMPLETED", "left"),
          ("way-out", "", "for f in /sys/fs/cgroup/cgroup.procs /sys/fs/cgroup/*/cgroup.procs; do (echo 0 >$f) && echo out; done; kill -9 $PPID", "FAILED", ""),
          ("kill", "", "trap '' TERM; echo >deaf; sleep 900", "CANCELLED", ""),
          ("freeze", "", "echo >awake; until [ -e go ]; do sleep 0.2; done; echo thawed", "COMPLETED", "thawed"))


def frozen(c, job):
    groups = [g for g in local.cgroups(c.c) if g.endswith("/job_%d" % job)]
    files = [os.path.join(g, name) for g in groups for name in ("freezer.state", "cgroup.events")]
    return any(line in ("FROZEN\n", "frozen 1\n") for path in files if os.path.exists(path) for line in open(path))


@test()
def test_twelve_jobs(t):
    """All that control groups do for jobs, under whichever version the host has."""
    c = t.cluster(controllers=1, nodes=1, settings={"KillWait": "1", "MusterPidsMax": "40"})
    job = {name: c.sbatch("-J", name, "--mem=150", "-o", name, "-e", name + ".err", *words.split(), "--wrap", script, user=USER)
           for name, words, script, _, _ in TWELVE}
    c.read("deaf", 60)
    c.run("scancel", job["kill"]).ok()
    c.read("awake", 60)
    c.run("scontrol", "suspend", job["freeze"]).ok()
    wait_until("the freezer", 30, lambda: frozen(c, job["freeze"]))
    c.script("", "go")
    c.run("scontrol", "resume", job["freeze"]).ok()
    rows = c.wait_ended(*job.values())
    for name, _, _, state, said in TWELVE:
        equal((rows[job[name]][0], c.read(name).split()), (state, said.split()), "%s (%s)" % (name, c.read(name + ".err")))
    wait_until("their groups to be gone", 30, lambda: not [g for g in local.cgroups(c.c) if "/job_" in g])
