"""Pastes each setting that a message about data or evaluation advises into a shell, and checks that it works.

A whole run also fails for any message in the sources that has a setting and that no case has followed. Those about pictures
are in picture_advice_test.py.
"""

import json
import pathlib
import shlex
import shutil

import pyarrow as pa
import pyarrow.parquet as pq
from advice import ABOUT_PICTURES, Advice, messages_with_settings
from common import finetune
from left_out_test import windows
from program import ROOT, logged_step, require, rhea, tiny, write_texts
from record_files import assistant, run, scores, user, write
from stand_ins import conversation, published, write_stand_in
from ticket_runs import train
from tiny_base import CHATML, make_base, prepare, read_lines, require_error
from tiny_vision import color_rows, make_vision_base
from user_data_test import write_workbook

CHAT = [user("Tea?"), assistant("Yes.")]
EXCHANGE = {"question": "Tea?", "answer": "Yes."}
TRAINED = "\u203aYes."
GRPO = ["job.recipe=grpo", "grpo.max_new_tokens=8"]
# Messages that name a setting without advising it.
MENTIONS = [
    "dataset.empty_rows=answer needs several outputs",
    "dataset.response_form=lines needs several outputs",
    " in the same document (model.document_mask=true)",
    "fit training.seq_len={}",
    "it was trained with validation.enable=false",
    "eval.kind=completion scores one answer",
    "but dataset.train_on=all trains on it",
    "eval.reward=true needs a GRPO run",
    "grpo.rewards=number cannot use a whole object",
    "grpo.rewards=number needs one number",
    "grpo.rewards=number needs a number as the answer",
    "grpo.rewards=exact_match needs an answer",
]
followed = []


def advised(result, after, fill=()):
    """Returns the settings that follow these words in a message. `fill` has values for their placeholders."""
    followed.append(Advice(result.stderr, after))
    return followed[-1].filled(fill)


def follow(folder, settings, cases, command="data inspect", fill=()):
    """Each case names the words before a piece of advice, and what the output has when it is followed."""
    first = run(folder, command, *settings, check=False)
    for after, expected in cases.items():
        advice = advised(first, after, fill)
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
    indented = write(folder, "agent.traj", json.dumps({"messages": CHAT}, indent=2))
    follow(folder, [indented], {"seems to hold messages": '"role"'})
    follow(folder, [write(folder, "g.txt", "Notes."), "dataset.format=chat"], {".arrow files, or": "Notes."})
    exchange = write(folder, "h.jsonl", [EXCHANGE])
    follow(folder, [exchange, "dataset.format=text"], {"look like chats": TRAINED})
    follow(folder, [exchange, "dataset.format=prompt"], {"train on the responses": "valid"}, "validate")
    follow(folder, [write(folder, "i.jsonl", [{"messages": CHAT}]), "dataset.format=text"], {"look like chats": TRAINED})


def advice_on_columns(folder):
    nested = write(folder, "a.jsonl", [{"in": {"q": "Tea?"}, "out": {"a": "Yes."}}])
    follow(folder, [nested], {"Name them": TRAINED}, fill=["in.q", "out.a"])
    body = write(folder, "b.jsonl", [{"ask": "Tea?", "body": "Yes."}])
    follow(folder, [body, "dataset.format=text"], {"holds the text": "Yes."}, fill=["body"])
    follow(folder, [body, "dataset.column_map=prompt=ask,response=bdy"], {"Name the field": TRAINED}, fill=["body"])
    exchange = write(folder, "c.jsonl", [EXCHANGE])
    follow(folder, [exchange, "dataset.format=text"], {"Name the field": "Yes."}, fill=["answer"])
    follow(folder, [exchange, "dataset.column_map=question=ask"], {"Name the field": TRAINED}, fill=["question"])
    swapped = run(folder, "data inspect", exchange, "dataset.column_map=answer=output", check=False)
    followed.append(Advice(swapped.stderr, "wrong way round; write", pattern=r"\w+=\w+"))
    require(TRAINED in run(folder, "data inspect", exchange, f"dataset.column_map={followed[-1].settings[0]}").stdout, "swap")
    encoded = rhea("tokenize", "base", "--output", "shards", "c.jsonl", cwd=folder, check=False)
    require(TRAINED in run(folder, "data inspect", exchange, *advised(encoded, "look like chats")).stdout, encoded.stderr)


