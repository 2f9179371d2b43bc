"""The files that a linter's result depends on, and a cache of clean results by their content."""
import functools
import hashlib
import os
import pathlib
import subprocess

from lint import INCLUDE


class Inputs:
    """Reads each file once. Paths are absolute."""

    def __init__(self, top, build):
        self.top, self.build = top, build
        self.content = functools.cache(lambda path: pathlib.Path(path).read_bytes())
        self.digest = functools.cache(lambda path: hashlib.sha256(self.content(path)).hexdigest())
        self.include_names = functools.cache(lambda path: [name for _, name in INCLUDE.findall(self.content(path).decode("latin-1"))])
        self.find = functools.cache(self.find_in)

    @staticmethod
    def find_in(folders, name):
        return [os.path.normpath(os.path.join(folder, name)) for folder in folders if os.path.isfile(os.path.join(folder, name))]

    def with_includes(self, path, flags):
        """PATH and all that it may include of the checkout and the build, whatever the conditions of the preprocessor."""
        folders = (os.path.normpath(os.path.join(self.build, flag[2:])) for flag in flags if flag.startswith("-I"))
        folders = (self.top, *(folder for folder in folders if folder.startswith((self.top, self.build))))
        pending = [path, *(flag.removeprefix("-include") for flag in flags if flag.startswith("-include"))]
        found = set()
        while pending:
            path = pending.pop()
            if path not in found:
                found.add(path)
                for name in self.include_names(path):
                    pending += self.find(folders, name) + self.find((os.path.dirname(path),), name)
        return found

    def are_unchanged(self, paths):
        """False if one was edited while its linter ran."""
        return all(os.path.exists(path) and pathlib.Path(path).read_bytes() == self.content(path) for path in paths)

    def key(self, words, paths):
        """It is the same in every checkout."""
        def portable(text):
            return text.replace(self.build, "BUILD").replace(self.top, "TOP")
        lines = [portable(word) for word in words] + sorted(portable(path) + self.digest(path) for path in paths)
        return hashlib.sha256("\n".join(lines).encode()).hexdigest()


@functools.cache
def tool_versions(top):
    """The versions of the linters, and of the packages that have the system's headers."""
    rows = [line.split() for line in pathlib.Path(top, "deploy/packages").read_text().splitlines()]
    names = [row[1] for row in rows if row and row[0].partition("@")[0] in ("build", "lint")]
    return subprocess.run(["dpkg-query", "--show", *names], text=True, capture_output=True).stdout


class CleanResults:
    """A set of keys in DIRECTORY. Without one, it stays empty."""

    def __init__(self, directory):
        self.directory = directory

    def __contains__(self, key):
        return bool(self.directory) and os.path.exists(os.path.join(self.directory, key))

    def add(self, key):
        if self.directory:
            os.makedirs(self.directory, exist_ok=True)
            pathlib.Path(self.directory, key).touch()
