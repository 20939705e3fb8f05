"""Compares logits, gradients and optimizer steps with the PyTorch models of parity.py."""

import parity
import pytest
from program import BIN


@pytest.mark.scalable
@pytest.mark.parametrize("name", parity.CASES)
def test_steps(name):
    parity.run_case(BIN / "parity_runner", name)


@pytest.mark.long
@pytest.mark.parametrize("name", ["llama", "gpt2"])
def test_loss_curve(name):
    parity.run_curve(BIN / "parity_runner", name)
