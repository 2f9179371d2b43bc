#!/usr/bin/env python3
"""Checks the manual pages and --help for completeness.

Usage: manual.py MUSTER TOP"""
import re
import subprocess
import sys
import unittest
from pathlib import Path

MUSTER, TOP = sys.argv[1], Path(sys.argv[2])
FIELD_PAGES = {"STEP": "squeue", "NODE": "sinfo", "ACCT": "sacct", "MGR": "sacctmgr",
               "SHARE": "sshare", "PRIO": "sprio", "REPORT": "sreport"}


def muster(*args):
    return subprocess.check_output([MUSTER, *args], text=True, stdin=subprocess.DEVNULL)


def table_rows(name, macro):
    """The string arguments of each MACRO row in the table NAME."""
    path, = (TOP / "proto").rglob(name)
    rows = [re.findall(r'"([^"]*)"', line) for line in path.read_text().splitlines() if line.startswith(macro + "(")]
    assert rows, f"no {macro} rows in {path}"
    return rows


class Manual(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.pages = {path.stem: muster("man", path.stem, path) if path.suffix == ".man" else path.read_text()
                     for path in (TOP / "cli/man").iterdir() if path.name != "meson.build"}

    def check_described(self, page, section, term):
        """TERM has an entry under a heading that ends in SECTION, and each such entry is a sentence of three words or more."""
        parts = self.pages[page].replace("\\-", "-").split("\n.SH ")
        text = "\n.SH ".join(part for part in parts if part.split("\n")[0].endswith(section)) + "\n"
        entries = re.findall(rf"^\.B {re.escape(term)}(?: \(\S+\))?\n((?:[^.(\n].*\n)*)", text, re.M)
        with self.subTest(page=page, term=term):
            self.assertTrue(entries, f"not listed under {section}")
            for entry in entries:
                self.assertRegex(entry, r"^[A-Z]\S*(\s\S+){2,}\.$")

    def test_fields(self):
        for kind, page in FIELD_PAGES.items():
            for row in table_rows("columns.def", "MU_COLUMN_" + kind):
                self.check_described(page, "FIELDS", row[0])

    def test_job_fields(self):
        names = re.findall(r'COLUMN\([^,]+, "([^"]+)"', (TOP / "proto/value/job_fields.def").read_text())
        self.assertIn("Account", names)
        for name in names:
            self.check_described("squeue", "FIELDS", name)
        for name in re.findall(r'\bACCT\("(\w+)"', (TOP / "proto/value/job_fields.def").read_text()):
            self.check_described("sacct", "FIELDS", name)

    def test_sstat_fields_are_in_sacct(self):
        names = muster("sstat", "--helpformat").split()
        names.remove("Pids")
        for name in names:
            self.check_described("sacct", "FIELDS", name.replace("Nodelist", "NodeList"))

    def test_reasons(self):
        for word, in table_rows("states.def", "MU_JOB_REASON"):
            self.check_described("squeue", "JOB REASONS", word)

    def test_limit_reasons_name_their_limit(self):
        for reason, words in (("AssocGrpGRES", "association limit .*GrpTRES.* on GPUs"),
                              ("QOSMaxMemoryPerUser", "QOS limit .*MaxTRESPerUser.* on memory"),
                              ("AssocMaxJobsLimit", "association limit .*MaxJobs")):
            self.assertRegex(self.pages["squeue"].split(f".B {reason}\n")[1].split("\n")[0], words)

    def test_states(self):
        for row in table_rows("states.def", "MU_JOB_STATE"):
            for page in ("squeue", "sacct"):
                self.check_described(page, "JOB STATES", row[1])

    def test_limits(self):
        for row in table_rows("limits.def", "MU_LIMIT_PLAIN") + table_rows("limits.def", "MU_LIMIT_TRES"):
            self.check_described("sacctmgr", "LIMITS", row[0])

    def test_sections(self):
        for name, page in self.pages.items():
            with self.subTest(page=name):
                headings = re.findall(r"^\.SH (.*)\n(?!\.SH)", page, re.M)
                self.assertIn("DESCRIPTION", headings)
                self.assertEqual(headings[-2:], ["EXAMPLES", "SEE ALSO"])

    def test_groff_has_no_warnings(self):
        for name, page in self.pages.items():
            with self.subTest(page=name):
                done = subprocess.run(["groff", "-man", "-ww", "-z", "-Tutf8"], input=page, capture_output=True, text=True)
                self.assertEqual((done.returncode, done.stderr), (0, ""))

    def test_help_lists_the_documented_commands(self):
        for name, heading in (("scontrol", "Commands"), ("sacctmgr", "Commands"), ("muster", "Commands"), ("sreport", "Reports")):
            with self.subTest(command=name):
                output = muster("--help") if name == "muster" else muster(name, "--help")
                listed = "|".join(re.findall(r"^  (\S+)", re.split(r"\nCommands:\n|<COMMAND> values are:\n", output)[1], re.M)).split("|")
                section = self.pages[name].split(f".SH {heading.upper()}\n")[1].split(".SH ")[0]
                documented = set(re.findall(r"^\.B ([\w-]+)", section.replace("\\-", "-"), re.M))
                self.assertTrue(documented)
                covered_by_verify = {"digest", "log", "receipt", "replay"} if name == "muster" else set()
                self.assertEqual(documented - set(listed), covered_by_verify)


if __name__ == "__main__":
    unittest.main(argv=sys.argv[:1])
