"""Errors of the Python package advise arguments that can be pasted into the call."""
import pytest
import rhea_llm
from rhea_llm.settings import in_python_terms, overrides


@pytest.mark.parametrize(
    ("message", "expected"),
    [
        ("add dataset.format=chat dataset.epochs=2.", "add dataset={'format': 'chat', 'epochs': 2}."),
        ("(validation.enable=false turns it off)", "(validation={'enable': False} turns it off)"),
        ("add 'dataset.column_map=prompt=it'\\''s me'", "add dataset={'column_map': \"prompt=it's me\"}"),
        ("add dataset.text_key='my text', or not", "add dataset={'text_key': 'my text'}, or not"),
        ("add dataset.inputs=a,b dataset.outputs=c", "add inputs='a,b', outputs='c'"),
        ("Choose another job.dump_folder", "Choose another `output`"),
        ("Use model.path=outputs/a instead", "Use model='outputs/a' instead"),
        ("set predict.max_new_tokens=9", "set max_new_tokens=9"),
        ("To score it: rhea eval run dataset.path=FILE", "To score it: rhea eval run dataset.path=FILE"),
        ("runs/model.path=a: no dataset.paths", "runs/model.path=a: no dataset.paths"),
        ("runs/optimizer.lr=3/a.csv: isn't there", "runs/optimizer.lr=3/a.csv: isn't there"),
    ],
)
def test_settings_become_arguments(message, expected):
    assert in_python_terms(message) == expected


def test_a_key_without_its_section(tmp_path):
    with pytest.raises(rhea_llm.ConfigError) as error:
        rhea_llm.finetune("./base", "chats.jsonl", tmp_path, epochs=3, verbose=True)
    assert str(error.value) == "\"epochs=3\" is not a setting; did you mean dataset={'epochs': 3}?"


def test_verbose_is_a_flag():
    assert overrides({"verbose": True}) == ["--verbose"] and overrides({"verbose": False}) == []
