"""Runs the standard linters on every file that tests/lint/exempt does not list.

    linters.py BUILD [LINTER...] [--files PATH...]

A file is not checked again while MUSTER_LINT_CACHE has a clean result for the same inputs. If MUSTER_LINT_CHANGED names a list of
files, only the files that have one of those among their inputs are checked.

Each linter also has to accept a clean sample and reject a faulty one, so a broken configuration cannot pass."""
import argparse
import concurrent.futures
import json
import os
import re
import shlex
import shutil
import subprocess
import sys
import tempfile
import typing

from inputs import CleanResults, Inputs, tool_versions
from lint import plant, read, sources

TOP = os.path.dirname(os.path.dirname(os.path.dirname(os.path.realpath(__file__))))
SETTINGS = (".clang-format", ".clang-tidy", ".flake8", ".yamllint")
# They decide how the linters run, so every result depends on them.
COMMON_INPUTS = (*SETTINGS, "tests/lint/linters.py", "tests/lint/inputs.py", "tests/lint/analyzer.h", "tests/lint/eslint.json")
CLEAN = {"c": "int main(void)\n{\n\treturn 0;\n}\n", "sh": '#!/bin/sh\necho "$1"\n', "py": "def f(a: int) -> int:\n    return a\n",
         "js": "export const half = (/** @type {number} */ a) => a / 2;\n", "yml": "a: 1\n"}


class Job(typing.NamedTuple):
    """A check that is cached as a whole. Jobs with the same command and directory run as one process."""
    directory: str
    command: tuple
    arguments: list
    inputs: set


def language(top, path):
    """c, h, py, sh, or another file name extension."""
    with open(os.path.join(top, path), "rb") as f:
        script = re.match(rb"#!.*\b(?:(py)thon3|(?:ba)?(sh))\b", f.readline(200))
    return (script[1] or script[2]).decode() if script else os.path.splitext(path)[1][1:]


def compiler_flags(top, build):
    """{source file: the flags with which BUILD compiles it}, without those that name outputs or tune gcc's code."""
    def flags(command):
        words = shlex.split(re.sub(r"( -include| -isystem) ", r"\1", re.sub(r" -MD .*", "", command)))
        return [word for word in words if word.startswith("-") and not word.startswith(("-fdiagnostics", "-g", "-mtune-ctrl"))]
    return {os.path.relpath(os.path.realpath(os.path.join(build, entry["file"])), os.path.realpath(top)): flags(entry["command"])
            for entry in json.loads(read(build, "compile_commands.json"))}


def clang_tidy(tree, paths):
    """_FORTIFY_SOURCE would turn library calls into built-in functions that the checks do not know."""
    flags = compiler_flags(tree.top, tree.build)
    common = ["-D_GNU_SOURCE", "-I.", "-I" + TOP + "/log/spank"]
    depth = "max-nodes=%s" % os.environ.get("MUSTER_SIZE_ANALYZER_NODES", "3000")
    contracts = ["-xc", "-w", "-I" + TOP, "-include", "tests/lint/analyzer.h", "-Xclang", "-analyzer-config", "-Xclang", depth]
    tidy = ["clang-tidy", "--quiet", "--config-file", os.path.join(tree.top, ".clang-tidy"), "--header-filter", r"\.h$"]
    included = set()
    # A header that a checked file includes is checked with it.
    for path in sorted(paths, key=lambda path: path.endswith(".h")):
        source, own_flags = os.path.join(tree.top, path), flags.get(path, common)
        if path.endswith(".c") or source not in included:
            inputs = tree.with_includes(source, own_flags)
            included |= inputs
            yield Job(tree.build, (*tidy, source, "--", *contracts, *own_flags, "-U_FORTIFY_SOURCE"), [], inputs)


def werror(tree, paths):
    flags = compiler_flags(tree.top, tree.build)
    for path in paths:
        source, own_flags = os.path.join(tree.top, path), flags.get(path)
        if own_flags is None:
            sys.exit("%s is not compiled; add it to a meson.build, or remove it" % path)
        yield Job(tree.build, ("cc", *own_flags, "-Werror", "-S", "-o", "-", source), [], tree.with_includes(source, own_flags))


def job_for(tree, command, paths):
    return Job(tree.top, tuple(command), paths, {os.path.join(tree.top, path) for path in paths})


