"""muster doctor --acceptance: it passes on sound clusters, and names each planted fault, which a job of the test's own also shows."""
import concurrent.futures
import json
import os
import pathlib
import re
import signal
import subprocess

from harness import USER, Skip, check, equal, local, test, wait_until
from hosts import processes
from manual_site import NODES, ManualSite

# The fake drivers of each node, and the fault of its CUDA library.
TASK_PROLOG = """#!/bin/sh
root=%s/c/gpu/$SLURMD_NODENAME
echo export MUSTER_GPU_ROOT=$root
echo export FAKE_NVML=$root/cards
echo export FAKE_CUDA=$(cat $root/fault 2>/dev/null)
"""
USE_CUDA = """import ctypes
cuda, count, device, bus = ctypes.CDLL("libcuda.so.1"), ctypes.c_int(), ctypes.c_int(), ctypes.create_string_buffer(32)
error = cuda.cuInit(0) or cuda.cuDeviceGetCount(ctypes.byref(count)) or cuda.cuDeviceGet(ctypes.byref(device), 0)
cuda.cuDeviceGetPCIBusId(bus, 32, device)
cuda.cuMemAlloc_v2(ctypes.byref(ctypes.c_ulonglong()), ctypes.c_size_t(1 << 20))
print(error, count.value, bus.value.decode())
"""


def findings(done, *statuses):
    found = json.loads(done.out)["checks"]
    equal(done.code, int(any(row["status"] == "fault" for row in found)), "the exit code")
    check(all(row["fix"] for row in found if row["status"] in ("fault", "warning")), "a remedy is missing: %s", found)
    return [(row["check"], row["message"]) for row in found if row["status"] in statuses]


def expect(done, status, *wanted):
    """WANTED has a check and a pattern for each finding with STATUS."""
    left = findings(done, status)
    for name, pattern in wanted:
        match = [row for row in left if row[0] == name and re.search(pattern, row[1])]
        check(match, "no %s of %s matches %r: %s", status, name, pattern, findings(done, "fault", "warning", "skipped"))
        left.remove(match[0])
    equal(left, [], "further findings with the status " + status)


def accept(c, *words):
    return c.run("muster", "doctor", "--acceptance", *words, "--json", user=USER, env=libraries(c), timeout=240)


def libraries(c):
    return {"LD_LIBRARY_PATH": os.path.join(c.c["build"], "tests/exec/nvml")} if c.c["nvml"] else {}


def srun(c, node, *words):
    return c.run("srun", "-w", node, "--mem=256", *words, user=USER, env=libraries(c))


def gpu_cluster(t, nodes, **settings):
    local.write(t.dir + "/task-prolog", TASK_PROLOG % t.dir, 0o755)
    c = t.cluster(controllers=1, nodes=nodes, nvml=2, settings={"TaskProlog": t.dir + "/task-prolog", **settings})
    for node in c.c["nodes"]:
        os.chmod(local.gpu_root(c.c, node) + "/cards", 0o666)
    return c


def restart_without(c, node, *settings):
    """The agent reads cgroup.conf when it starts."""
    file = pathlib.Path(c.dir, "cgroup.conf")
    text = file.read_text()
    file.write_text(re.sub("(%s)=yes" % "|".join(settings), r"\1=no", text))
    c.stop(node)
    c.start(node)
    c.wait_idle()
    file.write_text(text)


def check_nothing_left(c):
    wait_until("an empty queue", 30, lambda: not c.run("squeue", "-h").ok().out)
    equal(c.run("sinfo", "-h", "-R").ok().out, "", "the nodes that are drained or suspect")
    equal([name for name in os.listdir(c.home) if "acceptance" in name], [], "the test's files")


def need_two_cpus():
    if len(os.sched_getaffinity(0)) < 2:
        raise Skip("needs two CPUs")


