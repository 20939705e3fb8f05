"""Runs the README's first command in a minimal Debian 13, with that release's compiler and libraries."""

import pytest
from debian_root import clone_into_debian
from no_root_test import README_COMMANDS
from program import BIN

pytestmark = [pytest.mark.named("debian_13"), pytest.mark.long, pytest.mark.timeout(7200), pytest.mark.network]


def test_the_first_command_works():
    as_root = clone_into_debian(BIN.parent / "debian-13-test", "trixie", user="0:0")
    as_root(f"cd rhea && {README_COMMANDS[0]}")
    as_root('cd rhea && ! test -e .toolchain && test -n "$(find outputs -name adapter_model.safetensors)"')