def test_advice_on_logs_and_media(tmp_path):
    request = {"model": "m", "messages": CHAT[:1]}
    follow(
        tmp_path, [write(tmp_path, "a.jsonl", [{"sent": request, "got": "Yes."}])], {"a field holds it": TRAINED}, fill=["got"]
    )
    log = write(tmp_path, "b.jsonl", [{"sent": request, "got": {"choices": [{"message": CHAT[1]}]}}])
    assert TRAINED in run(tmp_path, "data inspect", log).stdout
    both = write(tmp_path, "e.jsonl", [{"request": request, "response": "No.", "raw": {"choices": [{"message": CHAT[1]}]}}])
    follow(tmp_path, [both], {"train on that reply": TRAINED})
    pictures = write(tmp_path, "c.jsonl", [{"question": "<image>\nTea?", "answer": "Yes.", "image": "a.png"}])
    follow(tmp_path, [pictures], {"its text alone": TRAINED})
    pq.write_table(pa.Table.from_pylist([EXCHANGE | {"image": b"\xff\xd8"}]), tmp_path / "i.parquet")
    follow(tmp_path, ["dataset.path=i.parquet"], {"train without them": TRAINED})
    unknown = write(tmp_path, "f.jsonl", [{"request": request, "response": {"verdict": "Yes."}}])
    follow(tmp_path, [unknown], {"train on it as JSON": "verdict"})
    lists = write(tmp_path, "g.jsonl", [{"prompt": "Tea?", "response": ["Yes.", "Sure."]}])
    follow(tmp_path, [lists], {"whole list is the response": "Sure.", "each item alone": TRAINED})
    written = write(tmp_path, "h.jsonl", [{"text": "### Human: Tea?### Assistant: Yes."}])
    follow(tmp_path, [written], {"as plain text": "Human: Tea?"})
    table = write(tmp_path, "d.csv", "scan,title,text,label\na.png,Hi,Tea?,Yes.\n")
    follow(tmp_path, [table], {"respond to": "user\ntitle: Hi\ntext: Tea?"})


def test_advice_of_predict(tmp_path):
    make_base(f"{tmp_path}/base")
    text = "Is there any tea?"
    cases = [
        ({"Is there any tea?": text}, "If it is the name"),
        ({"note": text, "topic": "x"}, "is the prompt?"),
        ({"ticket": {"messages": [user(text)], "topic": "x"}, "number": 1}, "are nested"),
        ({"user": "ann", "note": text}, "a name or an id"),
        ({"question": "Why?", "note": text}, "does not see the text"),
    ]
    for number, (record, after) in enumerate(cases):
        command = ["predict", "./base", write(tmp_path, "a.jsonl", [record]), "predict.max_new_tokens=1", "--output"]
        advice = advised(rhea(*command, f"first{number}.jsonl", cwd=tmp_path, check=False), after, fill=["note"])
        log = rhea(*command, f"second{number}.jsonl", *advice, cwd=tmp_path).stderr
        assert text in log and after not in log


def advice_on_mixtures(folder):
    write(folder, "usual.jsonl", [{"prompt": "Milk?", "response": "No."}])
    write(folder, "own.csv", "text,category\nTea?,Yes.\n")
    write(folder, "third.csv", "mail,topic\nRum?,Never.\n")
    for paths in ("own.csv,usual.jsonl", "usual.jsonl,own.csv"):
        refused = run(folder, "data inspect", f"dataset.path={paths}", check=False)
        shown = run(folder, "data inspect", f"dataset.path={paths}", *advised(refused, "respond to")).stdout
        require("dataset.format" not in refused.stderr and TRAINED in shown and "\u203aNo." in shown, refused.stderr + shown)
    mapped = "dataset.column_map=prompt=text,response=category"
    require_error(run(folder, "data inspect", "dataset.path=own.csv,third.csv", mapped, check=False), "Rename them")
    misspelled = ["dataset.path=usual.jsonl,usual.jsonl", "dataset.column_map=response=anwser"]
    require_error(run(folder, "data inspect", *misspelled, check=False), 'no field "anwser"')
    for records in ([EXCHANGE, {"text": "Notes."}], [{"text": "Notes."}, EXCHANGE]):
        refused = run(folder, "data inspect", write(folder, "both.jsonl", records), check=False)
        require_error(refused, "keep them in separate files")
        require("dataset.format=" not in refused.stderr, refused.stderr)


