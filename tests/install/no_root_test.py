"""Runs the README's commands on the checked-out commit, as a user without sudo in a minimal Debian root. Needs root, or sudo.

The root has git and Python without pip, but no compiler, library headers or conda. Later runs reuse it and its clone.
"""

import platform

import pytest
from debian_root import clone_into_debian
from program import BIN

pytestmark = [pytest.mark.named("no_root"), pytest.mark.long, pytest.mark.timeout(7200), pytest.mark.network]

NOBODY = "65534:65534"
README_COMMANDS = ["RECIPE=finetune ./run_train.sh", "./run_train.sh training.steps=20", "./run_tests.sh"]


def test_the_readme_needs_no_root():
    as_user = clone_into_debian(BIN.parent / "no-root-test", platform.freedesktop_os_release()["VERSION_CODENAME"], NOBODY)
    as_user("! command -v sudo cc g++ cmake pip micromamba && ! test -e /usr/include/stdio.h")
    for command in README_COMMANDS:
        as_user(f"cd rhea && {command}")
