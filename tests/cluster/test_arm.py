"""A cluster of x86 hosts with Debian's packages, and an emulated Arm host with the portable ones."""
import json
import os
import pathlib
import re
import shutil

import arm_host
import debs
import install_page
import portable
from harness import TOP, Skip, check, equal, local, test, wait_until
from hosts import Site
from test_acceptance import expect, need_two_cpus

CONF = """ClusterName=lab
SlurmctldHost=head1
SlurmctldHost=head2
SlurmctldHost=arm
SlurmUser=slurm
SlurmctldParameters=enable_configless
MessageTimeout=60
PriorityType=priority/multifactor
PriorityWeightAge=1000
PriorityWeightFairshare=10000
PriorityWeightJobSize=1000
GresTypes=gpu
DefMemPerCPU=200
NodeName=arm CPUs=%d RealMemory=2500 Gres=gpu:2
NodeName=x86 CPUs=32 RealMemory=250000
PartitionName=debug Nodes=ALL Default=YES TRESBillingWeights=CPU=0.3,Mem=0.7G,GRES/gpu=2.1
""" % arm_host.CPUS
CONTROLLERS = ["head1", "head2"]
FAKE_DRIVER = {"FAKE_NVML": "/run/gpus/cards", "MUSTER_GPU_ROOT": "/"}
COMPILE = """cc="aarch64-linux-gnu-gcc -D_GNU_SOURCE -I."
$cc -shared -fPIC -o libnvidia-ml.so.1 tests/exec/fake_nvml.c
$cc -shared -fPIC -o libcuda.so.1 tests/exec/fake_cuda.c"""
# Asks for all CPUs and all GPUs, and prints those that it gets.
REACH = """taskset -c 0-1 grep Cpus_allowed_list /proc/self/status | cut -f2
for gpu in 0 1; do if true </dev/nvidia$gpu; then echo nvidia$gpu; fi; done
"""
# Each rank publishes its processor through PMI-1, and prints that of the other rank.
EXCHANGE = """ask() { echo "cmd=$*" >&$PMI_FD; read -r reply <&$PMI_FD; }
ask init pmi_version=1 pmi_subversion=1
ask get_my_kvsname
store=$(grep -o 'kvsname=[^ ]*' <<<"$reply")
ask put $store key=rank$PMI_RANK value=$(uname -m)
ask barrier_in
ask get $store key=rank$((1 - PMI_RANK))
echo $SLURMD_NODENAME $(uname -m) hears ${reply##*value=} $(cat)
ask finalize
"""
SLOW_SEC = 900


def gather_files(t, work):
    """The directory with the Arm packages, and NVIDIA's libraries as fakes for Arm."""
    files = pathlib.Path(t.dir, "files")
    for name in ("tests/exec/fake_nvml.c", "tests/exec/fake_cuda.c", "exec/hardware/nvml.h"):
        (files / name).parent.mkdir(parents=True, exist_ok=True)
        shutil.copy(pathlib.Path(TOP, name), files / name)
    for package in work.glob("files/*.deb"):
        shutil.copy(package, files)
    portable.in_root(files, "aarch64", COMPILE)
    (files / "cards").write_text(local.cards(2, arm_host.CPUS))
    return files


def check_alignment(stage):
    """No guest has pages of 64 KiB, but such a kernel must be able to map every program and library."""
    headers = portable.run("sh", "-c", "find . -type f | xargs readelf --segments --wide | grep '^ *LOAD '", cwd=stage)
    for line in headers.splitlines():
        _, offset, address, *_, alignment = line.split()
        equal([(int(address, 16) - int(offset, 16)) % 65536, int(alignment, 16) % 65536], [0, 0], "the remainders of the segment " + line)


def as_user(host, command):
    return host.run(command, user="ann", timeout=SLOW_SEC)


def as_root(host, command):
    return host.run(command, timeout=SLOW_SEC).ok().out


def join(head, host):
    as_root(host, "muster controller join " + as_root(head, "muster controller token"))


