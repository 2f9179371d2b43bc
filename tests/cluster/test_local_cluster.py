"""deploy/local-cluster and deploy/quickstart for a newcomer: failed starts, network namespaces, and an unprivileged container."""
import os
import pathlib
import re
import shutil
import socket
import subprocess

import rest
from harness import TOP, USER, check, equal, local, test, wait_until

TOOL, QUICKSTART, IN_CONTAINER = (os.path.join(TOP, path) for path in ("deploy/local-cluster", "deploy/quickstart", "tests/in-container"))
SMALL = ("--controllers", "1", "--nodes", "1", "--gpus", "0")
AS_USER = ("setpriv", "--reuid", USER, "--regid", "nogroup", "--clear-groups")
CONF = """ClusterName=trial
SlurmctldHost=c1(127.0.0.1:7001:7002)
SlurmUser=root
StateSaveLocation=@DIR@/state/%n
SlurmdSpoolDir=@DIR@/spool/%n
MusterRunDir=@DIR@/run
MusterKeyDir=@DIR@/keys
NodeName=n1 NodeAddr=127.0.0.1 Port=7003 CPUs=1 RealMemory=100
PartitionName=debug Nodes=ALL Default=YES
"""


def run(*words, cwd=None, **variables):
    """The exit code, and both output streams."""
    ran = subprocess.run(words, env={**os.environ, **variables}, cwd=cwd, stdin=subprocess.DEVNULL, stdout=subprocess.PIPE,
                         stderr=subprocess.STDOUT, text=True)
    return ran.returncode, ran.stdout


def output(*words, **more):
    code, said = run(*words, **more)
    check(code == 0, "%s: exit code %d: %s", " ".join(words), code, said[-2000:])
    return said


def directory(t):
    where = os.path.join(t.dir, "c")
    t.after.append(lambda: run(TOOL, "down", where))
    return where


def shell(where, line, *prefix):
    return output(*prefix, "bash", "-ec", ". %s/env.sh; %s" % (where, line), cwd=where)


def processes(pattern):
    return run("pgrep", "-af", pattern)[1]


def build_with(t, name, replacement):
    """A build directory in which the program NAME is missing, or is the script REPLACEMENT."""
    build = pathlib.Path(t.dir, "build-" + name)
    build.mkdir()
    for program in set(local.PROGRAMS) - {name}:
        (build / program).symlink_to(local.find_program(local.find_build(), program))
    if replacement:
        local.write(str(build / name), replacement, 0o755)
    return str(build)


@test(sizes="ci full", build="plain", prolog=False)
def test_failed_start_names_its_cause(t):
    where = directory(t)

    def fails(cause, *options, prefix=(), **variables):
        code, said = run(*prefix, TOOL, "up", where, *SMALL, *options, **variables)
        check(code == 1 and cause in said, "expected %r, saw exit code %d: %s", cause, code, said)
        check("timed out" not in said and "Traceback" not in said, "the cause is not all: %s", said)
        equal(processes(where), "", "processes after " + said)

    def conf(text):
        local.write(t.dir + "/given.conf", text)
        return "--conf", t.dir + "/given.conf"

    fails("run local-cluster as root", prefix=AS_USER)
    fails("CgroupPlugin belongs in cgroup.conf", "--set", "CgroupPlugin=disabled")
    fails("SlurmdSpoolDir=/proc/none", "--set", "SlurmdSpoolDir=/proc/none")
    fails("Wrong node key", "--set", "MusterKeyDir=" + t.dir + "/other-keys")
    fails("--nodes is 0", "--nodes", "0")
    fails("--netns needs namespaces", "--netns", prefix=[IN_CONTAINER])
    fails("KEY=VALUE", "--set", "MinJobAge")
    fails("no muster-shepherd in", MUSTER_BUILD=build_with(t, "muster-shepherd", None))
    fails("cannot run", MUSTER_BUILD=build_with(t, "muster-agent", "#!/no/such/interpreter\n"))
    fails("new fans", *conf(CONF.replace("CPUs=1", 'CPUs=1 State=DRAIN Reason="new fans"')))
    fails("n1", *conf(CONF.replace("NodeName=n1", "NodeName=other")))
    fails("use --controllers 3", *conf(CONF + "SlurmctldHost=c2(127.0.0.1:7004:7005)\nSlurmctldHost=c3(127.0.0.1:7006:7007)\n"))
    check("without spaces" in run(TOOL, "up", where + " 2", *SMALL)[1], "a directory with a space was not refused")
    for port in (7001, 7003):
        with socket.create_server(("127.0.0.1", port)):
            fails(str(port), *conf(CONF))
    output("sh", "-c", 'umask 077; exec "$@"', "-", TOOL, "up", where, *SMALL)
    check("already contains a cluster" in run(TOOL, "up", where, *SMALL)[1], "a second cluster was started in the directory")
    equal(shell(where, "srun printenv SLURMD_NODENAME"), "n1\n", "a job in the directory of the failed starts")


