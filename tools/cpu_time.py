#!/usr/bin/env python3
"""Runs a command, and writes the CPU seconds of all its processes to a file.

    cpu_time.py FILE COMMAND...

The shell's `time` misses a process whose parent has ended before it, such as a fork server or the rank of a killed launcher.
This program adopts such processes. It kills those that outlive the command.
"""

import contextlib
import ctypes
import os
import signal
import subprocess
import sys
from pathlib import Path

import psutil

PR_SET_CHILD_SUBREAPER = 36


def reap_until_exit(command: subprocess.Popen[bytes]) -> int:
    """Returns the command's exit status, as a shell reports it."""
    while True:
        pid, status = os.wait()
        if pid == command.pid:
            code = os.waitstatus_to_exitcode(status)
            return code if code >= 0 else 128 - code


def kill_leftovers() -> None:
    while children := psutil.Process().children():
        for child in children:
            with contextlib.suppress(psutil.NoSuchProcess):
                child.kill()
            os.waitpid(child.pid, 0)


def main() -> int:
    if len(sys.argv) < 3:
        sys.exit(__doc__)
    ctypes.CDLL(None).prctl(PR_SET_CHILD_SUBREAPER, 1, 0, 0, 0)
    command = subprocess.Popen(sys.argv[2:])
    signal.signal(signal.SIGINT, signal.SIG_IGN)  # Ctrl-C reaches the command too
    status = reap_until_exit(command)
    kill_leftovers()
    used = os.times()
    Path(sys.argv[1]).write_text(f"{used.children_user + used.children_system:.0f}\n")
    return status


if __name__ == "__main__":
    sys.exit(main())
