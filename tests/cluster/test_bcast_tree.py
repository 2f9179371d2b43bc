"""The tree of sbcast and srun --bcast. With 7 nodes and a width of 2, n1 forwards to n2 and n4, n2 to n3, and n5 to n6 and n7."""
import os
import pathlib
import re
import signal
import subprocess

import inject
from broadcast_site import CLUSTER, MIB, SETTINGS, Site, failed_nodes
from harness import SLOW, USER, check, equal, local, test, wait_until
from hung_mount import HungMount
from relay import need_netns
from upgrades import previous_build, upgrade

TIMEOUT = "--timeout=%d" % (10 * SLOW)


def plan(t, nodes):
    need_netns()
    return t.cluster(nodes=nodes, settings={**SETTINGS, "TreeWidth": "2"}, **CLUSTER)


def start(t, c, size_mib):
    site = Site(c)
    site.source.write_bytes(t.draw.randbytes(size_mib * MIB + 1))
    site.source.chmod(0o755)
    return site


def senders(site, name, *words, **variables):
    """Runs a command that must copy the source to NAME. Returns the number of copies of each host that sent any."""
    before = site.sent_bytes()
    equal(site.finish(site.start(*words, **variables)).ok().err, "", "the messages")
    equal(site.without_copy(name), [], "nodes without the file")
    return {host: round(copies) for host, copies in site.copies_since(before).items() if round(copies)}


def check_failure(site, sbcast, name, nodes, reason):
    result = site.finish(sbcast)
    equal((result.code, failed_nodes(result)), (1, nodes), "the exit code, and the nodes in %r" % result.err)
    check(reason in result.err, "the reason: %s", result.err)
    equal(site.without_copy(name), nodes, "nodes without the file")


@test(sizes="ci full", prolog=False)
def test_bcast_tree_width(t):
    """Each host sends as many copies as the options say, by the counters of its interface."""
    site = start(t, plan(t, 7), 4)

    def sbcast(name, *options, **variables):
        return senders(site, name, "sbcast", *options, site.source, site.directory / name, **variables)

    def srun(name, *options, **variables):
        return senders(site, name, "srun", "-N1", "--bcast=%s" % (site.directory / name), *options, site.source, **variables)
    chain = dict.fromkeys(["hub"] + site.nodes[:-1], 1)
    equal(sbcast("a"), {"hub": 2, "n1": 2, "n2": 1, "n5": 2}, "copies with TreeWidth=2")
    equal({(disk / "a").owner() for disk in site.disk.values()}, {USER}, "the owners")
    equal(sbcast("b", "--treewidth=off", "-C"), {"hub": 7}, "copies without forwarding")
    equal(sbcast("c", "--size=50000", SBCAST_FANOUT="1"), chain, "copies with a width of 1")
    limited = senders(site, "d", "prlimit", "--nofile=10", "sbcast", "-Foff", site.source, site.directory / "d")
    check(limited["hub"] < 7, "copies with few open files: %s", limited)
    site.source.write_text("#!/bin/sh\nexit\n" + "text" * MIB)
    equal(sbcast("e", "--compress"), {}, "compressed copies")
    equal(srun("f", "--treewidth=1"), chain, "copies of srun")
    equal(srun("g", SLURM_COMPRESS="lz4"), {}, "compressed copies of srun")

    site.source.write_text("")
    warned = site.finish(site.send("h", "-Fx", "-sx", "-t-1", "--compress=zlib", "-w", "n[2-7],n2")).ok().err
    equal(sorted(re.findall(r"warning: (\S+)", warned)), ["--compress=zlib", "--size=x", "--timeout=-1", "--treewidth=x"], "the warnings")
    equal(site.without_copy("h"), ["n1"], "nodes without the empty file")
    site.finish(site.send("i", "-w", "n[7-8]")).refused("n8 is not one of the job's nodes")
    site.finish(site.start("sbcast", site.source, "shared")).ok()
    check(os.path.exists(site.c.home + "/shared"), "no copy in the directory that all nodes share")

    step = ("srun", "-N7", "sh", "-c", "echo >>ran")
    refusal = site.finish(site.start("prlimit", "--nofile=10", *step))
    refusal.refused("raise ulimit -Hn to at least")
    site.finish(site.start("prlimit", "--nofile=" + refusal.err.split()[-1], *step)).ok()
    equal(site.c.read("ran"), "\n" * 7, "the tasks that ran")
    site.end_job()