@test(sizes="ci full", prolog=False, seconds=240)
def test_acceptance_passes(t):
    need_two_cpus()
    c = gpu_cluster(t, 2, DefMemPerCPU="150")
    local.write(local.gpu_root(c.c, "n1") + "/fault", "large")
    done = accept(c).ok()
    passed = "users detection test-jobs isolation numbering accounting cpus memory directory scratch cleanup".split()
    expect(done, "ok", *((name, r"^on n\[1-2\]: ") for name in passed))
    expect(done, "skipped", ("monitor", "a job of root"), ("network", "reach each other by address"))
    expect(done, "warning")
    check_nothing_left(c)


@test(sizes="ci full", build="plain", prolog=False)
def test_acceptance_with_whole_cores(t):
    """A job of one task is given both threads of a core."""
    c = t.cluster(controllers=1, nodes=1, gpus=0, settings={"SelectTypeParameters": "CR_Core_Memory"})
    conf = pathlib.Path(c.dir, "muster.conf")
    conf.write_text(conf.read_text().replace("CPUs=4", "Sockets=1 CoresPerSocket=2 ThreadsPerCore=2"))
    c.run("scontrol", "reconfigure").ok()
    c.stop("n1")
    c.start("n1")
    c.wait_idle()
    equal(srun(c, "n1", "-n1", "printenv", "SLURM_JOB_CPUS_PER_NODE").ok().out, "2\n", "the job's CPUs")
    expect(accept(c), "fault")


@test(sizes="ci full", build="plain", prolog=False)
def test_acceptance_with_another_processor(t):
    """The muster in the caller's directory, which is also first in PATH, is one that the node cannot run."""
    c = t.cluster(controllers=1, nodes=1, gpus=0)
    foreign = bytearray(pathlib.Path("/bin/true").read_bytes())
    foreign[18:20] = b"\0\0"  # e_machine
    pathlib.Path(c.script("", "muster")).write_bytes(foreign)
    srun(c, "n1", "./muster").refused("Exec format error")
    script = 'cp "$(command -v muster)" caller && PATH=$PWD:$PATH exec -a muster ./caller doctor --acceptance --json'
    done = c.run("bash", "-c", script, user=USER, timeout=240).ok()
    check(("test-jobs", "on n1: jobs run") in findings(done, "ok"), "no job ran: %s", done.out)


@test(sizes="ci full", build="plain", prolog=False, seconds=240)
def test_acceptance_gpu_faults(t):
    c = gpu_cluster(t, 5)
    root = {node: pathlib.Path(local.gpu_root(c.c, node)) for node in c.c["nodes"]}

    def use_cuda(node, *prefix):
        return srun(c, node, "--gpus=1", *prefix, "/usr/bin/python3", "-c", USE_CUDA).ok().out.split()
    equal(use_cuda("n1"), ["0", "1", "0000:10:00.0"], "what CUDA shows without a fault")
    check("use card" in (root["n1"] / "cards").read_text(), "NVML does not see the work without a fault")

    restart_without(c, "n1", "ConstrainDevices")
    srun(c, "n1", "--gres=none", "test", "-w", root["n1"] / "dev/nvidia1").ok()
    (root["n2"] / "fault").write_text("init")
    equal(use_cuda("n2")[0], "802", "the driver's error")
    (root["n3"] / "fault").write_text("unseen")
    use_cuda("n3")
    check("use card" not in (root["n3"] / "cards").read_text(), "NVML sees the work")
    (root["n4"] / "fault").write_text("order")
    equal(srun(c, "n4", "--gpus=2", "/usr/bin/python3", "-c", USE_CUDA).ok().out.split()[2], "0000:11:00.0", "the first of two GPUs")
    local.write(str(root["n5"] / "dev/nvidia2"), "", 0o666)
    equal(use_cuda("n5", "env", "-u", "CUDA_VISIBLE_DEVICES")[1], "2", "the GPUs of a job, with one that Muster does not know")

    expect(accept(c), "fault", ("isolation", "on n1: .*can open /dev/nvidia1"), ("isolation", "on n1: .*can open /dev/nvidia0"),
           ("detection", "on n2: GPU 0 .*error 802"), ("detection", "on n2: GPU 1 .*error 802"),
           ("accounting", "on n3: .*GPU 0 were not recorded"), ("accounting", "on n3: .*GPU 1 were not recorded"),
           ("numbering", "on n4: the task with GPU 0 "), ("numbering", "on n4: the task with GPU 1 "),
           ("isolation", "on n5: .* opens 2 through the driver"), ("isolation", "on n5: .* opens 1 through the driver"))
    check_nothing_left(c)


