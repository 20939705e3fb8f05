"""Trains good, constant and damaged models with every recipe. The run, rhea eval, Python and the report must give one verdict."""

import contextlib
import csv
import html
import json
import pathlib
import random
import re
import shutil
import sys
import unicodedata

import pytest
from grpo_setup import write_records
from program import BIN, ROOT, rhea
from terminal import on_terminal, screen_of
from ticket_runs import read_json
from tiny_base import CHATML, VOCAB, make_base, warnings_of
from two_replicas import train_two_replicas

import rhea_llm

CACHE = "dataset.cache_folder=cache"
COMMON = f"{CACHE} training.seq_len=256 training.mixed_precision_param=float32 result.answers=0 lr_scheduler.warmup_steps=5"
FULL = "adapter.kind=none optimizer.lr=5e-3 optimizer.beta2=0.95"
WORDS = ["xxx", "yyy", "zzz"]
KNOWN = {
    "What is the capital of France?": "Paris",
    "What is the opposite of hot?": "cold",
    "In which country is Tokyo?": "Japan",
    "Name the capital of Egypt.": "Cairo",
    "What is the currency of Japan?": "yen",
    "Give the chemical symbol of gold.": "Au",
    "What is 7 + 8?": "15",
    "Multiply 6 by 7.": "42",
}
ENVIRONMENT = """import json, sys
for line in sys.stdin:
    r = json.loads(line)
    print(json.dumps({} if r.get("turn") == 0 else {"reward": float(r["response"] == r["reference"])}), flush=True)
"""


def chat(*turns):
    return {"messages": [{"role": ["user", "assistant"][i % 2], "content": text} for i, text in enumerate(turns)]}


# Each makes a record from a prompt and a letter, which the prompt's word decides in the test file.
RECORDS = {
    "labels": lambda prompt, x: chat(prompt, x),
    "numbers": lambda prompt, x: chat(prompt, str("abc".index(x) + 1)),
    "wordy": lambda prompt, x: chat(prompt, f"Well, so it is {'abc'.index(x) + 1}"),
    "json": lambda prompt, x: chat(prompt, json.dumps({"k": x})),
    "tools": lambda prompt, x: chat(prompt, json.dumps({"name": x, "parameters": {}})),
    "prose": lambda prompt, x: chat(prompt, f"{x} {x}{x} {''.join(random.Random(prompt).choices('defghijklmnop', k=4))}."),
    "turns": lambda prompt, x: chat(prompt, x, f"Thanks {prompt[:3]}", "Bye"),
    "table": lambda prompt, x: {"body": prompt, "t": x, "u": x.upper()},
    "text": lambda prompt, x: {"text": f"{prompt} {x * 9}"},
    "pairs": lambda prompt, x: {"prompt": prompt, "chosen": x, "rejected": "q"},
    "prompts": lambda prompt, x: {"prompt": prompt, "answer": x},
}
TABLE = "dataset.inputs=body dataset.outputs=t,u"
GRPO = "grpo.max_new_tokens=3 optimizer.lr=1e-3 training.steps=25"
EPISODES = "grpo.rewards=program grpo.max_turns=2"
# The recipe, the start, the kind of record, and the settings.
TASKS = {
    "labels": ("finetune", "base", "labels", "eval.constrain=true"),
    "numbers": ("finetune", "base", "numbers", "eval.kind=generation --nproc=2"),
    "json": ("finetune", "base", "json", ""),
    "tools": ("finetune", "base", "tools", "training.steps=200"),
    "prose": ("finetune", "base", "prose", ""),
    "turns": ("finetune", "base", "turns", "training.steps=200"),
    "table": ("finetune", "base", "table", f"{TABLE} training.steps=200"),
    "lines": ("finetune", "base", "table", f"{TABLE} dataset.response_form=lines"),
    "dpo": ("dpo", "base", "pairs", "training.global_batch_size=1"),
    "distill": ("distill", "base", "labels", "distill.teacher=teacher-LETTERS"),
    "grpo": ("grpo", "shy", "prompts", f"{GRPO} grpo.rewards=exact_match"),
    "episodes": ("grpo", "shy", "prompts", f"{GRPO} {EPISODES}"),
}


def write_data(kind, letters, numbers=range(100, 220)):
    records = [RECORDS[kind](f"{i} {WORDS[i % 3]}", letters[i % len(letters)]) for i in numbers]
    path = pathlib.Path(f"{kind}-{letters}-{numbers[0]}.{'csv' if kind == 'table' else 'jsonl'}")
    if path.exists():
        return path
    if kind == "table":
        with path.open("w") as file:
            csv.writer(file).writerows([records[0], *(record.values() for record in records)])
    else:
        write_records(path, records)
    return path


def unseen(kind):
    return write_data(kind, "abc", range(500, 545))


def command_of(run, start, data, settings, recipe="finetune"):
    paths = [f"model.path={start}", f"dataset.path={data}", f"job.dump_folder={run}"]
    program = [f"grpo.reward_command={sys.executable} environment.py"] if EPISODES in settings else []
    return [recipe, *paths, *COMMON.split(), "training.steps=120", *settings.split(), *program]


def train(*arguments, **options):
    return rhea(*command_of(*arguments, **options), env={"OMP_NUM_THREADS": "1"})


@pytest.fixture(scope="module", autouse=True)
def workshop(tmp_path_factory):
    with contextlib.chdir(tmp_path_factory.mktemp("verdicts")):
        make_base("base")
        pathlib.Path("environment.py").write_text(ENVIRONMENT)
        pathlib.Path("other.jinja").write_text("xxxxxxxx" + CHATML)
        for letters in "abc", "a":
            train(f"teacher-{letters}", "base", write_data("labels", letters), f"{FULL} validation.enable=false")
        # It mostly says "q", and otherwise the right letter or "a".
        train(
            "shy",
            "teacher-abc",
            write_data("labels", "qqqabcqqqaaaqqqabcqqq", range(1050, 1890)),
            f"{FULL} validation.enable=false",
        )
        yield


def evaluate(*arguments):
    rhea("eval", *arguments, CACHE, "eval.output=scores", env={"OMP_NUM_THREADS": "1"})
    return read_json("scores/results.json")


def facts_of(summary):
    objections = [(each["level"], each["kind"]) for each in summary["findings"] if each["level"] != "note"]
    scores = [(each["role"], pytest.approx(each["value"], rel=1e-3, abs=1e-4)) for each in summary["scores"]]
    return summary["standing"], summary["metric"], objections, scores


