"""K-quants have the types that llama-quantize chooses, and no larger error."""

import subprocess

import common
import numpy as np
import pytest
from quantized_files import Shape, export, relative_error, types_of, values_of, write_wide_model

pytestmark = [pytest.mark.long, pytest.mark.network]

SHAPES = [Shape(), Shape(tied=False, hidden=288, layers=13), Shape(dim=192, layers=30), Shape(experts=8, layers=9, tied=False)]


def check(folder, shape):
    model = write_wide_model(folder / "model", shape)
    export(model, folder / "F32.gguf", "F32")
    exact = values_of(folder / "F32.gguf")
    for kind in ("Q4_K_M", "Q5_K_M", "Q6_K"):
        ours, theirs = folder / f"ours-{kind}.gguf", folder / f"theirs-{kind}.gguf"
        export(model, ours, kind)
        program = common.ROOT / ".venv/llama.cpp/bin/llama-quantize"
        subprocess.run([program, folder / "F32.gguf", theirs, kind], check=True, capture_output=True)
        found, expected = types_of(ours), types_of(theirs)
        different = {name: (found[name], expected[name]) for name in expected if found[name] != expected[name]}
        common.require(not different, f"{shape} as {kind}: {different}")
        errors = [np.mean([relative_error(x, exact[name]) for name, x in values_of(path).items()]) for path in (ours, theirs)]
        print(shape, kind, errors)
        common.require(errors[0] <= 1.01 * errors[1], f"{shape} as {kind}: errors {errors}")


@pytest.mark.parametrize("shape", SHAPES)
def test_shape(tmp_path, shape):
    subprocess.run([common.ROOT / "tools/install_from_conda.sh", "llama.cpp", "9222"], check=True)
    check(tmp_path, shape)