@test(sizes="ci full", build="plain", prolog=False, seconds=240)
def test_acceptance_without_access_to_gpus(t):
    """A job that can open no GPU at all is no evidence of isolation."""
    c = gpu_cluster(t, 1)
    files = [pathlib.Path(local.gpu_root(c.c, "n1"), "dev/nvidia%d" % index) for index in range(2)]
    for file in files:
        file.chmod(0o600)
    srun(c, "n1", "--gpus=2", "cat", files[0]).refused("Permission denied")

    done = accept(c)
    expect(done, "fault", *(("detection", "cannot open its GPU, /dev/" + file.name) for file in files))
    check("even its own GPU" in dict(findings(done, "skipped")).get("isolation", ""), "isolation is not skipped: %s", done.out)
    check("isolation" not in dict(findings(done, "ok")), "isolation has passed: %s", done.out)
    check_nothing_left(c)


@test(sizes="ci full", build="plain", prolog=False, seconds=240)
def test_acceptance_node_faults(t):
    need_two_cpus()
    release = pathlib.Path(t.dir, "release")
    local.write(t.dir + "/epilog", '#!/bin/sh\n[ "$SLURMD_NODENAME" != n3 ] || until [ -e %s ]; do sleep 0.2; done\n' % release, 0o755)
    c = t.cluster(controllers=1, nodes=5, gpus=0, settings={"Epilog": t.dir + "/epilog"})
    t.before_down.append(release.touch)
    widen = "/usr/bin/python3", "-c", "import os; os.sched_setaffinity(0, range(1024)); print(len(os.sched_getaffinity(0)))"
    fill = "/usr/bin/python3", "-c", "b'x' * (384 << 20)"
    equal(srun(c, "n1", *widen).ok().out, "1\n", "the CPUs without a fault")
    srun(c, "n2", *fill).refused()
    restart_without(c, "n1", "ConstrainCores")
    check(int(srun(c, "n1", *widen).ok().out) > 1, "the job is still confined to its CPU")
    restart_without(c, "n2", "ConstrainRAMSpace", "ConstrainSwapSpace")
    srun(c, "n2", *fill).ok()
    c.run("scontrol", "update", "NodeName=n4", "State=DOWN", "Reason=fan").ok()
    busy = c.sbatch("-w", "n5", "--exclusive", "-o", "busy", "--wrap", "echo running; exec sleep 600")
    c.wait_text("busy", "running")

    done = accept(c, "--wait", "10")
    expect(done, "fault", ("cpus", "on n1: a job with 1 of the CPUs can run on"), ("memory", "on n2: .* filled 384 MiB"),
           ("cleanup", "on n3: a job still holds the node"), ("test-jobs", r"on n4: not tested: down \(fan\)"))
    check(any(re.match("on n5: .*did not start within 10 s", text) for _, text in findings(done, "skipped")), "n5 is not left out")
    equal(c.run("squeue", "-h", "-t", "CG", "-o", "%N").ok().out, "n3\n", "the nodes that are completing")
    release.touch()
    c.run("scancel", busy).ok()
    c.run("scontrol", "update", "NodeName=n4", "State=RESUME").ok()
    check_nothing_left(c)