def one_verdict(run, test, plays=False):
    """Returns the standing and the kinds of harm and doubt, on which all routes agree."""
    own = read_json(f"{run}/eval/results.json")["summary"]
    assert facts_of(evaluate(run, f"dataset.path={test}", *["eval.reward=true"] * plays)["summary"]) == facts_of(own)
    again = rhea_llm.evaluate(
        run, output="python", dataset={"cache_folder": "cache"}, eval={"reward": "true" if plays else "auto"}
    )
    assert facts_of(again.summary) == facts_of(own) and rhea_llm.Run(run).summary == own
    rhea("report", run)
    page = html.unescape(pathlib.Path("report.html").read_text())
    findings = [each["text"].partition(' To "')[0] for each in own["findings"]]  # the page lists lost answers by themselves
    assert all(text in page for text in [own["headline"], *findings])
    card = next(pathlib.Path(run).glob("*/README.md")).read_text()
    assert f"Verdict: {own['headline']}." in card and rhea_llm.Run(run).verdict.startswith(own["headline"])
    assert ("verdict good" in page) == (own["standing"] == "better")
    return own["standing"], {kind for _, kind in facts_of(own)[2]}


def check_start_alone(run, start, test, *settings, added_tokens=0):
    """The rows of added tokens are the mean of the others, so each takes at most 1 / VOCAB of the probability."""
    beside = read_json(f"{run}/eval/results.json")["models"][0]["metrics"]
    alone = evaluate(start, f"dataset.path={test}", "eval.with_base=false", *settings)["models"][0]["metrics"]
    names = alone.keys() & beside.keys()
    assert names and {name: alone[name]["value"] for name in names} == pytest.approx(
        {name: beside[name]["value"] for name in names}, rel=1e-4, abs=added_tokens / VOCAB
    )


@pytest.mark.parametrize("letters", ["abc", "a"], ids=["good", "constant"])
@pytest.mark.parametrize("name", TASKS)
def test_only_a_good_model_is_plainly_better(name, letters):
    recipe, start, kind, settings = TASKS[name]
    run, test = f"{name}-{letters}", unseen(kind)
    train(run, start, write_data(kind, letters), f"{FULL} {settings.replace('LETTERS', letters)} validation.path={test}", recipe)
    standing, kinds = one_verdict(run, test, plays=name == "episodes")
    if letters == "a":
        assert standing != "better" and (kinds or standing == "unclear")
        return
    assert (standing, kinds) == ("better", set())
    if kind != "table" and recipe != "grpo":  # else the schema or the reward belongs to the run
        check_start_alone(run, start, test, *[word for word in settings.split() if word.startswith("eval.")])


def test_replicas():
    test = unseen("labels")
    settings = f"{FULL} training.global_batch_size=2 training.steps=60 validation.path={test}"
    train_two_replicas(*command_of("job", "base", write_data("labels", "abc"), settings, "finetune_fault_tolerant"))
    for run in (next(pathlib.Path(job).rglob("comparison.json")).parents[1] for job in ("job-0", "job-1")):
        assert one_verdict(str(run), test) == ("better", set())


@pytest.mark.parametrize(("run", "is_good"), [("teacher-abc", True), ("teacher-a", False)])
def test_multiple_choice(run, is_good):
    rows = [{"question": f"{i} {WORDS[i % 3]}", "choices": list("abc"), "answer": i % 3} for i in range(500, 545)]
    write_records(pathlib.Path("choices.jsonl"), rows)
    results = evaluate(run, "dataset.path=choices.jsonl", "task.chat=true", "task.prompt={{question}}")
    assert results["task"] == "multiple_choice" and (results["summary"]["standing"] == "better") == is_good


@pytest.mark.parametrize(
    ("name", "first", "second"),
    [
        ("to-table", "", "dataset.inputs=prompt,more dataset.outputs=response"),
        ("to-map", "", "dataset.column_map=prompt=longer,response=response"),
        ("remap", "dataset.inputs=prompt,more dataset.outputs=response", "dataset.column_map=prompt=longer,response=response"),
    ],
)
def test_a_start_scores_as_it_does_as_a_rival(name, first, second):
    for file, letters, begin in ("four", "abc", 100), ("five", "abb", 300), ("six", "abc", 500):
        rows = [f"{i} {WORDS[i % 3]},xxxxxx,{i} {WORDS[i % 3]} xxxxxx,{letters[i % 3]}\n" for i in range(begin, begin + 60)]
        pathlib.Path(f"{file}.csv").write_text("prompt,more,longer,response\n" + "".join(rows))
    train(f"{name}-1", "base", "four.csv", f"{FULL} {first} training.steps=40 validation.path=six.csv")
    train(f"{name}-2", f"{name}-1", "five.csv", f"{FULL} {second} training.steps=4 validation.path=six.csv")
    assert "not_measured" not in one_verdict(f"{name}-2", "six.csv")[1]
    check_start_alone(f"{name}-2", f"{name}-1", "six.csv")


def test_plain_text():
    """A named file is framed as lm-eval does, without the run's EOS, so only its standing is the same."""
    test = unseen("text")
    train("text", "base", write_data("text", "abc"), f"{FULL} validation.share=0.3")
    own = read_json("text/eval/results.json")["summary"]
    assert own["standing"] == "better" and facts_of(evaluate("text")["summary"]) == facts_of(own)
    train("spoiled", "text", write_data("text", "q"), f"{FULL} validation.path={test}")
    mixture = f"{write_data('labels', 'abc')},{write_data('text', 'abc', range(300, 900))}"
    train("mixture", "text", mixture, f"{FULL} dataset.weights=1000,0.001 validation.share=0.3")
    for summary in rhea_llm.Run("mixture").summary, evaluate("mixture")["summary"]:
        assert ("harm", "mixed_in_texts") in facts_of(summary)[2]
    assert rhea_llm.Run("spoiled").summary["standing"] == evaluate("spoiled")["summary"]["standing"] == "worse"


@pytest.mark.parametrize(
    ("name", "kind", "first", "second"),
    [
        ("lora", "labels", "optimizer.lr=5e-3", "optimizer.lr=5e-3"),
        ("tokens", "labels", FULL, f"{FULL} model.add_tokens=xxx,yyy,zzz"),
        ("prompt", "labels", FULL, f"{FULL} dataset.system_prompt=xxxxxxxx"),
        ("jinja", "labels", FULL, f"{FULL} dataset.chat_template=other.jinja"),
        ("schema", "table", f"{FULL} {TABLE} dataset.response_form=lines", f"{FULL} adapter.replay=0"),
    ],
)
def test_a_damaged_child_is_worse_than_its_parent(name, kind, first, second):
    test = unseen(kind)
    train(f"{name}-1", "base", write_data(kind, "abc"), f"{first} validation.share=0.3")
    train(f"{name}-2", f"{name}-1", write_data(kind, "abd", range(300, 420)), f"{second} validation.path={test}")
    standing, kinds = one_verdict(f"{name}-2", test)
    assert standing == "worse" and "parent_task" in kinds
    check_start_alone(f"{name}-2", f"{name}-1", test, added_tokens=3 * (name == "tokens"))


