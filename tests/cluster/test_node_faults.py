"""Faults of a node that must cost no job: a full spool, pauses, a clock step, and an old kernel."""
import contextlib
import ctypes
import errno
import os
import signal
import struct
import subprocess
import time

import inject
from gated_program import parent_of
from harness import USER, check, equal, local, test, wait_until
from test_hangs import finishes, program, reasons, release, runs_a_step, start_job, text_of, wait_logged
from test_steps import settle


def cluster_with_small_spool(t):
    c = t.cluster(controllers=1, nodes=1, gpus=0, start=False)
    spool = c.dir + "/spool"
    os.makedirs(spool, exist_ok=True)
    subprocess.run(["mount", "-t", "tmpfs", "-o", "size=8m,mode=755", "spool", spool], check=True)
    t.after.append(lambda: subprocess.run(["umount", "-l", spool], check=True))
    local.up(c.c)
    return c, spool


@test(prolog=False)
def test_full_spool(t):
    """Ends are reported with their exit codes while the spool is full, also one that came while no agent ran."""
    c, spool = cluster_with_small_spool(t)
    first, second = start_job(c, "first", then="exit 3"), start_job(c, "second", then="echo done; exit 4")
    with inject.full(spool):
        release(c, "first")
        equal(settle(c, first, 30), ("FAILED", "3:0"), "the first job")
        wait_logged(c, "n1", "job %d step batch: its status cannot be saved" % first)
    wait_until("its removal", 30, lambda: not os.path.exists("%s/n1/job_%d_1" % (spool, first)))
    c.stop("n1")
    with inject.full(spool):
        release(c, "second")
        wait_until("the second script's end", 30, lambda: "done" in c.read("second"))
        c.start("n1")
        equal(settle(c, second, 30), ("FAILED", "4:0"), "the second job")
    equal(c.read("first"), "began\n", "the first job's output")
    runs_a_step(c)


@test(prolog=False)
def test_image_too_large(t):
    """An image cannot fill the spool, and its partial copy is removed at once. With ImageDir it is unpacked elsewhere."""
    c, spool = cluster_with_small_spool(t)
    conf = 'RunTimeRun="wc -c %r/locked/big"\n'
    conf += 'ImageImport="mkdir $2/locked; cd $2/locked; : >big; chmod 555 .; head -c 12M /dev/zero >big"\n'
    local.write(c.dir + "/oci.conf", conf)
    done = c.run("salloc", "--mem=128", "sh", "-c", "srun --container-image=big true; srun df --output=pcent " + spool,
                 user=USER, timeout=30).ok()
    check("image big does not fit" in done.err and "ImageDir" in done.err, "the error: %r", done.err)
    check(int(done.out.split()[1].rstrip("%")) < 10, "the spool within the same job: %r", done.out)
    scratch = t.dir + "/scratch"
    local.write(c.dir + "/oci.conf", conf + 'ImageDir="%s"\n' % scratch)
    srun = ("srun", "--mem=128", "--container-image=big", "true")
    c.run(*srun, user=USER).refused("check ImageDir")
    os.mkdir(scratch)
    out = c.run(*srun, user=USER).ok().out
    check(out.startswith("%d %s/" % (12 << 20, scratch)), "the unpacked file: %r", out)
    wait_until("an empty ImageDir", 30, lambda: not os.listdir(scratch))
    local.write(c.dir + "/oci.conf", conf + "ImageDir=scratch\n")
    c.run(*srun, user=USER).refused("ImageDir=scratch: expected an absolute path")
    equal(reasons(c), "", "drained nodes")


@test(sizes="ci full", prolog=False)
def test_mail_in_background(t):
    mail = program(t.dir + "/mail", '(while kill -0 $$; do sleep 0.1; done; sleep 0.2; echo "$2" >%s/c/home/sent) &' % t.dir)
    c = t.cluster(controllers=1, nodes=1, gpus=0, settings={"MailProg": mail})
    runs_a_step(c, "--mail-type=BEGIN")
    wait_until("the mail", 20, lambda: "Began" in text_of(c.home + "/sent"))


@test(sizes="ci full", prolog=False)
def test_paused_node(t):
    """The agent, a Prolog and its supervisor stand still for longer than PrologEpilogTimeout, as on a suspended host."""
    prolog = program(t.dir + "/prolog", "echo $$ >%s/pid; kill -STOP $$; sleep 0.3" % t.dir)
    c = t.cluster(controllers=1, nodes=1, gpus=0, settings={"Prolog": prolog, "PrologEpilogTimeout": "4"})
    job = c.sbatch("--mem=64", "-o", "out", "--wrap", "echo ran", user=USER)
    pid = wait_until("the Prolog", 30, lambda: int(text_of(t.dir + "/pid")), 0.02)
    with inject.paused(c, "n1"):
        os.kill(parent_of(pid), signal.SIGSTOP)
        time.sleep(5)  # The length of the fault.
        os.kill(parent_of(pid), signal.SIGCONT)
        os.kill(pid, signal.SIGCONT)
    equal((settle(c, job, 20), c.read("out"), reasons(c)), (("COMPLETED", "0:0"), "ran\n", ""), "the job and the drained nodes")


