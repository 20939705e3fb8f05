"""The Python package, on tiny models."""

import json
import math
import os
import pathlib
import signal
import subprocess
import sys
import time

import datasets
import numpy as np
import pandas as pd
import rhea_llm
from program import BIN, ROOT, logged_step, require, tensors, wait_until_step
from rhea_llm.data import paths_of
from tiny_base import finetune, make_base, prepare, read_lines


def sections(folder, steps=4, **more):
    """The settings of tiny_base.settings()."""
    return {
        "dataset": {"cache_folder": f"{folder}/cache", "epochs": 0},
        "training": {"steps": steps, "seq_len": 128, "mixed_precision_param": "float32"},
        "lr_scheduler.warmup_steps": 1,
        "checkpoint": {"interval": 2},
        "result": {"answers": 0},
        "metrics": {"log_freq": 1, "final_plot": False},
    } | more


def raises(kind, words, function):
    try:
        function()
    except kind as error:
        require(words in str(error), f"expected {words!r}, got {error!r}")
        return error
    sys.exit(f"expected {kind.__name__} with {words!r}")


def test_a_recipe_of_ones_own_trains_and_resumes(folder):
    folder = prepare(folder)
    own = sections(folder, steps=2, recipe=BIN / "own_key_runner", mine={"unused": 7})
    run = rhea_llm.finetune(folder / "base", folder / "chats.jsonl", folder / "own", **own).resume(training={"steps": 3})
    assert (logged_step(run.folder), run.config["mine"]["unused"]) == (3, 7)


def every_form_of_data_gives_the_weights_of_the_command_line(folder):
    folder = prepare(folder)
    finetune(folder)
    records = read_lines(folder / "chats.jsonl")
    frame = pd.DataFrame({"messages": [np.array(record["messages"]) for record in records], "when": pd.NaT, "score": math.nan})
    forms = [folder / "chats.jsonl", records, iter(records), frame, datasets.Dataset.from_list(records)]
    for i, data in enumerate(forms):
        run = rhea_llm.finetune(folder / "base", data, folder / f"run, 'no' {i}", **sections(folder))
        require(tensors(run.folder / "adapter") == tensors(folder / "run/adapter"), f"{type(data)} trains other weights")
    require(len(tensors(run.folder / "adapter")) > 0, "nothing was compared")


def a_dataframe_keeps_its_values(folder):
    columns = {"label": [1, math.nan], "stars": [1.0, 2.0], "small": np.float32([0.7, math.nan]), "image": [b"a", b"b"]}
    frame = pd.DataFrame(columns | {"id": [2**60 + 1, 0], "bin": pd.cut([1, 2], [0, 1, 2])}, pd.Index(["a", "b"], name="prompt"))
    (path,) = paths_of(frame, pathlib.Path(folder))
    first = '{"prompt": "a", "label": 1, "stars": 1.0, "small": 0.7, "image": null, "id": 1152921504606846977, "bin": "(0, 1]"}'
    lines = pathlib.Path(path).read_text().splitlines()
    require(lines[0] == first and json.loads(lines[1])["label"] is None, lines)


def a_run_does_what_the_commands_do(folder):
    folder = prepare(folder)
    frame = pd.DataFrame({"q": [f"Is {i} fine?" for i in range(40)], "a": "Yes."})
    keys = sections(folder, 30, optimizer={"lr": 0.03}, validation_data=frame[32:], adapter={"kind": "none"})
    keys["dataset"]["column_map"] = {"prompt": "q", "response": "a"}
    rhea_llm.finetune(folder / "base", frame[:32], folder / "run", **keys)
    run = rhea_llm.Run(folder / "run")
    require([line["step"] for line in run.metrics if "loss" in line] == list(range(1, 31)), run.metrics)
    require(run.scores["tuned"]["loss"] < run.scores["base"]["loss"] and run.config["optimizer"]["lr"] == 0.03, run.scores)
    require(run.chat("Is 77 fine?") == "Yes." and "<iframe" in run._repr_html_(), "no response or report")
    require(run.predict(["Is 1 fine?", math.nan, "Is 2 fine?"]) == ["Yes.", None, "Yes."], "responses are out of place")
    require(run.predict(frame[:2]) == run.predict(frame["q"][:2]) == ["Yes."] * 2, "no responses to a DataFrame")
    require(run.chat("Is 1 fine?", schema={"const": True}) == "true", "the schema is ignored")
    require(run.export(folder / "out.gguf", type="Q8_0", eval=False).read_bytes().startswith(b"GGUF"), "no export")
    held_out = rhea_llm.evaluate(run, output=folder / "scores").scores
    require(abs(list(held_out.values())[-1]["loss"] - run.scores["tuned"]["loss"]) < 1e-4, held_out)
    require(run.resume(training={"steps": 32}).metrics[-1]["step"] == 32, "it did not resume")


