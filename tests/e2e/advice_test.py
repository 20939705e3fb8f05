#!/usr/bin/env python3
"""Pastes the settings that an error or a warning about data or evaluation advises into a shell, and checks that they work."""

import json
import pathlib
import re
import shlex
import subprocess
import sys

from program import require, run_tests
from record_files import assistant, run, scores, user, write
from tiny_base import make_base

KEY = r"(?:dataset|task|training|checkpoint)\.\w+="
SETTING = rf"(?:'{KEY}[^']*'(?:\\''[^']*')*|{KEY}(?:'[^']*'|[^\s;)]*[^\s;).,:]))"
CHAT = [user("Tea?"), assistant("Yes.")]
TRAINED = "\u203aYes."


def advised(result, after):
    """Returns the settings that follow these words in a message, split by bash."""
    found = re.search(rf"{re.escape(after)}.*?({SETTING}(?: {SETTING})*)", result.stderr)
    require(found, f"no advice after {after!r}:\n{result.stderr}")
    split = subprocess.run(["bash", "-c", f"printf '%s\\0' {found[1]}"], capture_output=True, text=True, check=True)
    return split.stdout.split("\0")[:-1]


def follow(folder, settings, cases, command="data inspect"):
    """Each case names the words before a piece of advice, and what the output has when it is followed."""
    first = run(folder, command, *settings, check=False)
    for after, expected in cases.items():
        advice = advised(first, after)
        result = run(folder, command, *settings, *advice)
        require(
            expected in result.stdout and after not in result.stderr, f"{shlex.join(advice)}:\n{result.stdout}{result.stderr}"
        )


def advice_on_chats(folder):
    pair = {"prompt": "Tea?", "chosen": "Yes.", "rejected": "No."}
    columns = write(folder, "mail.csv", 'Customer\'s mail,"Reply, final"\nTea?,Yes.\n')
    follow(folder, [columns], {"respond to": TRAINED, "as plain text": "Tea?"})
    follow(folder, [write(folder, "a.jsonl", [{"dialog": CHAT}])], {"train on the messages": TRAINED})
    follow(folder, [write(folder, "b.jsonl", [{"question": "Tea?", "answers": {"text": ["Yes."]}}])], {"is nested": TRAINED})
    follow(folder, [write(folder, "c.jsonl", [pair])], {"chosen responses": TRAINED})
    for name, record in ("d.jsonl", pair), ("e.jsonl", {"chosen": CHAT, "rejected": CHAT}):
        follow(folder, [write(folder, name, [record]), "dataset.format=preference"], {"chosen answers only": "valid"}, "validate")
    follow(folder, [write(folder, "f.txt", [{"messages": CHAT}])], {"seems to hold records": '"messages"'})
    follow(folder, [write(folder, "g.txt", "Notes."), "dataset.format=chat"], {".arrow files, or": "Notes."})
    exchange = write(folder, "h.jsonl", [{"question": "Tea?", "answer": "Yes."}])
    follow(folder, [exchange, "dataset.format=text"], {"look like prompts and answers": TRAINED})
    follow(folder, [exchange, "dataset.format=prompt"], {"train on the responses": "valid"}, "validate")
    follow(folder, [write(folder, "i.jsonl", [{"messages": CHAT}]), "dataset.format=text"], {"look like chats": TRAINED})


def advice_on_pairs_and_prompts(folder):
    ranked = write(folder, "a.csv", "prompt,Bad answer,Good answer\nTea?,No.,Yes.\n")
    follow(folder, ["job.recipe=dpo", ranked], {"To prefer": "\u203aYes.<|im_end|>\n\n-- rejected"})
    texts = write(folder, "b.jsonl", [{"chosen": "Tea? Yes.", "rejected": "Tea? No."}])
    follow(folder, ["job.recipe=dpo", texts], {"include the prompt": "Tea?\u203a Yes."})
    grpo = ["job.recipe=grpo", "grpo.rewards=number", "grpo.max_new_tokens=8"]
    verl = write(folder, "c.jsonl", [{"prompt": [user("9+9?")], "reward_model": {"style": "rule", "ground_truth": "18"}}])
    follow(folder, [*grpo, verl], {"answer is missing": "\u203a18<"})
    follow(folder, [*grpo, verl, "dataset.column_map=answer=reward_model"], {"a whole object": "\u203a18<"})
    follow(folder, [*grpo, write(folder, "d.csv", "prompt,Ground Truth\n9+9?,18\n")], {"answer is missing": "\u203a18<"})