@test(sizes="ci full", build="plain", prolog=False)
def test_node_clock_steps_back(t):
    """A new time limit after the step does not end the job, and its step keeps its true length."""
    c = t.cluster(controllers=1, nodes=1, gpus=0, start=False)
    clock = inject.Clock(c, "n1")
    local.up(c.c)
    with clock.stepped(119):
        job = start_job(c, "out", "-t", "10")
    c.run("scontrol", "update", "jobid=%d" % job, "timelimit=2").ok()
    time.sleep(4)  # By the wall clock, about 2 s of that limit are left.
    finishes(c, "out", job)
    elapsed = int(c.run("sacct", "-nP", "-j", "%d.batch" % job, "-o", "ElapsedRaw").ok().out.split()[-1])
    check(4 <= elapsed < 100, "the batch step took %d s", elapsed)


@test(sizes="ci full", prolog=False)
def test_step_while_controllers_pause(t):
    """srun needs the job's key for another host. It waits for a controller, and the job does not fail."""
    c = t.cluster(controllers=1, nodes=2, gpus=0, netns=True)
    job = start_job(c, "out", "-N2", then="srun printenv SLURMD_NODENAME")
    with inject.paused(c, "c1"):
        release(c, "out")
        wait_until("srun's time-out", 60, lambda: "srun:" in c.read("out"))
    equal((settle(c, job), sorted(c.read("out").splitlines()[2:])), (("COMPLETED", "0:0"), ["n1", "n2"]), c.read("out"))


@test(sizes="full", prolog=False, seconds=200)
def test_step_while_agent_pauses(t):
    """A step runs exactly once after its agent was silent for longer than srun's 60 s."""
    c = t.cluster(controllers=1, nodes=1, gpus=0)
    job = start_job(c, "out", then="srun echo done")
    with inject.paused(c, "n1"):
        release(c, "out")
        time.sleep(65)
    finishes(c, "out", job)


@test(sizes="full", prolog=False, seconds=200)
def test_allocation_after_long_prolog(t):
    """The minute in which srun must claim its allocation starts after the Prolog."""
    c = t.cluster(controllers=1, nodes=1, gpus=0, settings={"Prolog": program(t.dir + "/prolog", "sleep 62")})
    equal(c.run("srun", "--mem=64", "echo", "ran", user=USER, timeout=120).ok().out, "ran\n", "the job")


def deny_system_calls(first, second):
    """From here on the calls with these numbers fail as on a kernel that lacks them. See seccomp(2)."""
    load, if_equal, leave, allow, fail, set_seccomp, filter_mode = 0x20, 0x15, 0x06, 0x7fff0000, 0x50000, 22, 2
    code = [(load, 0, 0, 0), (if_equal, 2, 0, first), (if_equal, 1, 0, second), (leave, 0, 0, allow), (leave, 0, 0, fail | errno.ENOSYS)]
    packed = ctypes.create_string_buffer(b"".join(struct.pack("HBBI", *row) for row in code))
    equal(inject.libc.prctl(set_seccomp, filter_mode, struct.pack("HP", len(code), ctypes.addressof(packed))), 0, "the result of prctl")


@test(prolog=False)
def test_old_kernel(t):
    """Without close_range and clone3, a task is in its cgroup and does not get a descriptor that the agent inherited."""
    deny_system_calls(435, 436)
    c = t.cluster(controllers=1, nodes=1, gpus=0)
    c.stop("n1")
    with contextlib.ExitStack() as stack:
        secret = stack.enter_context(open(t.dir + "/secret", "w"))
        agent = stack.enter_context(subprocess.Popen(["muster-agent", "-D", "-N", "n1", "--emulate"], env=local.environment(c.c),
                                                     pass_fds=[os.dup2(secret.fileno(), 77)]))
        stack.callback(agent.terminate)
        out = c.run("srun", "--mem=64", "sh", "-c", "ls -l /proc/self/fd/; cat /proc/self/cgroup", user=USER).ok().out
        check("secret" not in out and "/job_1/step_0" in out, "the task has %s", out)
        wait_logged(c, "n1", "close_range (Linux 5.11) is not available")
        c.wait_idle()


@test(prolog=False)
def test_kernel_without_aio(t):
    """The controller names the missing call, and leaves its data alone."""
    c = t.cluster(controllers=1, nodes=1, gpus=0)
    job = c.sbatch("-H", "-o", "out", "--wrap", "echo ran")
    c.stop("c1")
    io_setup = {"x86_64": 206, "aarch64": 0}[os.uname().machine]
    ran = subprocess.run(["musterd", "-D", "-n", "c1"], env=local.environment(c.c), capture_output=True, text=True, timeout=60,
                         preexec_fn=lambda: deny_system_calls(io_setup, io_setup))
    check(ran.returncode and "needs the system call io_setup" in ran.stderr, "musterd says: %s", ran.stderr)
    c.start("c1")
    c.run("scontrol", "release", job).ok()
    c.wait_ended(job)
    equal(c.read("out"), "ran\n", "the job's output")
