"""muster logs, and the reports on a job that ran several times."""
import concurrent.futures
import json
import os
import pathlib
import re

from harness import USER, check, equal, local, test, wait_until
from test_cgroups import EAT
from terminal import Terminal
from test_control_characters import on_terminal
from test_gpus import cluster, shown
from test_resume import ENABLED, break_gpu, runs

QUICK = {"AuthInfo": "cred_expire=1"}
RUNS = """#!/bin/sh
run=$((${SLURM_RESTART_COUNT:-0} + 1))
echo "task $SLURM_ARRAY_TASK_ID run $run"
until [ -e end.$run ]; do sleep 0.2; done
"""


def mailbox(t):
    """Gives the file that gets each mail's subject and body, and the setting for that."""
    box = pathlib.Path(t.dir, "box")
    box.touch()
    box.chmod(0o666)
    local.write(t.dir + "/mail", '#!/bin/sh\nprintf "%%s\\n%%s\\n" "$2" "$(cat)" >>%s\n' % box, 0o755)
    return box, {"MailProg": t.dir + "/mail"}


@test(prolog=False)
def test_logs_follow(t):
    """It waits for a pending task, and follows it through a restart that truncates the file."""
    c = t.cluster(controllers=1, nodes=1, settings=QUICK)
    job = c.sbatch("-H", "-a", "3-4", "-o", "out.%a", "--open-mode=truncate", c.script(RUNS), user=USER)
    task = "%d_3" % job
    c.run("muster", "logs", task, user=USER).refused("has not started")
    c.run("muster", "logs", job, user=USER).refused("has not started")
    c.run("muster", "logs", "999").refused("unknown")
    with concurrent.futures.ThreadPoolExecutor() as pool:
        follower = pool.submit(c.run, "sh", "-c", "muster logs -f %s >seen" % task, user=USER, timeout=100)
        c.run("scontrol", "release", job).ok()
        wait_until("the first run", 60, lambda: "run 1" in c.read("seen", 60))
        c.run("scontrol", "requeue", task).ok()
        wait_until("the second run", 60, lambda: "run 2" in c.read("seen"))
        c.script("", "end.2")
        follower.result().ok()
    equal(re.findall(r"task.*", c.read("seen")), ["task 3 run 1", "task 3 run 2"], "what was followed")
    equal(c.run("muster", "logs", task, user=USER).ok().out, "task 3 run 2\n", "what is left")
    c.run("scancel", job).ok()


@test(sizes="ci full", prolog=False)
def test_logs_tail(t):
    c = t.cluster(controllers=1, nodes=1)
    job = c.sbatch("-o", "out", "--wrap", "seq 30000; until [ -e go ]; do sleep 0.2; done; seq 3; printf open", user=USER)
    lines = c.wait_text("out", "30000\n").splitlines(True)
    for count in (0, 1, 20000, 30000, 99999):
        said = c.run("muster", "logs", "--tail", count, job, user=USER).ok()
        equal(said.out, "".join(lines[-count:] if count else []), "%d lines" % count)
    for value in ("-1", "many"):
        c.run("muster", "logs", "--tail=" + value, job).refused("--tail", value)
    with concurrent.futures.ThreadPoolExecutor() as pool:
        follower = pool.submit(c.run, "sh", "-c", "muster logs -f -n 2 %d >seen" % job, user=USER)
        c.wait_text("seen", "30000")
        c.script("", "go")
        follower.result().ok()
    equal(c.read("seen"), "29999\n30000\n1\n2\n3\nopen", "what was followed")
    equal(c.run("muster", "logs", "--tail=2", job).ok().out, "3\nopen", "the tail without a last newline")
    for words in (["-n2"], ["-fn", "2"]):
        equal(c.run("muster", "logs", *words, job).ok().out, "3\nopen", "the tail with %s" % words)
    c.run("muster", "logs", "-fx", job).refused("unrecognized option '-fx'")