@test(sizes="ci full", build="plain", prolog=False)
def test_acceptance_bad_input_and_interrupt(t):
    """The signal comes while one job waits for a busy node and another runs."""
    hold = pathlib.Path(t.dir, "hold")
    script = "#!/bin/sh\nenv >%s/c/home/env.$(id -un)\nwhile [ -e %s ]; do sleep 0.1; done\n" % (t.dir, hold)
    local.write(t.dir + "/task-prolog", script, 0o755)
    c = t.cluster(controllers=1, nodes=2, settings={"TaskProlog": t.dir + "/task-prolog"})
    for words, text in (("--wait", "0"), "--wait"), (("--wait=1m",), "1m"), (("--user", "no-one"), "no-one"), (("n1", "n2"), "usage"), (
            ("--user", "root"), "only root"):
        equal(c.run("muster", "doctor", "--acceptance", *words, user=USER).refused(text).code, 2, "the exit code")
    expect(accept(c, "n[1,9]"), "fault", ("test-jobs", "no node n9"))
    expect(accept(c, "--wait", "20", "n9"), "fault", ("test-jobs", "no node n9"))
    for words, text in (("-p", "typo"), "partition"), (("--bogus",), "--bogus"):
        done = accept(c, "n1", *words)
        expect(done, "fault", ("test-jobs", "did not run: .*" + text))
        check("correct the options for srun" in done.out, "the remedy does not fit: %s", done.out)
    done = c.run("muster", "doctor", "--json", "--acceptance", "n1", "--user", USER, env={"SECRET": "of root"})
    expect(done, "fault", ("detection", "cannot load libcuda"))
    check("of root" not in c.read("env." + USER), "the user's jobs have root's environment")

    busy = c.sbatch("-w", "n2", "--exclusive", "-o", "busy", "--wrap", "echo running; exec sleep 600")
    c.wait_text("busy", "running")
    done = accept(c, "n2", "--wait", "2")
    expect(done, "fault", ("test-jobs", "no node completed"))
    waited = re.search(r"see muster why (\d+)", done.out)[1]
    check("waited" in c.run("muster", "why", waited, user=USER).ok().out.lower(), "muster why does not explain the skipped job")
    hold.touch()
    for number in signal.SIGINT, signal.SIGTERM:
        with subprocess.Popen(["muster", "doctor", "--acceptance", "--user", USER], env=local.environment(c.c), cwd=c.home, text=True,
                              stderr=subprocess.PIPE) as doctor:
            wait_until("both jobs", 60, lambda: sorted(c.run("squeue", "-h", "-u", USER, "-o", "%t").out.split()) == ["PD", "R"])
            doctor.send_signal(number)
            check("interrupted" in doctor.communicate(timeout=90)[1], "the interruption is not reported")
        equal(doctor.returncode, 128 + number, "the exit code")
        equal(c.run("squeue", "-h", "-u", USER, "-t", "PD,R").ok().out, "", "the jobs of the test")
        wait_until("the end of its jobs", 60, lambda: not c.run("squeue", "-h", "-u", USER).out)
    c.run("scancel", busy).ok()
    check_nothing_left(c)


