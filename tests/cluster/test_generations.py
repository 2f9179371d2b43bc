"""Nodes and clients follow a log that continues from an earlier position."""
import os
import shutil
import signal
import subprocess

import rest
from harness import check, equal, local, test, wait_until
from marked_jobs import Job
from test_clusters import Follower
from test_dynamic import new_host, start_head
from test_first_start import HEAD, N1
from test_munge import Munge


def state(c, name="c1"):
    return os.path.join(c.dir, "state", name)


def backup(c, name):
    path = os.path.join(c.dir, name)
    c.run("muster", "backup", path).ok()
    return path


def restore(c, path, reuse_ids=False):
    """With REUSE_IDS, it acts as if the lost jobs had outnumbered the IDs that a restore skips."""
    c.kill("c1")
    shutil.rmtree(state(c))
    c.run("muster", "restore", path, state(c), "--name", "c1").ok()
    if reuse_ids:
        os.unlink(state(c) + "/raft/job-ids-lost")
    c.start("c1")


def put_back(c, copy, name="c1"):
    shutil.rmtree(state(c, name))
    shutil.copytree(copy, state(c, name))


def lengthen_log(c, entries=200):
    c.run("scontrol", stdin="".join("update nodename=n1 comment=%d\n" % n for n in range(entries))).ok()


def logged(c, name, text):
    with open(os.path.join(c.dir, "log", name + ".log"), errors="replace") as file:
        return text in file.read()


def spawn(t, c, name, *words):
    """Starts a command whose output goes to the file NAME, and waits for its first output."""
    with open(os.path.join(c.home, name), "w") as output:
        child = subprocess.Popen(words, env=local.environment(c.c), cwd=c.home, stdin=subprocess.DEVNULL, stdout=output, stderr=output)
    t.before_down.append(lambda: (child.kill(), child.wait()))
    wait_until("output of " + name, 30, lambda: c.read(name))
    return child


@test()
def test_restore(t):
    c = t.cluster(controllers=1, nodes=1, cpus=8)
    survivor, ended, requeued = Job(c, "survivor"), Job(c, "ended", "--no-requeue"), Job(c, "requeued")
    pending = Job(c, "pending", "-H", wait=False)
    saved = backup(c, "backup")
    ended.completes_once()
    requeued.completes_once()
    lengthen_log(c)
    c.run("scontrol", "release", pending.id).ok()
    pending.wait_started()
    later, unreported = Job(c, "later"), Job(c, "unreported")
    c.kill("n1")
    unreported.let_finish()
    restore(c, saved, reuse_ids=True)
    # The node comes back with one running and one finished job whose IDs now belong to others.
    heirs = [Job(c, "heir%d" % n, "--no-requeue", wait=False) for n in range(2)]
    equal([job.id for job in heirs], [later.id, unreported.id], "job IDs after the restore")
    c.start("n1")
    heirs[0].wait_started()
    check(not later.first_run_is_alive() and not pending.first_run_is_alive(), "a job that the backup lacks still runs")
    for job in heirs + [survivor]:
        job.completes_once()
    ended.expect(["NODE_FAIL"], [0])
    requeued.expect(["NODE_FAIL", "COMPLETED"], [0, 1])
    c.run("scontrol", "release", pending.id).ok()
    pending.expect(["COMPLETED"], [0, 0])


@test(sizes="ci full", prolog=False)
def test_repeated_restores(t):
    """The same backup twice, an older one and the newer one again. Signals still arrive."""
    c = t.cluster(controllers=1, nodes=1, cpus=4)
    job = c.sbatch("--mem=16", "--wrap", "trap 'echo >> signals' USR1; : > signals; while :; do sleep 0.1; done")
    c.read("signals", 30)
    older = backup(c, "older")
    lengthen_log(c)
    newer = backup(c, "newer")
    for count, saved in enumerate((newer, newer, older, newer), 1):
        lost = Job(c, "lost%d" % count)
        restore(c, saved)
        Job(c, "new%d" % count).completes_once()
        check(not lost.first_run_is_alive(), "a job that the backup lacks still runs")
        c.run("scancel", "-b", "-s", "USR1", job).ok()
        wait_until("signal %d" % count, 30, lambda: len(c.read("signals")) == count)
    c.run("scancel", job).ok()
    c.wait_ended(job)


