"""Templates and configuration files that were written for slurm-drmaa. The forms are those of its manual."""
import contextlib
import os
import pathlib
import tempfile

from harness import check, equal, test
from test_drmaa import ALL, FOREVER, PYTHON, load, outcome, refused, run, shown, start, template


@contextlib.contextmanager
def session(c, settings):
    """Gives the session, and a list that has its warnings after the block."""
    s, warnings, saved = load(c).Session(), [], os.dup(2)
    pathlib.Path(c.home, "drmaa.conf").write_bytes(settings.encode())
    os.environ.update(HOME=c.home, SLURM_DRMAA_CONF=c.home + "/drmaa.conf")
    with tempfile.TemporaryFile("w+") as errors:
        os.dup2(errors.fileno(), 2)
        try:
            s.initialize()
            yield s, warnings
            s.exit()
        finally:
            os.dup2(saved, 2)
            os.close(saved)
        errors.seek(0)
        warnings += [line for line in errors if line.startswith("libdrmaa: warning: ")]


def expect(c, s, wanted, native="", **attributes):
    job = shown(c, run(s, "true", jobSubmissionState="drmaa_hold", nativeSpecification=native, **attributes))
    equal(" ".join("%s=%s" % (name, job.get(name)) for name, _, _ in (word.partition("=") for word in wanted.split())),
          wanted, "the job of %r and %s" % (native, attributes))


@test(**PYTHON)
def test_drmaa_shell_lines_and_patterns(t):
    c = t.cluster(controllers=1, nodes=1, cpus=8)
    s, home = start(c), pathlib.Path(c.home)
    program = c.script('#!/bin/sh\necho "ran $*"\n', "my tool")
    commands = {("echo a b",): "a b\n", ('"%s" x' % program, "y"): "ran x y\n", ("echo a\n", "$(id)  ';"): "a $(id)  ';\n",
                ("A=1; [[ $A ]] && echo $A | tr 1 2",): "2\n", ("for i in 1 2\ndo echo $i\ndone",): "1\n2\n",
                ("source", program, "z"): "ran z\n", ("$PWD/my*",): "ran \n", (program,): "ran \n", ("my tool", "p"): "ran p\n",
                ("echo ${SLURM_PRIO_PROCESS:+a}${SLURM_SUBMIT_HOST:+b}${SLURM_SUBMIT_DIR:+c}",): "abc\n"}
    jobs = {words: run(s, *words, outputPath=":p.%j.out", jobEnvironment={"PATH": "/usr/bin:" + c.home}) for words in commands}
    equal(outcome(s.wait(run(s, "true; exit 7"), FOREVER)), ("exited", 7, "FAILED"), "the end of a line")
    equal(outcome(s.wait(run(s, "sh -c 'kill -USR1 $$'"), FOREVER))[0], "SIGUSR1", "the signal of a line")

    (home / "10%a").mkdir()
    for index in 1, 2:
        (home / ("in%d" % index)).write_text("input %d" % index)
    tasks = s.runBulkJobs(template(s, "cat; echo e >&2", inputPath=":in%a", outputPath=":%s/10%%a/%%A_%%a" % c.home,
                                   errorPath=":%x.%3a.$drmaa_incr_ph$", jobName="name"), 1, 2, 1)
    paths = {"100%": "100%", "one%20and%%j": "one%20and%%j", "off\\%j": "off%j"}
    for path in paths:
        run(s, "echo plain", outputPath=":" + path)
    s.synchronize([ALL], FOREVER, True)
    equal({words: c.read("p.%s.out" % job) for words, job in jobs.items()}, commands, "the outputs")
    equal([c.read("10%a/" + task) for task in tasks] + [c.read("name.002.2")], ["input 1", "input 2", "e\n"], "the tasks' files")
    equal({c.read(name) for name in paths.values()}, {"plain\n"}, "the files without a pattern")
    refused("InvalidAttributeValue", "backslash", s.runBulkJobs, template(s, "true", outputPath=":a\\b$drmaa_incr_ph$"), 1, 2, 1)
    s.exit()


