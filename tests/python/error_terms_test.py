"""Errors of the Python package advise arguments that can be pasted into the call."""
import pandas as pd
import pytest
import rhea_llm
from rhea_llm.advice import documented_sections, in_python_terms, log_line_in_python_terms
from rhea_llm.settings import overrides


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
        ("add model.quantize=q8_0 model.path=a", "add model={'path': 'a', 'quantize': 'q8_0'}"),
        ("command line: a\ncommand line: b", "a\nb"),
        ("runs/model.path=a: no dataset.paths", "runs/model.path=a: no dataset.paths"),
        ("runs/optimizer.lr=3/a.csv: isn't there", "runs/optimizer.lr=3/a.csv: isn't there"),
    ],
)
def test_settings_become_arguments(message, expected):
    assert in_python_terms(message) == expected


@pytest.mark.parametrize(
    ("message", "expected"),
    [
        ("To score it: rhea eval a/b a.gguf FILE", "To score it: rhea_llm.evaluate(['a/b', 'a.gguf'], data='FILE')"),
        ("To score it: rhea eval a/b dataset.path=FILE", "To score it: rhea_llm.evaluate('a/b', data='FILE')"),
        ("rhea eval BASE a/b.gguf test.csv", "rhea_llm.evaluate(['BASE', 'a/b.gguf'], data='test.csv')"),
        ("rhea predict a/b FILE --output NEW.csv", "rhea_llm.predict('a/b', 'FILE')"),
        ('rhea resume "a b" training.steps=8. Or not', "rhea_llm.Run('a b').resume(training={'steps': 8}). Or not"),
        ("rhea resume RUN model.path=NEW_PATH", "rhea_llm.Run('RUN').resume(model={'path': 'NEW_PATH'})"),
        ("rhea resume runs/lr=3", "rhea_llm.Run('runs/lr=3').resume()"),
        ("rhea export a/b NAME.gguf --type Q8_0", "rhea_llm.Run('a/b').export('NAME.gguf', type='Q8_0')"),
        ("rhea chat a.gguf, or llama-cli -m a.gguf", "rhea_llm.predict('a.gguf', ['Hello']), or llama-cli -m a.gguf"),
        ("x: rhea dpo trains on pairs", "x: rhea_llm.dpo() trains on pairs"),
        ("use rhea dpo (job.recipe=dpo)", "use rhea_llm.dpo() (job={'recipe': 'dpo'})"),
        ("`rhea export` merges it", "Run.export() merges it"),
        ("rhea finetune a/b 'dataset.path=c.csv,d'", "rhea_llm.finetune(model='a/b', data=['c.csv', 'd'], output='NEW_FOLDER')"),
        (
            "rhea run dpo --nproc 2 --config a/config.toml \\\n  job.dump_folder=b",
            "rhea_llm.dpo(model=None, data=None, output='b', nproc=2, config='a/config.toml')",
        ),
        ("Check it:   rhea validate model.path=a", "Check it:   rhea validate model.path=a"),
        ("see /opt/rhea eval", "see /opt/rhea eval"),
    ],
)
def test_commands_become_calls(message, expected):
    assert in_python_terms(message) == expected


@pytest.mark.parametrize("line", ["self.size=3", "ls --verbose", "open(model.path)", "echo 'a \\"])
def test_the_log_keeps_the_users_data(line):
    assert log_line_in_python_terms(line, documented_sections()) == line


@pytest.mark.parametrize(
    ("name", "advice"),
    [("eval_dataset", "validation_data="), ("peft_config", "adapter="), ("val_data", "validation_data="), ("rows", "section=")],
)
def test_another_trainers_argument_is_answered_with_ours(tmp_path, name, advice):
    with pytest.raises(rhea_llm.ConfigError, match=advice) as error:
        rhea_llm.finetune("./base", "chats.jsonl", tmp_path, **{name: pd.DataFrame({"text": ["a cell"]})})
    assert "a cell" not in str(error.value)


def test_a_key_without_its_section(tmp_path):
    with pytest.raises(rhea_llm.ConfigError) as error:
        rhea_llm.finetune("./base", "chats.jsonl", tmp_path, epochs=3, verbose=True)
    assert str(error.value) == "\"epochs=3\" is not a setting; did you mean dataset={'epochs': 3}?"


def test_verbose_is_a_flag():
    assert overrides({"verbose": True}) == ["--verbose"] and overrides({"verbose": False}) == []