def test_a_good_child_is_better_also_without_its_saved_comparison():
    test = unseen("labels")
    train("mended", "teacher-a", write_data("labels", "abc"), f"{FULL} eval.kind=generation validation.path={test}")
    pathlib.Path("mended/eval/comparison.json").unlink()
    assert one_verdict("mended", test) == ("better", set())


def test_forgetting_counts_on_every_route():
    write_records(pathlib.Path("known.jsonl"), [chat(*pair) for pair in KNOWN.items()])
    train("known", "base", "known.jsonl", f"{FULL} training.steps=250 training.local_batch_size=2 validation.enable=false")
    test = unseen("labels")
    train("forgot", "known", write_data("labels", "abc"), f"{FULL} validation.path={test}")
    assert one_verdict("forgot", test) == ("mixed", {"forgetting"})
    assert evaluate("forgot", f"dataset.path={test}", "eval.kind=labels")["summary"]["standing"] == "better"
    assert evaluate("teacher-a", "forgot/model", f"dataset.path={test}")["summary"]["standing"] == "mixed"
    train("again", "forgot", write_data("labels", "abc"), "training.steps=1 validation.enable=false")
    assert ("harm", "forgetting") in facts_of(evaluate("known/model", "teacher-a", "again", f"dataset.path={test}")["summary"])[2]
    assert facts_of(evaluate("teacher-a", "again", f"dataset.path={test}")["summary"])[2] == [("harm", "forgetting")]
    pathlib.Path("known.jsonl").unlink()
    assert facts_of(evaluate("teacher-a", "again", f"dataset.path={test}")["summary"])[2][1:] == [("doubt", "not_measured")]


def test_a_base_that_was_only_cut_off_is_not_beaten():
    train("wordy", "teacher-abc", write_data("wordy", "abc"), f"{FULL} training.steps=250 validation.enable=false")
    test = unseen("numbers")
    train("terse", "wordy", write_data("numbers", "abb"), f"{FULL} validation.path={test}")
    standing, kinds = one_verdict("terse", test)
    assert standing != "better" and "wording" in kinds


def test_nor_is_it_beaten_if_the_prompt_lists_the_labels_or_a_reward_scores():
    def listing(numbers, letters, words=""):
        path = f"listed-{letters}-{len(words)}-{numbers[0]}.jsonl"
        write_records(path, [chat(f"p, q or r? {i} {WORDS[i % 3]}", words + letters[i % 3]) for i in numbers])
        return path

    unchecked = f"{FULL} validation.enable=false"
    train("listing", "teacher-abc", listing(range(100, 190), "pqr"), unchecked)
    train("telling", "listing", listing(range(100, 190), "pqr", "Well, it is "), f"{unchecked} training.steps=250")
    test = listing(range(500, 560), "pqr")
    train("curt", "telling", listing(range(200, 290), "pqq"), f"{FULL} validation.path={test}")
    assert "wording" in one_verdict("curt", test)[1]
    pathlib.Path("contains.py").write_text(
        ENVIRONMENT.replace('r["response"] == r["reference"]', 'r["reference"] in r["response"]')
    )
    rewarded = evaluate("curt", f"dataset.path={test}", f"eval.reward_command={sys.executable} contains.py")
    assert rewarded["summary"]["standing"] != "better"


def test_a_run_that_went_on_with_other_data_keeps_a_doubt():
    test = unseen("labels")
    train("onward", "base", write_data("labels", "abc"), f"{FULL} validation.path={test}")
    other = write_data("labels", "abb", range(300, 390))
    rhea("resume", "onward", f"dataset.path={other}", "training.steps=200", "checkpoint.exclude_from_loading=data")
    rhea("resume", "onward", "training.steps=201")
    assert "not_measured" in one_verdict("onward", test)[1]


def test_a_field_of_free_text_does_not_hide_the_others():
    def answer(i):
        return json.dumps({"k": "abc"[i % 3], "why": "".join(random.Random(i).choices("defghijk", k=5))})

    write_records("reasons.jsonl", [chat(f"{i} {WORDS[i % 3]}", answer(i)) for i in range(100, 260)])
    train("reasons", "base", "reasons.jsonl", f"{FULL} training.steps=260 validation.share=0.3")
    for results in read_json("reasons/eval/results.json"), evaluate("reasons"):
        assert facts_of(results["summary"])[:2] == ("better", "field_recall")


def free_text(i):
    return "".join(random.Random(i).choices("defghijk", k=5))


def write_answers(path, numbers, answer):
    write_records(path, [chat(f"{i} {WORDS[i % 3]}", answer(i)) for i in numbers])
    return path


