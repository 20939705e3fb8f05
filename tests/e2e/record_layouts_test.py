"""The layouts in which other tools keep pairs, chats, prompts and multiple choice, read by every command alike."""

import json
import pathlib

import pytest
from program import require, rhea, tiny
from record_files import assistant, chatml, run, scores, shown_documents, user, write
from tiny_base import require_error, warnings_of

SYSTEM = {"role": "system", "content": "Be kind."}
PAIR = {"chosen": "Yes.", "rejected": "No."}


def inspect_pairs(folder, records, *settings):
    data = write(folder, "pairs.csv" if isinstance(records, str) else "pairs.jsonl", records)
    return run(folder, "data inspect", "job.recipe=dpo", "--rows", 99, data, *settings)


def require_pairs(result, prompts):
    expected = [chatml(*prompt, assistant(response)).strip() for prompt in prompts for response in PAIR.values()]
    require(shown_documents(result.stdout) == expected, f"expected {expected}, got {shown_documents(result.stdout)}")


@pytest.mark.core
def pairs_of_other_trainers_load(folder):
    tea, chat = user("Tea?"), [user("Tea?"), assistant("Yes.")]
    openai = {"preferred_output": [assistant("Yes.")], "non_preferred_output": [assistant("No.")]}
    sharegpt = {side: {"from": "gpt", "value": text} for side, text in PAIR.items()}
    transcript = "\n\nHuman: Hi.\n\nAssistant: Hello.\n\nHuman: Tea?\n\nAssistant:"
    scored = [
        {"score": int(text == "Yes."), "completion": {"role": "model", "parts": [{"text": text}]}} for text in PAIR.values()
    ]
    gemini = {
        "system_instruction": {"parts": [{"text": "Be kind."}]},
        "contents": [{"role": "user", "parts": [{"text": "Tea?"}]}],
    }
    cases = [
        ({**gemini, "completions": scored}, [SYSTEM, tea]),
        ({**gemini, "completions": scored[::-1]}, [SYSTEM, tea]),
        ({"input": {"messages": [SYSTEM, tea], "tools": []}, **openai}, [SYSTEM, tea]),
        ({"messages": [SYSTEM, *chat], "rejected_response": "No."}, [SYSTEM, tea]),
        ({"messages": chat, "rejected_messages": [tea, assistant("No.")]}, [tea]),
        ({"system": "Be kind.", "query": "Tea?", "response": "Yes.", "rejected_response": "No."}, [SYSTEM, tea]),
        ({"conversations": [{"from": "human", "value": "Tea?"}], **sharegpt}, [tea]),
        ({"instruction": "Tea?", "input": "", "output": ["Yes.", "No."]}, [tea]),
        ({"Context": "At six.", "Question ": "Tea?", "System Prompt": "Be kind.", **PAIR}, [SYSTEM, user("Tea?\n\nAt six.")]),
        ({"messages": chat, **PAIR}, [tea]),
        ({"prompt": transcript, "chosen": " Yes.", "rejected": " No."}, [user("Hi."), assistant("Hello."), tea]),
        ({"prompt": "User: Hi.\nAssistant: Hello.\nUser: Tea?\nAssistant:", **PAIR}, [user("Hi."), assistant("Hello."), tea]),
    ]
    result = inspect_pairs(folder, [record for record, _ in cases])
    require_pairs(result, [prompt for _, prompt in cases])
    require(not warnings_of(result, "unused"), result.stderr)


@pytest.mark.core
def a_map_names_nested_fields(folder):
    record = {"ask": {"Turns": ["Hi.", "Tea?"]}, "ranked": [{"text": "Yes."}, {"text": "No."}]}
    responses = "chosen=ranked[0].text,rejected=ranked.1.text"
    require_pairs(inspect_pairs(folder, [record], f"dataset.column_map=prompt=ask.turns[-1],{responses}"), [[user("Tea?")]])
    for path, message in ("ask.turn", '"ask" has "Turns"'), ("ranked.2", '"ranked" has 2 elements'):
        columns = f"dataset.column_map=prompt={path},{responses}"
        require_error(run(folder, "validate", "job.recipe=dpo", "dataset.path=pairs.jsonl", columns, check=False), message)


