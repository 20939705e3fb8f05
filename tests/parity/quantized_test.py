"""Unpacks blocks of random bytes of every ggml type that Rhea reads, and compares bit for bit with the `gguf` package."""
import subprocess

import numpy as np
import pytest
from gguf import GGML_QUANT_SIZES, GGMLQuantizationType
from gguf.quants import dequantize
from program import BIN, forked

ROWS, COLUMNS = 37, 1536
# Where the fp16 scales of a block stand: random bytes there could be infinite.
SCALES = {"F32": [], "F16": [], "BF16": [], "Q4_0": [0], "Q4_1": [0, 2], "Q5_0": [0], "Q5_1": [0, 2], "Q8_0": [0],
          "Q4_K": [0, 2], "Q5_K": [0, 2], "Q6_K": [208], "MXFP4": []}


def random_blocks(name, random):
    elements, size = GGML_QUANT_SIZES[GGMLQuantizationType[name]]
    blocks = random.integers(0, 256, (ROWS, COLUMNS // elements, size), dtype=np.uint8)
    if elements == 1:  # not NaN, whose bits may change
        blocks[:, :, -1] &= 0xBB if name == "F16" else 0xBF
    for offset in SCALES[name]:
        scales = (random.standard_normal((ROWS, COLUMNS // elements, 1)) * 10.0 ** random.integers(-7, 2)).astype(np.float16)
        blocks[:, :, offset : offset + 2] = scales.view(np.uint8)
    return blocks.reshape(ROWS, -1)


@pytest.mark.parametrize("name", SCALES)
def test_dequantizing_is_bitwise_identical(name):
    kind = GGMLQuantizationType[name]
    blocks = random_blocks(name, np.random.default_rng(0))
    output = subprocess.check_output(**forked(BIN / "quantized_runner", str(kind.value), str(COLUMNS)), input=blocks.tobytes())
    ours = np.frombuffer(output, np.uint32).reshape(ROWS, COLUMNS)
    theirs = dequantize(blocks, kind).astype(np.float32).view(np.uint32).reshape(ROWS, COLUMNS)
    assert np.count_nonzero(ours != theirs) == 0