@test(sizes="ci full", prolog=False)
def test_recover_behind(t):
    """The survivor was behind. Later the old majority comes back, and has no say on the node."""
    c = t.cluster(nodes=1, cpus=4)
    survivor = Job(c, "survivor")
    c.check_equal()
    c.stop("c1")
    lengthen_log(c)
    lost = Job(c, "lost")
    c.kill("c2")
    c.kill("c3")
    c.run("muster", "controller", "recover", state(c), "--i-have-lost-the-others").ok()
    c.start("c1")
    new = Job(c, "new")
    check(new.id > lost.id, "job ID %d was issued again", new.id)
    check(not lost.first_run_is_alive(), "a job that the survivor lacks still runs")
    c.stop("c1")
    c.start("c2")
    c.start("c3")
    c.leader()
    c.run("scancel", survivor.id, lost.id).ok()
    wait_until("doctor's finding", 60, lambda: "predates a restore or recovery" in c.run("muster", "doctor").out, 1)
    c.kill("c2")
    c.kill("c3")
    c.start("c1")
    new.completes_once()
    survivor.completes_once()


def revert_directories(t, controllers, outgrow):
    c = t.cluster(controllers=controllers, nodes=1, cpus=4)
    survivor, ended = Job(c, "survivor"), Job(c, "ended", "--no-requeue")

    def while_stopped(action):
        for name in c.controllers():
            c.stop(name)
        for name in c.controllers():
            action(name, os.path.join(c.dir, "copy-" + name))
            c.start(name)
        c.leader()

    while_stopped(lambda name, copy: shutil.copytree(state(c, name), copy))
    ended.completes_once()
    lengthen_log(c)
    lost = Job(c, "lost")
    c.kill("n1")
    while_stopped(lambda name, copy: put_back(c, copy, name))
    new = Job(c, "new", wait=False)
    lengthen_log(c, outgrow)
    c.start("n1")
    new.completes_once()
    check(not lost.first_run_is_alive(), "a job that the copy lacks still runs")
    ended.expect(["NODE_FAIL"], [0])
    survivor.completes_once()
    return c


@test(sizes="ci full", prolog=False)
def test_old_copy_of_one_controller(t):
    """It is noticed although the log is longer than before when the node returns."""
    c = revert_directories(t, 1, 400)
    check(logged(c, "c1", "it is an older copy"), "the controller does not report it")
    c.wait_logged("c1", "Job IDs continue at")
    check(c.sbatch("-H", "--wrap", "true") > 100000, "no job IDs were skipped")


@test(sizes="full", prolog=False)
def test_old_copies_of_three_controllers(t):
    revert_directories(t, 3, 0)


@test(sizes="ci full", prolog=False)
def test_jobs_outlive_an_empty_controller(t):
    """A new cluster that is started by mistake before the restore costs no job."""
    c = t.cluster(controllers=1, nodes=1)
    job = Job(c, "job")
    saved = backup(c, "backup")
    c.kill("c1")
    shutil.rmtree(state(c))
    c.run("musterd", "-n", "c1", "--new-cluster").ok()
    c.start("c1")
    c.leader(60)
    local.enrol(c.c)
    wait_until("the agent's refusal", 60, lambda: logged(c, "n1", "has started a new cluster"))
    restore(c, saved)
    job.completes_once()


