"""A site that is installed from the Debian packages by the commands of the install page."""
import json
import os
import pathlib
import re

import install_page
from harness import ENDED, check, equal, test, wait_until
from hosts import USERS, Capture, Site
from install_page import CONTROLLERS, HOSTS, NODES
from test_mpi import RING
from test_pmi_libraries import FOUR, SAYS, compile_probe, lines

SLURM_UID = 64030
CONTROLLER_PORT, AGENT_PORT, PEER_PORT = 6817, 6818, 6819
# Lists the GPUs that the job can open.
GPU_JOB = """#!/bin/bash
#SBATCH --gres=gpu:1 --mem=100 -o gpu.out
echo "$(id -un) $CUDA_VISIBLE_DEVICES"
for device in /dev/nvidia?; do { : <$device; } 2>/dev/null && echo $device; done
true
"""
# MPICH 4.0 over UCX's TCP deadlocks if one rank finishes its disconnect while another is still in MPI_Recv
# (https://github.com/pmodels/mpich/pull/6596). The ranks therefore meet outside MPI before they finalize.
FINALIZE_TOGETHER = """import glob, time
stem = "done.%s." % os.environ["SLURM_JOB_ID"]
open(stem + str(rank), "w").close()
while len(glob.glob(stem + "*")) < size:
    time.sleep(0.01)
lib.MPI_Finalize()"""


def submit(host, words, user="ann"):
    return int(host.run("sbatch --parsable " + words, user=user).ok().out)


def states(host):
    rows = host.run("sacct -a -X -n -P -o JobID,State").ok().out.splitlines()
    return {int(job): state.split()[0] for job, state in (row.split("|") for row in rows)}


def wait_completed(host, *jobs):
    wait_until("the end of jobs %s" % (jobs,), 60, lambda: all(states(host).get(job) in ENDED for job in jobs))
    equal([states(host)[job] for job in jobs], ["COMPLETED"] * len(jobs), "the states of jobs %s" % (jobs,))


def roles(host):
    return {row["name"]: row["role"] for row in json.loads(host.run("muster controller list --json").ok().out)["controllers"]}


def check_healthy(site):
    """Doctor finds nothing on any host, whoever runs it. Root is spared no check."""
    for host in site.hosts.values():
        for user in (None, "bob"):
            summary = re.compile(r"^0 faults, 0 warnings, %s skipped$" % (r"\d+" if user else "0"), re.M)
            try:
                wait_until("health", 30, lambda: summary.search(host.run("muster doctor", user=user).out), 1)
            except AssertionError:
                raise AssertionError("doctor on %s:\n%s" % (host.name, host.run("muster doctor", user=user).out)) from None


def check_installation(site):
    for name in HOSTS:
        count = sum(len(re.split("&&|;", line)) for line in install_page.commands(name))
        check(1 <= count <= 3, "the page has %d commands for %s", count, name)
        equal(site[name].path("/etc/muster/keys/cluster.secret").exists(), name in CONTROLLERS,
              "whether %s has the cluster's secret" % name)
    for name in CONTROLLERS:
        owners = {pathlib.Path("/proc/%d/status" % pid).read_text().split("Uid:")[1].split()[1] for pid in site[name].pids("slurmctld",
                                                                                                                           "musterd")}
        equal(owners, {str(SLURM_UID)}, "the user of the controller on " + name)
    equal(sorted(roles(site["login"]).values()), ["follower", "follower", "leader"], "the controllers' roles")
    results = {line: site["login"].run(line, user="ann").ok().out for line in install_page.commands("login", "check")}
    equal(sorted(results["srun -N2 hostname"].split()), NODES, "the hosts of the page's first job")


def run_gpu_job(site):
    site.home("ann", "gpu.sh").write_text(GPU_JOB)
    wait_completed(site["login"], submit(site["login"], "gpu.sh"))
    output = site.home("ann", "gpu.out")
    check(re.fullmatch(r"ann [^\s,]+\n/dev/nvidia\d\n", output.read_text()), "the GPU job printed %r", output.read_text())
    equal(output.stat().st_uid, USERS["ann"], "the owner of the output")


