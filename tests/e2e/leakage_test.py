"""No score counts what the model has seen: splits by prompt, trained examples in rhea eval, and few-shot examples."""

import json
import math
import re
import shutil

import grpo_setup
import pytest
from grpo_setup import write_records
from program import require, rhea
from tiny_base import finetune, prepare, read_lines, require_error, settings, warnings_of, write_chats


def evaluate(root, *arguments, **options):
    return rhea("eval", *arguments, f"eval.output={root}/out", f"dataset.cache_folder={root}/cache", **options)


def prompts_of(folder):
    return [example["prompt"] for example in read_lines(folder / "examples.jsonl")]


def metrics_of(folder):
    models = json.loads((folder / "results.json").read_text())["models"]
    return [{name: metric["value"] for name, metric in model["metrics"].items()} for model in models]


def write_repeated_prompts(root):
    """Four records for each of 15 prompts, far apart in the file."""
    pairs = [{"prompt": f"Is {i % 15} fine?", "chosen": f"Yes {i}.", "rejected": f"No {i}."} for i in range(60)]
    write_records(root / "pairs.jsonl", pairs)
    write_records(root / "repeated.jsonl", [{"question": pair["prompt"], "answer": pair["chosen"]} for pair in pairs])


def one_prompt_stays_on_one_side(folder):
    root = prepare(folder)
    write_repeated_prompts(root)
    for recipe, data in (("dpo", "pairs"), ("finetune", "repeated")):
        for split_by in ("prompt", "position"):
            run = root / f"{recipe}-{split_by}"
            options = [f"dataset.path={root}/{data}.jsonl", "validation.share=0.3", "training.steps=1", f"job.dump_folder={run}"]
            result = rhea(recipe, *settings(root, *options, *(["validation.split_by=position"] * (split_by == "position"))))
            held_out = prompts_of(run / "eval")
            leaked = sum(held_out.count(prompt) < 4 for prompt in held_out)
            said = warnings_of(result, "prompt that is also trained on")
            if split_by == "prompt":
                require(held_out and leaked == 0 and not said, f"{run.name} splits prompts: {held_out}")
            else:
                require(leaked > 0 and f" {leaked} of {len(held_out)} " in said[0], f"{leaked} leak, but: {said}")


@pytest.mark.core
def a_shared_greeting_is_not_the_prompt(folder):
    root = prepare(folder)
    forms = {"Is {}?": "Yes.", "is {}?": "No."}
    chats = [("Hello", "Hi", form.format(i), answer) for form, answer in forms.items() for i in range(20)]
    roles = ("user", "assistant") * 2
    records = [{"messages": [{"role": role, "content": text} for role, text in zip(roles, chat, strict=True)]} for chat in chats]
    write_records(root / "chats.jsonl", records)
    result = finetune(root, "validation.share=0.3", "training.steps=1")
    held_out = [prompt.lower() for prompt in prompts_of(root / "run/eval")]
    require(held_out and all(held_out.count(prompt) == 2 for prompt in held_out), f"a question is on both sides: {held_out}")
    require(not warnings_of(result, "also trained on"), f"a false alarm:\n{result.stderr}")


def white_space_and_masks_do_not_part_a_prompt(folder):
    root = prepare(folder)
    forms = ("Is {} fine?", " Is {} fine?", "Is {} fine?\n")
    write_records(
        root / "chats.jsonl", [{"question": form.format(i), "answer": f"Yes {form!r}."} for form in forms for i in range(15)]
    )
    for run, options in ("masked", []), ("all", ["dataset.train_on=all"]):
        result = finetune(root, "validation.share=0.3", "training.steps=1", f"job.dump_folder={root}/{run}", *options)
        evaluate(root, root / run, "eval.with_base=false")
        held_out = [re.search(r"Is \d+", prompt)[0] for prompt in prompts_of(root / "out")]
        require(held_out and all(held_out.count(prompt) == 3 for prompt in held_out), f"{run} splits prompts: {held_out}")
        require(f"{len(held_out)} of 45 documents" in result.stderr and not warnings_of(result, "also trained on"), result.stderr)
    result = finetune(root, "validation.share=0.3", "training.steps=1", "validation.split_by=prompt")
    require(warnings_of(result, "have a prompt that a training record holds too"), result.stderr)
    before = prompts_of(root / "run/eval")
    rhea("resume", root / "run", "training.steps=2")
    require(prompts_of(root / "run/eval") == before, "a run that was split by tokens holds out other examples")


def duplicate_pairs_are_counted_as_pairs(folder):
    root = prepare(folder)
    pairs = [{"prompt": f"Is {i} fine?", "chosen": "Yes.", "rejected": "No."} for i in range(3)]
    write_records(root / "pairs.jsonl", pairs)
    write_records(root / "some.jsonl", [*pairs[:2], {**pairs[2], "rejected": "Never."}])
    data = [f"dataset.path={root}/pairs.jsonl", f"validation.path={root}/some.jsonl"]
    result = rhea("validate", "job.recipe=dpo", *settings(root, *data))
    require(warnings_of(result, "2 of 3 validation pairs are exact duplicates"), result.stderr)