@test(sizes="ci full", prolog=False)
def test_clients_across_a_restore(t):
    c = t.cluster(controllers=1, nodes=1, settings={"AuthAltTypes": "auth/jwt", "MessageTimeout": "60"})
    api, events = rest.Client(rest.serve(c), rest.token_of(c)), rest.MUSTER + "events"

    def first_id(last_id=None):
        stream = rest.Stream(api, events + "?from=@1", last_id)
        next(iter(stream))
        stream.close()
        return stream.last_id

    kept = spawn(t, c, "kept", "sbatch", "-WH", "--wrap", "exit 7")
    saved = backup(c, "backup")
    lost = {"sbatch": spawn(t, c, "sbatch", "sbatch", "-WH", "--wrap", "true"), "srun": spawn(t, c, "srun", "srun", "-H", "true"),
            "tail": spawn(t, c, "tail", "muster", "log", "tail", "-f"),
            "events": spawn(t, c, "events", "muster", "events", "--from", "@1", "--follow")}
    old_id = first_id()
    for child in (kept, *lost.values()):
        child.send_signal(signal.SIGSTOP)
    restore(c, saved, reuse_ids=True)
    heirs = [Job(c, "heir%d" % n) for n in range(2)]
    equal([job.id for job in heirs], [2, 3], "job IDs after the restore")
    lengthen_log(c, 30)
    for child in (kept, *lost.values()):
        child.send_signal(signal.SIGCONT)
    heirs[0].completes_once()
    for name, child in lost.items():
        check(child.wait(60) == 1 and "was restored" in c.read(name), "%s: exit code %d: %s", name, child.returncode, c.read(name)[-300:])
    heirs[1].completes_once()
    c.run("scontrol", "release", 1).ok()
    equal(kept.wait(60), 7, "the exit code of sbatch --wait for a job in the backup")
    api.get(events, {"Last-Event-ID": old_id}).refused(400, "before a restore")
    check(first_id(first_id()) != first_id(), "the new stream cannot be resumed")


def discard_unstarted_allocations(t, agent_returns):
    """A restore discards jobs whose commands wait for the agent on n2. The jobs that get their IDs are not affected."""
    c = t.cluster(controllers=1, nodes=2, cpus=8, settings={"SlurmdTimeout": "600"})
    saved = backup(c, "backup")
    c.kill("n2")
    commands = {"salloc": ("salloc", "-wn2"), "srun": ("srun", "-wn2"), "second-node": ("srun", "-N2")}
    children = {name: spawn(t, c, name, *words, "--mem=16", "sleep", "600") for name, words in commands.items()}
    for name, child in children.items():
        wait_until(name + " to wait for n2", 30, lambda: "The agent on n2 is not responding" in c.read(name))
        child.send_signal(signal.SIGSTOP)
    restore(c, saved, reuse_ids=True)
    heir = Job(c, "heir", "-wn1")
    equal(heir.id, 1, "the first job ID after the restore")
    if agent_returns:
        c.start("n2")
    for child in children.values():
        child.send_signal(signal.SIGCONT)
    for name, child in children.items():
        wait_until("the exit of " + name, 45, lambda: child.poll() is not None)
        message = "Unable to create step" if name == "second-node" else "was restored"
        check(child.returncode == 1 and message in c.read(name), "%s: exit code %d: %s", name, child.returncode, c.read(name))
    heir.completes_once()


@test(sizes="ci full", prolog=False)
def test_discarded_allocation_with_absent_agent(t):
    discard_unstarted_allocations(t, agent_returns=False)


@test(sizes="ci full", prolog=False)
def test_discarded_allocation_with_returned_agent(t):
    discard_unstarted_allocations(t, agent_returns=True)


@test(sizes="ci full", prolog=False)
def test_allocation_moves_in_a_restore(t):
    """The job is pending in the backup, and then starts on a different node from the one that salloc waits for."""
    c = t.cluster(controllers=1, nodes=2, settings={"SlurmdTimeout": "600"})

    def start_without(node):
        c.run("scontrol", "update", "nodename=" + node, "state=drain", "reason=test").ok()
        c.run("scontrol", "release", 1).ok()
        wait_until("the job's start", 30, lambda: c.run("squeue", "-ho", "%T").out.strip() == "RUNNING")

    child = spawn(t, c, "salloc", "salloc", "-H", "sleep", "600")
    saved = backup(c, "backup")
    c.kill("n2")
    start_without("n1")
    wait_until("salloc to wait for n2", 30, lambda: "The agent on n2 is not responding" in c.read("salloc"))
    child.send_signal(signal.SIGSTOP)
    restore(c, saved)
    start_without("n2")
    child.send_signal(signal.SIGCONT)
    equal(child.wait(45), 1, "the exit code of salloc")
    check("its first node n2 cannot be used" in c.read("salloc"), "salloc does not name the node: %s", c.read("salloc"))
    wait_until("the release of n1", 30, lambda: not c.run("squeue", "-h").ok().out)


