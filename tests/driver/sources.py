"""The files of the checkout: their digests, and what a range of commits has changed."""
import functools
import hashlib
import os
import pathlib
import subprocess

from lint.lint import sources

from .settings import TOP


def git(*words):
    """Raises CalledProcessError."""
    return subprocess.run(["git", "-c", "safe.directory=" + TOP, "-C", TOP, *words], check=True, text=True, capture_output=True).stdout


@functools.cache
def all_files():
    return sources(TOP, "")


def is_documentation(path):
    return path.endswith(".md") or (path.startswith(("deploy/docs/", "cli/man/")) and not path.endswith("meson.build"))


def digest(paths):
    total = hashlib.sha256()
    for path in paths:
        total.update(path.encode() + hashlib.sha256(pathlib.Path(TOP, path).read_bytes()).digest())
    return total.hexdigest()


@functools.cache
def code_digest():
    """It covers uncommitted changes. A change to the documentation or to the history leaves it as it is."""
    return digest(path for path in all_files() if not is_documentation(path))


def code_times():
    """When each file of the code was last written. It is cheaper than the digest."""
    paths = (os.path.join(TOP, path) for path in all_files() if not is_documentation(path))
    return [os.path.exists(path) and os.stat(path).st_mtime_ns for path in paths]


def describe_commit():
    try:
        commit = git("rev-parse", "--short", "HEAD").strip()
        return commit + " with uncommitted changes" if git("status", "--porcelain") else commit
    except subprocess.CalledProcessError:
        return "unknown"


def changed_files(commits):
    """What COMMITS change: A..B, or for a single commit all that has changed since, up to the working tree.

    Changes that only A has do not count. A moved file counts in both places. Raises CalledProcessError."""
    first, is_range, last = commits.replace("...", "..").partition("..")
    last = last or "HEAD"
    base = git("merge-base", "--end-of-options", first or "HEAD", last).strip()
    difference = ["diff", "--name-only", "--no-renames", "-z", base]
    if is_range:
        listed = git(*difference, last, "--")
    else:
        listed = git(*difference, "--") + git("ls-files", "-z", "--others", "--exclude-standard")
    return set(listed.split("\0")[:-1])
