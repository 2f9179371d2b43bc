"""Runs the stories of a file at a site."""
import concurrent.futures
import os
import pathlib
import re
import shlex

import casefile
from execute import STEP
from harness import Failed
from normalise import normalise

HERE = pathlib.Path(__file__).resolve().parent
# All hosts see this directory, without the delays of NFS.
SHARED = "/tmp/cluster"
AT_ONCE = 6
WAIT_SEC = 300
STORY_SEC = 900
PROMPT = "PS1='$ '\n"
PROFILE = "export FROM_PROFILE=yes\n" + PROMPT
# Stories run side by side, so whether a job has to wait, and which node it gets, varies. Some messages also race with others.
MASKS = [(re.compile(pattern, re.M), replacement) for pattern, replacement in (
    (r"^(srun|salloc): job \S+ (queued and waiting for|has been allocated) resources\n", ""),
    (r"^salloc: (Pending job allocation \S+|Waiting for resource configuration|Nodes \S+ are ready for job)\n", ""),
    (r"^srun: Requested partition configuration not available now\n", ""),
    (r"(srun|salloc): (Job \S+ (is \w+ to start|has no expected start|can start once|waits|is waiting)|What helps:).*\n", ""),
    (r"(Relinquishing job allocation \S+\n)salloc: Job allocation \S+ has been revoked.\n", r"\1"),
    (r"srun: Job step aborted: Waiting up to .*\n", ""),
    (r"\[\d+\]( of task \d+ on )n[12]", r"[<pid>]\1<node>"),
    (r"(srun: error: | ON )n[12]\b", r"\1<node>"),
    (r"srun: Force Terminated JobId=\S+", ""),
    (r"\x07", ""),
    (r"^\^[CZ]$", ""),  # The kernel echoes the key after it has sent the signal, and the shell may have turned the echo off by then.
    (r"slurmstepd-n[12]:", "slurmstepd:"),
    (r"Detected \d+ oom_kill events?", "Detected <n> oom_kill events"),
)]
SCRIPT = """export FLAGS={shared}/flags/{name} WAIT_SECONDS={wait_sec} TERM=dumb
mkdir -p $FLAGS/results {name} && cd {name} || exit
printf %s {story} >$FLAGS/story
timeout -k 10 {story_sec} bash -l -c '. $FLAGS/story' </dev/null >/dev/null 2>&1
cd $FLAGS/results && head -v -c 100000 -- *"""


def is_marked(case_file, directive, case):
    return casefile.matches(case.name, " ".join(case_file.directives[directive]).split())


def write_programs(site, programs):
    commands = ["printf %%s %s >%s" % (shlex.quote(text), shlex.quote(name)) for name, text in programs.items()]
    site.output("\n".join(["cd %s/bin" % SHARED, *commands, "chmod 755 *"]))


class Runner:
    def __init__(self, site):
        self.site = site
        self.settings = [], {}
        site.output("cd %s; mkdir -p bin flags; chmod 777 flags; install -m 4755 /usr/bin/setpriv ." % SHARED)
        write_programs(site, {path.name: path.read_text() for path in (HERE / "story_programs").iterdir()})
        for user in casefile.USERS:
            site.output("printf %%s %s >.bash_profile; printf %%s %s >.bashrc" % (shlex.quote(PROFILE), shlex.quote(PROMPT)), user)

    def reset(self):
        self.site.reset()
        for node in ("n1", "n2"):
            self.site.output("for kind in prolog epilog health; do ln -sf %s/bin/hook /etc/slurm/$kind.d/story; done" % SHARED, host=node)

    def configure(self, lines, files):
        if (lines, files) != self.settings:
            self.settings = lines, files
            self.site.configure(lines, files)
            # An agent may yet restart to apply the settings, and its node then awaits the health check. It starts no job before that.
            self.site.output("srun -Q -p debug -N2 -t1 --mem=50 true", "neighbor")
            self.site.wait_for_nodes()

    def prepare(self, case_file):
        """A file that starts with #! is a program for the stories. Any other is part of the configuration."""
        files = {name: text + "\n" for name, _, text in (given.partition("\n") for given in case_file.directives["file"])}
        programs = {name: files.pop(name) for name in list(files) if files[name].startswith("#!")}
        write_programs(self.site, programs)
        self.reset()
        self.configure("\n".join(case_file.directives["conf"]).splitlines(), files)

    def close(self):
        self.site.reset()
        self.configure([], {})

    def run_story(self, case_file, case):
        """Returns the normalised results, and a sentence if a neighbor was harmed."""
        name = "story-" + os.urandom(4).hex()
        story = [(casefile.HERE / "helpers.sh").read_text(), (HERE / "story_helpers.sh").read_text(), "PATH=%s/bin:$PATH" % SHARED,
                 "trap end_story EXIT", *case_file.directives["shell"]]
        story += [STEP.format(command=shlex.quote(command), path="$FLAGS/results/%d" % number)
                  for number, command in enumerate(case.commands, 1)]
        script = SCRIPT.format(shared=SHARED, name=name, wait_sec=WAIT_SEC, story_sec=STORY_SEC, story=shlex.quote("\n".join(story)))
        out = self.site.run(script, case.user, timeout=STORY_SEC + WAIT_SEC, login=False).ok().out
        parts = re.split(r"\n==> (\d+\.(?:code|out|err)) <==\n", "\n" + out.replace(name, "story"))
        files, results = dict(zip(parts[1::2], parts[2::2])), {}
        for number in range(1, len(case.commands) + 1):
            code, out, err = (files.get("%d.%s" % (number, suffix), "") for suffix in ("code", "out", "err"))
            results[number] = [int(code or casefile.UNFINISHED), out, err]
        try:
            self.site.check_neighbors()
        except Failed as harm:
            return normalise(results), str(harm)
        return normalise(results), None

    def run(self, case_file, cases):
        """Yields (case, results, harm) as the stories end. Those that are marked `alone` run last, one at a time."""
        self.prepare(case_file)
        alone = [case for case in cases if is_marked(case_file, "alone", case)]
        pool = concurrent.futures.ThreadPoolExecutor(AT_ONCE)
        try:
            running = {pool.submit(self.run_story, case_file, case): case for case in cases if case not in alone}
            for future in concurrent.futures.as_completed(running):
                yield running[future], *future.result()
        finally:
            pool.shutdown(cancel_futures=True)
        for case in alone:
            self.reset()
            yield case, *self.run_story(case_file, case)
