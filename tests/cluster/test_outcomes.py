"""The planted outcomes of tests/outcomes, and its checks on planted violations."""
from harness import equal, size, test
from outcomes import bills, campaign, checks
from outcomes.checks import Job, Mark, Run

DONE = Run("COMPLETED 0:0", {"batch": "COMPLETED 0:0"})
PARENT = Job("a", ["n1"], [DONE])
JOBS = [PARENT, Job("b", ["n1"], [DONE], (PARENT,)), Job("c", [], [Run("CANCELLED", {})], (PARENT,))]
RECORDS = "1|a|COMPLETED|0:0 1.batch|batch|COMPLETED|0:0 2|b|COMPLETED|0:0 2.batch|batch|COMPLETED|0:0 3|c|CANCELLED|0:0"
JOURNAL = "a:prolog a:prolog-end a:script a:done a:epilog a:epilog-end b:prolog b:prolog-end b:script b:epilog b:epilog-end"
# A text in the records or the journal, its replacement, and what the checks must find then.
FALSIFIED = [
    ("", "", []),
    ("3|c|CANCELLED|0:0", "", ["missing record"]),
    ("1|a|COMPLETED", "1|a|TIMEOUT", ["wrong job record"]),
    ("3|c|", "4|c|CANCELLED|0:0 3|c|", ["wrong job record"]),
    ("3|c|", "4|d|CANCELLED|0:0 3|c|", ["unknown job"]),
    ("1.batch|batch|COMPLETED|0:0", "", ["wrong step record"]),
    ("2|b|", "1.batch|batch|COMPLETED|0:0 2|b|", ["wrong step record"]),
    ("a:prolog-end", "a:prolog a:prolog-end", ["repeated program"]),
    ("a:epilog-end", "", ["wrong programs"]),
    ("a:prolog-end a:script", "a:script a:prolog-end", ["wrong programs"]),
    ("a:done", "b:prolog a:done", ["wrong dependency"]),
    ("b:script", "b:script c:prolog", ["wrong dependency"]),
]


@test(build="plain", prolog=False)
def test_outcomes_checks(t):
    for old, new, kinds in FALSIFIED:
        marks = {}
        for line, word in enumerate(JOURNAL.replace(old, new).split()):
            name, event = word.split(":")
            marks.setdefault(name, []).append(Mark(line, event, "job" if event == "done" else "n1"))
        records = checks.parse_records("\n".join(RECORDS.replace(old, new).split()))
        equal([found.kind for found in checks.violations(JOBS, records, marks, False)], kinds, "with %r for %r" % (new, old))


@test(build="plain", prolog=False)
def test_outcomes_bill_checks(t):
    runs = [bills.Record("a", "red", 1000, 130)]
    totals = {"sshare": {"red": 129, "root": 130}, "muster budget": {"red": 120, "root": 180}}
    equal([found.job for found in bills.check_totals(runs, totals)], ["red", "root"], "the wrong bills")
    for clocks, count in ("a done 1000\na epilog 1001", 0), ("a done 1001", 1), ("a done 990", 1), ("a epilog 990", 1):
        equal(len(list(bills.check_clocks(runs, bills.parse_clocks(clocks)))), count, "the wrong ends with %r" % clocks)


@test(sizes="ci full", build="plain", seconds=600, prolog=False)
def test_outcomes_node_programs(t):
    campaign.run(t, (size("planted_jobs") + 1) // 2, has_controller_programs=False)


@test(sizes="ci full", build="plain", seconds=600, prolog=False)
def test_outcomes_all_programs(t):
    """With PrologSlurmctld, every run also waits for the controllers before it starts."""
    campaign.run(t, (size("planted_jobs") + 1) // 2, has_controller_programs=True)