def the_other_recipes_run(folder):
    folder = prepare(folder)
    make_base(folder / "teacher", seed=1)
    pairs = [{"prompt": f"Is {i} fine?", "chosen": "Yes.", "rejected": "No."} for i in range(20)]
    tiny = {"flavor": "debugmodel_tiny", "vocab_size": 300}
    runs = {
        "dpo": rhea_llm.dpo(folder / "base", pairs, folder / "dpo", **sections(folder)),
        "distill": rhea_llm.distill(
            folder / "base", folder / "chats.jsonl", folder / "kd", teacher=folder / "teacher", **sections(folder)
        ),
        "pretrain": rhea_llm.pretrain(
            read_lines(folder / "texts.jsonl"), folder / "new", model=tiny, nproc=2, **sections(folder, result=None)
        ),
    }
    for recipe, run in runs.items():
        require(run.config["job"]["recipe"] == recipe and run.metrics[-1]["step"] == 4, f"{recipe}: {run.metrics}")


def grpo(folder, name, reward, data, **more):
    own = {"group_size": 4, "max_new_tokens": 6, "save_completions_freq": 1}
    keys = sections(folder, grpo=own, validation={"share": 0.2}, **{"training.global_batch_size": 2}) | more
    return rhea_llm.grpo(folder / "base", data, folder / name, reward=reward, **keys)


def rewards_get_the_columns_of_their_record(folder):
    folder = prepare(folder, tied=False)
    chats = [{"prompt": [{"role": "user", "content": "Same?"}], "bonus": i, "tests": {"of": [i]}} for i in range(20)]
    batches = []

    def bonus(prompts, completions, completion_ids, bonus, tests, **_):
        require(prompts[0] == chats[0]["prompt"] and tests == [{"of": [i]} for i in bonus], (prompts, tests))
        require(completions[0][0]["role"] == "assistant" and all(map(len, completion_ids)), completions)
        batches.append(bonus)
        return np.array(bonus) * 100

    def length(completions):
        return [len(completion[0]["content"]) or None for completion in completions]

    run = grpo(folder, "run", [bonus, length], chats, nproc=2)
    rollouts = [line for path in (run.folder / "completions").iterdir() for line in read_lines(path)]
    require(len(rollouts) == 32 and len({line["columns"]["bonus"] for line in rollouts}) == 8, rollouts)
    require(all(line["reward"] == 100 * line["columns"]["bonus"] + len(line["completion"]) for line in rollouts), rollouts)
    require(batches[0] == [batches[0][0]] * 4 and run.scores["tuned"]["reward"] >= 100, (batches, run.scores))
    raises(rhea_llm.ConfigError, "the function as `reward`", lambda: rhea_llm.evaluate(run, chats[:3], folder / "none"))
    raises(ValueError, "is a training run", lambda: rhea_llm.evaluate(run, output=run))
    again = rhea_llm.evaluate(run, chats[:3], folder / "scores", reward=lambda bonus: bonus, eval={"max_new_tokens": 4})
    require(all(scores["reward"] == 1 for scores in again.scores.values()), again.scores)