@pytest.mark.core
def empty_cells_are_skipped_by_every_format(folder):
    result = inspect_pairs(folder, "prompt,chosen,rejected\nTea?,Yes.,No.\nA?,,No.\n,Yes.,No.\nB?,Yes.,#N/A\n")
    require_pairs(result, [[user("Tea?")]])
    require(len(warnings_of(result, "1 of 4 examples: skipped")) == 3, result.stderr)
    nulls = [{"prompt": "Tea?", **PAIR}, {"prompt": None, **PAIR}, {"prompt": "A?", "chosen": float("nan"), "rejected": "No."}]
    require_pairs(inspect_pairs(folder, nulls), [[user("Tea?")]])
    prompts = [write(folder, "prompts.csv", "prompt,answer\n1/0?,#DIV/0!\n"), "job.recipe=grpo", "grpo.max_new_tokens=8"]
    require('has the answer ""' in run(folder, "data inspect", *prompts, check=False).stderr, "a sheet's error is a reference")
    quiz = write(folder, "quiz.csv", "question,A,B,answer\n,x,y,A\nOne?,x,y,B\nTwo?,x,y,\n#REF!,x,y,A\n")
    require([example["reference"] for example in scores(folder, quiz)] == ["y"], "empty cells are scored")


@pytest.mark.core
def a_text_that_only_stops_earlier_is_a_pair(folder):
    result = inspect_pairs(folder, [{"chosen": "It is hot", "rejected": "It is hot and bad"}], "dataset.format=preference_text")
    require(all(f"It is\u203a {rest}<|endoftext|>\n" in result.stdout for rest in ("hot", "hot and bad")), result.stdout)


@pytest.mark.core
def unpaired_preferences_are_named(folder):
    data = write(folder, "kto.jsonl", [{"prompt": "Tea?", "completion": f"{i}.", "label": i > 0} for i in range(3)])
    require(warnings_of(run(folder, "data inspect", data), '1 of 3 examples: skipped, because "label"'), "not skipped")
    require_error(run(folder, "dpo", data, check=False), "unpaired preferences (KTO): single responses, 1 of 3 marked as bad")


@pytest.mark.core
def chats_of_other_tools_load(folder):
    chat, row = [user("Tea?"), assistant("Yes.")], {"question": "Tea?", "answer": "Yes."}
    contents = [{"role": "user", "parts": [{"text": "Te"}, {"text": "a?"}]}, {"role": "model", "parts": [{"text": "Yes."}]}]
    files = {
        "gemini.jsonl": ([{"systemInstruction": {"parts": [{"text": "Be kind."}]}, "contents": contents}] * 2, [SYSTEM, *chat]),
        "nan.jsonl": ([{**row, "input": float("nan"), "system": '"NaN"'}] * 2, [{**SYSTEM, "content": '"NaN"'}, *chat]),
    }
    for name, (content, messages) in files.items():
        shown = shown_documents(run(folder, "data inspect", write(folder, name, content)).stdout)
        require(shown == [chatml(*messages).strip()] * 2, f"{name}: {shown}")


@pytest.mark.core
def each_file_has_one_reading_of_its_answers(folder):
    options = {"B": "dog", "A": "cat"}
    files = {
        "letters.jsonl": [
            {"question": "?", "choices": ["cat", "dog"], "answer": "B"},
            {"question": "?", "choices": ["C", "A"], "answer": "A"},
        ],
        "lower.csv": "Question,a,b,c,d,ANSWER\n?,cat,dog,x,y,b\n?,C,A,x,y,a\n",
        "named.csv": "question,Option A,Option B,Correct Answer\n?,cat,dog,(B)\n?,C,A,A.\n",
        "object.jsonl": [
            {"question": "?", "options": options, "answer": "B"},
            {"question": "?", "options": {"A": "C", "B": "x"}, "answer": "A"},
        ],
        "ragged.csv": "question,A,B,C,D,answer\n?,cat,,dog,hen,C\n?,C,A,,,A\n",
        "wider.jsonl": [
            {"question": "?", "A": "cat", "B": "dog", "answer": 1},
            {"question": "?", "A": "x", "B": "y", "C": "C", "answer": 2},
        ],
    }
    for name, content in files.items():
        examples = scores(folder, write(folder, name, content))
        require([example["reference"] for example in examples] == ["dog", "C"], f"{name}: {examples}")
        if name == "ragged.csv":
            require([len(example["choices"]) for example in examples] == [3, 2], examples)
    nested = write(folder, "nested.jsonl", [{"item": {"stem": "?", "endings": ["cat", "dog"]}, "key": 1}])
    examples = scores(folder, nested, "dataset.column_map=question=item.stem,choices=item.endings,answer=key")
    require(examples[0]["reference"] == "dog", examples)
    sums = scores(folder, write(folder, "sums.csv", "a,b,question,answer\n0,1,0+1?,1\n"))
    require("choices" not in sums[0], sums)


@pytest.mark.core
def a_list_of_answers_is_the_reference(folder):
    answers = [["Köln", "it's Cologne"], ["8"]]
    data = write(folder, "lists.jsonl", [{"question": "?", "answer": answer} for answer in answers])
    for task in [], ["task.prompt={{ question }}", "task.answer={{ answer }}"]:
        examples = scores(folder, data, "eval.max_new_tokens=2", *task)
        require([json.loads(example["reference"]) for example in examples] == answers, examples)