def run_mpi_jobs(site):
    site.home("bob", "ring").write_text(RING.replace("lib.MPI_Finalize()", FINALIZE_TOGETHER))
    for mpi, library in (("pmix", "openmpi"), ("pmi2", "mpich")):
        job = submit(site["login"], "-N2 --mem=500 -o ring.out --wrap 'srun --mpi=%s python3 ring %s'" % (mpi, library), user="bob")
        wait_completed(site["login"], job)
        equal(sorted(site.home("bob", "ring.out").read_text().splitlines()), ["rank 0 of 2 n1 2", "rank 1 of 2 n2 2"],
              "a ring by " + library)


def run_pmi_programs(site):
    """These hosts have no Slurm. The programs name their library only by its soname."""
    login, ours = site["login"], "/usr/libexec/muster/pmi"
    for version, options in (1, ""), (2, "--mpi=pmi2"):
        compile_probe(version, site.home("ann", "probe"), login.path(ours))
        check(ours in site[NODES[0]].run("ldd probe", user="ann").ok().out, "the program does not load Muster's library")
        ran = login.run("srun -O %s %s ./probe" % (options, " ".join(FOUR)), user="ann")
        equal(lines(ran), SAYS[version], "a PMI-%d program" % version)
    for named, given in (("/opt/slurm/lib/libpmi2.so.0", ours + "/libpmi2.so"), ("/usr/lib64/libpmi.so", ours + "/libpmi.so"),
                         ("/no/other.so", "/no/other.so")):
        ran = login.run("I_MPI_PMI_LIBRARY=%s srun printenv I_MPI_PMI_LIBRARY" % named, user="ann")
        equal(lines(ran), [given], "the library of a task")


def send_markers(site):
    """Sends a marker by each way that users' data takes, and checks that it arrived. Returns the markers."""
    login = site["login"]
    marker = {what: what + os.urandom(8).hex() for what in ("script", "environment", "argument", "input", "output", "file")}
    # Repetition ensures that one packet would hold a whole marker. The tasks' output is reversed input, so it is a marker of its own.
    text = {what: value * 4 for what, value in marker.items()}
    site.home("ann", "marked.sh").write_text("#!/bin/sh\necho %s\nsrun printenv SECRET\n" % text["script"])
    job = submit(login, "-N2 --mem=100 -o marked.out --export=ALL,SECRET=%s marked.sh" % text["environment"])
    wait_completed(login, job)
    equal(site.home("ann", "marked.out").read_text().split(), [text["script"]] + [text["environment"]] * 2, "the batch job's output")
    done = login.run("echo %s | SECRET=%s srun -N2 --mem=100 sh -c 'cat; printenv SECRET; echo $0; echo $1 | rev' %s %s"
                     % (text["input"], text["environment"], text["argument"], text["output"][::-1]), user="ann").ok()
    equal(sorted(done.out.split()), sorted([text[what] for what in ("input", "environment", "argument", "output")] * 2), "srun's output")
    done = login.run("echo %s >file && salloc -Q -N2 --mem=100 sh -c 'sbcast file /tmp/copy && srun cat /tmp/copy'" % text["file"],
                     user="ann").ok()
    equal(done.out.split(), [text["file"]] * 2, "the copies of sbcast")
    check(text["script"] in login.run("scontrol write batch_script %d -" % job, user="ann").ok().out, "the script does not come back")
    return marker


def reboot_configless_hosts(site):
    """They fetch their configuration again from the controllers that are left."""
    for host in (site["n2"], site["login"]):
        host.power_off()
        host.boot()
        if host.name in NODES:
            host.add_gpus(install_page.GPUS)
        host.run(install_page.commands(host.name)[-1]).ok()
    equal(site["login"].run("srun -w n2 --gres=gpu:2 --mem=100 hostname", user="ann").ok().out, "n2\n", "a step after the reboots")