@test(**PYTHON)
def test_drmaa_compatibility(t):
    c = t.cluster(controllers=1, nodes=1)
    conflicts = (("--time=24:00", {}, "TimeLimit", "00:24:00", "1-00:00:00", "--time=A:B"),
                 ("-t 0:30", {}, "TimeLimit", "00:01:00", "00:30:00", "--time=A:B"),
                 ("", {"hardWallclockTimeLimit": b"2:00"}, "TimeLimit", "00:02:00", "02:00:00", "drmaa_wct_hlimit"),
                 ("--time=10:00:00", {"hardWallclockTimeLimit": b"1:00:00"}, "TimeLimit", "01:00:00", "10:00:00", "overrides --time"),
                 ("-J native", {"jobName": "own"}, "JobName", "own", "native", "--job-name"),
                 ("-o /native", {"outputPath": ":/own"}, "StdOut", "/own", "/native", "--output"),
                 ("-D /native", {"workingDirectory": "/own"}, "WorkDir", "/own", "/native", "--chdir"),
                 ("", {"outputPath": ":/a%%b"}, "StdOut", "/a%%b", "/a%b", "drmaa_output_path"))
    for choice in "", "muster", "slurm-drmaa":
        with session(c, choice and "compatibility: %s," % choice) as (s, warnings):
            for native, attributes, field, released, theirs, _ in conflicts:
                expect(c, s, "%s=%s" % (field, theirs if choice == "slurm-drmaa" else released), native, **attributes)
            expect(c, s, "TimeLimit=1-02:30:00 StdErr=/same", "-t 1-2:30 -e /same", errorPath=":/same")
            equal(outcome(s.wait(run(s, "exit 7"), FOREVER))[1], 127 if choice == "muster" else 7, "a line of shell with %r" % choice)
        topics = [] if choice else list(dict.fromkeys(row[-1] for row in conflicts))
        check(len(warnings) == len(topics) and all(topic in line for topic, line in zip(topics, warnings)),
              "with %r, the warnings are %s", choice, warnings)


@test(**PYTHON)
def test_drmaa_configuration_file(t):
    c = t.cluster(controllers=1, nodes=2, settings={"Licenses": "tool:2", "MailProg": "/bin/true"})
    c.script("job_categories: {big: '-c1', mine: -Jmine}", ".slurm_drmaa.conf")
    text = ('## A comment\ncache_job_state: 5,\njob_categories: {\n  #default: "--share",\n  default: "--comment=a,b#c",\n'
            '  "big" : \'-c2 --mem=300 -t 2:30 -J "category"\', # why\n  wrong: "--no-such"\n},\n')
    for form in text, "\ufeff{%s}" % text.replace("\n", "\r\n"):
        with session(c, form) as (s, warnings):
            expect(c, s, "Comment=a,b#c")
            expect(c, s, "JobName=mine Comment=None", jobCategory="mine")
            expect(c, s, "Task=2 MinMemoryNode=300M TimeLimit=02:30:00 JobName=category", jobCategory="big")
            expect(c, s, "Task=2 MinMemoryCPU=20M TimeLimit=00:05:00 JobName=own", "--mem-per-cpu=20 -t5", jobCategory="big", jobName="own")
            refused("InvalidAttributeValue", 'category "wrong"', run, s, "true", jobCategory="wrong")
            refused("InvalidAttributeValue", "job_categories", run, s, "true", jobCategory="none")
        equal(warnings, [], "the warnings")

    c.run("scontrol", "update", "nodename=n1", "availablefeatures=fast", "activefeatures=fast").ok()
    c.run("scontrol", "create", "reservation", "reservationname=r", "users=root", "starttime=now", "duration=60", "nodes=n1").ok()
    with session(c, "compatability: {a: {b: 1}}") as (s, warnings):
        expect(c, s, "Account=root NumNodes=1-2 Contiguous=1 Requeue=0 Licenses=tool:1 MailType=BEGIN Partition=debug",
               "-A root -s -N 1=2 --contiguous --no-requeue -k -L tool:1 --mail-type=BEGIN -p debug --acctg-freq=30 -M " + c.c["name"])
        expect(c, s, "Features=fast MinCPUsNode=2 NumTasks=2 Reservation=r ReqNodeList=n1 ExcNodeList=n2 QOS=normal",
               "-C fast --mincpus=2 -n 2 --ntasks-per-node=2 --reservation=r -w n1 -x n2 --qos=normal --share --tmp=0")
        expect(c, s, "OverSubscribe=NO Requeue=1 TresPerNode=gres/gpu:1", "--exclusive --requeue --gres=gpu:1 -d afterok:1")
    check(len(warnings) == 1 and '"compatability" has no effect' in warnings[0], "the warnings are %s", warnings)

    for bad, says in (("\ncompatibility: yes", "line 2: expected the compatibility"), ("compatibility=muster", "NAME: VALUE"),
                      ("job_categories: {a: -n 2}", "quotes around"), ("job_categories: {a: '-n2}", "closing quote"),
                      ("job_categories: {a: x", "closing brace"), ("job_categories: x", "opening brace"), ("a:", "at the end"),
                      ("}", "end of the file"), ("a:{" * 9999, "nested"), ("a\0", "UTF-8")):
        refused("DrmsInit", says, session(c, bad).__enter__)
