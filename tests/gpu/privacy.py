"""Replaces what identifies a user or a machine in the output of Rhea, libtorch, NCCL and Python."""

import contextlib
import getpass
import os
import re
import socket

from program import BIN, ROOT

FOLDERS = re.compile(r"(?<![\w./)\]])/(?!/)(?:[\w.+@=-]+/)+")
IPV4 = re.compile(r"(?<![\w.])(?!127\.)\d{1,3}(\.\d{1,3}){3}\b")
IPV6 = re.compile(r"(?<![\w:])(?=[0-9a-f:]*\d)(?=[0-9a-f:]*::|(?:[0-9a-f]+:){7})[0-9a-f]{1,4}(:[0-9a-f]{0,4}){2,7}(?![\w:])")


def anonymous(text, scratch):
    for path, name in (scratch, "TMP"), (BIN.parent, "BUILD"), (ROOT, "RHEA"), (os.path.expanduser("~"), "HOME"):
        text = text.replace(str(path), name) if len(str(path)) > 1 else text
    text = re.sub(r"HOME/(?:[\w.+@=-]+/)*", "PATH/", text)
    text = IPV6.sub("ADDRESS", IPV4.sub("ADDRESS", FOLDERS.sub("PATH/", text)))
    host = socket.gethostname()
    text = re.sub(rf"(?<![\w-]){re.escape(host.partition('.')[0])}(\.[a-z][\w.-]*)?(?![\w-])", "HOST", text)
    with contextlib.suppress(KeyError, OSError):  # a container's user may have no name
        text = re.sub(rf"(?<![\w-]){re.escape(getpass.getuser())}(?![\w-])", "USER", text)
    return text