@test(sizes="ci full", seconds=240, prolog=False)
def test_bcast_tree_failed_nodes(t):
    """Only the failed node is named and lacks the file, although it was to forward it."""
    site = start(t, plan(t, 7), 4)
    (site.disk["n2"] / "exists").write_text("old")
    check_failure(site, site.send("exists"), "exists", ["n2"], "File exists")
    site.disk["n5"].chmod(0o755)
    check_failure(site, site.send("denied"), "denied", ["n5"], "Permission denied")
    site.disk["n5"].chmod(0o777)

    agent = ["nsenter", "--mount", "--target", str(local.child_of(site.c.c, "n1"))]
    subprocess.run(agent + ["mount", "-t", "tmpfs", "-o", "size=1m", "small", site.disk["n1"]], check=True)
    check_failure(site, site.send("full"), "full", ["n1"], "No space left on device")
    equal(subprocess.check_output(agent + ["ls", "-A", site.disk["n1"]]), b"", "files on the full disk")
    subprocess.run(agent + ["umount", "--lazy", site.disk["n1"]], check=True)

    with site.during_copy("stalled", TIMEOUT) as sbcast:
        site.signal_receiver("n1", signal.SIGSTOP)
    check_failure(site, sbcast, "stalled", ["n1"], "no response for")
    site.signal_receiver("n1", signal.SIGCONT)

    (site.disk["n1"] / "killed").write_text("old")
    with site.during_copy("killed", "--force", TIMEOUT) as sbcast:
        site.kill_node("n1")
    check_failure(site, sbcast, "killed", ["n1"], "the connection was lost")
    equal((site.disk["n1"] / "killed").read_text(), "old", "the file that was to be replaced")
    check_failure(site, site.send("down", TIMEOUT), "down", ["n1"], "Connection refused")
    equal(site.names(), {"exists", "denied", "full", "stalled", "killed", "down"}, "the files on the nodes")
    sbcast = site.send("waited")
    check("n1 is not responding; waiting" in sbcast.stderr.readline(), "sbcast does not wait for n1")
    site.c.start("n1")
    equal((site.finish(sbcast).code, site.without_copy("waited")), (0, []), "the exit code, and the nodes without the file")
    site.end_job()


@test(seconds=240, prolog=False)
def test_bcast_tree_failed_neighbors(t):
    """Silent nodes are waited for together and named at once. Healthy nodes get the libraries too."""
    site = start(t, plan(t, 6), 0)
    site.source.write_bytes(pathlib.Path("/bin/true").read_bytes())

    def is_asked(node):
        return subprocess.check_output(site.on(node, "ss", "-Htn", "state", "established", "sport = :6818"))
    with inject.paused(site.c, "n1", "n2", "n3", "n4"):
        sbcast = site.send("program", "-F1", TIMEOUT, "--send-libs", "--exclude=NONE")
        check("error: n1: " in sbcast.stderr.readline(), "n1 is not named first")
        wait_until("connections to all other silent nodes", 60, lambda: all(map(is_asked, ("n2", "n3", "n4"))))
        result = site.finish(sbcast)
    equal((result.code, failed_nodes(result)), (1, ["n2", "n3", "n4"]), "the exit code, and the other nodes named")
    equal(site.without_copy("program"), site.nodes[:4], "nodes without the file")
    equal([node for node in site.nodes if (site.disk[node] / "program_libs/libc.so.6").exists()], ["n5", "n6"], "nodes with libraries")
    site.end_job()


@test(sizes="ci full", seconds=240, prolog=False)
def test_bcast_tree_names_a_failure_early(t):
    """n1 forwards to n2, which fails, and then to n3, which keeps the copy from finishing."""
    site = start(t, plan(t, 3), 1)
    (site.disk["n2"] / "file").write_text("old")
    with inject.paused(site.c, "n3"):
        sbcast = site.send("file", "-F1", "--timeout=600")
        check("error: n2: " in sbcast.stderr.readline(), "n2 is not named")
    equal((site.finish(sbcast).code, site.without_copy("file")), (1, ["n2"]), "the exit code, and the nodes without the file")
    site.end_job()


