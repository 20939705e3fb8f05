"""A config without job.recipe selects its recipe by the keys that it sets, not by what its strings contain."""

import pathlib
import textwrap
import tomllib

from grpo_setup import write_records
from program import require, rhea
from tiny_base import prepare, settings

# Each would select another recipe if it were a key or a section.
LINES = ["task: add", "task = add", "[task]", "dpo: no", "[grpo]", "[distill]", "[fault_tolerance]", "eval.models = x",
         "[adapter]", "model.path = x"]
FILES = {
    "basic.toml": '[dataset]\nprompt_template = """\n{text}"""\n\n[model]\n{key} = "{value}"\n',
    "literal.toml": "[dataset]\nprompt_template = '''\n{text}'''\n\n[model]\n{key} = '{value}'\n",
    "block.yaml": "dataset:\n  prompt_template: |\n{indented}model:\n  {key}: {value}\n",
}


def write_config(path, text, key, value):
    path.write_text(FILES[path.name].format(text=text, indented=textwrap.indent(text, "    "), key=key, value=value))
    return path


def recipe_of(config):
    return rhea("run", "--config", config, "--help").stdout.partition(":")[0]


def lines_of_a_string_select_no_recipe(folder):
    wrong = []
    for recipe, key, value in (("finetune", "path", "base"), ("pretrain", "flavor", "debugmodel_tiny")):
        for name in FILES:
            for line in LINES:
                found = recipe_of(write_config(pathlib.Path(folder, name), f"Read this.\n{line}\n", key, value))
                if found != recipe:
                    wrong.append(f"{name} with the line {line!r} selects {found} instead of {recipe}")
    require(not wrong, "\n".join(wrong))


def keys_after_a_string_select_the_recipe(folder):
    for name, recipe, more in (
        ("basic.toml", "dpo", "[dpo]\nbeta = 0.2\n"),
        ("literal.toml", "grpo", "[grpo]\ngroup_size = 2\n"),
        ("block.yaml", "distill", "distill:\n  teacher: base\n"),
    ):
        config = write_config(pathlib.Path(folder, name), "[task]\n", "path", "base")
        config.write_text(config.read_text() + more)
        require(recipe_of(config) == recipe, f"{name} selects {recipe_of(config)} instead of {recipe}")


def a_multi_line_template_trains(folder):
    root = prepare(folder)
    write_records(root / "sums.jsonl", [{"question": f"{i} + 1", "output": str(i + 1)} for i in range(8)])
    template = "[task]\ntask: {{ question }}\n"
    for name in FILES:
        run = root / f"run-{name}"
        config = write_config(root / name, template, "path", root / "base")
        rhea("run", "--config", config, *settings(root, f"dataset.path={root}/sums.jsonl", f"job.dump_folder={run}"))
        saved = tomllib.loads((run / "config.toml").read_text())
        require((saved["job"]["recipe"], saved["dataset"]["prompt_template"]) == ("finetune", template), f"{name}: {saved}")
