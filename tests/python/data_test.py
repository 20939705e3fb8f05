"""Values in memory reach the native programs unchanged."""

import numpy as np
import pandas as pd
import pytest
from rhea_llm.data import paths_of
from tiny_base import read_lines


@pytest.mark.parametrize(("dtype", "value"), [("float32", 123456.78), ("float32", 12345678), ("Float32", 0.7), ("float16", 0.7)])
def test_a_narrow_float_keeps_its_digits(tmp_path, dtype, value):
    array = np.array([[value]], dtype.lower())
    frame = pd.DataFrame({"x": pd.Series([value, None], dtype=dtype), "nested": [array, [array[0, 0]]]})
    (path,) = paths_of(frame, tmp_path)
    assert read_lines(tmp_path / path) == [{"x": value, "nested": [[value]]}, {"x": None, "nested": [value]}]


def test_bytes_are_not_dropped_silently(tmp_path):
    with pytest.warns(UserWarning, match="bytes"):
        paths_of([{"instruction": "Translate", "input": b"Hello", "output": "Hallo"}], tmp_path)