def start_x86_hosts(site):
    for name in CONTROLLERS:
        as_root(site[name], "dpkg -i muster-{client,controller}_*.deb")
        site[name].path("/etc/slurm/slurm.conf").write_text(install_page.fit(site, CONF))
        site[name].path("/etc/slurm/gres.conf").write_text("NodeName=arm AutoDetect=nvml\n")
    as_root(site["head1"], "slurmctld")
    join(site["head1"], site["head2"])
    as_root(site["x86"], "sed -i s/127.0.1.1/%s/ /etc/hosts" % site["x86"].address)
    as_root(site["x86"], "dpkg -i muster-{client,node}_*.deb && slurmd --conf-server " + ",".join(CONTROLLERS))
    site["head1"].env.update(FAKE_DRIVER)


def start_arm_node(head, arm):
    equal(as_root(arm, "uname -m; getconf PAGESIZE; stat -f -c %T /sys/fs/cgroup").split(),
          ["aarch64", str(arm_host.PAGE_BYTES), "cgroup2fs"], "the guest's processor, page size and cgroups")
    as_root(arm, "cp lib*.so.1 /usr/lib && mkdir -m 777 /run/gpus && install -m 666 cards /run/gpus")
    for gpu, driver in enumerate(("tun", "loop-control")):
        as_root(arm, "mknod -m 666 /dev/nvidia%d c 10 %d" % (gpu, local.STAND_INS[driver]))
    as_root(arm, "dpkg -i muster-{client,node}_*.deb")
    variables = dict(FAKE_DRIVER, SLURMD_OPTIONS="--conf-server " + ",".join(CONTROLLERS))
    as_root(arm, "echo '%s' >/etc/default/slurmd && systemctl start slurmd" % "\n".join('%s="%s"' % item for item in variables.items()))
    install_page.wait_idle(head, ["arm", "x86"])
    for host in (head, arm):
        equal(re.findall(r"NodeName=(\w+) Arch=(\w+)", as_root(host, "scontrol show nodes")), [("arm", "aarch64"), ("x86", "x86_64")],
              "the processors that %s shows" % host.name)


def wait_record(head, name, state):
    wait_until("the state %s of the job %s" % (state, name), SLOW_SEC,
               lambda: set(as_root(head, "sacct -anXP -S now-1days -o State --name " + name).split()) == {state}, 1)


def check_confinement(head, arm):
    """Another job has the first CPU and the first GPU, and must survive."""
    home = head.site.home("ann", "")
    (home / "reach").write_text(REACH)
    equal(as_user(arm, "bash reach").ok().out.split(), ["0-1", "nvidia0", "nvidia1"], "what the user reaches outside a job")
    as_user(head, "sbatch -w arm --gpus=1 -J neighbor --wrap 'bash reach >new; mv new reached; until [ -e gate ]; do sleep 2; done'").ok()
    wait_until("the neighbor's start", SLOW_SEC, (home / "reached").exists)
    equal((home / "reached").read_text().split(), ["0", "nvidia0"], "what the first job reaches")
    second = as_user(head, "srun -w arm --gpus=1 bash reach").ok()
    equal(second.out.split(), ["1", "nvidia1"], "what the second job reaches")
    check("/dev/nvidia0: Operation not permitted" in second.err, "the other job's GPU is not denied: %s", second.err)
    equal(as_user(head, "srun -w arm bash reach").ok().out.split(), ["1"], "what a job without GPUs reaches")

    fill = "srun -w arm -J %s --mem=%d dd if=/dev/zero of=/dev/null bs=100M count=1"
    as_user(head, fill % ("fits", 200)).ok()
    as_user(head, fill % ("exceeds", 50)).refused("oom_kill")
    wait_record(head, "exceeds", "OUT_OF_MEMORY")
    wait_record(head, "fits", "COMPLETED")
    peak_mib = float(as_root(head, "sacct -anP -S now-1days -o MaxRSS --units=M --name fits").strip().rstrip("M"))
    check(100 <= peak_mib < 150, "a task with a buffer of 100 MiB has a MaxRSS of %s MiB", peak_mib)
    (home / "gate").touch()
    wait_record(head, "neighbor", "COMPLETED")


def check_steps(head, arm):
    head.site.home("ann", "exchange").write_text(EXCHANGE)
    for host, other in ((head, "arm"), (arm, "x86")):
        step = as_user(host, "echo größe | srun -N2 --mpi=pmi2 bash exchange").ok()
        equal(sorted(step.out.splitlines()), ["arm aarch64 hears x86_64 größe", "x86 x86_64 hears aarch64 größe"],
              "the step that %s started" % host.name)
        copy = "sbcast -C -F1 /bin/bash /tmp/from-{0} && srun sha256sum /tmp/from-{0} && sha256sum /bin/bash".format(host.name)
        sums = as_user(host, "salloc -N2 sh -c '%s'" % copy).ok().out.split()[::2]
        equal(sums, sums[-1:] * 3, "the copies of a file from " + host.name)
        as_user(host, "srun -w %s /tmp/from-%s" % (other, host.name)).refused("Exec format error")
    install_page.wait_idle(head, ["arm", "x86"])