def a_failing_reward_saves_and_resumes(folder):
    folder = prepare(folder, tied=False)
    prompts, calls = [{"prompt": f"Is {i} fine?"} for i in range(20)], []

    def length(completions, **_):
        return [len(text) + text.count("e") for text in completions]

    def failing(**arguments):
        calls.append(1)
        return length(**arguments) if len(calls) < 4 else 1 / 0

    words = "ZeroDivisionError('division by zero'). Step 3 is saved"
    error = raises(rhea_llm.RheaError, words, lambda: grpo(folder, "broken", failing, prompts))
    require(isinstance(error.__cause__, ZeroDivisionError), repr(error.__cause__))
    raises(rhea_llm.ConfigError, "reward=", rhea_llm.Run(folder / "broken").resume)
    resumed = rhea_llm.Run(folder / "broken").resume(reward=length)
    whole = grpo(folder, "whole", length, prompts)
    require(tensors(resumed.folder / "adapter") == tensors(whole.folder / "adapter"), "resuming is not exact")
    error = raises(rhea_llm.RheaError, "reward", lambda: grpo(folder, "short", lambda **_: [1.0], prompts))
    require("8 finite numbers" in str(error.__cause__), repr(error.__cause__))


def errors_are_exceptions_with_the_programs_message(folder):
    folder = prepare(folder)
    chats = folder / "chats.jsonl"

    def train(data=chats, **keys):
        return lambda: rhea_llm.finetune(folder / "base", data, folder / "run", **keys)

    raises(rhea_llm.ConfigError, "optimizer={'lr': 0.001}", train(learning_rate=1e-3))
    raises(rhea_llm.ConfigError, 'did you mean "steps"', train(training={"stpes": 3}))
    raises(rhea_llm.RheaError, "nothing.csv", train(folder / "nothing.csv", training={"seq_len": 64}))
    raises(TypeError, "dataset.path is given twice", train(dataset={"path": "other"}))
    raises(TypeError, "pass one", train(datasets.DatasetDict(train=datasets.Dataset.from_list([{"text": "a"}]))))
    raises(TypeError, "a path or a Run", lambda: rhea_llm.finetune(object(), chats, folder / "run"))
    raises(TypeError, "record 1", train([{"text": "a"}, 7]))
    raises(FileNotFoundError, "not the folder of a run", lambda: rhea_llm.Run(folder))


def start_script(folder):
    script = f"import rhea_llm; rhea_llm.finetune('base', 'chats.jsonl', 'run', **{sections(folder, 100000)!r})"
    environment = dict(os.environ, PYTHONPATH=str(ROOT / "packaging"))
    with open(folder / "log", "w") as log:
        process = subprocess.Popen([sys.executable, "-c", script], cwd=folder, env=environment, stderr=log)
    wait_until_step(process, folder / "run", logged_step(folder / "run") + 3)
    return process, int(pathlib.Path(f"/proc/{process.pid}/task/{process.pid}/children").read_text())


def is_running(pid):
    try:
        return pathlib.Path(f"/proc/{pid}/stat").read_text().rpartition(") ")[2][0] != "Z"
    except (FileNotFoundError, ProcessLookupError):
        return False


def interrupts_and_kills_save_and_leave_no_process(folder):
    folder = prepare(folder)
    for number in signal.SIGINT, signal.SIGKILL:
        process, child = start_script(folder)
        process.send_signal(number)
        require(process.wait(60) == -number, (folder / "log").read_text())
        deadline = time.time() + (60 if number == signal.SIGKILL else 0)
        while is_running(child) and time.time() < deadline:
            time.sleep(0.01)
        require(not is_running(child), f"Rhea outlives {number!r}")
        index = folder / f"run/checkpoint/step-{logged_step(folder / 'run')}/index.json"
        require(json.loads(index.read_text()), "the last step was not saved")


def a_run_that_others_stop_is_an_error_without_scores(folder):
    folder = prepare(folder)
    run = rhea_llm.finetune(folder / "base", folder / "chats.jsonl", folder / "run", **sections(folder))
    require(run.scores, "a finished run has no scores")
    process, child = start_script(folder)
    os.kill(child, signal.SIGTERM)
    require(process.wait(60) == 1 and "RheaError: rhea stopped early" in (folder / "log").read_text(), "no exception")
    require(run.scores == {}, "the scores are those of other weights")