def advice_on_files(folder):
    for name, answer in ("old", "No."), ("new", "Yes."):
        pathlib.Path(folder, "set", name).mkdir(parents=True)
        write(folder, f"set/{name}/a.jsonl", [{"question": "Tea?", "answer": answer}])
    subsets = "".join(f"- config_name: {name}\n  data_files: {name}/a.jsonl\n" for name in ("old", "new"))
    write(folder, "set/README.md", f"---\nconfigs:\n{subsets}---\n")
    follow(folder, ["dataset.path=./set"], {"Choose one": TRAINED}, fill=["new"])
    follow(folder, ["dataset.path=./set", "dataset.subset=neu"], {"Choose one": TRAINED}, fill=["new"])
    sheets = {name: [["question", "answer"], ["Tea?", name]] for name in ("No.", "Yes.")}
    follow(folder, [f"dataset.path={write_workbook(f'{folder}/a.xlsx', sheets)}"], {"Choose one": TRAINED}, fill=["Yes."])
    pathlib.Path(folder, "notes").mkdir()
    write(folder, "notes/a.txt", "Notes.")
    for path, text in ("./set/new", TRAINED), ("./notes", "Notes."):
        settings = [f"dataset.path={path}", "dataset.split=test"]
        settings.remove(*advised(run(folder, "data inspect", *settings, check=False), "leave out"))
        require(text in run(folder, "data inspect", *settings).stdout, "the folder is not read")
    orders = [
        write(folder, "b.csv", "ask,reply,status\nTea?,Yes.,sent\nRum?,No.,cancelled\n"),
        "dataset.column_map=prompt=ask,response=reply",
    ]
    follow(folder, orders, {"To skip such rows": TRAINED, "To train on them too": "\u203aNo."})


def test_advice_on_reasoning_in_a_pair(tmp_path):
    sides = {side: [*CHAT[:1], assistant(f"<think>Hm.</think>{side}"), *CHAT] for side in ("chosen", "rejected")}
    template = f"dataset.chat_template={ROOT}/.venv/templates/trl/chat_templates/qwen3.jinja"
    follow(tmp_path, ["job.recipe=dpo", write(tmp_path, "a.jsonl", [sides]), template], {"all reasoning with": "chosen"})


def advice_on_pairs(folder):
    ranked = write(folder, "a.csv", "prompt,Bad answer,Good answer\nTea?,No.,Yes.\n")
    follow(folder, ["job.recipe=dpo", ranked], {"To prefer": "\u203aYes.<|im_end|>\n\n-- rejected"})
    asked = write(folder, "asked.jsonl", [{"Customer Question": "Tea?", "Good Answer": "Yes.", "Bad Answer": "No."}])
    follow(folder, ["job.recipe=dpo", asked], {"To prefer": "Tea?"})
    texts = write(folder, "b.jsonl", [{"chosen": "Tea? Yes.", "rejected": "Tea? No."}])
    follow(folder, ["job.recipe=dpo", texts], {"include the prompt": "Tea?\u203a Yes."})
    chats = write(folder, "c.jsonl", [{"prompt": CHAT[:1], "chosen": CHAT[1:], "rejected": [assistant("No.")]}])
    follow(folder, ["job.recipe=dpo", chats, "dataset.format=preference_text"], {"For messages": TRAINED})
    own = write(folder, "d.csv", "ask,Bad answer,Good answer\nTea?,No.,Yes.\n")
    follow(folder, ["job.recipe=dpo", own, "dataset.column_map=prompt=ask"], {"To prefer": TRAINED})


