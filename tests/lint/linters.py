"""Runs the standard linters on every file that tests/lint/exempt does not list.

    linters.py BUILD [LINTER...] [--files PATH...]

Each linter first has to accept a clean sample and reject a faulty one, so a broken configuration cannot pass."""
import argparse
import json
import os
import re
import shlex
import shutil
import subprocess
import sys
import tempfile

from lint import plant, read, sources

TOP = os.path.dirname(os.path.dirname(os.path.dirname(os.path.abspath(__file__))))
SETTINGS = (".clang-format", ".clang-tidy", ".flake8", ".yamllint")
CLEAN = {"c": "int main(void)\n{\n\treturn 0;\n}\n", "sh": '#!/bin/sh\necho "$1"\n', "py": "def f(a: int) -> int:\n    return a\n",
         "js": "export const half = (/** @type {number} */ a) => a / 2;\n", "yml": "a: 1\n"}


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


def clang_tidy(top, build, paths):
    flags = compiler_flags(top, build)
    headers = "/(%s)$" % "|".join(re.escape(path) for path in paths)
    common = ["-D_GNU_SOURCE", "-I.", "-I" + TOP + "/log/spank"]
    depth = "max-nodes=%s" % os.environ.get("MUSTER_SIZE_ANALYZER_NODES", "20000")
    contracts = ["-xc", "-w", "-I" + TOP, "-include", "tests/lint/analyzer.h", "-Xclang", "-analyzer-config", "-Xclang", depth]
    tidy = ["clang-tidy", "--quiet", "--config-file", os.path.join(top, ".clang-tidy"), "--header-filter", headers]
    programs = [path for path in paths if path.endswith(".c")]
    text = "".join(read(top, path) for path in programs)
    # A header that a checked file includes is checked with it.
    for path in programs + [path for path in paths if path.endswith(".h") and '"%s"' % path not in text]:
        yield build, tidy + [os.path.join(top, path), "--", *contracts] + flags.get(path, common)


def werror(top, build, paths):
    flags = compiler_flags(top, build)
    for path in paths:
        yield build, ["cc", *flags[path], "-Werror", "-S", "-o", "-", os.path.join(top, path)]


def mypy(top, build, paths):
    paths = [path for path in paths if path != "deploy/examples/train.py"]  # PyTorch is installed only for --full
    if paths:
        yield top, ["/usr/bin/mypy", "--strict", "--scripts-are-modules", "--cache-dir", os.path.join(build, "mypy-cache"), *paths]


def tsc(top, build, paths):
    options = "--allowJs --checkJs --noEmit --strict --target es2020 --lib es2020,dom,dom.iterable --typeRoots /nonexistent"
    yield top, ["/usr/bin/tsc", *options.split(), *sources(top, ".d.ts"), *paths]


def eslint(top, build, paths):
    """A node that is not Debian's does not look in Debian's folder of modules."""
    yield top, ["env", "NODE_PATH=/usr/share/nodejs", "/usr/bin/eslint", "--no-eslintrc",
                "--config", os.path.join(TOP, "tests/lint/eslint.json"), "--format", "unix", *paths]


def plain(*command):
    return lambda top, build, paths: [(top, [*command, *paths])]


# Name: (its commands, languages, whether it checks tests too, a faulty sample in the first language).
LINTERS = {
    "clang-format": (plain("clang-format", "--dry-run", "--Werror"), "c h", True, "int   main( void ){return 0;}\n"),
    "clang-tidy": (clang_tidy, "c h", True, "int main(void)\n{\n\tint *p = 0;\n\treturn *p;\n}\n"),
    "werror": (werror, "c", False, "int main(void)\n{\n\tint unused;\n\treturn 0;\n}\n"),
    "shellcheck": (plain("shellcheck"), "sh", True, "#!/bin/sh\necho $1\n"),
    "flake8": (plain("/usr/bin/flake8"), "py", True, "import os\n"),
    "yamllint": (plain("/usr/bin/yamllint", "--strict"), "yml yaml", False, "a: 1\na: 2\n"),
    "tsc": (tsc, "js", True, "export const half = (/** @type {string} */ a) => a / 2;\n"),
    "eslint": (eslint, "js", True, "document.body.innerHTML = location.hash;\n"),
    "mypy": (mypy, "py", False, "def f(a):\n    return a\n"),
}


def run(name, top, build, only=None):
    """(how many files the linter checked, its complaints)."""
    commands, languages, with_tests, _ = LINTERS[name]
    exempt = set(read(top, "tests/lint/exempt").splitlines())
    paths = [path for path in sources(top, "") if path not in exempt and language(top, path) in languages.split()
             and (with_tests or not path.startswith("tests/")) and (only is None or path in only)]
    results = [subprocess.run(command, cwd=cwd, text=True, capture_output=True) for cwd, command in commands(top, build, paths) if paths]
    return len(paths), [("" if name == "werror" else done.stdout) + done.stderr for done in results if done.returncode]


def detects_fault(name):
    kind, faulty = LINTERS[name][1].split()[0], LINTERS[name][3]
    new, old = "cli/new." + kind, "cli/old." + kind
    with tempfile.TemporaryDirectory() as top:
        for settings in SETTINGS:
            shutil.copy(os.path.join(TOP, settings), top)
        plant(top, {new: CLEAN[kind], old: faulty, "tests/lint/exempt": old,
                    "compile_commands.json": json.dumps([{"file": new, "command": "cc -Wall"}])})
        accepted = run(name, top, top) == (1, [])
        plant(top, {new: faulty})
        return accepted and any(new in complaint for complaint in run(name, top, top)[1])


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("build", type=os.path.abspath)
    parser.add_argument("linters", nargs="*", default=list(LINTERS), help="of " + ", ".join(LINTERS))
    parser.add_argument("--files", nargs="*", help="only these, relative to the top of the tree, and no samples")
    arguments = parser.parse_args()
    problems = ["tests/lint/exempt lists %s, which does not exist: update or remove the line" % path
                for path in read(TOP, "tests/lint/exempt").splitlines() if path[0] != "#" and not os.path.exists(os.path.join(TOP, path))]
    for name in arguments.linters:
        if arguments.files is None and not detects_fault(name):
            problems.append("%s does not tell the clean sample from the faulty one" % name)
        count, complaints = run(name, TOP, arguments.build, arguments.files)
        print("%s: %d files" % (name, count), flush=True)
        problems += complaints
    return "\n".join(problems) or None


if __name__ == "__main__":
    sys.exit(main())
