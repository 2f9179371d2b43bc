"""Signing keys and signed repositories for the tests."""
import os
import pathlib
import shutil

from harness import TOP
from portable import run


def make_key(t, name):
    """Creates a key, which gpg finds from now on, and returns its user ID."""
    home = os.environ["GNUPGHOME"] = "/run/gnupg"
    os.makedirs(home, mode=0o700, exist_ok=True)
    address = name + "@cluster.invalid"
    run("gpg", "--batch", "--passphrase", "", "--quick-generate-key", address, "rsa2048", "sign", "never")
    t.after.append(lambda: run("gpgconf", "--kill", "all"))
    return address


def publish(key, directory, packages):
    """Adds PACKAGES to the repository in DIRECTORY."""
    pathlib.Path(directory).mkdir(exist_ok=True)
    for package in packages:
        shutil.copy(package, directory)
    run(TOP + "/deploy/build-repository", key, directory)
