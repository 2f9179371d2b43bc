"""What the runs of all checkouts share: object files and the results of linters. A run gives the same verdicts without them."""
import os
import sys

from .cluster import release_build
from .settings import TOP


def enable():
    """Returns the cache directory, or None. Meson uses ccache by itself in a build directory that is made after ccache was installed."""
    try:
        cache = release_build.cache_directory()
    except (OSError, RuntimeError):
        print("running without caches, because %s is not a directory that only this user can write to; set MUSTER_TEST_CACHE to one"
              % release_build.CACHE, file=sys.stderr)
        return None
    # Without the directory in its key, an object serves every checkout. Its debug information names the first of them.
    os.environ.update(CCACHE_DIR=str(cache / "ccache"), CCACHE_BASEDIR=os.path.realpath(TOP), CCACHE_NOHASHDIR="1",
                      MUSTER_LINT_CACHE=str(cache / "lint"))
    return cache