@test(sizes="ci full", build="plain", prolog=False, seconds=240)
def test_acceptance_between_hosts(t):
    site = ManualSite(t, ["head1"])
    n1, n2 = (site[name] for name in NODES)
    hosts = "127.0.0.1 localhost\n" + "".join("%s %s\n" % (address, name) for name, address in site.addresses.items())

    def run():
        return site["head1"].run("muster doctor --acceptance --wait 10 --json", user="ann", timeout=200)
    with site.logs_on_failure():
        site.run_job()
        expect(run(), "warning", ("network", "n1 resolves n1 to a loopback"), ("network", "n2 resolves n2 to a loopback"))
        for node in n1, n2:
            node.path("/etc/hosts").write_text(hosts)
        done = run().ok()
        check({"network", "directory"} <= set(dict(findings(done, "ok"))), "not passed: %s", done.out)

        n1.path("/etc/hosts").write_text(hosts.replace(" n2", " other"))
        n1.run("getent hosts n2").refused()
        n2.path("/etc/hosts").write_text(hosts.replace(n1.address, site["head2"].address))
        check(site["head2"].address in n2.run("getent hosts n1").ok().out, "n1 has its own address")
        n1.run("mount -t tmpfs -o mode=777 tmpfs /home/ann && touch /home/ann/local").ok()
        check(not site.home("ann", "local").exists(), "the directory is still shared")
        n2.run("mount -o remount,bind,ro /home && touch /home/ann/file").refused("Read-only")
        expect(run(), "fault", ("network", "n1 cannot resolve n2"), ("network", "n2 cannot reach n1 .*refused"),
               ("directory", "on n1: /home/ann is not shared"), ("directory", "on n2: .*Read-only"))
        equal(site["head1"].run("sinfo -h -R").ok().out, "", "the nodes that are drained or suspect")


@test(sizes="ci full", build="plain", prolog=False, seconds=240)
def test_acceptance_accounts_and_scratch(t):
    site = ManualSite(t, ["head1"])
    head, n1, n2 = (site[name] for name in ["head1", *NODES])
    with site.logs_on_failure():
        site.run_job()
        n1.run("sed -i /^ann:/d /etc/passwd && mount -t tmpfs -o size=1m tmpfs /dev/shm").ok()
        n2.run("sed -i s/^ann:/other:/ /etc/group && mount -t tmpfs -o size=64m tmpfs /dev/shm && "
               "mount -t tmpfs -o mode=755 tmpfs /tmp").ok()
        head.run("srun -w n1 whoami", user="ann").refused("cannot find name")
        head.run("srun -w n1 fallocate -l 2M /dev/shm/file", user="ann").refused("No space")
        head.run("srun -w n2 mktemp", user="ann").refused("Permission denied")
        done = head.run("muster doctor --acceptance --json", user="ann", timeout=200)
        expect(done, "fault", ("users", "on n1: a job cannot resolve its user ann"), ("users", "on n2: the group .* is other, but ann"),
               ("scratch", "on n1: /dev/shm has only 1 MiB"), ("scratch", "on n2: a job cannot create a file in /tmp"))
        check(("scratch", "on n2: /dev/shm has only 64 MiB free") in findings(done, "warning"), "no warning: %s", done.out)


@test(sizes="ci full", build="plain", prolog=False)
def test_acceptance_leftover_process(t):
    """The test stands for a site's tool that takes processes out of their job. The TaskEpilog gives it the time."""
    moved = pathlib.Path(t.dir, "moved")
    local.write(t.dir + "/task-epilog", "#!/bin/sh\nuntil [ -e %s ]; do sleep 0.1; done\n" % moved, 0o755)
    c = t.cluster(controllers=1, nodes=1, gpus=0, settings={"TaskEpilog": t.dir + "/task-epilog"})

    def leftovers():
        return [pid for pid, _, name in processes()
                if name == "sleep" and pathlib.Path("/proc/%d/cmdline" % pid).read_text().startswith("muster-doctor-leftover")]
    with concurrent.futures.ThreadPoolExecutor() as pool:
        running = pool.submit(accept, c)
        try:
            pid, = wait_until("the background process", 60, leftovers)
            for line in pathlib.Path("/proc/%d/cgroup" % pid).read_text().splitlines():
                _, controllers, path = line.split(":", 2)
                if "/job_" in path:
                    pathlib.Path("/sys/fs/cgroup", controllers, "cgroup.procs").write_text(str(pid))
            check("/job_" not in pathlib.Path("/proc/%d/cgroup" % pid).read_text(), "the process is still in its job")
        finally:
            moved.touch()
        expect(running.result(), "fault", ("cleanup", "a background process outlived its job"))
    wait_until("the end of the process", 30, lambda: not leftovers())
    check_nothing_left(c)