def advice_on_rewards(folder):
    number = [*GRPO, "grpo.rewards=number"]
    verl = write(folder, "a.jsonl", [{"prompt": [user("9+9?")], "reward_model": {"style": "rule", "ground_truth": "18"}}])
    whole = [verl, "dataset.column_map=answer=reward_model"]
    follow(folder, [*number, *whole], {"only a reward program": "\u203a18<"})
    require_error(run(folder, "validate", *GRPO, *whole, check=False), "only a reward program")
    run(folder, "validate", *GRPO, *whole, "grpo.rewards=program", "grpo.reward_command=cat")
    follow(
        folder, [*GRPO, "grpo.rewards=json", write(folder, "ask.csv", "ask\nTea?\n")], {"Name the field": "Tea?"}, fill=["ask"]
    )
    own = [write(folder, "c.csv", "ask,sum\n9+9?,18\n"), "dataset.column_map=prompt=ask"]
    for settings in number, GRPO:
        require_error(run(folder, "data inspect", *settings, *own, check=False), "add answer=COLUMN to dataset.column_map")
        require("\u203a18<" in run(folder, "data inspect", *settings, *own, f"{own[1]},answer=sum").stdout, "no answer")
    follow(folder, [*number, write(folder, "d.csv", "prompt,answer\nWhen?,3:45\n")], {"Rewrite it": "\u203a3:45<"})
    follow(folder, [*GRPO, write(folder, "e.csv", "prompt,answer\n9+9?,Add. #### 18\n")], {"final numbers": "#### 18<"})


def test_advice_on_thumbs(tmp_path):
    thumbs = write(tmp_path, "a.jsonl", [{"prompt": f"Tea {i}?", "completion": "Yes.", "label": i > 0} for i in range(3)])
    advice = advised(run(tmp_path, "dpo", thumbs, check=False), "good responses alone")
    require("KTO" not in run(tmp_path, "finetune", thumbs, *advice, "training.steps=1", "job.dump_folder=run").stderr, advice)


def test_advice_on_the_loss_of_dpo(tmp_path):
    settings = [write(tmp_path, "a.jsonl", [{"prompt": "Tea?", "chosen": "Yes.", "rejected": "No."}]), "training.steps=1"]
    advice = advised(run(tmp_path, "dpo", *settings, "job.dump_folder=first"), "For plain DPO")
    assert "is plain DPO" in run(tmp_path, "dpo", *settings, "job.dump_folder=plain", *advice).stderr


def test_advice_on_episodes(tmp_path):
    data = write(tmp_path, "a.jsonl", [EXCHANGE])
    write(tmp_path, "reward.sh", """sed -u 's/.*"final": true.*/0.25/; s/^{.*/{}/'\n""")
    reward = ["grpo.rewards=program", "grpo.reward_command=sh reward.sh", "grpo.max_new_tokens=2", "grpo.max_turns=2"]
    run(tmp_path, "grpo", data, *reward, "training.steps=1", "job.dump_folder=run", "result.answers=0")
    command = ["eval", "run", data, "dataset.format=prompt"]
    refused = rhea(*command, cwd=tmp_path, check=False)
    rhea(*command, *advised(refused, "first responses alone"), cwd=tmp_path)
    command += advised(refused, "To run it")
    rhea(*command, *advised(rhea(*command, cwd=tmp_path, check=False), "whole record"), "eval.output=scores", cwd=tmp_path)
    assert json.loads((tmp_path / "scores/results.json").read_text())["models"][-1]["metrics"]["reward"]["value"] == 0.25


def advice_on_a_reward_program(folder):
    data = write(folder, "a.jsonl", [EXCHANGE])
    write(folder, "reward.sh", "while read -r line; do echo 0.25; done\n")
    reward = ["grpo.rewards=program", "grpo.reward_command=sh reward.sh", "grpo.max_new_tokens=2"]
    run(folder, "grpo", data, *reward, "training.steps=1", "job.dump_folder=run", "result.answers=0")
    command = ["eval", "run", data, "eval.output=scores"]
    rhea(*command, *advised(rhea(*command, cwd=folder), "not scored by its reward"), cwd=folder)
    model = json.loads(pathlib.Path(folder, "scores/results.json").read_text())["models"][-1]
    require(model["metrics"]["reward"]["value"] == 0.25, model)
    command = ["eval", "run", write(folder, "b.jsonl", [{"prompt": "Tea?"}]), "eval.output=prompts"]
    rhea(*command, *advised(rhea(*command, cwd=folder, check=False), "can score them"), cwd=folder)
    model = json.loads(pathlib.Path(folder, "prompts/results.json").read_text())["models"][-1]
    require(model["metrics"]["reward"]["value"] == 0.25, model)