@test(sizes="ci full", prolog=False)
def test_discarded_allocation_with_components(t):
    """salloc cannot report its result to the agent. It does not mistake the job that gets its ID for its own."""
    c = t.cluster(controllers=1, nodes=2, settings={"SlurmdTimeout": "600"})
    saved = backup(c, "backup")
    script = "echo > started; until [ -e gate ]; do sleep 0.1; done; exit 7"
    child = spawn(t, c, "salloc", "salloc", "-wn2", ":", "-wn1", "sh", "-c", script)
    c.read("started", 30)
    c.kill("n2")
    restore(c, saved, reuse_ids=True)
    heir = Job(c, "heir", "-wn1")
    equal(heir.id, 1, "the first job ID after the restore")
    c.script("", "gate")
    equal(child.wait(45), 7, "the exit code of salloc")
    heir.completes_once()


@test(sizes="ci full", build="plain", prolog=False)
def test_history_server_follows_restore_and_rotation(t):
    store = os.path.join(t.dir, "store")
    c = t.cluster(controllers=1, nodes=1, settings={"AuthInfo": "socket=" + Munge(t, t.dir + "/munge").socket,
                                                    "JobCompType": "jobcomp/filetxt", "JobCompLoc": t.dir + "/completions"})
    own = c.read(c.dir + "/muster.conf").replace(c.c["run"], t.dir + "/none")  # Without sockets, all links use the key.
    c.script(own, "followed.conf")
    conf = c.script(own.replace("ClusterName=", "ClusterName=x") + "MusterFollower=127.0.0.1:%d\nMusterFollow=%s\nMusterFollowerDir=%s\n"
                    % (local.free_ports(1)[0], c.home + "/followed.conf", store), "server.conf")
    server = Follower(t, conf, c)

    def run_and_expect(*names):
        Job(c, names[-1]).completes_once()
        wait_until("the history server's jobs", 60, lambda: tuple(
            c.run("sacct", "-XnP", "-o", "JobName", "-M", c.c["name"], env={"SLURM_CONF": conf}).out.split()) == names)
        wait_until("the completion record", 30, lambda: "Name=%s " % names[-1] in c.read(t.dir + "/completions"))

    run_and_expect("kept")
    saved = backup(c, "backup")
    lengthen_log(c)
    run_and_expect("kept", "lost")
    restore(c, saved)
    run_and_expect("kept", "new")
    c.run("muster", "key", "rotate").ok()
    c.stop("c1")
    c.start("c1")
    server.stop()
    server.start()
    run_and_expect("kept", "new", "rotated")
    equal(len([name for name in os.listdir(store) if "@" in name]), 1, "former copies")


@test(sizes="ci full", prolog=False)
def test_nodes_enrolled_after_the_backup(t):
    lines = HEAD + (N1, "MaxNodeCount=4", "StateSaveLocation=/var/lib/state")
    site, head = start_head(t, *lines)
    head.run("muster backup /var/lib/backup").ok()
    new_host(site, "n1", lines).run("slurmd").ok()
    new_host(site, "d1", lines).run("slurmd -Z --conf 'Port=7011 CPUs=1 RealMemory=200'").ok()
    head.stop("slurmctld")
    head.run("rm -r /var/lib/state && muster restore /var/lib/backup /var/lib/state --name head && slurmctld").ok()
    head.wait_output("sinfo -h -o %D:%t", "2:idle", 60)
    equal(sorted(head.run("srun -N2 hostname").ok().out.split()), ["d1", "n1"], "a job on both nodes")