def advice_on_sequences(folder):
    long = write(folder, "a.jsonl", [{"question": "Tea?", "answer": "Yes." * 9}, {"question": "?", "answer": "No."}])
    follow(folder, [long, "training.seq_len=40"], {"are longer than": "Yes." * 9})
    follow(folder, [long, "training.steps=999"], {"To train for all steps": "valid"}, "validate")
    text = write(folder, "b.txt", "Notes. " * 9)
    follow(folder, [text, "training.seq_len=16", "dataset.overlong=drop"], {"cuts or drops them": "Notes."})
    pathlib.Path(folder, "odd.jinja").write_text("{% for m in messages %}{{ messages | length }}{{ m.content }}{% endfor %}")
    chat = write(folder, "c.jsonl", [{"messages": CHAT * 2}])
    follow(folder, [chat, "dataset.chat_template=odd.jinja"], {"dataset.train_on=last, ": "Yes."})


def advice_on_framing(folder):
    text = write(folder, "a.txt", "Notes.")
    tokenizer = make_base(f"{folder}/bare") / "tokenizer.json"
    tokenizer.write_text(tokenizer.read_text().replace("<|endoftext|>", "<|a|>").replace("<|im_end|>", "<|b|>"))
    tokenizer.with_name("tokenizer_config.json").unlink()
    config = json.loads(tokenizer.with_name("config.json").read_text())
    tokenizer.with_name("config.json").write_text(json.dumps({**config, "bos_token_id": None, "eos_token_id": None}))
    settings = [text, "model.path=./bare"]
    follow(folder, [*settings, "dataset.add_bos=true", "dataset.add_eos=false"], {"has no BOS token": "otes."})
    follow(folder, settings, {"has no EOS token": "otes."})


def advice_on_changed_data(folder):
    settings = ["job.dump_folder=run", "dataset.epochs=0", "result.answers=0"]
    run(folder, "finetune", write(folder, "a.jsonl", [{"messages": CHAT}]), *settings, "training.steps=1")
    other = write(folder, "b.jsonl", [{"messages": CHAT * 2}])
    follow(folder, [other, *settings, "training.steps=2"], {"on the new data": ""}, "finetune")


def advice_on_evaluation(folder):
    for name, content, after, references in (
        ("one.csv", "Question,A,B,Correct Answer\n?,cat,dog,2\n?,hen,cow,1\n", "count from 1", ["dog", "hen"]),
        ("one.jsonl", [{"question": "?", "choices": ["cat", "dog"], "label": 2}], "count from 1", ["dog"]),
        ("index.csv", "question,A,B,answer\n?,1,0,1\n?,1,0,0\n", "could be indices", ["0", "1"]),
        ("letter.csv", "question,A,B,answer\n?,B,A,A\n?,B,A,B\n", "could be letters", ["B", "A"]),
        ("never.csv", "question,A,B,C,answer\n" + "?,cat,dog,hen,1\n" * 10, "never the answer", ["cat"] * 10),
    ):
        data = write(folder, name, content)
        examples = scores(folder, data, *advised(run(folder, "eval", data, check=False), after))
        require([example["reference"] for example in examples] == references, f"{name}: {examples}")
    short = [write(folder, "short.csv", "q,a\nTea?,Yes.\n"), "eval.max_new_tokens=2"]
    task = advised(run(folder, "eval", *short, "task.answer={{ a }}", check=False), "as in")
    require(scores(folder, *short, *task)[0]["prompt"] == "Q: Tea? A:", task)
    follow(folder, [*short, *task, "dataset.chat_template=chatml"], {"would have no effect": "exact_match"}, "eval")


TESTS = [
    advice_on_chats,
    advice_on_pairs_and_prompts,
    advice_on_sequences,
    advice_on_framing,
    advice_on_changed_data,
    advice_on_evaluation,
]

if __name__ == "__main__":
    run_tests(TESTS, sys.argv[1:])