def check_acceptance(head, arm):
    """The x86 commands are on the shared file system and first in PATH, so the Arm node sees them too."""
    as_user(head, "mkdir bin && cp -d /usr/bin/{muster,srun,scancel} bin").ok()
    as_user(arm, "bin/muster --version").refused("Exec format error")
    done = as_user(head, "PATH=$PWD/bin:$PATH muster doctor --acceptance --wait 300 --json").ok()
    on_both = [(name, "^on arm,x86: ") for name in "users test-jobs cpus memory directory scratch network".split()]
    on_arm = [(name, "^on arm: ") for name in "detection isolation numbering accounting".split()]
    expect(done, "ok", *on_both, *on_arm, ("cleanup", "^on arm"))
    expect(done, "warning")


def run_queue(head, name):
    """More jobs than fit at once, in two accounts, so that priorities and backfill matter."""
    for account, options in (("a", "-N2 -t 20"), ("b", "-N2 --exclusive -t 30"), ("a", "-w x86 -t 10 -a 1-8"), ("b", "--gpus=2 -t 15")):
        as_user(head, "sbatch -J %s -A %s %s --comment=größe --wrap 'sleep 1'" % (name, account, options)).ok()
    wait_record(head, name, "COMPLETED")


def check_digests(head, names):
    def at_one_position():
        rows = json.loads(head.run("muster digest --json").out)["digests"]
        return len(rows) == len(names) and len({row["pos"] for row in rows}) == 1 and rows
    rows = wait_until("one position on all controllers", SLOW_SEC, at_one_position, 1)
    equal({row["controller"]: row["digest"] for row in rows}, dict.fromkeys(names, rows[0]["digest"]), "the digests")


def audit(source, auditor):
    """AUDITOR's programs replay a backup of SOURCE to its digests, and make each of its decisions again."""
    backup = "/home/backups/" + source.name
    as_root(source, "install -d -o slurm /home/backups && muster backup " + backup)
    as_root(auditor, "muster verify " + backup)
    summary = json.loads(as_root(auditor, "muster audit replay --json " + backup).splitlines()[-1])
    equal(summary["equal"], summary["decided"], "the decisions that %s repeats" % auditor.name)
    equal(summary["starts"], len(as_root(source, "sacct -anXP -S now-1days -o JobID").split()), "the starts in those decisions")


def check_controller(head, arm):
    as_root(head, "sacctmgr -i add account a,b && sacctmgr -i add user ann account=a,b")
    as_root(arm, "dpkg -i muster-controller_*.deb")
    join(head, arm)
    run_queue(head, "first")
    check_digests(head, CONTROLLERS + ["arm"])
    audit(head, arm)


def check_leader(head, arm):
    """The x86 controllers leave, because an emulated leader could lose an election to them at any time."""
    for name in CONTROLLERS:
        as_root(arm, "muster controller remove " + name)
        head.site[name].stop("slurmctld", "musterd")
    run_queue(head, "second")
    audit(arm, head)


@test(sizes="full", build="plain", seconds=3000, host="network", prolog=False, own_cpus=1)
def test_arm_cluster(t):
    need_two_cpus()
    if os.uname().machine != "x86_64" or not shutil.which(arm_host.QEMU[0]):
        raise Skip("needs an x86 machine with " + arm_host.QEMU[0])
    work = portable.build("aarch64")
    check_alignment(work / "stage")
    system, files = arm_host.system(), gather_files(t, work)
    debs.build()
    portable.leave_network()
    site = Site(t, CONTROLLERS + ["x86"])
    with site.logs_on_failure():
        arm = arm_host.Host(site, "arm", system, files)
        start_x86_hosts(site)
        for part in (start_arm_node, check_confinement, check_steps, check_acceptance, check_controller, check_leader):
            part(site["head1"], arm)
            t.say("%s passed", part.__name__)