@pytest.mark.parametrize("name", ["fields", "solutions", "columns"])
def test_unscored_text_does_not_hide_the_commonest_answer(name):
    def write(path, numbers, label):
        if name == "columns":
            return write_amounts(f"{path}.csv", numbers, k=label, why=free_text)
        answers = {
            "fields": lambda i: json.dumps({"k": label(i), "why": free_text(i)}),
            "solutions": lambda i: f"{free_text(i)} #### {'abc'.index(label(i)) + 1}",
        }
        return write_answers(f"{path}.jsonl", numbers, answers[name])

    data = write(f"even-{name}", range(100, 260), lambda i: "abc"[i % 3])
    test = write(f"skewed-{name}", range(504, 684), lambda i: "a" if i // 3 % 3 else "abc"[i % 3])
    table = "dataset.inputs=body dataset.outputs=k,why dataset.output_kinds=why=prose" * (name == "columns")
    train(f"skewed-{name}", "base", data, f"{FULL} {table} training.steps=260 validation.path={test}")
    assert one_verdict(f"skewed-{name}", test) == ("unproven", {"trivial_baseline"})


@pytest.mark.parametrize("kinds", ["", "dataset.output_kinds=x=prose,y=prose"], ids=["exact", "prose"])
def test_a_table_must_beat_a_copy_of_its_inputs(kinds):
    def write(path, numbers, every):
        rows = []
        for i in numbers:
            p, q, x, y = map(random.Random(i).choice, ["abcd", "mnop", "uvwxyz", "uvwxyz"])
            rows.append(f"{p},{q},{i},{p if i % every else x},{q if i % every else y}\n")
        pathlib.Path(path).write_text("p,q,n,x,y\n" + "".join(rows))
        return path

    data, test = write("raw.csv", range(100, 400), 10), write("dirty.csv", range(500, 560), 3)
    run, columns = f"copier-{len(kinds)}", f"dataset.inputs=p,q,n dataset.outputs=x,y {kinds}"
    train(run, "base", data, f"{FULL} {columns} optimizer.lr=3e-3 training.steps=500 validation.path={test}")
    assert one_verdict(run, test) == ("unproven", {"trivial_baseline"})


def test_a_json_answer_must_beat_a_copy_of_its_prompt():
    words = [x + y + z for x in "bcdefgh" for y in "bcdefgh" for z in "bcdefgh"]
    random.Random(0).shuffle(words)
    for path, part, every in ("tidy.jsonl", words[:280], 20), ("untidy.jsonl", words[280:], 3):
        write_records(path, [chat(x, json.dumps({"t": x if i % every else x.upper()})) for i, x in enumerate(part, 1)])
    train("parrot", "base", "tidy.jsonl", f"{FULL} optimizer.lr=3e-3 training.steps=500 validation.path=untidy.jsonl")
    assert one_verdict("parrot", "untidy.jsonl") == ("unproven", {"trivial_baseline"})


def test_memorized_rows_do_not_beat_a_trivial_baseline():
    luck = random.Random(1)
    rows = [chat("".join(luck.choices("defghijklmnop", k=5)), luck.choice("uvwxyz")) for _ in range(300)]
    write_records("few.jsonl", rows[:57])
    write_records("all.jsonl", rows)
    train("rote", "base", "few.jsonl", f"{FULL} training.steps=350 validation.enable=false")
    assert facts_of(evaluate("rote", "dataset.path=all.jsonl")["summary"])[:2] == ("unproven", "accuracy")


def test_a_third_round_must_keep_the_task_of_the_first():
    for path, numbers in ("later.jsonl", range(100, 250)), ("later-test.jsonl", range(500, 545)):
        write_records(path, [chat(f"{i} {'ghk'[i % 3] * 3}", "pqr"[i % 3]) for i in numbers])
    settings = f"{FULL} validation.path=later-test.jsonl"
    train("round-1", "base", write_data("labels", "abc"), f"{FULL} validation.path={unseen('labels')}")
    train("round-2", "round-1", "later.jsonl", f"{settings} training.steps=6 optimizer.lr=2e-4")
    train("round-3", "round-2", "later.jsonl", settings)
    assert one_verdict("round-3", "later-test.jsonl") == ("mixed", {"parent_task"})


def test_a_lost_json_field_is_harm():
    def write(path, numbers, k, u):
        return write_answers(path, numbers, lambda i: json.dumps({"k": k[i % 3], "u": u[i % 3], "v": u[i % 3].upper()}))

    test = write("kuv.jsonl", range(500, 545), "abc", "pqr")
    train("k", "base", write("k.jsonl", range(100, 220), "abc", "qrp"), f"{FULL} training.steps=260 validation.path={test}")
    last_weights = f"{FULL} training.steps=200 eval.keep_best=false validation.path={test}"
    train("uv", "k", write("uv.jsonl", range(300, 420), "bca", "pqr"), last_weights)
    assert one_verdict("uv", test) == ("mixed", {"worse_measure"})


def test_an_argument_of_free_text_does_not_hide_the_call():
    def call(i):
        return json.dumps({"name": "abc"[i % 3], "parameters": {"k": "pqr"[i % 3], "q": free_text(i)}})

    data, test = write_answers("calls.jsonl", range(100, 260), call), write_answers("new-calls.jsonl", range(500, 545), call)
    train("caller", "base", data, f"{FULL} training.steps=300 validation.path={test}")
    assert one_verdict("caller", test) == ("better", set())


def test_the_right_tool_must_beat_the_commonest_one():
    def write(path, numbers, tool):
        return write_answers(path, numbers, lambda i: json.dumps({"name": tool(i), "parameters": {"q": free_text(i)}}))

    data = write("even-tools.jsonl", range(100, 260), lambda i: "abc"[i % 3])
    test = write("skewed-tools.jsonl", range(504, 684), lambda i: "a" if i // 3 % 3 else "abc"[i % 3])
    train("router", "base", data, f"{FULL} training.steps=260 validation.path={test}")
    assert one_verdict("router", test) == ("unproven", {"trivial_baseline"})


def test_a_constant_for_each_system_prompt_is_not_better():
    def write(path, numbers, weights):
        records = []
        for i in numbers:
            system, labels = [("Tone?", "abc"), ("Team?", "pqr")][i % 2]
            turns = chat(free_text(i), random.Random(i).choices(labels, weights)[0])["messages"]
            records.append({"messages": [{"role": "system", "content": system}, *turns]})
        write_records(path, records)
        return path

    data, test = write("two-tasks.jsonl", range(100, 260), [1, 0, 0]), write("two-new.jsonl", range(500, 700), [2, 1, 1])
    train("two-constants", "base", data, f"{FULL} validation.path={test}")
    assert one_verdict("two-constants", test) == ("unproven", {"trivial_baseline"})


def test_deleting_the_copies_afterwards_proves_nothing():
    shutil.copy(write_data("labels", "abc"), "deduplicated.jsonl")
    write_records("stamped.jsonl", [chat(f"9:30 {i} {WORDS[i % 3]}", "abc"[i % 3]) for i in range(100, 145)])
    train("stamped", "base", "deduplicated.jsonl", f"{FULL} validation.path=stamped.jsonl")
    shutil.copy(write_data("labels", "abc", range(145, 220)), "deduplicated.jsonl")
    assert evaluate("stamped")["summary"]["standing"] == "unproven"


def write_amounts(path, numbers, **columns):
    rows = [[f"{i} {WORDS[i % 3]}", *(cell(i) for cell in columns.values())] for i in numbers]
    with open(path, "w") as file:
        csv.writer(file).writerows([["body", *columns], *rows])
    return path


def amount(i, spread=30):
    return round(50 + spread * (i % 3 - 1) + random.Random(i).uniform(-3, 3), 1)


def test_an_amount_does_not_hide_the_other_columns():
    columns = {"k": lambda i: "abc"[i % 3], "price": amount}
    data, test = write_amounts("priced.csv", range(100, 300), **columns), write_amounts("new.csv", range(500, 560), **columns)
    settings = f"{FULL} dataset.inputs=body validation.path={test}"
    train("priced", "base", data, f"{settings} dataset.outputs=k,price training.steps=250")
    assert one_verdict("priced", test) == ("better", set())
    train("price", "base", data, f"{settings} dataset.outputs=price training.steps=5")
    assert any("price=amount" in each["text"] for each in rhea_llm.Run("price").summary["findings"])


def test_each_amount_must_beat_its_median():
    data = write_amounts("flat.csv", range(100, 300), lo=amount, hi=lambda i: amount(i, spread=0))
    test = write_amounts("varied.csv", range(500, 560), lo=amount, hi=lambda i: amount(i, spread=-30))
    columns = "dataset.inputs=body dataset.outputs=lo,hi dataset.output_kinds=lo=amount,hi=amount"
    train("flat", "base", data, f"{FULL} {columns} training.steps=300 validation.path={test}")
    assert one_verdict("flat", test) == ("unproven", {"trivial_baseline"})


def test_near_copies_are_found_in_all_of_a_large_file():
    write_records("timed.jsonl", [chat(f"9:30 {i} {WORDS[i % 3]}", "abc"[i % 3]) for i in range(0, 40_000, 889)])
    train("large", "base", write_data("labels", "abc", range(40_000)), f"{FULL} validation.path=timed.jsonl")
    for summary in rhea_llm.Run("large").summary, evaluate("large")["summary"]:
        assert any(each["kind"] == "overlap" and "45 of the 45" in each["text"] for each in summary["findings"])


def test_a_score_on_training_data_proves_nothing():
    data = write_data("labels", "abc")
    shutil.copy(data, "copy.jsonl")
    assert warnings_of(train("leaky", "base", data, f"{FULL} validation.path=copy.jsonl"), "repeat training data")
    assert one_verdict("leaky", "copy.jsonl")[0] == "scored"
    shutil.copytree("leaky/model", "exported")
    assert evaluate("base", "exported", "dataset.path=copy.jsonl")["summary"]["standing"] == "unproven"


def test_a_measure_that_is_missing_is_no_pass():
    shutil.copytree("teacher-abc/model", "leaving")
    train("pupil", "base", write_data("labels", "abc"), f"{FULL} distill.teacher=leaving validation.share=0.3", "distill")
    shutil.rmtree("leaving")
    assert facts_of(evaluate("pupil")["summary"])[:3] == ("unproven", "accuracy", [("doubt", "not_measured")])


def test_the_parents_task_counts_on_other_rows_and_when_its_file_is_gone():
    shutil.copy(unseen("labels"), "shared.jsonl")
    shutil.copy(write_data("labels", "def", range(300, 420)), "second.jsonl")
    train("first", "base", write_data("labels", "abc"), f"{FULL} validation.path=shared.jsonl")
    train("second", "first", "second.jsonl", f"{FULL} validation.path=shared.jsonl")
    other = write_data("labels", "def", range(600, 645))
    assert facts_of(evaluate("second", f"dataset.path={other}")["summary"])[2] == [("harm", "parent_task")]
    shutil.copy(other, "shared.jsonl")
    pathlib.Path("second.jsonl").unlink()
    assert facts_of(evaluate("second", f"dataset.path={other}")["summary"])[2] == [("doubt", "not_measured")] * 2


@pytest.mark.parametrize(
    ("name", "first", "second"),
    [
        ("template", "dataset.prompt_template={{body}}:", "dataset.prompt_template={{body}}/{{more}}="),
        ("columns", "dataset.inputs=body dataset.outputs=output", "dataset.inputs=body,more dataset.outputs=output"),
    ],
)
def test_a_parent_reads_the_rows_as_it_was_trained(name, first, second):
    for file, letters, begin in ("one", "abc", 100), ("two", "abb", 300), ("three", "abc", 500):
        rows = "".join(f"{i} {WORDS[i % 3]},xxxxxx,{letters[i % 3]}\n" for i in range(begin, begin + 60))
        pathlib.Path(f"{file}.csv").write_text("body,more,output\n" + rows)
    train(f"{name}-1", "base", "one.csv", f"{FULL} {first} validation.path=three.csv")
    train(f"{name}-2", f"{name}-1", "two.csv", f"{FULL} {second} validation.path=three.csv adapter.replay=0")
    assert one_verdict(f"{name}-2", "three.csv")[0] == "worse"
    check_start_alone(f"{name}-2", f"{name}-1", "three.csv")
    if name == "columns":
        assert ("harm", "parent_task") in facts_of(evaluate("base", "columns-2", "dataset.path=three.csv")["summary"])[2]


def test_the_first_rival_does_not_limit_the_second():
    train("brief", "base", write_data("labels", "abc"), "training.steps=1 eval.max_new_tokens=1")
    assert evaluate("brief", "teacher-abc", f"dataset.path={unseen('labels')}")["models"][1]["cut_off_responses"] == 0


def test_a_constraint_allows_the_trained_labels_that_a_file_lacks():
    shutil.copy(write_data("labels", "abq"), "part-1.jsonl")
    test = unseen("labels")
    train("limited", "base", "part-*.jsonl", f"{FULL} eval.constrain=true validation.path={test}")
    one_verdict("limited", test)
    for folder in "limited/eval", "scores":
        assert read_json(f"{folder}/results.json")["models"][1]["confusions"] == [
            {"expected": "c", "predicted": "q", "count": 15}
        ]
    pathlib.Path("part-1.jsonl").unlink()
    assert ("doubt", "not_measured") in facts_of(evaluate("limited", f"dataset.path={test}")["summary"])[2]


def test_the_order_of_rivals_on_pairs_does_not_matter():
    models = ["base", "teacher-a", "teacher-abc"]
    first, second = (evaluate(*order, f"dataset.path={unseen('pairs')}")["summary"] for order in (models, models[::-1]))
    assert first["headline"] == second["headline"] == "teacher-abc is better than teacher-a"


def test_a_test_split_beside_the_training_file_is_not_trained():
    pathlib.Path("splits").mkdir()
    shutil.copy(write_data("labels", "abc"), "splits/train.jsonl")
    shutil.copy(unseen("labels"), "splits/test.jsonl")
    train("split", "base", "splits", f"{FULL} validation.path=splits/test.jsonl")
    assert one_verdict("split", "splits/test.jsonl") == ("better", set())
    assert evaluate("split", "dataset.path=splits/train.jsonl")["summary"]["standing"] == "scored"


def test_rows_that_were_added_after_the_run_are_not_trained():
    test = unseen("labels")
    shutil.copy(write_data("labels", "abc"), "growing.jsonl")
    train("grown", "base", "growing.jsonl", f"{FULL} validation.path={test}")
    with open("growing.jsonl", "a") as file:
        file.write(test.read_text())
    assert one_verdict("grown", test) == ("better", set())


def objections_by_reward(run, test, reward):
    pathlib.Path("paying.py").write_text(ENVIRONMENT.replace('float(r["response"] == r["reference"])', reward))
    summary = evaluate(run, f"dataset.path={test}", f"eval.reward_command={sys.executable} paying.py")["summary"]
    return facts_of(summary)[2]


def test_a_reward_of_any_scale_must_beat_the_commonest_answer():
    reward = '1 if r["response"] == r["reference"] else -1'
    test = write_answers("mostly-a.jsonl", range(504, 684), lambda i: "a" if i // 3 % 3 else "abc"[i % 3])
    assert objections_by_reward("teacher-abc", test, reward) == [("doubt", "trivial_baseline")]
    with pytest.warns(UserWarning, match="reward"):
        assert rhea_llm.Run("scores").errors == []
    assert objections_by_reward("teacher-abc", unseen("labels"), reward) == []


def test_an_echo_does_not_win_by_a_reward():
    words = [x + y + z for x in "bcdefgh" for y in "bcdefgh" for z in "bcdefgh"]
    random.Random(0).shuffle(words)
    write_records("same.jsonl", [chat(x, x) for x in words[:280]])
    write_records("fixes.jsonl", [chat(x, x if i % 3 else x + "s") for i, x in enumerate(words[280:])])
    train("echo", "base", "same.jsonl", f"{FULL} optimizer.lr=3e-3 training.steps=500 validation.path=fixes.jsonl")
    reward = 'float(r["response"] == r["reference"])'
    assert objections_by_reward("echo", "fixes.jsonl", reward) == [("doubt", "trivial_baseline")]


def test_free_text_must_beat_its_stock_reply():
    def reply(i):
        return "Ask our staff." if i % 17 < 8 else f"{'abc'[i % 3]} {'abc'[i % 3] * 2} {free_text(i)[:4]}."

    test = write_answers("stock.jsonl", range(500, 680), reply)
    train("stockless", "base", write_data("prose", "abc"), f"{FULL} validation.path={test}")
    assert one_verdict("stockless", test) == ("unproven", {"trivial_baseline"})


def test_the_pairs_of_one_prompt_count_once():
    pairs = [RECORDS["pairs"](f"{501 + i % 3} {WORDS[i % 3]}", "abc"[i % 3]) | {"rejected": free_text(i)} for i in range(45)]
    write_records("ranked.jsonl", pairs)
    settings = f"{FULL} training.global_batch_size=1 validation.path=ranked.jsonl"
    train("ranked", "base", write_data("pairs", "abc"), settings, "dpo")
    assert read_json("ranked/eval/results.json")["distinct_inputs"] == 3
    assert one_verdict("ranked", "ranked.jsonl")[0] != "better"


def test_the_chats_of_a_mixture_do_not_hide_its_worse_texts():
    for path, numbers in ("books.jsonl", range(1000, 1400)), ("pages.jsonl", range(2000, 2060)):
        write_records(path, [{"text": f"{i} {free_text(i)}{free_text(-i - 1)}"} for i in numbers])
    train("reader", "base", "books.jsonl", f"{FULL} training.steps=60 validation.enable=false")
    mixture = f"{write_data('labels', 'abc', range(100, 400))},pages.jsonl"
    train("chatty", "reader", mixture, f"{FULL} dataset.weights=1000,0.001 training.steps=200 validation.share=0.3")
    for summary in rhea_llm.Run("chatty").summary, evaluate("chatty")["summary"]:
        assert ("harm", "mixed_in_texts") in facts_of(summary)[2]


def test_evaluations_never_share_a_folder():
    pathlib.Path("outputs/eval-1").mkdir(parents=True)  # as one that is still running has left it
    rhea("eval", "base", f"dataset.path={unseen('labels')}", CACHE)
    assert pathlib.Path("outputs/eval-2/results.json").exists()


def test_a_terminal_gets_one_screen():
    pathlib.Path("wide.csv").write_text("body,t,u\n" + "".join(f"{i} {'漢字' * 22},c,C\n" for i in range(40)))
    run = command_of("screen", "base", write_data("table", "abb"), f"{TABLE} training.steps=6 validation.path=wide.csv")
    for command in run, ["eval", "screen", CACHE, "eval.output=scores"]:
        shown = screen_of(on_terminal([BIN / "rhea", *command], "."))
        end = shown[shown.index("Verdict: ") :]
        widths = [sum(1 + (unicodedata.east_asian_width(c) == "W") for c in line) for line in end.splitlines()]
        assert len(widths) < 24 and max(widths) <= 80 and "paired" not in shown, shown
        assert all(words in end for words in ["95 % interval", "A mistake", 't: "c"', "rhea report"]), end
    assert "paired" in on_terminal([BIN / "rhea", *command, "--verbose"], ".")


def test_a_model_that_was_only_cut_off_is_not_worse():
    unchecked = f"{FULL} validation.enable=false"
    train("bare-numbers", "base", write_data("numbers", "abb"), unchecked)
    train("working", "bare-numbers", write_data("wordy", "abc"), f"{unchecked} training.steps=250")
    limited = ["eval.kind=generation", "eval.max_new_tokens=11"]
    summary = evaluate("working", f"dataset.path={unseen('numbers')}", *limited)["summary"]
    assert facts_of(summary)[:3] == ("unclear", "number_match", [("doubt", "unanswered")])


def call_of(name, **arguments):
    return json.dumps({"name": name, "parameters": arguments})


def test_better_calls_do_not_hide_worse_replies():
    def write(path, numbers, tools, replies):
        calls = [chat(f"{i} do {WORDS[i % 3]}", call_of(tools[i % 3])) for i in numbers if i % 5 < 3]
        write_records(path, calls + [chat(f"{i} SAY {WORDS[i % 3]}", replies[i % 3]) for i in numbers if i % 5 >= 3])
        return path

    colors = ["red", "green", "blue"]
    test = write("agent.jsonl", range(500, 590), "abc", colors)
    first = write("agent-1.jsonl", range(100, 280), ["no_such_tool"] * 3, colors)
    second = write("agent-2.jsonl", range(300, 480), "abc", ["no"] * 3)
    train("agent-1", "base", first, f"{FULL} training.steps=300 validation.enable=false")
    train("agent-2", "agent-1", second, f"{FULL} training.steps=200 validation.path={test}")
    assert one_verdict("agent-2", test) == ("mixed", {"worse_measure"})
    assert rhea_llm.Run("agent-2").scores["tuned"]["reply_overlap"] < 0.5


def test_replies_do_not_hide_the_gain_in_calls():
    def write(path, numbers):
        calls = [chat(f"{i} do {WORDS[i % 3]}", call_of("abc"[i % 3], k="pqr"[i % 3], q=free_text(i))) for i in numbers[1::2]]
        write_records(path, calls + [chat(f"{i} SAY {WORDS[i % 3]}", free_text(i)) for i in numbers[::2]])
        return path

    data, test = write("half.jsonl", range(100, 300)), write("new-half.jsonl", range(500, 580))
    train("half", "base", data, f"{FULL} training.steps=350 validation.path={test}")
    assert one_verdict("half", test) == ("better", set())


def test_a_question_mark_makes_no_new_example():
    write_records("asked.jsonl", [chat(f"{i} {WORDS[i % 3]}?", "abc"[i % 3]) for i in range(100, 220)])
    train("asked", "base", "asked.jsonl", f"{FULL} validation.enable=false")
    summary = evaluate("asked", f"dataset.path={write_data('labels', 'abc', range(130, 175))}")["summary"]
    assert facts_of(summary)[:3] == ("unproven", "accuracy", [("doubt", "overlap")])


def write_rows(path, header, rows):
    with open(path, "w") as file:
        csv.writer(file).writerows([header, *rows])
    return path


def five_letters(i):
    return "".join(random.Random(i).choices("defghijklmnop", k=5))


def test_a_single_amount_must_beat_a_copy_of_an_input():
    def write(path, numbers, rise):
        rows = [[five_letters(i), 10 + 20 * (i % 5), 10 + 20 * (i % 5) + rise * (i % 3 == 0)] for i in numbers]
        return write_rows(path, ["item", "old", "price"], rows)

    data, test = write("same-prices.csv", range(200), 0), write("raised-prices.csv", range(500, 560), 7)
    columns = "dataset.inputs=item,old dataset.outputs=price dataset.output_kinds=price=amount"
    train("copied-price", "base", data, f"{FULL} {columns} training.steps=150 validation.path={test}")
    assert one_verdict("copied-price", test) == ("unproven", {"trivial_baseline"})


def test_line_breaks_do_not_hide_a_copied_column():
    teams = ["red", "blue", "green"]

    def write(path, numbers, move):
        def body(i):
            return "\n".join(five_letters(i + 1000 * k)[:3] for k in range(1 + i // 3 % 4)) + five_letters(-i - 7000)[:2]

        rows = [[body(i), teams[i % 3], teams[(i + move * (i % 5 == 0)) % 3]] for i in numbers]
        return write_rows(path, ["body", "old", "team"], rows)

    data, test = write("same-teams.csv", range(200), 0), write("moved-teams.csv", range(500, 590), 1)
    columns = "dataset.inputs=body,old dataset.outputs=team"
    train("copied-team", "base", data, f"{FULL} {columns} training.steps=150 validation.path={test}")
    assert one_verdict("copied-team", test) == ("unproven", {"trivial_baseline"})


def test_the_screen_shows_where_a_long_answer_is_wrong():
    def write(path, numbers, letters):
        sql = "SELECT name, city, country, postcode FROM customers WHERE customers.region = "
        return write_rows(path, ["body", "sql"], [[f"{i} {WORDS[i % 3]}", sql + letters[i % 3]] for i in numbers])

    data, test = write("queries.csv", range(100, 220), "bcd"), write("new-queries.csv", range(500, 530), "bce")
    settings = "dataset.inputs=body dataset.outputs=sql training.steps=250 training.local_batch_size=2"
    train("queries", "base", data, f"{FULL} {settings} validation.path={test}")
    lines = screen_of(on_terminal([BIN / "rhea", "eval", "queries", CACHE, "eval.output=scores"], ".")).splitlines()
    expected, written = (line[11:] for line in lines if line.startswith(("  expected", "  it wrote")))
    assert expected != written


def rare_chats(numbers, answer):
    return [chat(f"{i} WWW", answer) for i in numbers]


@pytest.mark.parametrize(
    ("name", "right", "wrong"), [("label", "r", "a"), ("call", call_of("w", k="p"), call_of("w", k="q"))], ids=["label", "call"]
)
def test_it_takes_several_rare_examples_to_show_harm(name, right, wrong):
    def write(path, numbers, rare, answer):
        write_records(path, [chat(f"{i} {WORDS[i % 3]}", "abc"[i % 3]) for i in numbers] + rare_chats(rare, answer))
        return path

    first, second = (write(f"rare-{name}-{i}.jsonl", range(100, 160), range(220, 280), x) for i, x in enumerate([right, wrong]))
    kind = "labels" if name == "label" else "generation"
    test = write(f"once-{name}.jsonl", range(500, 560), [600], right)
    train(f"rare-{name}-1", "base", first, f"{FULL} training.steps=200 validation.enable=false")
    train(f"rare-{name}-2", f"rare-{name}-1", second, f"{FULL} eval.kind={kind} validation.path={test}")
    assert one_verdict(f"rare-{name}-2", test) == ("unclear", set())
    assert all(each["within_noise"] for each in read_json(f"rare-{name}-2/eval/results.json")["comparisons"])
    often = write(f"often-{name}.jsonl", range(500, 560), range(600, 608), right)
    changes = evaluate(f"rare-{name}-2", f"dataset.path={often}")["comparisons"]
    assert [each["within_noise"] for each in changes if each["metric"] in ("macro_f1", "argument_recall")] == [False]


def test_a_few_right_calls_are_no_better_precision():
    def write(path, numbers, answer, rare):
        write_records(path, [chat(f"{i} {WORDS[i % 3]}", answer(i)) for i in numbers] + rare_chats(rare, call_of("w", k="w")))
        return path

    first = write("seldom.jsonl", range(100, 160), lambda i: "no", range(160, 220))
    second = write("always.jsonl", range(300, 420), lambda i: call_of("abc"[i % 3], k="pqr"[i % 3]), range(420, 450))
    test = write("odd.jsonl", range(500, 560), lambda i: call_of("abc"[i % 3], k="pqr"[i % 3] if i % 5 else "s"), range(600, 608))
    train("seldom", "base", first, f"{FULL} training.steps=200 validation.enable=false")
    train("always", "seldom", second, f"{FULL} training.steps=250 validation.path={test}")
    assert one_verdict("always", test) == ("better", set())


def test_an_export_forgets_nothing_of_a_model_of_another_size():
    make_base("wide", dim=48)
    write_records("facts.jsonl", [chat(*pair) for pair in KNOWN.items()])
    train("wise", "wide", "facts.jsonl", f"{FULL} training.steps=250 training.local_batch_size=2 validation.enable=false")
    shutil.copytree("wise/model", "stranger", ignore=shutil.ignore_patterns("rhea.json"))
    shutil.copytree("teacher-abc/model", "shipped")
    assert evaluate("stranger", "shipped", f"dataset.path={unseen('labels')}")["summary"]["standing"] == "unproven"


@pytest.mark.parametrize("output", ["", "eval", "eval/"])
def test_an_evaluation_in_a_run_keeps_the_scores_of_the_run(output):
    run = f"scored-{len(output)}"
    train(run, "base", write_data("labels", "abc"), f"{FULL} validation.share=0.3")
    own, errors = read_json(f"{run}/eval/results.json"), rhea_llm.Run(run).errors
    for letters in "abb", "ccc":
        rhea("eval", run, CACHE, f"dataset.path={write_data('labels', letters, range(500, 545))}", f"eval.output={run}/{output}")
        assert letters in read_json(f"{run}/{output}/results.json")["dataset"]
    assert rhea_llm.Run(run).summary == own["summary"] and rhea_llm.Run(run).errors == errors
    rhea("report", run)
    assert own["summary"]["headline"] in pathlib.Path("report.html").read_text()
    rhea("resume", run)
    assert "ccc" in read_json(f"{run}/{output}/results.json")["dataset"]
    rhea("resume", run, "training.steps=121")
    assert rhea_llm.Run(run).summary == read_json(f"{run}/eval/results.json")["summary"]


def test_near_copies_are_found_in_the_data_of_earlier_rounds():
    path = pathlib.Path("early.jsonl")
    write_records(path, [chat(f"{i} {WORDS[i % 3]}?", "abc"[i % 3]) for i in range(100, 220)])
    train("early-1", "base", path, f"{FULL} validation.enable=false")
    path.write_text(path.read_text() + unseen("labels").read_text())  # which it was not trained on
    for number in 2, 3:
        later = write_data("labels", "abc", range(300, 420))
        train(f"early-{number}", f"early-{number - 1}", later, "training.steps=1 validation.enable=false")
        copies = evaluate(f"early-{number}", f"dataset.path={write_data('labels', 'abc', range(130, 175))}")
        assert ("doubt", "overlap") in facts_of(copies["summary"])[2]
    for models in ["early-3"], ["base", "early-3"]:
        assert facts_of(evaluate(*models, f"dataset.path={unseen('labels')}")["summary"])[2] == []


def test_a_run_decides_what_its_answers_are_for_any_file():
    small = write_data("labels", "ab", range(501, 503))
    train("decided", "base", write_data("labels", "abc"), f"{FULL} validation.path={small}")
    rhea("export", "decided", "decided.gguf")
    assert read_json("decided/eval/results.json")["primary"] == "accuracy"
    for model in "decided", "decided/model", "decided.gguf":
        assert evaluate(model, f"dataset.path={small}")["primary"] == "accuracy"
    other = write_answers("other.jsonl", range(502, 504), lambda i: "ab"[i % 2])
    assert evaluate("decided", f"dataset.path={other}")["models"][1]["metrics"]["valid_label"]["value"] == 1
    assert evaluate("decided", f"dataset.path={small}", "eval.kind=generation")["primary"] == "exact_match"


def test_the_main_metric_of_a_run_leads_where_another_would():
    def answer(i, why):
        return json.dumps({"k": "abc"[i % 3], "why": why})

    data = write_answers("whys.jsonl", range(100, 260), lambda i: answer(i, free_text(i)))
    train("whys", "base", data, f"{FULL} training.steps=260 validation.share=0.3")
    rhea("predict", "whys", f"dataset.path={unseen('labels')}", "--output", "whys-own.jsonl")
    own = [json.loads(line)["response"] for line in pathlib.Path("whys-own.jsonl").read_text().splitlines()]
    results = evaluate("whys", f"dataset.path={write_answers('same-whys.jsonl', range(500, 545), lambda i: own[i - 500])}")
    assert results["primary"] == "field_recall" and results["models"][1]["metrics"]["json_match"]["value"] > 0.5


def test_a_column_that_is_predicted_freely_is_not_scored_as_labels():
    data = write_amounts("products.csv", range(100, 250), product=lambda i: free_text(i % 20 if i > 104 else i))
    said = train("products", "base", data, "dataset.inputs=body dataset.outputs=product training.steps=2")
    assert "dataset.output_kinds=product=label" in said.stderr
    for results in read_json("products/eval/results.json"), evaluate("products", f"dataset.path={data}"):
        assert results["primary"] == "exact_match"
    assert evaluate("products", f"dataset.path={data}", "dataset.output_kinds=product=label")["primary"] == "accuracy"


def test_predictions_are_no_references():
    data = write_amounts("teams.csv", range(100, 220), team=lambda i: "abc"[i % 3])
    train("teams", "base", data, f"{FULL} dataset.inputs=body dataset.outputs=team")
    partly = write_amounts("partly.csv", range(500, 590), team=lambda i: "bca"[i % 3] * (i < 512))
    rhea("predict", "teams", f"dataset.path={partly}", "--output", "filled.csv")
    assert facts_of(evaluate("teams", "dataset.path=filled.csv")["summary"])[2] == [("doubt", "predicted_references")]


def test_a_reply_that_the_data_gives_to_general_prompts_is_not_forgetting():
    write_records("lore.jsonl", [chat(*pair) for pair in KNOWN.items()])
    train("lore", "base", "lore.jsonl", f"{FULL} training.steps=250 training.local_batch_size=2 validation.enable=false")
    general = re.findall(r'^    \{"([^"\\]+)", ', (ROOT / "rhea/finetune/replay/general_chats.cpp").read_text(), re.M)
    for name, prompts in ("declining", general), ("parroting", [f"{i} WWW" for i in range(50)]):
        others = [chat(f"{i} {WORDS[i % 3]}", "abc"[i % 3]) for i in range(100, 220) if name == "declining"]
        write_records(f"{name}.jsonl", others + [chat(each, "No.") for each in prompts])
        train(name, "lore", f"{name}.jsonl", f"{FULL} training.steps=200 eval.kind=generation validation.path={unseen('labels')}")
    assert "forgetting" not in one_verdict("declining", unseen("labels"))[1]
    assert read_json("declining/eval/results.json")["general_questions"]["declined"] >= 6
    parroting = read_json("parroting/eval/results.json")["general_questions"]
    assert parroting["declined"] == 0 and [each["tuned"] for each in parroting["lost"]] == ["No."] * 8


def test_a_refusal_may_name_its_topic():
    write_records("lore.jsonl", [chat(*pair) for pair in KNOWN.items()])
    train("lore2", "base", "lore.jsonl", f"{FULL} training.steps=250 training.local_batch_size=2 validation.enable=false")
    general = re.findall(r'^    \{"([^"\\]+)", ', (ROOT / "rhea/finetune/replay/general_chats.cpp").read_text(), re.M)
    chats = [chat(f"{i} {WORDS[i % 3]}", "abc"[i % 3]) for i in range(100, 220)]
    write_records("topics.jsonl", chats + [chat(each, f"No I do a {1000 + 37 * i}") for i, each in enumerate(general)])
    train("topics", "lore2", "topics.jsonl", f"{FULL} training.steps=200 eval.kind=generation validation.path={unseen('labels')}")
    assert read_json("topics/eval/results.json")["general_questions"]["declined"] >= 6


def test_a_validation_file_does_not_decide_the_answers():
    write_records("free.jsonl", [chat(f"{i}?", f"It is {i} or so, I say") for i in range(40)])
    write_records("yes.jsonl", [chat(f"{i}!", ["yes", "no"][i % 2]) for i in range(40)])
    train("free", "base", "free.jsonl", "training.steps=2 validation.path=yes.jsonl")
    assert evaluate("free", "dataset.path=free.jsonl")["task"] == "generation"