@test(sizes="ci full", prolog=False)
def test_logs_array(t):
    """The tasks run one after another, so the follower must find each new file."""
    c = t.cluster(controllers=1, nodes=1)
    script = c.script("#!/bin/sh\necho first $SLURM_ARRAY_TASK_ID; echo bad >&2; printf '0%%\\r9%%'\n")
    job = c.sbatch("-H", "-a", "2,9-10%1", "-e", "err.%a", script, user=USER)

    def labelled(text, *tasks):
        return "".join(text.format(label="%d_%d: " % (job, task), task=task) for task in tasks)
    with concurrent.futures.ThreadPoolExecutor() as pool:
        follower = pool.submit(c.run, "muster", "logs", "-f", job, user=USER)
        c.run("scontrol", "release", job).ok()
        followed = follower.result().ok()
    whole = "{label}first {task}\n{label}0%\n{label}9%\n"  # c.run reads a carriage return as a newline
    equal(sorted(followed.out.splitlines()), sorted(labelled(whole, 2, 9, 10).splitlines()), "what was followed")
    said = c.run("muster", "logs", job, user=USER).ok()
    equal((said.out, said.err), (labelled(whole, 2, 9, 10), labelled("{label}bad\n", 2, 9, 10)), "the array's output")
    equal(c.run("muster", "logs", "--tail=1", "%d_[9-10]" % job).ok().out, labelled("{label}0%\n{label}9%\n", 9, 10),
          "the tails of some tasks")
    equal(c.run("sh", "-c", "muster logs %d 2>&1" % job).ok().out, labelled(whole + "{label}bad\n", 2, 9, 10), "both streams in one file")
    equal(c.run("muster", "logs", "%d_10" % job).ok().out, "first 10\n0%\n9%", "one task")
    os.unlink(os.path.join(c.home, "slurm-%d_9.out" % job))
    said = c.run("muster", "logs", job, user=USER)
    said.refused("slurm-%d_9.out" % job, "No such file")
    equal(said.out, labelled(whole, 2, 10), "the other tasks' output")
    shared = c.sbatch("-a", "1-2", "-o", "shared", "--open-mode=append", "--wrap", "echo line", user=USER)
    wait_until("an empty queue", 60, lambda: not c.run("squeue", "-h").ok().out)
    equal(c.run("muster", "logs", shared).ok().out, "%d: line\n" % shared * 2, "a file that the tasks share")


@test(prolog=False)
def test_logs_paths(t):
    """Each run has the file of the name that it started with, and the files are read with the caller's rights."""
    c = t.cluster(controllers=1, nodes=1, settings=QUICK)
    job = c.sbatch("-J", "first", "-o", "%s-%8x.out", "-e", "%x.err", c.script(RUNS + "echo trouble >&2\n"), user=USER)
    wait_until("the first run", 60, lambda: c.read("batch-first.out", 60))
    c.run("scontrol", "update", "jobid=%d" % job, "name=second").ok()
    path = os.path.join(c.home, "batch-first.out")
    equal((shown(c, "job", job)["StdOut"], c.run("squeue", "-h", "-O", "StdOut:300").ok().out.strip()), (path, path), "StdOut")
    c.script("", "end.2")
    c.run("scontrol", "requeue", job).ok()
    wait_until("the second run", 60, lambda: "trouble" in c.read("second.err", 60))
    said = c.run("muster", "logs", "-f", job, user=USER).ok()
    equal(said.out, "task  run 1\ntask  run 2\n", "the output")
    check(said.err.endswith("trouble\n"), "the error output: %s", said.err)
    with open(path, "a") as output:
        output.write("\x1b[2J\n")
    check("\x1b[2J" in c.run("muster", "logs", job).ok().out, "a pipe does not get the exact bytes")
    check("?[2J" in on_terminal(c, "muster", "logs", str(job)), "another user's escape sequence reaches a terminal")
    check("\x1b[2J" in Terminal(c, "muster", "logs", job).finish()[1], "the owner's own escape sequence is masked")
    owner = os.stat(path).st_uid
    os.chown(path, 0, -1)
    check("?[2J" in Terminal(c, "muster", "logs", job).finish()[1], "an escape sequence in another user's file reaches a terminal")
    os.chown(path, owner, -1)
    os.chmod(path, 0o600)
    c.run("muster", "logs", job, user="daemon", cwd="/").refused("batch-first.out", "Permission denied")
    os.unlink(path)
    os.symlink("/dev/null", path)
    c.run("muster", "logs", job).refused("batch-first.out", "not a regular file")
    c.check_history()