def the_texts_of_a_mixture_are_accounted_for(folder):
    root = prepare(folder)
    notes = [{"text": f"Note {i} is short."} for i in range(5)]
    write_records(root / "notes.jsonl", notes[:3])
    write_records(root / "more.jsonl", notes[1:])
    mixture = f"dataset.path={root}/chats.jsonl,{root}/notes.jsonl"
    finetune(root, mixture, "validation.enable=false", "training.steps=1")
    result = evaluate(root, root / "run", f"dataset.path={root}/more.jsonl")
    require(warnings_of(result, "trained on 2 of these 4"), result.stderr)
    require(warnings_of(evaluate(root, root / "base", mixture), "only the chats"), "the texts are left out silently")


def a_shared_instruction_is_split_by_example(folder):
    root = prepare(folder)
    write_records(root / "chats.jsonl", [{"question": "Write a poem.", "answer": f"Roses {i}."} for i in range(30)])
    result = finetune(root, "validation.share=0.2", "training.steps=1")
    require(0 < len(prompts_of(root / "run/eval")) < 15 and warnings_of(result, "also trained on"), result.stderr)


def a_run_without_the_key_keeps_its_split(folder):
    root = prepare(folder)
    write_repeated_prompts(root)
    options = [f"dataset.path={root}/repeated.jsonl", "validation.share=0.3"]
    finetune(root, *options, "validation.split_by=position")
    before = prompts_of(root / "run/eval")
    config = root / "run/config.toml"
    config.write_text(re.sub(r"split_by = .*\n", "", config.read_text()))
    (root / "run/run_spec.json").unlink()
    rhea("resume", root / "run", "training.steps=5")
    require(prompts_of(root / "run/eval") == before, "the resumed run holds out other examples")
    require_error(rhea("resume", root / "run", "training.steps=6", "validation.split_by=prompt", check=False), "by prompt")


@pytest.mark.core
def trained_examples_are_counted_under_any_name(folder):
    root = prepare(folder)
    finetune(root, "validation.share=0.2")
    held_out = prompts_of(root / "run/eval")
    trained = [question for question in (f"Is {i} fine?" for i in range(24)) if question not in held_out]
    rows = [f"{question},Yes.\n" for question in [*trained[:3], held_out[0], "Is this new?"]]
    (root / "copy.csv").write_text("question,answer\n" + "".join(rows))
    data = f"dataset.path={root}/copy.csv"
    templates = ["task.prompt=Q: {{ question }}", "task.answer={{ answer }}", "eval.max_new_tokens=2"]
    for model, options in (("run", []), ("run/adapter", []), ("run", templates)):
        result = evaluate(root, root / model, data, *options)
        require(warnings_of(result, "trained on 3 of these 5"), f"{model} {options}:\n{result.stderr}")
    unrecorded = shutil.copytree(root / "run", root / "unrecorded")
    (root / "chats.jsonl").rename(root / "moved.jsonl")
    require(warnings_of(evaluate(root, unrecorded, data), "trained on 3 of these 5"), "the run needs its data to tell")
    write_chats(root / "new.jsonl", count=4, question="Was {} fine?")
    require(not warnings_of(evaluate(root, root / "run", f"dataset.path={root}/new.jsonl"), "trained on"), "these are new")


def runs_are_compared_on_what_all_held_out(folder):
    root = prepare(folder)
    write_chats(root / "chats.jsonl", count=60)
    for run, share in (("a", 0.4), ("b", 0.15)):
        finetune(root, f"validation.share={share}", f"job.dump_folder={root}/{run}")
    evaluate(root, root / "a")
    require(prompts_of(root / "out") == prompts_of(root / "a/eval"), "one run is not scored on its own split")
    for ours, own in zip(metrics_of(root / "out"), metrics_of(root / "a/eval"), strict=True):
        require(math.isclose(ours["loss"], own["loss"], rel_tol=1e-5), f"{ours} differs from the run's {own}")
    for order in ("ab", "ba"):
        evaluate(root, *(root / run for run in order), root / "base")
        require(prompts_of(root / "out") == prompts_of(root / "b/eval"), f"{order}: b was trained on some of these")
    finetune(root, "validation.enable=false", f"job.dump_folder={root}/all")
    require_error(evaluate(root, root / "a", root / "all", check=False), "validation.enable=false")
    require_error(evaluate(root, root / "a", "dataset.format=text", check=False), "dataset.path")


