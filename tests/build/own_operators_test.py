"""Rhea and its tests call Rhea's operators, not libtorch's of the same name.

Once any source of a unit includes ATen/ATen.h, argument-dependent lookup makes linear(x, w) in the later ones call at::linear.
"""

import re
import subprocess

import pytest
from program import BIN


@pytest.mark.parametrize("binary", ["lib/librhea.so", "bin/test_ops", "bin/test_models"])
def test_no_operator_of_libtorch_replaces_ours(binary):
    operators = set(re.findall(r"at::_ops::(\w+)", subprocess.check_output(["nm", "-DCu", BIN.parent / binary], text=True)))
    assert operators
    assert not operators & {"dropout", "embedding", "layer_norm", "linear", "rms_norm"}