@test(sizes="ci full", prolog=False)
def test_logs_shows_only_the_owners_files(t):
    """The job's owner chooses the path, and must not make root print another's file."""
    c = t.cluster(controllers=1, nodes=1, settings=QUICK)
    private, path = c.script("the secret\n", "private"), os.path.join(c.home, "out")
    os.chmod(private, 0o600)
    named = c.sbatch("-o", private, "--no-requeue", "--wrap", "true", user=USER)
    job = c.sbatch("-o", path, "--wrap", "echo own", user=USER)
    c.wait_ended(named, job)
    equal(c.run("muster", "logs", job).ok().out, "own\n", "the owner's file")

    def check_refused(job, *options):
        said = c.run("muster", "logs", *options, job)
        equal(said.out, "", "what root is shown")
        said.refused("does not belong to the job's owner", "run this command as " + USER)
    check_refused(named)
    for link in (os.symlink, os.link):
        os.unlink(path)
        link(private, path)
        check_refused(job, "-f")
    os.chmod(private, 0o644)
    equal(c.run("muster", "logs", job, user=USER).ok().out, "the secret\n", "what the owner reads with their own rights")


def shown_paths(c, job):
    """The output file of JOB in each command."""
    def first_job(*words):
        return json.loads(c.run(*words).ok().out)["jobs"][0]
    return {"squeue": c.run("squeue", "-h", "-t", "all", "-j", job, "-O", "StdOut:300").ok().out.strip(),
            "scontrol": shown(c, "job", job)["StdOut"],
            "scontrol --json": first_job("scontrol", "--json", "show", "job", job)["standard_output"],
            "sacct": c.run("sacct", "-XnP", "-j", job, "-o", "StdOut").ok().out.strip(),
            "sacct --json": first_job("sacct", "--json", "-j", job)["stdout_expanded"]}


@test(sizes="ci full", prolog=False)
def test_paths_of_a_job_renamed_before_its_launch(t):
    """The task starts while its agent is away, which so gets the new name first. Its next run may be on any node."""
    c = t.cluster(controllers=1, nodes=1, settings=QUICK)
    c.kill("n1")
    job = c.sbatch("-J", "first", "-a", "7", "-o", "%x-%N-%s-%3a.out", c.script(RUNS), user=USER)
    task = "%d_7" % job
    c.run("muster", "wait", task, "--state", "RUNNING").ok()
    c.run("scontrol", "update", "jobid=" + task, "name=second").ok()
    c.start("n1")
    written = wait_until("the output", 60, lambda: list(pathlib.Path(c.home).glob("*-007.out")))
    equal(written[0].name, "first-n1-batch-007.out", "the file")
    paths = shown_paths(c, task)
    equal(paths, dict.fromkeys(paths, str(written[0])), "the paths")
    wait_until("the line in muster logs", 60, lambda: "task 7 run 1" in c.run("muster", "logs", task, user=USER).out)
    c.run("scontrol", "requeuehold", task).ok()
    wait_until("the requeue", 60, lambda: shown(c, "job", task)["JobState"] == "PENDING")
    equal(shown(c, "job", task)["StdOut"], c.home + "/second-%N-batch-007.out", "the path of the next run")
    c.run("scancel", job).ok()


@test(sizes="ci full", prolog=False)
def test_reports_count_all_runs(t):
    """In the second run, a process of task 1 is killed for memory, but task 0 exits first."""
    box, mail = mailbox(t)
    c = t.cluster(controllers=1, nodes=2, settings={**QUICK, **mail})
    rank = c.script("""#!/bin/sh
if [ $SLURM_PROCID = 1 ]; then %s; touch killed; until [ -e gone ]; do sleep 0.2; done; sleep 1; exit 2; fi
until [ -e killed ]; do sleep 0.2; done; touch gone; exit 1
""" % EAT, "rank.sh")
    script = '#!/bin/sh\n[ "$SLURM_RESTART_COUNT" ] || { sleep 3; echo slept; sleep 900; }\nsrun sh %s\n' % rank
    job = c.sbatch("-N2", "--mem=100", "--gres=gpu:1", "--mail-type=FAIL", "-o", "out", c.script(script), user=USER)
    wait_until("the first run", 60, lambda: "slept" in c.read("out", 60))
    c.run("scontrol", "requeue", job).ok()
    wait_until("the mail", 90, lambda: "muster why" in box.read_text())
    c.wait_ended(job)
    elapsed = [int(word) for word in c.run("sacct", "-DXnP", "-j", job, "-o", "ElapsedRaw").ok().out.split()]
    report = json.loads(c.run("seff", "--json", job).ok().out)["jobs"][0]
    equal((len(elapsed), report["wall_sec"], report["gpu_sec"]), (2, sum(elapsed), 2 * sum(elapsed)), "seff's sums")
    text = c.run("seff", job).ok().out
    check("Runs: 2" in text and "task 1 of step 0 failed first, on n2" in text, "seff: %s", text)
    text = box.read_text()
    total = re.search(r"has run 2 times, for 00:(\d\d):(\d\d) in all.\nTask 1 of step 0 failed first, on n2 \(out of memory\)", text)
    check(total and abs(60 * int(total[1]) + int(total[2]) - sum(elapsed)) <= 2, "the mail, after runs of %s s: %s", elapsed, text)
    c.check_history()


