"""Runs the commands of deploy/docs/tutorial.md as an ordinary user, and compares their output with the page."""
import pathlib
import re
import time

from harness import SLOW, TOP, USER, check, equal, test
from terminal import Terminal
from test_refusals import PATIENT
from test_tunnel import Background, give_accounts, wait_for_proxies

BLOCK = re.compile(r"(?:`([^`\n]+)`:\n\n```(?:sh|text)|^```console)\n(.*?)^```$", re.M | re.S)
# A reader repeats these until the job has got far enough. All other commands run once.
READ_ONLY = ("cat ", "sort ", "sinfo", "squeue ", "sacct ", "muster why ", "muster logs ", "muster gpus", "curl ")
DAY = "## A day with a GPU\n"


def matches(shown, output):
    pattern = ".*".join(map(re.escape, shown.rstrip("\n").split("…")))
    return re.fullmatch(pattern, "\n".join(line.rstrip() for line in output.splitlines()), re.S)


def follow(c, command, shown):
    deadline = time.monotonic() + 30 * SLOW
    while True:
        result = c.run("bash", "-c", command, user=USER, env={"no_proxy": "localhost"})
        if result.code == 0 and matches(shown, result.out):
            return
        check(command.startswith(READ_ONLY) and time.monotonic() < deadline,
              "%s exited with %s and printed\n%s%s\nbut the tutorial shows\n%s", command, result.code, result.out, result.err, shown)
        time.sleep(0.1)


def examples(text):
    """Yields a file's name and text, or None and the commands of a session with their output."""
    blocks = BLOCK.findall(text)
    check(blocks, "the tutorial has no examples")
    equal(len(blocks), text.count("```") // 2, "blocks that are a named file or a console session")
    for name, block in blocks:
        yield (name, block) if name else (None, [example.split("\n", 1) for example in re.split(r"^\$ ", block, flags=re.M)[1:]])


def sections():
    """The page without the section DAY, and that section."""
    before, rest = pathlib.Path(TOP, "deploy/docs/tutorial.md").read_text(encoding="utf-8").split(DAY)
    day, after = rest.split("\n## ", 1)
    return before + after, day


@test()
def test_tutorial(t):
    c = t.cluster(controllers=1, nodes=2)
    for name, content in examples(sections()[0]):
        if name:
            c.script(content, name=name)
            continue
        for command, shown in content:
            follow(c, command, shown)


@test(sizes="ci full")
def test_tutorial_day(t):
    """The user has a shell and a home only in the test's mount namespace."""
    home = give_accounts(t)
    c = t.cluster(controllers=1, nodes=2, settings=PATIENT)
    c.run("mkdir", "-m700", home / ".ssh", user=USER).ok()
    for name, content in examples(sections()[1]):
        if name:
            c.run("sh", "-c", "cat >>" + name, stdin=content, user=USER, env={"HOME": str(home)}).ok()
            continue
        for command, shown in content:
            command = command.replace("~", str(home))
            if command.endswith(" &"):
                output = Background(c, "background", "sh", "-c", "exec " + command[:-2]).wait_text(shown.split("…")[0])
            elif command.startswith(READ_ONLY):
                follow(c, command, shown)
                continue
            else:
                code, output = Terminal(c, "bash", "-c", command).finish()
                equal(code != 0, ": error: " in shown, "whether %s fails (%r)" % (command, output))
            output = re.sub(r"(?s)muster: waiting for job .*? allocated resources\n", "", output)  # only on a slow host
            check(matches(shown, output), "%s printed\n%s\nbut the tutorial shows\n%s", command, output, shown)
    c.wait_ended()
    wait_for_proxies(c)
