"""Runs the commands of deploy/docs/tutorial.md as an ordinary user, and compares their output with the page."""
import pathlib
import re
import time

from harness import SLOW, TOP, USER, check, equal, test

BLOCK = re.compile(r"(?:`([^`\n]+)`:\n\n```sh|^```console)\n(.*?)^```$", re.M | re.S)
# A reader repeats these until the job has got far enough. All other commands run once.
READ_ONLY = ("cat ", "sort ", "sinfo", "squeue ", "sacct ", "muster why ")


def matches(shown, output):
    pattern = ".*".join(map(re.escape, shown.rstrip("\n").split("…")))
    return re.fullmatch(pattern, "\n".join(line.rstrip() for line in output.splitlines()), re.S)


def follow(c, command, shown):
    deadline = time.monotonic() + 30 * SLOW
    while True:
        result = c.run("bash", "-c", command, user=USER)
        if result.code == 0 and matches(shown, result.out):
            return
        check(command.startswith(READ_ONLY) and time.monotonic() < deadline,
              "%s exited with %s and printed\n%s%s\nbut the tutorial shows\n%s", command, result.code, result.out, result.err, shown)
        time.sleep(0.1)


@test()
def test_tutorial(t):
    page = pathlib.Path(TOP, "deploy/docs/tutorial.md").read_text(encoding="utf-8")
    blocks = BLOCK.findall(page)
    check(blocks, "the tutorial has no examples")
    equal(len(blocks), page.count("```") // 2, "blocks that are a named script or a console session")
    c = t.cluster(controllers=1, nodes=2)
    for name, text in blocks:
        if name:
            c.script(text, name=name)
            continue
        for example in re.split(r"^\$ ", text, flags=re.M)[1:]:
            follow(c, *example.split("\n", 1))