@test(sizes="ci full", prolog=False)
def test_mail_of_restarts(t):
    """A training job survives a GPU fault with the time that it had left, and its own failure with a retry."""
    box, mail = mailbox(t)
    c = cluster(t, nvml=1, nodes=2, settings={**QUICK, **ENABLED, **mail})
    script = "#!/bin/sh\necho run ${SLURM_RESTART_COUNT:=0}\ncase $SLURM_RESTART_COUNT in 0) sleep 900;; 1) exit 3;; esac\n"
    job = c.sbatch("--requeue=expedite", "--retries=1", "--time-left", "-t10", "--gres=gpu:1", "--mail-type=END,FAIL", "-o", "out",
                   c.script(script), user=USER)
    wait_until("the first run", 60, lambda: "run 0" in c.read("out", 60) and shown(c, "job", job)["RunTime"] >= "00:00:02")
    break_gpu(c, shown(c, "job", job)["BatchHost"])
    wait_until("three mails", 120, lambda: box.read_text().count("Slurm Job_id") == 3)
    equal(c.wait_ended(job)[job][0], "COMPLETED", "the job")
    text = box.read_text()
    equal(sorted(re.findall(r"Name=\S+ (\w+)", text)), ["Ended", "Failed", "Requeued"], "the subjects of " + text)
    check("NODE_FAIL" not in text and "will be retried. Retries left after that: 0" in text and "has run 3 times" in text,
          "the mails: %s", text)
    equal([run["cause"] for run in runs(c, job)], ["gpu_fault", "failed", "completed"], "the runs")
    check(shown(c, "job", job)["TimeLimit"] < "00:10:00", "the restart asked for the whole time limit")
    c.check_history()


@test(build="plain")
def test_retried_job_keeps_its_output(t):
    """Also when its node is lost. Only the last mail says that the job is over."""
    box, mail = mailbox(t)
    c = t.cluster(controllers=1, nodes=2, settings={**QUICK, **mail})
    script = "#!/bin/sh\necho run ${SLURM_RESTART_COUNT:=0}\n[ $SLURM_RESTART_COUNT != 0 ] || sleep 900\nexit 3\n"
    job = c.sbatch("--retries=1", "--mail-type=FAIL", "-o", "out", c.script(script), user=USER)
    wait_until("the first run", 60, lambda: "run 0" in c.read("out", 60))
    c.run("scontrol", "update", "nodename=" + shown(c, "job", job)["BatchHost"], "state=down", "reason=test").ok()
    wait_until("the last mail", 120, lambda: "no retries left" in box.read_text())
    equal(re.findall(r"^run \d", c.run("muster", "logs", job, user=USER).ok().out, re.M), ["run 0", "run 1", "run 2"], "the output")
    wait_until("the mail about the retry", 60, lambda: box.read_text().count("will be retried") == 1)


@test(build="plain")
def test_mail_names_the_last_failed_step_too(t):
    """The script tolerates its first failure. Its option for GPUs is answered although it has none."""
    box, mail = mailbox(t)
    c = t.cluster(controllers=1, nodes=1, settings=mail)
    script = "until grep -q 'no effect' out; do sleep 0.2; done; srun -n1 false; srun -n2 sh -c 'exit $SLURM_PROCID'"
    c.sbatch("-n2", "--mail-type=FAIL", "--any-gpu-idle=5", "-o", "out", "--wrap", script, user=USER)
    text = wait_until("the mail", 60, box.read_text)
    check("Task 0 of step 0 failed first, on n1.\nTask 1 of step 1 failed later, on n1." in text, "the mail: %s", text)