@test(sizes="ci full", seconds=240, prolog=False)
def test_bcast_tree_interrupted(t):
    """A paused sender goes on. An abandoned copy leaves nothing, also on a file system without O_TMPFILE."""
    c = plan(t, 4)
    share = HungMount(t.dir + "/share")
    t.after.append(share.close)
    site = start(t, c, 4)
    with site.during_copy("paused", TIMEOUT) as sbcast:
        sbcast.send_signal(signal.SIGSTOP)
    site.wait_for_receivers()
    sbcast.send_signal(signal.SIGCONT)
    site.finish(sbcast).ok()
    equal(site.without_copy("paused"), [], "nodes without the file")

    with site.during_copy("changed") as sbcast, site.source.open("r+b") as source:
        source.write(b"new")
    site.finish(sbcast).refused("the file changed during the copy")
    with site.during_copy("killed") as sbcast:
        sbcast.kill()
    site.finish(sbcast)
    site.wait_for_receivers()
    equal(site.names(), {"paused"}, "the files on the nodes")

    site.finish(site.send(share.path + "/whole", "-wn[1-3]")).ok()
    with site.during_copy(share.path + "/whole", "--force", rate="500kbit") as sbcast:
        check(len(os.listdir(share.backing)) > 1, "no temporary file exists")
        site.end_job()
    equal(site.finish(sbcast).code, 1, "the exit code after the job's end")
    wait_until("the removal of the temporary files", 60, lambda: os.listdir(share.backing) == ["whole"])
    check(pathlib.Path(share.backing, "whole").read_bytes() == site.source.read_bytes(), "the earlier copy has changed")


@test(sizes="ci full", seconds=600)
def test_bcast_tree_released_programs(t):
    """Agents of this release and of the previous one forward the file to each other, for the sbcast of either."""
    c, released = plan(t, 6), previous_build()
    for name in ("c1", "n1", "n5"):
        local.describe(c.c, name)["build"] = released
    site = start(t, c, 2)
    upgrade(c, "c1", c.c["build"])  # Only an upgraded cluster accepts agents without TLS.
    local.link_programs(released, t.dir)
    for name, sbcast in (("new", "sbcast"), ("old", t.dir + "/bin/sbcast")):
        equal(senders(site, name, sbcast, site.source, site.directory / name), {"hub": 2, "n1": 2, "n4": 2}, "copies of %s sbcast" % name)
    site.end_job()


@test(sizes="full", build="plain", host="disk")
def test_bcast_in_small_batch_job(t):
    """The file is larger than the job's memory, the other node is still in its Prolog, and the copy takes no step ID."""
    prolog = pathlib.Path(t.dir, "prolog")
    prolog.write_text('#!/bin/sh\n[ "$SLURMD_NODENAME" = n1 ] || /bin/sleep 2\n')
    prolog.chmod(0o755)
    c = t.cluster(controllers=1, nodes=2, gpus=0, settings={"Prolog": str(prolog)})
    pathlib.Path(c.home, "source").write_bytes(t.draw.randbytes(MIB) * 80)
    script = "sbcast -F1 source copy && cmp source copy && srun printenv SLURM_STEP_ID"
    job = c.sbatch("-N2", "--mem=32", "-o", "out", "--wrap", script, user=USER)
    equal((c.wait_ended(job)[job][0], c.read("out")), ("COMPLETED", "0\n0\n"), "the job's state and output")


@test(sizes="ci full")
def test_bcast_without_cgroups(t):
    """Several copies run at once, and only regular files are replaced."""
    c = t.cluster(controllers=1, nodes=3, gpus=0, start=False)
    c.c["without_cgroups"] = True
    local.up(c.c)
    script = """for name in a b c; do sbcast -F1 /bin/ls $name && cmp /bin/ls $name & done; wait
        mkfifo pipe; for name in pipe ./; do sbcast -f -wn2 /bin/ls $name; done"""
    c.wait_ended(c.sbatch("-N3", "--mem=500", "-o", "out", "--wrap", script, user=USER))
    equal(c.read("out"), "sbcast: error: n2: pipe: Not a regular file\nsbcast: error: n2: ./: Is a directory\n", "the messages")


@test()
def test_bcast_relative_path(t):
    """The copy and its libraries are found from any directory."""
    c = t.cluster(controllers=1, nodes=1, gpus=0)
    c.run("mkdir", "below", user=USER).ok()
    beside = c.run("srun", "--chdir=below", "--bcast", "readlink", "/proc/self/exe", user=USER).ok().out
    check(beside.startswith(c.home + "/below/slurm_bcast_"), "the default destination: %s", beside)
    done = c.run("srun", "--chdir=below", "--bcast=copy", "--send-libs", "printenv", "LD_LIBRARY_PATH", user=USER).ok()
    equal(done.out.strip().split(":")[0], c.home + "/below/copy_libs", "the directory of the libraries")
