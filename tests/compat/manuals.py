#!/usr/bin/env python3
"""Every option in Slurm's manuals is known to Muster's parser, and is refused only if muster-slurm(7) says so. An abbreviation
that is unambiguous in Slurm means the same option in Muster.

Usage: manuals.py MUSTER, or manuals.py --record to read the options of 24.11 from Debian's manual pages again."""
import gzip
import pathlib
import re
import subprocess
import sys

HERE = pathlib.Path(__file__).resolve().parent
RECORDED = HERE / "manuals/24.11.txt"
PARSED = HERE / "long-options.txt"
COMMANDS = """sacct sacctmgr salloc sattach sbatch sbcast scancel scontrol sdiag sinfo sprio squeue sreport srun sshare sstat
              strigger""".split()


def options_in(page):
    """The spellings in the tags of the OPTIONS section. A tag without a leading dash is a value."""
    section = re.search(r'^\.SH "?(?:OPTIONS|ARGUMENTS)"?\n(.*?)^\.SH', page, re.M | re.S)[1]
    tags = [re.sub(r"\\f.|\\", "", tag) for tag in re.findall(r"^\.TP.*\n(?:\.PD.*\n)?(.*)", section, re.M)]
    return sorted({option for tag in tags if tag.startswith("-") for option in re.findall(r"(?:^|, |=\s)(--[\w-]+|-\w\b)", tag)})


def record():
    sys.path.append(str(HERE.parent / "cluster"))
    import slurm_root
    pages = slurm_root.find() / "usr/share/man/man1"
    lines = [" ".join([command, *options_in(gzip.decompress((pages / (command + ".1.gz")).read_bytes()).decode())]) for command in COMMANDS]
    RECORDED.write_text("# The options in the manuals of Slurm 24.11. Written by manuals.py --record.\n" + "\n".join(lines) + "\n")
    lines = [" ".join([command, *parsed_options(slurm_root.find(), command)]) for command in COMMANDS]
    PARSED.write_text("# The long options that Slurm 24.11 parses. Written by manuals.py --record.\n" + "\n".join(lines) + "\n")


def parsed_options(root, command):
    """An empty name is an abbreviation of every option, and the error lists them. It needs a configuration, but no daemon."""
    conf = root / "tmp/manuals.conf"
    conf.write_text("ClusterName=none\nSlurmctldHost=localhost\nAccountingStorageType=accounting_storage/slurmdbd\n")
    ran = subprocess.run(["unshare", "--net", "chroot", root, command, "--=x"], capture_output=True, text=True,
                         env={"SLURM_CONF": "/tmp/manuals.conf", "PATH": "/usr/sbin:/usr/bin"})
    conf.unlink()
    return sorted(re.findall(r"'(--\w[^']*)'", ran.stderr))


def answer(muster, command, option):
    """Names the option unless its value is optional: with a value if it takes none, and else without one."""
    with_value, without = (subprocess.run([muster, command, *words], stdin=subprocess.DEVNULL, capture_output=True, text=True,
                                          env={"SLURM_CONF": "/nonexistent"}, timeout=120).stderr
                           for words in ([option + "=x", "--help"], ["--help", option]))
    return with_value + without


def abbreviation_problems(muster):
    """Tries the shortest abbreviation of each option. The longer ones fit no more options than it does."""
    for command, *options in (line.split() for line in PARSED.read_text().splitlines()[1:]):
        assert len(options) > 10, "the options of %s were not recorded" % command
        for option in sorted(set(options) - {"--autocomplete"}):  # Only completion scripts use that.
            beginnings = [option[:length] for length in range(3, len(option))]
            short = next((word for word in beginnings if sum(other.startswith(word) for other in options) == 1), None)
            if not short or "'%s'" % option in (said := answer(muster, command, short)) and "ambiguous" not in said:
                continue
            whole = answer(muster, command, option)
            if "unrecognized option" not in whole and said != whole:
                yield "%s %s is not %s; see added_to in proto/value/options.h: %s" % (command, short, option, said.split("\n")[0])


def problems(muster, command, option, listed):
    ran = subprocess.run([muster, command, option, "--help", "--help"], stdin=subprocess.DEVNULL, capture_output=True, text=True,
                         env={"SLURM_CONF": "/nonexistent"}, timeout=120)
    refused = "is not supported: " in ran.stderr
    if ran.returncode and not refused:
        yield ran.stderr.strip()
    if option.startswith("--") and refused != ("`%s`" % option in listed.get("All", "") + listed.get(command, "")):
        yield "is %s, but muster-slurm(7) says otherwise" % ("refused" if refused else "accepted")


def check(muster):
    page = (HERE.parents[1] / "cli/man/muster-slurm.7").read_text()
    page = re.sub(r"\\f[BR]", "`", page).replace("\\-", "-")
    listed = dict(re.findall(r"^\.TP\n(\w+)\n(.*)", page.split(".SH REFUSED OPTIONS")[1].split("\n.SH ")[0], re.M))
    rows = [line.split() for path in RECORDED.parent.iterdir() for line in path.read_text().splitlines() if not line.startswith("#")]
    options = sorted({(command, option) for commands, *names in rows for command in commands.split(",") for option in names})
    assert {command for command, _ in options} == set(COMMANDS), "the lists in manuals/ do not name every command"
    found = ["%s %s: %s" % (*pair, problem) for pair in options for problem in problems(muster, *pair, listed)]
    found += abbreviation_problems(muster)
    long = sum(option.startswith("--") for _, option in options)
    print("\n".join(found + ["%d long and %d short options, %d problems" % (long, len(options) - long, len(found))]))
    return 1 if found else 0


if __name__ == "__main__":
    sys.exit(record() if sys.argv[1] == "--record" else check(sys.argv[1]))
