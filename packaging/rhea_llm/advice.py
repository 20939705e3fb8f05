"""Rewrites what the native programs advise, which is written for a shell, as Python arguments and calls.

Commands that Python has no function for, such as `rhea serve`, stay as they are.
"""
import csv
import functools
import json
import os
import re
import shlex
import subprocess
from collections.abc import Mapping, Sequence
from typing import Any

from rhea_llm import launcher

PARAMETERS = {"model.path": "model", "dataset.path": "data", "job.dump_folder": "output", "validation.path": "validation_data"}
RECIPES = ("finetune", "classifier", "dpo", "distill", "grpo", "pretrain")
FUNCTIONS = {name: name for name in (*RECIPES, "predict")} | {"eval": "evaluate"}
METHODS = ("chat", "export", "report", "resume")

SETTING = r"""(?<![^\s(])(?:"\w+\.\w+=[^"\\]+"|'\w+\.\w+=(?:'\\''|[^'])+'|\w+\.\w+=(?:'[^']*'|\\'|[^\s'"\\])+(?<![.,;:)?]))"""
NAME = "|".join([*FUNCTIONS, *METHODS])
OTHER_COMMAND = rf"(?:^|:) +rhea (?!(?:run )?(?:{NAME})\b)\w+ .*"
COMMAND = re.compile(rf"(?<![\w/.-])(`?)rhea (?:run )?({NAME})\b\1|{OTHER_COMMAND}", re.MULTILINE)
WORD = re.compile(r""" +((?:'[^'\n]*'|"(?:\\.|[^"\\\n])*"|\\'|[^\s'"\\])+(?<![.,;:)?`]))""")
# Unlike a word of the sentence, it is a setting, an option, a path, a placeholder in capitals, or in quotes.
ARGUMENT = re.compile(r"""[^(]*[=/].*|--\w+|\w[\w-]*\.\w.*|[A-Z_]{3,}|['"].*""")
OPTIONS_WITH_VALUE = ("--config", "--nproc", "--output", "--type", "--calibration")
PHRASES = {
    "section.key=value (--help-all lists": "section={'key': value} (docs/config.md lists",
    "--verbose": "verbose=True",
    "leave out --nproc": "leave out nproc",
}


def short_path(path: str) -> str:
    return path.removeprefix(os.getcwd() + os.sep)


def value_of(key: str, text: str) -> object:
    if re.fullmatch(r"true|false|-?(0|[1-9]\d*)(\.\d+)?(e-?\d+)?", text):
        return json.loads(text)
    if key != "dataset.path":
        return short_path(text)
    paths = next(csv.reader(text.removeprefix("[").removesuffix("]").splitlines(), skipinitialspace=True), [""])
    return short_path(paths[0]) if len(paths) == 1 else list(map(short_path, paths))


def keywords_of(settings: Sequence[str], has_parameters: bool = True) -> dict[str, Any]:
    """Turns `dataset.epochs=3` and `job.dump_folder=a` into {"dataset": {"epochs": 3}, "output": "a"}."""
    parameters: dict[str, Any] = {}
    sections: dict[str, dict[str, object]] = {}
    for key, text in (setting.split("=", 1) for setting in settings):
        section, _, name = key.removeprefix("--").rpartition(".")
        is_parameter = key in PARAMETERS or name in ("inputs", "outputs") or section == "predict"
        if not section or (is_parameter and has_parameters):
            parameters[PARAMETERS.get(key, name)] = value_of(key, text)
        else:
            sections.setdefault(section, {})[name] = value_of(key, text)
    if "model" in parameters and "model" in sections:
        sections["model"] = {"path": parameters["model"]} | sections["model"]
    return parameters | sections


def written(values: Sequence[object], keywords: Mapping[str, Any]) -> str:
    return ", ".join([*map(repr, values), *(f"{name}={value!r}" for name, value in keywords.items())])


def training_call(recipe: str, operands: list[str], settings: list[str]) -> str:
    """None leaves the model or the data to the config."""
    keys = ["dataset.path"] if recipe == "pretrain" else ["model.path", "dataset.path"]
    required = {PARAMETERS[key]: None for key in keys} | {"output": "NEW_FOLDER"}
    keywords = keywords_of([*map("{}={}".format, keys, operands), *settings])
    return f"rhea_llm.{recipe}({written([], required | keywords)})"


