"""Values in memory reach the native programs unchanged."""

import numpy as np
import pandas as pd
import pytest
import scipy.sparse
from rhea_llm.data import paths_of
from tiny_base import read_lines


@pytest.mark.parametrize(("dtype", "value"), [("float32", 123456.78), ("float32", 12345678), ("Float32", 0.7), ("float16", 0.7)])
def test_a_narrow_float_keeps_its_digits(tmp_path, dtype, value):
    array = np.array([[value]], dtype.lower())
    frame = pd.DataFrame({"x": pd.Series([value, None], dtype=dtype), "nested": [array, [array[0, 0]]]})
    (path,) = paths_of(frame, tmp_path)
    assert read_lines(tmp_path / path) == [{"x": value, "nested": [[value]]}, {"x": None, "nested": [value]}]


@pytest.mark.parametrize(("dtype", "value"), [("float16", 4112), ("float16", 32768), ("float32", 2**29), ("float32", 2**30)])
def test_an_integer_in_a_narrow_float_is_exact(tmp_path, dtype, value):
    array = np.array([value, 0.7], dtype)
    (path,) = paths_of(pd.DataFrame({"x": array, "nested": [array, array[0]]}), tmp_path)
    assert read_lines(tmp_path / path) == [{"x": value, "nested": [value, 0.7]}, {"x": 0.7, "nested": value}]


@pytest.mark.parametrize("value", [3e10, 1e11, 6.022e23, 1.23457e10, 1.234567e20])
def test_a_large_float32_gains_no_digits(tmp_path, value):
    (path,) = paths_of(pd.DataFrame({"x": [value]}, dtype="float32"), tmp_path)
    assert read_lines(tmp_path / path) == [{"x": value}]


def test_a_sparse_matrix_is_rejected(tmp_path):
    with pytest.raises(TypeError, match="csr_matrix"):
        paths_of([{"x": scipy.sparse.csr_matrix(np.eye(2, dtype="float32"))}], tmp_path)


def test_array_subclasses_keep_their_shape_and_mask(tmp_path):
    array = np.array([0.7, 2], "float32")
    record = {"matrix": array.view(np.matrix), "masked": np.ma.array(array, mask=[0, 1]), "series": pd.Series(array, ["A", "B"])}
    (path,) = paths_of([record], tmp_path)
    assert read_lines(tmp_path / path) == [{"matrix": [[0.7, 2]], "masked": [0.7, None], "series": [0.7, 2]}]


@pytest.mark.parametrize("dtype", ["Sparse[float32]", "category", "float32[pyarrow]"])
def test_a_wrapped_float32_keeps_its_digits(tmp_path, dtype):
    (path,) = paths_of(pd.DataFrame({"x": [0.7, None]}, dtype="float32").astype(dtype), tmp_path)
    assert read_lines(tmp_path / path) == [{"x": 0.7}, {"x": None}]


def test_bytes_are_not_dropped_silently(tmp_path):
    with pytest.warns(UserWarning, match="bytes"):
        paths_of([{"instruction": "Translate", "input": b"Hello", "output": "Hallo"}], tmp_path)


def test_series_with_other_indexes_are_not_paired(tmp_path):
    with pytest.raises(ValueError, match="different indexes"):
        paths_of({"q": pd.Series(["a", "b"]), "a": pd.Series(["B", "A"], [1, 0])}, tmp_path)


def test_a_dict_of_columns_is_a_table(tmp_path):
    columns = {"q": ("a", "b"), "x": pd.Series([0.7, 2], dtype="float32"), "more": [{"k": 1}, {"k": 2}]}
    (path,) = paths_of(columns, tmp_path)
    assert read_lines(tmp_path / path) == [{"q": "a", "x": 0.7, "more": {"k": 1}}, {"q": "b", "x": 2, "more": {"k": 2}}]
    with pytest.raises(ValueError, match="differ in length"):
        paths_of(columns | {"q": ["a"]}, tmp_path)


@pytest.mark.parametrize("value", ["a.csv", [{"text": "a"}], pd.DataFrame({"text": ["a"]})])
def test_splits_are_no_columns(tmp_path, value):
    with pytest.raises(TypeError, match="Of splits, pass one"):
        paths_of({"train": value, "test": value}, tmp_path)
