"""Errors of the Python package advise arguments that can be pasted into the call."""
import pandas as pd
import pytest
import rhea_llm
from rhea_llm.settings import as_arguments, overrides


@pytest.mark.parametrize(
    ("keys", "expected"),
    [
        ({"dataset.epochs": 2, "dataset.shuffle": False}, "dataset={'epochs': 2, 'shuffle': False}"),
        ({"model.path": "a", "job.dump_folder": "b"}, "model='a', output='b'"),
        ({"model.path": "a", "model.quantize": "q8_0"}, "model={'path': 'a', 'quantize': 'q8_0'}"),
    ],
)
def test_settings_become_arguments(keys, expected):
    assert as_arguments(keys) == expected


@pytest.mark.parametrize(
    ("name", "advice"),
    [("eval_dataset", "validation_data="), ("peft_config", "adapter="), ("val_data", "validation_data="), ("rows", "a setting")],
)
def test_another_trainers_argument_is_answered_with_ours(tmp_path, name, advice):
    with pytest.raises(rhea_llm.ConfigError, match=advice) as error:
        rhea_llm.finetune("./base", "chats.jsonl", tmp_path, **{name: pd.DataFrame({"text": ["a cell"]})})
    assert "a cell" not in str(error.value)


def test_a_key_without_its_section(tmp_path):
    with pytest.raises(rhea_llm.ConfigError) as error:
        rhea_llm.finetune("./base", "chats.jsonl", tmp_path, epochs=3, verbose=True)
    assert error.value.suggested_settings == {"dataset.epochs": 3}
    assert str(error.value).endswith('did you mean "dataset.epochs=3"?\nIn Python: dataset={\'epochs\': 3}')


def test_verbose_is_a_flag():
    assert overrides({"verbose": True}) == ["--verbose"] and overrides({"verbose": False}) == []