def mypy(tree, paths):
    paths = [path for path in paths if path != "deploy/examples/train.py"]  # PyTorch is installed only for --full
    if paths:
        yield job_for(tree, ["/usr/bin/mypy", "--strict", "--scripts-are-modules", "--cache-dir", tree.build + "/mypy-cache"], paths)


def tsc(tree, paths):
    options = "--allowJs --checkJs --noEmit --strict --target es2020 --lib es2020,dom,dom.iterable --typeRoots /nonexistent"
    yield job_for(tree, ["/usr/bin/tsc", *options.split()], sources(tree.top, ".d.ts") + paths)


def shellcheck(tree, paths):
    """It follows a script into another one only if it is given both."""
    yield job_for(tree, ["shellcheck"], paths)


def each_file(*command):
    """For a linter that looks at each file by itself."""
    return lambda tree, paths: [job_for(tree, command, [path]) for path in paths]


# A node that is not Debian's does not look in Debian's folder of modules.
eslint = each_file("env", "NODE_PATH=/usr/share/nodejs", "/usr/bin/eslint", "--no-eslintrc",
                   "--config", os.path.join(TOP, "tests/lint/eslint.json"), "--format", "unix")

# Name: (its jobs, languages, whether it checks tests too, a faulty sample in the first language).
LINTERS = {
    "clang-format": (each_file("clang-format", "--dry-run", "--Werror"), "c h", True, "int   main( void ){return 0;}\n"),
    "clang-tidy": (clang_tidy, "c h", True, "int main(void)\n{\n\tint *p = 0;\n\treturn *p;\n}\n"),
    "werror": (werror, "c", False, "int main(void)\n{\n\tint unused;\n\treturn 0;\n}\n"),
    "shellcheck": (shellcheck, "sh", True, "#!/bin/sh\necho $1\n"),
    "flake8": (each_file("/usr/bin/flake8"), "py", True, "import os\n"),
    "yamllint": (each_file("/usr/bin/yamllint", "--strict"), "yml yaml", False, "a: 1\na: 2\n"),
    "tsc": (tsc, "js", True, "export const half = (/** @type {string} */ a) => a / 2;\n"),
    "eslint": (eslint, "js", True, "document.body.innerHTML = location.hash;\n"),
    "mypy": (mypy, "py", False, "def f(a):\n    return a\n"),
}


def tidy_complaint(done, directory, checked):
    """Drops the messages that concern only exempt and generated headers. A header filter that does so is very slow."""
    messages = re.split(r"(?m)^(?=(?:\S.*:\d+:\d+: )?error: )", done.stdout)[1:]
    if done.returncode != 1 or not messages or "[clang-diagnostic-error]" in done.stdout:
        return done.stdout + done.stderr or "%s failed" % shlex.join(done.args)

    def files_of(message):
        return {os.path.normpath(os.path.join(directory, path)) for path in re.findall(r"(?m)^(\S.*?):\d+:\d+: ", message)}
    return "".join(message for message in messages if files_of(message) & checked or not files_of(message))


def complaint_of(name, jobs, checked):
    """Runs JOBS as one process. The result is empty if they are clean."""
    command = [*jobs[0].command, *(word for job in jobs for word in job.arguments)]
    done = subprocess.run(command, cwd=jobs[0].directory, text=True, errors="replace", capture_output=True)
    if done.returncode == 0:
        return ""
    if name == "clang-tidy":
        return tidy_complaint(done, jobs[0].directory, checked)
    output = done.stderr if name == "werror" else done.stdout + done.stderr
    return output or "%s failed" % shlex.join(command)


def may_affect_any_file(path):
    """Besides the settings, these change which files are checked, their flags, or generated headers."""
    return path in (*COMMON_INPUTS, "tests/lint/exempt", "meson.build") or path.endswith(".proto")