@test(sizes="ci full", build="plain", prolog=False)
def test_commands_stay_in_namespaces(t):
    """The test's own network has no route to the cluster's addresses."""
    where = directory(t)
    output(TOOL, "up", where, *SMALL, "--netns")
    network = "readlink /proc/self/ns/net"
    own, node = output(*network.split()), shell(where, "srun " + network)
    check(shell(where, "salloc -Q " + network) not in (own, node), "root's command is not in the hub's namespace")
    doctor = shell(where, "muster doctor || true")
    check("connected to 1 of 1 controller" in doctor and "10.98.0." not in doctor, "muster doctor reports: %s", doctor)
    shell(where, "sbatch -W -o out --wrap 'salloc -Q --mem=16 %s'" % network)
    equal(pathlib.Path(where, "out").read_text(), node, "the network of a command in a job")
    equal(shell(where, "srun id -un", *AS_USER), USER + "\n", "an ordinary user's job")
    check(shell(where, "salloc -Q " + network, *AS_USER) != own, "an ordinary user's command is on the host's network")
    output(TOOL, "down", where)
    shell(where, "muster log verify state/c1")


@test(sizes="ci full", build="plain", prolog=False)
def test_quickstart_in_container(t):
    check("not permitted" in run(IN_CONTAINER, "unshare", "--user", "true", LC_ALL="C")[1], "the container can create namespaces")
    where = directory(t)
    said = output(IN_CONTAINER, QUICKSTART, where)
    equal(said.count("without cgroups"), 1, "notices in " + said)
    check("Hello from n" in said and "COMPLETED" in said, "the hello job did not run: %s", said)
    equal(shell(where, "srun -N2 id -un", IN_CONTAINER, *AS_USER), 2 * (USER + "\n"), "an ordinary user's step")
    shell(where, "sbatch -o /dev/null --wrap 'setsid -f sleep 86399; exec sleep 86399'", IN_CONTAINER)
    wait_until("the job's processes", 60, lambda: processes("^sleep 86399").count("\n") == 2)
    output(IN_CONTAINER, TOOL, "down", where)
    equal(processes("^sleep 86399") + processes(where), "", "processes after local-cluster down")


@test(sizes="ci full", build="plain", prolog=False, seconds=300)
def test_demo_in_container(t):
    """An ordinary user starts it, on a chosen address, and may do what an operator does."""
    where = directory(t)
    os.mkdir(where)
    shutil.chown(where, USER)
    check("run as root" in run(*AS_USER, QUICKSTART, where)[1], "an ordinary user may start agents")
    said = output(IN_CONTAINER, *AS_USER, QUICKSTART, "--demo", "--listen", "127.0.0.2:8080", where)
    url, token = re.search(r"(http://\S+)/#token=(\S+)", said).groups()
    equal((url, rest.Client(url, token).get("/muster/v1/whoami").ok()["user"]), ("http://127.0.0.2:8080", USER), "the printed link")
    check("create reservation" in shell(where, "muster audit acts --since now-2days", *AS_USER), "the user is no operator")
    stranger = ["setpriv", "--reuid", "daemon", "--regid", "daemon", "--clear-groups"]
    check("only the user who created it" in run(*stranger, "sh", "-c", f". {where}/env.sh; sacct -a")[1], "another user is admitted")
    for address, cause in (("127.0.0.2:8080", "already in use"), ("8080", "not an IP address"), ("127.0.0.1:70000", "1 to 65535")):
        code, said = run(TOOL, "up", t.dir + "/other", "--demo", "--listen", address)
        check(code == 1 and address in said and cause in said, "--listen %s: %s", address, said)
    code, said = run("unshare", "--net", TOOL, "up", t.dir + "/other", "--check", "--listen", "0.0.0.0:8081")
    check(code == 1 and "--behind-tls-proxy" in said, "a real cluster may listen in clear text: %s", said)
    output(*AS_USER, TOOL, "down", where)
    equal(processes(where), "", "processes after local-cluster down")