def advice_on_sequences(folder):
    long = write(folder, "a.jsonl", [{"question": "Tea?", "answer": "Yes." * 9}, {"question": "?", "answer": "No."}])
    follow(folder, [long, "training.seq_len=40", "dataset.overlong=truncate"], {"are longer than": "Yes." * 9})
    follow(folder, [long, "training.steps=999", "dataset.epochs=-1"], {"To train for all steps": "valid"}, "validate")
    text = write(folder, "b.txt", "Notes. " * 9)
    follow(folder, [text, "training.seq_len=16", "dataset.overlong=drop"], {"cuts or drops them": "Notes."})
    weighted = [write(folder, "c.jsonl", [EXCHANGE | {"w": 2}]), "dataset.weight_column=w", "training.seq_len=64"]
    follow(folder, [*weighted, "training.max_norm=1"], {"gradient clipping": TRAINED})


def advice_on_templates(folder):
    write(folder, "odd.jinja", "{% for m in messages %}{{ messages | length }}{{ m.content }}{{ eos_token }}{% endfor %}")
    chat = write(folder, "a.jsonl", [{"messages": CHAT * 2}])
    follow(folder, [chat, "dataset.chat_template=odd.jinja"], {". Use ": "Yes."})
    call = {"role": "assistant", "content": "", "tool_calls": [{"function": {"name": "brew", "arguments": {}}}]}
    calls = write(folder, "b.jsonl", [{"messages": [user("Tea?"), call]}])
    follow(folder, [calls, "dataset.chat_template=chatml"], {"does not support tools": "brew"})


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


def test_advice_on_templates_that_rewrite_responses(tmp_path):
    marked = "{{ m.content }}{{ '!' if loop.index == 1 and loop.length < 3 }}"
    write(tmp_path, "own.jinja", CHATML.replace("{{ m.content }}", marked))
    chat = [write(tmp_path, "a.jsonl", [{"messages": CHAT * 2}]), "dataset.chat_template=own.jinja", "dataset.thinking=verbatim"]
    follow(tmp_path, chat, {"dataset.train_on=last, ": "Yes.", ". Use ": "Yes."})


def test_advice_on_moved_reasoning(tmp_path):
    draft = {"prompt": "Tea?", "response": "Yes.", "own": "1", "prediction_note": "", "prediction_reasoning": "Hm."}
    follow(tmp_path, [write(tmp_path, "a.jsonl", [draft])], {"To train on it, add": "Hm."})


def test_advice_on_a_length_within_an_epoch(tmp_path):
    write_texts(tmp_path)
    settings = ["finetune", "dataset.path=texts.jsonl", "dataset.packing=concat", "job.dump_folder=run", "result.answers=0"]
    run(tmp_path, *settings, "training.steps=1")
    follow_to_step(tmp_path, 2, "shuffled epoch", *settings, "training.seq_len=16")
    follow_to_step(tmp_path, 3, "beginning of the data", *settings, "training.seq_len=16")


def advice_on_changed_data(folder):
    settings = ["job.dump_folder=run", "dataset.epochs=0", "result.answers=0"]
    run(folder, "finetune", write(folder, "a.jsonl", [{"messages": CHAT}]), *settings, "training.steps=1")
    other = write(folder, "b.jsonl", [{"messages": CHAT * 2}])
    follow_to_step(folder, 2, "on the new data", "finetune", other, *settings)