def run(name, top, build, clean, only=None, changed=None):
    """(how many files the linter was given, its complaints). CLEAN is the cache; ONLY and CHANGED are paths below TOP."""
    make_jobs, languages, with_tests, _ = LINTERS[name]
    exempt = set(read(top, "tests/lint/exempt").splitlines())
    paths = [path for path in sources(top, "") if path not in exempt and language(top, path) in languages.split()
             and (with_tests or not path.startswith("tests/")) and (only is None or path in only)]
    tree, checked = Inputs(top, build), {os.path.join(top, path) for path in paths}
    jobs = list(make_jobs(tree, paths)) if paths else []
    if changed is not None and not any(map(may_affect_any_file, changed)):
        changed_paths = {os.path.join(top, path) for path in changed}
        jobs = [job for job in jobs if job.inputs & changed_paths]
    common = tree.key([tool_versions(TOP)], [os.path.join(TOP, path) for path in COMMON_INPUTS])
    processes = {}
    for job in jobs:
        key = tree.key([common, *job.command, *sorted(job.inputs & checked)], job.inputs)
        if key not in clean:
            processes.setdefault((job.directory, job.command), {})[key] = job

    def check(keyed_jobs):
        complaint = complaint_of(name, list(keyed_jobs.values()), checked)
        for key, job in keyed_jobs.items():
            if not complaint and tree.are_unchanged(job.inputs):
                clean.add(key)
        return complaint

    with concurrent.futures.ThreadPoolExecutor(len(os.sched_getaffinity(0))) as threads:
        complaints = list(filter(None, threads.map(check, processes.values())))
    return sum(max(len(job.arguments), 1) for keyed_jobs in processes.values() for job in keyed_jobs.values()), complaints


def detects_fault(name):
    """The sample's clean result must be reused, and must not hide the fault. In C, one is also planted in a header."""
    kind, faulty = LINTERS[name][1].split()[0], LINTERS[name][3]
    new, old = "cli/new." + kind, "cli/old." + kind
    files = {new: CLEAN[kind], old: faulty, "tests/lint/exempt": old + "\ncli/old.h",
             "compile_commands.json": json.dumps([{"file": new, "command": "cc -Wall"}])}
    if kind == "c":
        files.update({new: '#include "new.h"\n#include "old.h"\n', "cli/new.h": CLEAN[kind], "cli/old.h": "#define TWICE(a) a + a\n"})
    with tempfile.TemporaryDirectory() as top, tempfile.TemporaryDirectory() as cache:
        for settings in SETTINGS:
            shutil.copy(os.path.join(TOP, settings), top)
        plant(top, files)
        clean = CleanResults(cache)
        count, complaints = run(name, top, top, clean)
        if not count or complaints or run(name, top, top, clean) != (0, []):
            return False
        faults = [(new, faulty)]
        if kind == "c":
            faults.insert(0, ("cli/new.h", "#define HALF(a) a / 2\n" + faulty))
        for path, text in faults:
            plant(top, {path: text})
            if not any(path in complaint for complaint in run(name, top, top, clean, changed=[path])[1]):
                return False
        return True


def source_file(text):
    path = os.path.relpath(os.path.realpath(os.path.join(TOP, text)), TOP)
    if path.startswith("../") or not os.path.isfile(os.path.join(TOP, path)):
        raise argparse.ArgumentTypeError("%s is no file below %s" % (text, TOP))
    return path


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("build", type=os.path.realpath)
    parser.add_argument("linters", nargs="*", default=list(LINTERS), help="of " + ", ".join(LINTERS))
    parser.add_argument("--files", nargs="*", type=source_file, help="only these, relative to the top of the tree, and no samples")
    arguments = parser.parse_args()
    if not os.path.isfile(os.path.join(arguments.build, "compile_commands.json")):
        parser.error("%s is not a build directory; tests/run makes one in build" % arguments.build)
    for name in set(arguments.linters) - set(LINTERS):
        parser.error("%s is no linter; choose from %s" % (name, ", ".join(LINTERS)))
    problems = ["tests/lint/exempt lists %s, which does not exist: update or remove the line" % path
                for path in read(TOP, "tests/lint/exempt").splitlines() if path[0] != "#" and not os.path.exists(os.path.join(TOP, path))]
    clean, changed = CleanResults(os.environ.get("MUSTER_LINT_CACHE")), None
    if "MUSTER_LINT_CHANGED" in os.environ:
        changed = read(TOP, os.environ["MUSTER_LINT_CHANGED"]).splitlines()
    for name in arguments.linters:
        count, complaints = run(name, TOP, arguments.build, clean, arguments.files, changed)
        print("%s: checked %d files" % (name, count), flush=True)
        if arguments.files is None and (count or changed is None) and not detects_fault(name):
            problems.append("%s does not tell the clean sample from the faulty one" % name)
        problems += complaints
    return "\n".join(problems) or None


if __name__ == "__main__":
    sys.exit(main())