def lose_leader(site):
    """The leader's host loses power under a running and a pending job, and boots again later."""
    login = site["login"]
    running = submit(login, "-N2 --mem=100 -o /dev/null --wrap 'srun sh -c \"touch started; until [ -e go ]; do sleep 0.1; done\"'")
    pending = submit(login, "-d afterok:%d --mem=100 -o /dev/null --wrap true" % running)
    wait_until("the job's start", 60, site.home("ann", "started").exists)
    before = states(login)
    leader = next(name for name, role in roles(login).items() if role == "leader")
    site[leader].power_off()
    later = submit(login, "--mem=100 -o /dev/null --wrap true", user="bob")
    site.home("ann", "go").touch()
    wait_completed(login, running, pending, later)
    equal(sorted(states(login)), sorted({*before, pending, later}), "the jobs after the leader's loss")
    equal(sorted(login.run("srun -N2 --mem=100 hostname", user="ann").ok().out.split()), NODES, "a step without " + leader)
    reboot_configless_hosts(site)
    wait_until("doctor's report", 30, lambda: "controller %s is down; one more failure" % leader in login.run("muster doctor").out, 1)
    site[leader].boot()
    site[leader].run("slurmctld").ok()
    wait_until("the return of " + leader, 60, lambda: roles(login)[leader] != "down")

    def digests():
        lines = site[leader].run("muster digest").out.splitlines()
        return len(lines) == len(CONTROLLERS) and len({line.split(" ", 1)[1] for line in lines}) == 1
    wait_until("equal digests", 60, digests)


@test(sizes="ci full", build="plain", seconds=900, prolog=False)
def test_packaged_site(t):
    site = install_page.make_site(t)
    capture = Capture(t)
    with site.logs_on_failure():
        install_page.follow(site)
        install_page.wait_idle(site["login"], NODES)
        check_installation(site)
        check_healthy(site)
        run_gpu_job(site)
        run_mpi_jobs(site)
        run_pmi_programs(site)
        markers = send_markers(site)
        lose_leader(site)
        check_healthy(site)
    capture.stop(site["login"], site["n1"])
    for sources, port in ((["login"], CONTROLLER_PORT), (["login"], AGENT_PORT), (NODES, CONTROLLER_PORT), (NODES, AGENT_PORT),
                          (CONTROLLERS, PEER_PORT)):
        check(sum(capture.payload_bytes(site[name], port) for name in sources), "the capture has no data from %s to port %d", sources, port)
    markers["the cluster's secret"] = site["head1"].path("/etc/muster/keys/cluster.secret").read_text()[:32]
    equal([what for what, marker in markers.items() if capture.contains(marker)], [], "readable on the network")
    t.say("%d frames with %d bytes hold no marker", len(capture.frames), sum(map(len, capture.frames)))


@test(sizes="ci full", build="plain", seconds=900, prolog=False)
def test_packaged_single_host(t):
    """The first start as Slurm's administrators know it. Purging the packages keeps the cluster."""
    site = Site(t, ["solo"])
    host = site["solo"]
    with site.logs_on_failure():
        host.run("apt install -y ./*.deb", timeout=120).ok()
        listing = install_page.follow(site).out
        check(re.search(r"^debug\* +up +infinite +1 +idle solo$", listing, re.M), "sinfo printed:\n%s", listing)
        check_healthy(site)
        equal(host.run("srun -n4 hostname", user="ann").ok().out, "solo\n" * 4, "a step of four tasks")
        held = submit(host, "-H -o /dev/null --wrap true")
        keys = host.run("cat /etc/muster/keys/*").ok().out
        host.stop("slurmd", "slurmctld")
        host.run("apt purge -y muster-client", timeout=120).ok()
        equal(host.run("type -P sbatch muster slurmctld slurmd").out, "", "programs after the purge")
        host.run("apt install -y ./*.deb && slurmctld && slurmd", timeout=120).ok()
        equal(host.run("cat /etc/muster/keys/*").ok().out, keys, "the keys")
        host.run("scontrol release %d" % held, user="ann").ok()
        wait_completed(host, 1, held)