def advice_on_qat(folder):
    settings = [write(folder, "a.jsonl", [{"messages": CHAT}]), "dataset.epochs=0", "result.answers=0", "training.steps=1"]

    def qat_type(name):
        return json.loads(pathlib.Path(folder, name, "adapter/rhea.json").read_text()).get("qat_type")

    run(folder, "finetune", *settings, "job.dump_folder=run", "model.qat=q4_0")
    continued = [*settings, "model.path=./run"]
    advice = advised(run(folder, "finetune", *continued, "job.dump_folder=plain"), "To keep that")
    run(folder, "finetune", *continued, "job.dump_folder=kept", *advice)
    changed = [*settings, "job.dump_folder=run", "training.steps=2", "model.qat=q8_0"]
    run(folder, "finetune", *changed, *advised(run(folder, "finetune", *changed, check=False), "Start a new run"))
    types = [qat_type(name) for name in ("plain", "kept", "NEW_FOLDER")]
    require(types == [None, "q4_0", "q8_0"], types)


def follow_to_step(folder, step, after, *arguments, start=run):
    """Follows the advice for a run that does not resume."""
    arguments = [*arguments, f"training.steps={step}"]
    start(folder, *arguments, *advised(start(folder, *arguments, check=False), after))
    require(logged_step(f"{folder}/run") == step, f"{after}: the run did not go on")


def advice_on_changed_pretraining(folder):
    def pretrain(folder, *settings, check=True):
        return rhea("pretrain", *tiny(folder, tokenizer__path=f"{folder}/base"), *settings, check=check)

    base = make_base(f"{folder}/base")
    pretrain(folder, "training.steps=1")
    write_texts(folder, seed=2)
    follow_to_step(folder, 4, "with the new data", start=pretrain)
    tokenizer = json.loads((base / "tokenizer.json").read_text())
    tokenizer["normalizer"] = {"type": "Replace", "pattern": {"String": "the"}, "content": "a"}
    (base / "tokenizer.json").write_text(json.dumps(tokenizer))
    follow_to_step(folder, 5, "new one anyway", start=pretrain)


def advice_on_evaluation(folder):
    for name, content, after, references in (
        ("one.csv", "Question,A,B,Correct Answer\n?,cat,dog,2\n?,hen,cow,1\n", "count from 1", ["dog", "hen"]),
        ("one.jsonl", [{"question": "?", "choices": ["cat", "dog"], "label": 2}], "count from 1", ["dog"]),
        ("index.csv", "question,A,B,answer\n?,1,0,1\n?,1,0,0\n", "could be indices", ["0", "1"]),
        ("letter.csv", "question,A,B,answer\n?,B,A,A\n?,B,A,B\n", "could be letters", ["B", "A"]),
        ("never.csv", "question,A,B,C,answer\n" + "?,cat,dog,hen,1\n" * 5, "count from 1", ["cat"] * 5),
        ("zero.csv", "question,A,B,C,answer\n" + "?,cat,dog,hen,1\n" * 5, "count from 0", ["dog"] * 5),
    ):
        data = write(folder, name, content)
        examples = scores(folder, data, *advised(run(folder, "eval", data, check=False), after))
        require([example["reference"] for example in examples] == references, f"{name}: {examples}")
    unnamed = [write(folder, "own.csv", "stem,A,B,key\n?,cat,dog,B\n"), "dataset.column_map=question=stem"]
    read = write(folder, "read.jsonl", [{"question": "Who?", "choices": ["Ann", "Bob"], "answer": 0, "article": "Ann did it."}])
    follow(folder, [read], {"If not": "acc"}, "eval")
    advice = advised(run(folder, "eval", *unnamed, check=False), "looks like multiple choice", ["key"])
    require(scores(folder, *unnamed, *advice)[0]["reference"] == "dog", advice)
    short = [write(folder, "short.csv", "q,a\nTea?,Yes.\n"), "eval.max_new_tokens=2"]
    task = advised(run(folder, "eval", *short, "task.answer={{ a }}", check=False), "as in")
    require(scores(folder, *short, *task)[0]["prompt"] == "Q: Tea? A:", task)
    for setting in "dataset.chat_template=chatml", "dataset.system_prompt=Be brief.":
        follow(folder, [*short, *task, setting], {"would have no effect": "exact_match"}, "eval")