def lists_of_answers_keep_the_split(folder):
    """A skipped record shifts the places of the others."""
    root = prepare(folder)
    records = [{"question": f"Who is {i}?", "answer": [f"Al {i}", f"Bo {i}"] if i != 2 else ""} for i in range(30)]
    write_records(root / "chats.jsonl", records)
    finetune(root, "validation.share=0.3", "dataset.column_map=answer=answer")
    evaluate(root, root / "run")
    require(prompts_of(root / "out") == prompts_of(root / "run/eval"), "rhea eval holds out other examples than the run")
    for results in ("out", "run/eval"):
        for example in read_lines(root / results / "examples.jsonl"):
            require(json.loads(example["reference"])[1] == f"Bo {example['prompt'][7:-1]}", f"{results}: {example}")
    trained = 29 - len(prompts_of(root / "out"))
    result = evaluate(root, root / "run", f"dataset.path={root}/chats.jsonl")
    require(warnings_of(result, f"trained on {trained} of these 29"), result.stderr)


def a_response_that_is_an_array_is_not_a_list_of_answers(folder):
    root = prepare(folder)
    finetune(root, "training.steps=40", "optimizer.lr=1e-2", "validation.enable=false")
    for answer, expected in ((["No.", "Yes."], 1), ('["No.", "Yes."]', 0)):
        write_records(root / "test.jsonl", [{"question": "Is 3 fine?", "answer": answer}])
        evaluate(root, root / "run", f"dataset.path={root}/test.jsonl", "eval.with_base=false")
        require(read_lines(root / "out/examples.jsonl")[0]["outputs"][0]["text"] == "Yes.", "the model was to answer Yes.")
        require(metrics_of(root / "out")[0]["exact_match"] == expected, f"{answer!r}: {metrics_of(root / 'out')}")


@pytest.mark.core
def examples_that_differ_before_the_last_message_are_new(folder):
    root = prepare(folder)
    for name, first in (("chats", 0), ("new", 100)):
        tickets = [{"system": f"Ticket {first + i}", "question": "Urgent?", "answer": "yes"} for i in range(30)]
        write_records(root / f"{name}.jsonl", tickets)
    finetune(root, "validation.share=0.3")
    evaluate(root, root / "run")
    require(prompts_of(root / "out") == prompts_of(root / "run/eval"), "held-out examples count as trained on")
    require(not warnings_of(evaluate(root, root / "run", f"dataset.path={root}/new.jsonl"), "trained on"), "these are new")


def grpo_keeps_the_system_prompt_of_its_base(folder):
    root = grpo_setup.prepare(folder)
    write_chats(root / "chats.jsonl")
    finetune(root, "dataset.system_prompt=Be brief.", f"job.dump_folder={root}/sft")
    grpo_setup.grpo(root, f"model.path={root}/sft", "training.steps=1", "training.seq_len=128")
    require('system_prompt = "Be brief."' in (root / "run/config.toml").read_text(), "the rollouts lack the system prompt")


def a_grpo_run_is_scored_by_its_rewards(folder):
    root = grpo_setup.prepare(folder)
    pattern = "^[^ ]"
    grpo_setup.grpo(root, f"grpo.regex={pattern}", "grpo.reward_weights=0.5", "training.steps=1")
    data = f"dataset.path={root}/prompts.jsonl"
    evaluate(root, root / "run", data)
    examples = read_lines(root / "out/examples.jsonl")
    for model, metrics in enumerate(metrics_of(root / "out")):
        rewards = [example["outputs"][model]["scores"]["reward"] for example in examples]
        require(set(rewards) <= {0, 0.5} and math.isclose(metrics["reward"], sum(rewards) / len(rewards)), metrics)
    command = f"grpo.reward_command=touch {root}/started; while read -r line; do echo 0.25; done"
    grpo_setup.grpo(root, "grpo.rewards=program", "grpo.regex=", command, "training.steps=1", run="program")
    (root / "started").unlink()
    result = evaluate(root, root / "program", data)
    require("eval.reward=true" in result.stderr and not (root / "started").exists(), "the command ran unasked")
    evaluate(root, root / "program", data, "eval.reward=true")
    require([metrics["reward"] for metrics in metrics_of(root / "out")] == [0.25, 0.25], metrics_of(root / "out"))


@pytest.mark.core
def a_question_is_not_its_own_example(folder):
    root = prepare(folder)
    questions = [{"question": f"Is {i} odd?", "answer": "yes" if i % 2 else "no"} for i in range(4)]
    write_records(root / "test.jsonl", questions[:1])
    write_records(root / "others.jsonl", questions[1:])
    write_records(root / "all.jsonl", [{**questions[0], "answer": "yes"}, *questions])
    task = ["task.prompt={{ question }}", "task.answer={{ answer }}", "task.choices=no,yes", "task.few_shot=2"]
    task += ["task.sampler=first_n", f"dataset.path={root}/test.jsonl"]
    found = []
    for pool in ("others", "all"):
        evaluate(root, root / "base", *task, f"task.few_shot_path={root}/{pool}.jsonl")
        found.append(read_lines(root / "out/examples.jsonl")[0]["outputs"][0]["choice_logprobs"])
    require(found[0] == found[1], f"the question saw itself: {found}")
