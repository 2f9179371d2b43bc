"""The files of the checkout: their digests, and what a range of commits has changed."""
import functools
import hashlib
import os
import pathlib
import stat
import subprocess

from lint.lint import sources

from .settings import TOP


def git(*words):
    """Raises CalledProcessError."""
    return subprocess.run(["git", "-c", "safe.directory=" + TOP, "-C", TOP, *words], check=True, text=True, capture_output=True).stdout


def all_files():
    try:
        listed = git("ls-files", "-z", "--cached", "--others", "--exclude-standard").split("\0")
    except subprocess.CalledProcessError:
        listed = []
    return sorted(path for path in set(listed) if os.path.isfile(os.path.join(TOP, path))) or sources(TOP, "")


def is_documentation(path):
    return path.endswith(".md") or (path.startswith(("deploy/docs/", "cli/man/")) and not path.endswith("meson.build"))


def digest(paths):
    total = hashlib.sha256()
    for path in paths:
        file = pathlib.Path(TOP, path)
        total.update(os.fsencode(path) + bytes([file.stat().st_mode & stat.S_IXUSR]) + hashlib.sha256(file.read_bytes()).digest())
    return total.hexdigest()


@functools.cache
def code_digest():
    """It covers uncommitted changes. A change to the documentation or to the history leaves it as it is."""
    return digest(path for path in all_files() if not is_documentation(path))


def code_times():
    """When each file of the code was last written, and whether it is executable. It is cheaper than the digest."""
    paths = (os.path.join(TOP, path) for path in all_files() if not is_documentation(path))
    return {path: (os.stat(path).st_mtime_ns, os.access(path, os.X_OK)) for path in paths if os.path.exists(path)}


def describe_commit():
    try:
        commit = git("rev-parse", "--short", "HEAD").strip()
        return commit + " with uncommitted changes" if git("status", "--porcelain") else commit
    except subprocess.CalledProcessError:
        return "unknown"


def changed_files(commits):
    """What COMMITS change: A..B, A^!, or for a single commit all that has changed since, up to the working tree.

    Changes that only A has do not count. A moved file counts in both places. Raises CalledProcessError, or ValueError for an
    empty range."""
    if commits.endswith("^!"):
        commits = "{0}^..{0}".format(commits.removesuffix("^!"))
    first, is_range, last = commits.replace("...", "..").partition("..")
    last = last or "HEAD"
    base = git("merge-base", "--end-of-options", first or "HEAD", last).strip()
    difference = ["diff", "--name-only", "--no-renames", "-z", base]
    if is_range and not git("rev-list", "-1", base + ".." + last):
        raise ValueError("the range %s has no commits; name the older commit first" % commits)
    if is_range:
        listed = git(*difference, last, "--")
    else:
        listed = git(*difference, "--") + git("ls-files", "-z", "--others", "--exclude-standard")
    return set(listed.split("\0")[:-1])