def test_advice_on_tables(tmp_path):
    def train(rows, *settings, **options):
        table = [write(tmp_path, "t.csv", "\n".join(rows)), "dataset.inputs=q", "dataset.outputs=*", "training.steps=1"]
        return run(tmp_path, "finetune", *table, "checkpoint.enable=false", "validation.enable=false", *settings, **options)

    stray = ["q,k", "odd,ask again", *(f"{i},{'xz'[i % 2]}" for i in range(40))]
    unique = ["q,k", *(f"{i},{i}{'x' * 60}" for i in range(2000))]
    unlabelled = ["q,k,n", *(f"a{i} b{i},a{i},b{i}" for i in range(20)), *(f"{i},," for i in range(20))]
    cases = [
        (stray, [], "correct the cell or", "one of ask again"),
        (["q,k", "odd,TODO", *stray[2:]], [], "If it is an answer", "TODO"),
        (unique, ["dataset.output_kinds=k=label"], "too many for a label", "exact text"),
        (["q,k,n", *(f"{i},x,{'y' * (i < 20)}" for i in range(40))], [], "their right answer", "step 1"),
        (unlabelled, [], "not labelled yet,", "the row has no output"),
        (unlabelled, [], "their right answer", "step 1"),
    ]
    for number, (rows, settings, after, expected) in enumerate(cases):
        advice = advised(train(rows, *settings, f"job.dump_folder=first{number}", check=False), after)
        assert expected in train(rows, *advice, f"job.dump_folder=second{number}").stderr


def test_advice_on_guessed_kinds(tmp_path):
    table = write(tmp_path, "t.csv", "q,net price\n" + "".join(f"x{i}y,{i}.25\n" for i in range(40)))
    settings = [table, "dataset.inputs=q", "dataset.outputs=*", "training.steps=1", "job.dump_folder=run"]
    settings.append("validation.enable=true")
    followed.append(Advice(run(tmp_path, "finetune", *settings).stdout, "by their kinds"))
    assert "net price.abs_error" in run(tmp_path, "finetune", *settings, *followed[-1].filled(())).stdout.partition("Verdict")[0]


def test_advice_on_labels_with_few_rows(tmp_path):
    table = write(tmp_path, "t.csv", "q,team\n" + "".join(f"x{i}y,team{i % 3}\n" for i in range(18)))
    settings = [table, "dataset.inputs=q", "dataset.outputs=team", "training.steps=1", "job.dump_folder=run"]
    advice = advised(run(tmp_path, "finetune", *settings), "To limit it to these")
    assert "may write new" not in run(tmp_path, "finetune", *settings, *advice, "job.dump_folder=closed").stderr
    assert len(json.loads((tmp_path / "closed/table_schema.json").read_text())["outputs"][0]["values"]) == 3


def test_advice_on_a_single_conversation(tmp_path):
    log = write(tmp_path, "log.jsonl", [{"messages": window} for window in windows(0)[1:]])
    settings = [log, "training.steps=1", "job.dump_folder=run", "validation.enable=true"]
    advice = advised(run(tmp_path, "finetune", *settings, check=False), "Name other conversations")
    run(tmp_path, "finetune", *settings, *advice)
    assert logged_step(tmp_path / "run") == 1


def test_advice_on_too_little_text(tmp_path):
    write(tmp_path, "note.txt", "One short note. " * 9)
    command = ["pretrain", "--config", "llama3/debugmodel", "dataset.path=note.txt", "training.seq_len=8", "training.steps=1"]
    command += ["job.dump_folder=run", "validation.enable=true", "dataset.document_start=^One"]
    rhea(*command, *advised(rhea(*command, cwd=tmp_path, check=False), "train without validation"), cwd=tmp_path)
    assert logged_step(tmp_path / "run") == 1


