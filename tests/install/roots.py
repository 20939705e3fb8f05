"""Runs commands in another root folder."""

import os
import shlex

SUDO = [] if os.geteuid() == 0 else ["sudo", "-n"]


def bind_mount(root, path):
    source, target = shlex.quote(str(path)), shlex.quote(f"{root}{path}")
    create = f"mkdir -p {target}" if os.path.isdir(path) else f'mkdir -p "$(dirname {target})" && touch {target}'
    return f"{create} && mount --rbind {source} {target}"


def in_root(root, mounts, variables, command, user="0:0"):
    """Returns the command line. `mounts` keep their paths. They are private, so they and all processes end with the command."""
    steps = [bind_mount(root, path) for path in ["/dev", "/sys", *mounts]]
    proc = shlex.quote(f"{root}/proc")
    steps.append(f"mkdir -p {proc} && mount -t proc proc {proc}")
    environment = [f"{name}={value}" for name, value in variables.items()]
    steps.append(shlex.join(["chroot", f"--userspec={user}", str(root), "env", "-i", *environment, *map(str, command)]))
    return [*SUDO, "unshare", "--mount", "--pid", "--kill-child", "sh", "-c", " && ".join(steps)]
