"""--help fits a screen, and --help SECTION and --help-all list what the command accepts."""
import re

import pytest
from program import BIN, ROOT, rhea


def names_in(listing):
    return re.findall(r"^  (\w+) ", listing, re.MULTILINE)


def keys_of(recipe):
    sections = re.split(r"^\[(\w+)\] ", rhea("run", recipe, "--help-all").stdout, flags=re.MULTILINE)[1:]
    return {f"{section}.{name}" for section, text in zip(sections[::2], sections[1::2], strict=True) for name in names_in(text)}


@pytest.fixture(scope="module")
def recipes():
    return {name: keys_of(name) for name in names_in(rhea("ls").stdout.partition("\n\n")[0])}


def test_every_help_fits_a_screen_and_has_an_example(recipes):
    commands = [[name] for name in names_in(rhea("--help").stdout.split("\n\n")[2])]
    assert len(commands) > 20 and len(recipes) > 10
    for command in [[], *commands, *(["run", name] for name in recipes)]:
        text = rhea(*command, "--help").stdout
        assert sum(1 + max(0, len(line) - 1) // 100 for line in text.splitlines()) <= 45, text
        assert "\n  rhea " in text, text


def test_the_help_names_only_keys_that_exist(recipes):
    for recipe, keys in recipes.items():
        assert set(re.findall(r" (\w+\.\w+)=", rhea("run", recipe, "--help").stdout)) <= keys, recipe
    named = re.findall(r'"(\w+\.\w+)["=]', (ROOT / "rhea/config/help/guides.cpp").read_text())
    assert set(named) <= set().union(*recipes.values())


@pytest.mark.parametrize(
    ("recipe", "setting"),
    [
        ("finetune", "tokenizer.vocab_size=300"),
        ("finetune", "dataset.streaming=true"),
        ("dpo", "eval.find_length=true"),
        ("grpo", "adapter.dropout=0.1"),
        ("grpo", "dataset.packing=best_fit"),
        ("pretrain", "optimizer.loraplus_lr_ratio=2"),
        ("pretrain_torchft", "training.max_seconds=5"),
    ],
)
def test_a_rejected_key_is_left_out(recipes, recipe, setting, tmp_path):
    key = setting.partition("=")[0]
    model = ["model.path=./base"] if "model.path" in recipes[recipe] else []
    result = rhea("run", recipe, *model, "dataset.path=data", setting, check=False, cwd=tmp_path)
    assert result.returncode == 2 and key in result.stderr
    assert key not in recipes[recipe] and any(key in keys for keys in recipes.values())


def test_a_section_is_explained_for_its_command():
    assert "train a tokenizer" in " ".join(rhea("pretrain", "--help", "tokenizer").stdout.split())
    text = rhea("help", "finetune", "tokenizer").stdout
    assert names_in(text) == ["path"] and "the model's own" in " ".join(text.split())
    assert "preference" not in rhea("finetune", "--help", "dataset.format").stdout
    assert "few_shot" in names_in(rhea("eval", "-h", "task").stdout)
    result = rhea("finetune", "--help", "optimiser", check=False)
    assert result.returncode == 2 and 'did you mean "optimizer"' in result.stderr


def test_the_reference_names_families_of_recipes():
    assert rhea("docs").stdout.count("pretrain_torchft") <= 5


def test_an_own_trainer_explains_only_the_keys_that_it_adds():
    text = rhea("run", BIN / "flow_runner", "--help").stdout
    assert re.findall(r"^\[(\w+)\]", text, re.MULTILINE) == ["flow"] and "job.dump_folder" in text
    assert "optimizer.beta1" not in text