def test_advice_on_renamed_inputs(tmp_path):
    table = [write(tmp_path, "t.csv", "s,b,k\nHi,Tea?,x\n"), "dataset.inputs=s,b", "dataset.outputs=k"]
    run(tmp_path, "finetune", *table, "training.steps=1", "job.dump_folder=run")
    command = ["predict", "run", write(tmp_path, "new.csv", "b,title\nRum?,Ho\n"), "--output", "out.csv"]
    (setting,) = advised(
        rhea(*command, "dataset.inputs=b,title", cwd=tmp_path, check=False), "pair them in", fill=["title", "b=b"]
    )
    assert "s: Ho" in rhea(*command, setting.replace("INPUT", "s"), cwd=tmp_path).stderr


def test_advice_on_rows_without_the_trained_prompt(tmp_path):
    table = [write(tmp_path, "t.csv", "mail,reply\nTea?,Yes.\n"), "dataset.column_map=prompt=mail,response=reply"]
    run(tmp_path, "finetune", *table, "training.steps=1", "job.dump_folder=run")
    command = ["predict", "run", write(tmp_path, "new.csv", "id,question\n1,Rum?\n"), "--output", "out.csv"]
    advice = advised(rhea(*command, cwd=tmp_path, check=False), "take the prompt from")
    assert "Rum?" in rhea(*command, *advice, cwd=tmp_path).stderr


def test_advice_on_unclosed_thoughts(tmp_path):
    base, tuned = tmp_path / "base", tmp_path / "tuned"
    write_stand_in(published("deepseek_r1_distill"), base)
    finetune(base, [conversation()], tuned, "dataset.thinking=verbatim", "training.seq_len=64", steps=40)
    settings = [f"model.path={tuned}", f"dataset.path={tuned}.jsonl", "dataset.epochs=100", "training.steps=1"]
    settings += ["grpo.max_new_tokens=30", "grpo.temperature=0.1", "grpo.rewards=exact_match"]
    advice = advised(run(tmp_path, "grpo", *settings, "job.dump_folder=thinking"), "closing their thought")
    assert "closing their thought" not in run(tmp_path, "grpo", *settings, "job.dump_folder=plain", *advice).stderr
    rewards = [read_lines(tmp_path / name / "metrics.jsonl")[0]["train_reward"] for name in ("thinking", "plain")]
    assert rewards == [0, 1]
    truncated = run(tmp_path, "grpo", *settings, "job.dump_folder=truncated", "grpo.max_new_tokens=1")
    assert "closing their thought" not in truncated.stderr
    run(tmp_path, "grpo", *settings, "job.dump_folder=ranks", "--nproc=2", "training.steps=3")
    assert (tmp_path / "ranks/rhea.log").read_text().count("closing their thought") == 2  # at the start, and once it is stuck


def test_advice_on_a_lost_starting_adapter(tmp_path):
    root = prepare(tmp_path)
    train("first", "base", "chats.jsonl", cwd=root)
    shutil.copytree(root / "first/adapter", root / "borrowed")
    train("second", "borrowed", "chats.jsonl", cwd=root)
    shutil.rmtree(root / "borrowed")
    advice = advised(rhea("eval", "second", cwd=root, check=False), "To score it alone")
    assert "exact_match" in rhea("eval", "second", *advice, cwd=root).stdout


def test_advice_on_pictures_that_an_evaluation_would_miss(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    make_vision_base("base")
    records = [{"prompt": f"What color is {row['image']} in?", "response": row["color"]} for row in color_rows(range(3))]
    settings = [write(tmp_path, "a.jsonl", records), "eval.max_new_tokens=1"]
    advice = advised(run(tmp_path, "eval", *settings, check=False), "To score the text alone")
    assert "exact_match" in run(tmp_path, "eval", *settings, *advice).stdout


def test_all_advice_is_followed(whole_file):
    messages = {text: file for text, file in messages_with_settings().items() if not str(file).startswith(ABOUT_PICTURES)}
    stale = [mention for mention in MENTIONS if not any(mention in literal for literal in messages)]
    require(not stale, f"no message has these words any more: {stale}")
    advising = [literal for literal in messages if not any(mention in literal for mention in MENTIONS)]
    missed = [f"{messages[literal]}: {literal}" for literal in advising if not any(each.is_from(literal) for each in followed)]
    require(not missed, "no case follows the advice of:\n" + "\n".join(missed))
    print(f"followed {len(followed)} pieces of advice, from all {len(advising)} messages that give some")