def evaluation_call(operands: list[str], keywords: dict[str, Any]) -> str:
    if len(operands) > 1 and "data" not in keywords and re.fullmatch(r"FILE|.*\.(?!gguf)[a-z]+", operands[-1]):
        keywords = {"data": operands.pop()} | keywords
    return f"rhea_llm.evaluate({written([operands[0] if len(operands) == 1 else operands], keywords)})"


def call_of(command: str, words: Sequence[str]) -> str:
    """Returns the call that does what `rhea COMMAND WORDS` does."""
    settings = [word for word in words if re.match(r"(--|\w+\.)\w+=", word)]
    operands = [short_path(word) for word in words if word not in settings and not word.startswith("--")]
    if command in RECIPES and words:
        return training_call(command, operands, settings)
    keywords = keywords_of(settings, has_parameters=command != "resume")
    if not operands:
        name = f"Run.{command}" if command in METHODS else f"rhea_llm.{FUNCTIONS[command]}"
        return f"{name}({written([], keywords)})"
    if command == "eval":
        return evaluation_call(operands, keywords)
    model, *others = operands
    if command == "predict":
        keywords.pop("output", None)  # the call returns the rows
        return f"rhea_llm.predict({written(operands, keywords)})"
    if command == "chat" and model.endswith(".gguf"):
        return f"rhea_llm.predict({written([model, ['Hello']], keywords)})"
    return f"rhea_llm.Run({model!r}).{command}({written(['Hello'] if command == 'chat' else others, keywords)})"


def leading_path(text: str) -> str:
    """Returns the longest existing path with spaces that the text begins with, because some messages do not quote it."""
    pieces = text.partition("\n")[0].split(" ") if text.startswith("/") else []
    candidates = (" ".join(pieces[:count]).rstrip(".,;") for count in range(len(pieces), 1, -1))
    return next(filter(os.path.exists, candidates), "")


def split_arguments(text: str) -> tuple[list[str], str]:
    """Splits the text after a command's name into its arguments and the rest of the sentence. Options get their value by "="."""
    words: list[str] = []
    while found := WORD.match(text):
        follows_option = bool(words) and words[-1] in OPTIONS_WITH_VALUE
        if not (follows_option or ARGUMENT.fullmatch(found[1]) or os.path.exists(found[1])):
            break
        path = leading_path(text[found.start(1) :])
        word = path or shlex.split(found[1])[0]
        words.append(f"{words.pop()}={word}" if follows_option else word)
        text = text[found.start(1) + len(path or found[1]) :]
    return words, text


def with_arguments(text: str) -> str:
    """Rewrites the settings in a text without commands."""
    for phrase, replacement in PHRASES.items():
        text = text.replace(phrase, replacement)
    text = re.sub(rf"{SETTING}(?: {SETTING})*", lambda found: written([], keywords_of(shlex.split(found[0]))), text)
    return re.sub(rf"(?<![\w/])(?:{'|'.join(map(re.escape, PARAMETERS))})\b", lambda found: f"`{PARAMETERS[found[0]]}`", text)


def in_python_terms(message: str) -> str:
    """Rewrites the commands in a message as calls, and its settings as arguments."""
    rest = re.sub(r"(?m)^command line: | \\\n", "", message)
    parts = []
    while found := COMMAND.search(rest):
        parts.append(with_arguments(rest[: found.start()]))
        rest = rest[found.end() :]
        if found[2]:
            words, rest = split_arguments(rest)
            parts.append(call_of(found[2], words))
        else:
            parts.append(found[0])
    return "".join(parts) + with_arguments(rest)


@functools.cache
def documented_sections() -> frozenset[str]:
    program, environment = launcher.locate()
    reference = subprocess.run([program, "docs"], env=environment, capture_output=True, text=True, check=False).stdout
    return frozenset(re.findall(r"(?m)^#+ \[(\w+)\]", reference))


def log_line_in_python_terms(line: str, known_sections: frozenset[str]) -> str:
    """The log also quotes the user's data, in which `self.size=3` is no setting."""
    sections = {setting.lstrip("'\"").partition(".")[0] for setting in re.findall(SETTING, line)}
    is_advice = sections or line.startswith("[rhea] ") or COMMAND.search(line)
    return in_python_terms(line) if is_advice and sections <= known_sections else line
