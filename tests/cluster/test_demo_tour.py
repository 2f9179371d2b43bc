"""Runs the commands of deploy/docs/demo.md on the demo, and compares their output with the page."""
import pathlib

from harness import TOP, check, local, test, wait_until
from test_tutorial import examples, matches


def commands(text):
    return [example for _, session in examples(text) for example in session]


@test(sizes="ci full", build="plain", seconds=400, prolog=False)
def test_demo_tour(t):
    c = t.cluster(controllers=1, nodes=0, web=True, name="demo", start=False)
    local.up_demo(c.c)
    incident, rest = pathlib.Path(TOP, "deploy/docs/demo.md").read_text(encoding="utf-8").split("## More to find")
    check(len(commands(incident)) <= 5, "the cause takes %d commands", len(commands(incident)))
    wait_until("the nodes' first GPU samples", 60, lambda: "%" in c.run("muster", "gpus").ok().out)
    for command, shown in commands(incident) + commands(rest):
        output = c.run("bash", "-c", command).ok().out
        check(matches(shown, output), "%s printed\n%s\nbut the page shows\n%s", command, output, shown)
