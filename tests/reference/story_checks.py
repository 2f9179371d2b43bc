"""Records Slurm's answers to the stories, and compares Muster's results with them."""
import collections
import contextlib

import casefile
import compare
import stories
from harness import check


def current_answer(case_file, case):
    digest, results = casefile.read_answers(case_file.name, case_file.home).get(case.name, (None, None))
    return results if digest == case.digest else None


def choose(patterns=("*",), short=False, new=False, home=stories.HERE):
    """Returns [(case file, its chosen stories)]."""
    chosen, selectors = [], [pattern.partition("/") for pattern in patterns]
    for name in casefile.names(home):
        case_file = casefile.read_cases(name, home=home)
        case_file.directives["mask"] += stories.MASKS
        wanted = [story or "*" for file, _, story in selectors if casefile.matches(name, [file])]
        cases = [case for case in case_file.cases if casefile.matches(case.name, wanted)]
        if short:
            cases = [case for case in cases if stories.is_marked(case_file, "short", case)]
        if new:
            cases = [case for case in cases if current_answer(case_file, case) is None]
        if cases:
            chosen.append((case_file, cases))
    return sorted(chosen, key=lambda pair: bool(pair[0].directives["conf"]))


def run(site, chosen):
    """Yields (case file, story, results). Harm to a neighbor ends the run, because later stories would have none."""
    with contextlib.closing(stories.Runner(site)) as runner:
        for case_file, cases in chosen:
            for case, results, harm in runner.run(case_file, cases):
                check(not harm, "after %s/%s: %s", case_file.name, case.name, harm)
                yield case_file, case, results


def record(site, chosen):
    """Returns the names of the stories that did not reach their outcome. Those are not recorded."""
    check(site.software == "slurm", "answers come from Slurm, but this site runs %s; use one from `site up slurm`", site.software)
    failed = []
    for case_file, case, results in run(site, chosen):
        name = "%s/%s" % (case_file.name, case.name)
        if any(code == casefile.UNFINISHED or "gave up waiting" in out + err for code, out, err in results.values()):
            print("UNFINISHED " + name, *compare.diff(case, {}, results), sep="\n", flush=True)
            failed.append(name)
            continue
        answers = casefile.read_answers(case_file.name, case_file.home)
        answers[case.name] = case.digest, results
        (case_file.home / "answers").mkdir(exist_ok=True)
        casefile.write_answers(case_file, answers, "tests/reference/day")
        print("recorded " + name, flush=True)
    return failed


def compare_all(site, chosen, pins=False):
    """Prints a verdict for each story. Returns a text for each unexpected difference."""
    counts, failed = collections.Counter(), []
    for case_file, cases in chosen:
        missing = [case.name for case in cases if current_answer(case_file, case) is None]
        check(not missing, "%s has no current answer for %s: run tests/reference/day --record --new", case_file.name, ", ".join(missing))
        if cases == case_file.cases:
            failed += compare.Comparison(case_file).stale_rows(casefile.read_answers(case_file.name, case_file.home))
    for stale_row in failed:
        print(stale_row)
    for case_file, case, seen in run(site, chosen):
        comparison, answer = compare.Comparison(case_file), current_answer(case_file, case)
        verdict = comparison.judge(case, answer, seen)
        counts[verdict] += 1
        lines = ["%-8s %s/%s" % (verdict, case_file.name, case.name)]
        if verdict == "differ":
            sides = case, comparison.expected(case, answer), comparison.masked(seen)
            lines += compare.diff(*sides) + (compare.pins(*sides) if pins else [])
            failed.append("\n".join(lines))
        print(*lines, sep="\n", flush=True)
    print("%d stories: %d equal, %d differ as listed, %d differ" % (counts.total(), counts["equal"], counts["intended"], counts["differ"]))
    return failed
