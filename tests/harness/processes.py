"""Ends and measures the processes that tests start."""

import contextlib
import subprocess
import sys

import psutil

MEASURE = """
import resource, subprocess, sys
subprocess.run(sys.argv[1:], stdout=sys.stderr, check=True)
print(resource.getrusage(resource.RUSAGE_CHILDREN).ru_maxrss)
"""


def kill_with_descendants(processes):
    for process in processes:
        with contextlib.suppress(psutil.Error):
            children = process.children()
            process.kill()
            kill_with_descendants(children)


@contextlib.contextmanager
def killing_new_children():
    """At its end, kills the processes that were started meanwhile."""
    earlier = set(psutil.Process().children())
    try:
        yield
    finally:
        kill_with_descendants(set(psutil.Process().children()) - earlier)


def peak_kib(*command, **options):
    """Runs a command and returns its peak RSS. A child inherits its parent's peak, so a small process starts it."""
    return int(subprocess.check_output([sys.executable, "-S", "-c", MEASURE, *command], **options))
