"""Runs a command on a pseudo-terminal."""
import contextlib
import os
import pty
import re
import subprocess
import termios


def on_color_terminal(command, cwd, status=0, columns=120):
    """Returns all that was written to the terminal."""
    ours, theirs = pty.openpty()
    termios.tcsetwinsize(theirs, (40, columns))
    process = subprocess.Popen(command, stdout=theirs, stderr=theirs, cwd=cwd)
    os.close(theirs)
    written = b""
    with contextlib.suppress(OSError):  # the other side has closed
        while chunk := os.read(ours, 1 << 16):
            written += chunk
    os.close(ours)
    assert process.wait() == status, written.decode()
    return written.decode()


def on_terminal(command, cwd, status=0):
    return re.sub(r"\x1b\[[0-9;]*m", "", on_color_terminal(command, cwd, status))


def screen_of(written):
    """Returns what stays on the screen once the progress bars are gone."""
    return "\n".join(line.rsplit("\r", 1)[-1].removeprefix("\x1b[K") for line in written.split("\r\n"))