@pytest.mark.core
def chats_and_texts_train_together(folder):
    write(folder, "chats.jsonl", [{"question": f"Tea {i}?", "answer": "Yes."} for i in range(12)])
    write(folder, "notes.txt", "".join(f"# Note {i}\n" for i in range(12)))
    mixture = ["dataset.path=notes.txt,chats.jsonl", "dataset.document_start=^#"]
    for weights in [], ["dataset.weights=1,1"]:
        shown = run(folder, "data inspect", *mixture, *weights, "--rows", 99).stdout
        require("<|endoftext|>\u203a# Note 3\n<|endoftext|>" in shown, shown)
        require("\u2039<|im_start|>user\nTea 3?<|im_end|>\n<|im_start|>assistant\n\u203aYes.<|im_end|>" in shown, shown)
    run(folder, "finetune", *mixture, "validation.enable=true", "validation.share=0.4", "training.steps=1", "job.dump_folder=run")
    lines = pathlib.Path(folder, "run/eval/examples.jsonl").read_text().splitlines()
    require({json.loads(line)["reference"] for line in lines} == {"Yes."}, lines)


def validate_and_inspect_reject_what_the_run_rejects(folder):
    good = write(folder, "good.jsonl", [{"prompt": "1+1?", "answer": "2"}])
    bad = write(folder, "bad.jsonl", [{"prompt": "1+1?", "answer": "2"}, {"prompt": "2+2?", "answer": "many"}])
    pairs = write(folder, "pairs.jsonl", [{"prompt": "Tea?", **PAIR}])
    for recipe, settings in (
        ("grpo", [bad, "grpo.rewards=number"]),
        ("grpo", [good, "grpo.rewards=number", "validation.enable=true", "validation.path=bad.jsonl"]),
        ("dpo", [pairs, "validation.enable=true", "validation.path=good.jsonl"]),
    ):
        small = ["grpo.max_new_tokens=8"] if recipe == "grpo" else []
        results = [
            run(folder, command, f"job.recipe={recipe}", *settings, *small, check=False)
            for command in (recipe, "validate", "data inspect")
        ]
        errors = {(result.returncode, result.stderr.splitlines()[-1].split("jsonl")[-1]) for result in results}
        require(len(errors) == 1 and results[0].returncode != 0 and ".jsonl" in results[0].stderr.splitlines()[-1], errors)
    texts = [write(folder, "texts.txt", "Tea."), "validation.enable=true", "validation.path=texts.txt", "eval.constrain=true"]
    require_error(run(folder, "validate", *texts, check=False), "eval.constrain needs responses that are labels")
    require_error(rhea("validate", "llama3/small", good, cwd=folder, check=False), 'no field "text"')


def test_a_list_of_answers_has_only_strings(folder):
    numbers = write(folder, "b.jsonl", [{"question": "Legs?", "answer": [8, "eight"]}])
    require_error(run(folder, "data inspect", numbers, check=False), "must hold only strings")
    grpo = ["job.recipe=grpo", "grpo.rewards=number", "grpo.max_new_tokens=8"]
    require_error(run(folder, "validate", *grpo, numbers, check=False), "a list of strings")


def spreadsheet_habits_are_not_misread(folder):
    grpo = ["job.recipe=grpo", "grpo.rewards=number", "grpo.max_new_tokens=8"]
    for answer in "(15)", "15-":
        signed = write(folder, "a.csv", f"prompt,answer\n3-18?,{answer}\n")
        require_error(run(folder, "validate", *grpo, signed, check=False), "may be a negative number")


@pytest.mark.core
def answers_count_as_numbered_columns_do(folder):
    for rows, references in (
        ("?,cat,dog,hen,2\n?,cat,dog,hen,1\n", ["dog", "cat"]),
        ("?,cat,dog,hen,2\n?,cat,dog,hen,0\n", ["hen", "cat"]),
        ("?,3,1,2,2\n?,3,1,2,1\n", ["2", "1"]),
    ):
        examples = scores(folder, write(folder, "a.csv", "question,option1,option2,option3,answer\n" + rows))
        require([example["reference"] for example in examples] == references, f"{rows}: {examples}")


def checks_without_training_see_what_the_run_sees(folder):
    pairs = write(folder, "a.jsonl", [{"prompt": "Tea?", **PAIR}])
    require_error(run(folder, "data inspect", "job.recipe=dpo", pairs, "training.seq_len=999", check=False), "at most 256 tokens")
    shown = shown_documents(run(folder, "data inspect", "job.recipe=dpo", pairs, "dataset.format=preference_text").stdout)
    require(shown == [f"<|endoftext|>Tea?{text}<|endoftext|>" for text in PAIR.values()], shown)
    write(folder, "texts.jsonl", [{"text": "Notes."}, {"body": "More."}])
    require_error(rhea("validate", *tiny(folder), check=False), "texts.jsonl:2")