@test(sizes="ci full", build="plain", prolog=False)
def test_quickstart_shows_progress(t):
    """A project of four steps stands in for Muster. Its last step fails."""
    pathlib.Path(t.dir, "meson.build").write_text("""project('steps')
previous = []
foreach name : ['a', 'b', 'c', 'missing/d']
  previous = custom_target(output: name.underscorify(), input: previous, command: ['touch', name], install: true, install_dir: 'x')
endforeach
""")
    output("meson", "setup", t.dir + "/build", t.dir)
    code, said = run(QUICKSTART, directory(t), MUSTER_BUILD=t.dir + "/build")
    check("built 1 of 4 files (25%)\nbuilt 2 of 4 files (50%)\n" in said, "no progress in %s", said)
    check(code == 1 and "missing/d" in said and "the build failed" in said, "the failure is not reported: %s", said)


@test(sizes="ci full", build="plain", prolog=False, seconds=300)
def test_tests_in_container(t):
    """A sample of the quick tests: real jobs run, and the tests that need more rights are named."""
    said = output(IN_CONTAINER, TOP + "/tests/cluster/run", "--size", "fast", "--files", "hello", "array", "groups", "cgroups",
                  MUSTER_BUILD_SAN=os.environ["MUSTER_BUILD"])
    check("PASS cluster/hello " in said and re.search(r"^[1-9]\d* passed, 0 failed$", said, re.M), "the run printed: %s", said)
    for reason in ("namespaces cannot be created", "cgroups are not writable"):
        check(re.search(r"skipped, because %s.*\n  cluster/" % reason, said), "no test is named because %s: %s", reason, said)
    said = output(IN_CONTAINER, TOP + "/tests/run", "--fast", "--no-install", "--build", os.environ["MUSTER_BUILD"], "--only", "exec c")
    check("PASS exec cpus" in said and "\n  exec cgroup\n" in said, "the run of unit tests printed: %s", said)
    equal(processes("muster-agent|musterd|muster-shepherd"), "", "processes after the run")


@test(sizes="ci full", build="plain", prolog=False)
def test_stopped_start_leaves_no_daemon(t):
    where = directory(t)
    build = build_with(t, "muster-agent", "#!/bin/sh\ntouch %s/started\nexec sleep 600\n" % t.dir)
    with subprocess.Popen([TOOL, "up", where, *SMALL], env={**os.environ, "MUSTER_BUILD": build}, stderr=subprocess.PIPE, text=True) as up:
        wait_until("the start of the agent", 60, lambda: os.path.exists(t.dir + "/started"))
        up.terminate()
        equal(up.communicate()[1], "local-cluster: interrupted\n", "the message")
    equal(processes(where), "", "processes after SIGTERM")


@test(build="plain", prolog=False)
def test_local_cluster_leaves_ports_to_examples(t):
    """A daemon on the port of an example would make that example fail."""
    highest = max(node["port"] for node in local.plan(t.dir + "/c", nodes=100)["nodes"].values())
    for file, pattern in ("examples/train.sbatch", r"MASTER_PORT=\$\(\((\d+)"), ("docs/tutorial.md", r"Forwarding localhost:(\d+)"):
        port = int(re.search(pattern, pathlib.Path(TOP, "deploy", file).read_text())[1])
        check(highest < port, "a node has port %d, but those of %s begin at %d", highest, file, port)
