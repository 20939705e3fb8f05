"""Evaluation scores the tokens and references that training reads, and tells the model nothing about the answer."""

import json
import math

import grpo_setup
import pytest
from grpo_setup import write_records
from program import metrics, require, rhea
from tiny_base import CHATML, CHATML_WITH_BOS, finetune, make_base, prepare, read_lines, write_chats

pytestmark = pytest.mark.core


def evaluate(root, model, *overrides):
    """Returns the output folder."""
    rhea("eval", model, f"dataset.cache_folder={root}/cache", f"eval.output={root}/out", "eval.with_base=false", *overrides)
    return root / "out"


def outputs(folder):
    return [example["outputs"][-1] for example in read_lines(folder / "examples.jsonl")]


def require_validation_loss(folder, run, case):
    validation = [line for line in metrics(run) if "validation_loss" in line][-1]
    tokens = sum(output["tokens"] for output in outputs(folder))
    require(tokens == validation["validation_tokens"], f"{case}: {tokens} tokens are scored, but validation has {validation}")
    loss = -sum(output["logprob"] for output in outputs(folder)) / tokens
    # The engine and the training model sum fp32 numbers in different orders.
    require(math.isclose(loss, validation["validation_loss"], abs_tol=1e-4), f"{case}: {loss}, but validation has {validation}")


def chats_are_framed_as_in_training(folder):
    root = prepare(folder)
    write_chats(root / "test.jsonl", count=5, question="Was {} fine?")
    for name, template in (("with_bos", CHATML_WITH_BOS), ("without_bos", CHATML)):
        (root / f"{name}.jinja").write_text(template)
        for train_on in ("assistant", "all"):
            run = root / f"{name}_{train_on}"
            finetune(root, f"dataset.chat_template={root}/{name}.jinja", f"dataset.train_on={train_on}",
                     f"validation.path={root}/test.jsonl", f"job.dump_folder={run}")
            require_validation_loss(run / "eval", run, run.name)
        run = root / f"{name}_assistant"
        require_validation_loss(evaluate(root, run, f"dataset.path={root}/test.jsonl"), run, f"rhea eval {run.name}")


def texts_are_framed_as_in_training(folder):
    root = prepare(folder)
    write_records(root / "train.jsonl", [{"text": f"Number {i} is fine."} for i in range(24)])
    write_records(root / "test.jsonl", [{"text": f"Was {i} fine?"} for i in range(5)])
    data = [f"dataset.path={root}/train.jsonl", f"validation.path={root}/test.jsonl", "dataset.packing=best_fit"]
    for name, framing in (("both", []), ("no_bos", ["dataset.add_bos=false"]), ("no_eos", ["dataset.add_eos=false"])):
        finetune(root, *data, *framing, f"job.dump_folder={root}/{name}")
        require_validation_loss(root / name / "eval", root / name, name)


def rhea_eval_scores_plain_text_as_lm_eval_does(folder):
    """Each token of the text is predicted, the first from BOS, and no EOS. The tokenizer has one token per byte."""
    root = prepare(folder)
    texts = ["One.", "Two or three."]
    write_records(root / "test.jsonl", [{"text": text} for text in texts])
    finetune(root, f"dataset.path={root}/texts.jsonl", "validation.enable=false")
    for model in (root / "base", root / "run"):
        tokens = [output["tokens"] for output in outputs(evaluate(root, model, f"dataset.path={root}/test.jsonl"))]
        require(tokens == list(map(len, texts)), f"{model.name}: {tokens} tokens of {texts} are scored")


def the_response_does_not_depend_on_the_reference(folder):
    """The model has learned to go on and on, and all examples have the same prompt."""
    root = prepare(folder)
    make_base(root / "base", tied=False)
    write_chats(root / "chats.jsonl", answer="a" * 200)
    references = ["No.", "Not so very fine.", "It is not fine, and here are the reasons for that."]
    chats = [[{"role": "user", "content": "Is 99 fine?"}, {"role": "assistant", "content": text}] for text in references]
    write_records(root / "test.jsonl", [{"messages": messages} for messages in chats])
    finetune(root, f"validation.path={root}/test.jsonl", "training.seq_len=256", "training.steps=20", "optimizer.lr=1e-2")
    for scored in (root / "run/eval", evaluate(root, root / "run", f"dataset.path={root}/test.jsonl")):
        lengths = [len(output["text"]) for output in outputs(scored)]
        require(len(set(lengths)) == 1, f"{scored.name}: the responses have {lengths} characters for the references {references}")
        require(lengths[0] >= len(references[-1]), f"{scored.name}: {lengths[0]} characters leave no room for the longest one")
    limited = outputs(evaluate(root, root / "run", f"dataset.path={root}/test.jsonl", "eval.max_new_tokens=5"))
    require([output["text"] for output in limited] == ["aaaaa"] * 3, f"eval.max_new_tokens is ignored: {limited}")


def a_grpo_run_is_scored_against_its_own_references(folder):
    root = grpo_setup.prepare(folder)
    numbers = range(4)
    chats = [[{"role": "user", "content": f"Say {i}."}, {"role": "assistant", "content": f"It is {i}."}] for i in numbers]
    layouts = {
        "solution": [{"question": f"Say {i}.", "solution": f"It is {i}.", "answer": str(i)} for i in numbers],
        "messages": [{"messages": chats[i], "answer": str(i)} for i in numbers],
    }
    for name, records in layouts.items():
        data = f"dataset.path={root}/{name}.jsonl"
        write_records(root / f"{name}.jsonl", records)
        grpo_setup.grpo(root, data, "training.steps=1", run=name)
        rewarded = {rollout["prompt"]: rollout["reference"] for rollout in grpo_setup.completions(root / name, 1)}
        examples = read_lines(evaluate(root, root / name, data) / "examples.jsonl")
        scored = {example["prompt"]: example["reference"] for example in examples}
        require(scored == rewarded == {f"Say {i}.": str(i) for i in numbers}, f"{name}: scores {scored}, rewards {rewarded}")
    on_text = evaluate(root, root / "solution", f"dataset.path={root}/texts.jsonl", "eval.max_examples=2")
    require(json.loads((on_text / "results.json").read_text())["task"] == "text", "other data is not detected as usual")
