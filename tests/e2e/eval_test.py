"""rhea eval on a user's files, and evaluation during fine-tuning."""

import json
import math
import pathlib
import signal
import subprocess

import numpy as np
import pytest
from program import BIN, require, rhea, tensors, wait_until_step
from tiny_base import exported, finetune, make_base, prepare, same_weights, settings

LEARN = ["training.steps=60", "optimizer.lr=1e-2", "validation.share=0.2"]


def write_labels(path, count=60, flipped=False, first=0):
    """The first letter tells the label."""
    rows = [f"{'abc'[i % 3] * 4} {i},{('yes', 'no', 'ok')[(i + flipped) % 3]}" for i in range(first, first + count)]
    pathlib.Path(path).write_text("question,answer\n" + "\n".join(rows) + "\n")
    return path


def lines(path):
    return [json.loads(line) for line in pathlib.Path(path).read_text().splitlines()]


def results_in(folder):
    return json.loads(pathlib.Path(folder, "results.json").read_text()), lines(f"{folder}/examples.jsonl")


def evaluate(folder, *arguments, **options):
    done = rhea("eval", *arguments, f"eval.output={folder}/out", f"dataset.cache_folder={folder}/cache", **options)
    return (*results_in(f"{folder}/out"), done.stdout) if done.returncode == 0 else done


def check_statistics(results, examples, metric):
    """Against scipy, from the per-example scores."""
    from scipy import stats  # the core tier lacks it

    scores = np.array([[output["scores"][metric] for output in example["outputs"]] for example in examples])
    for model, column in zip(results["models"], scores.T, strict=True):
        own = model["metrics"][metric]
        require(np.allclose([own["value"], own["stderr"]], [column.mean(), stats.sem(column)]), f"{metric}: {own}")
    paired = next(entry for entry in results["comparisons"] if entry["metric"] == metric)
    change = scores[:, 1] - scores[:, 0]
    if not np.isin(scores, (0, 0.5, 1)).all():
        p = stats.ttest_rel(scores[:, 1], scores[:, 0]).pvalue
    else:
        p = stats.binomtest(int((change > 0).sum()), int((change != 0).sum())).pvalue if change.any() else 1
    require(np.allclose([paired["difference"], paired["stderr"]], [change.mean(), stats.sem(change)]), f"{paired}")
    require(paired["within_noise"] == (not p < 0.05), f"{paired}, but p = {p}")


def a_fine_tune_is_compared_with_its_base(folder):
    prepare(folder)
    data = f"dataset.path={write_labels(f'{folder}/labels.csv')}"
    output = finetune(folder, data, *LEARN).stdout
    results, examples = results_in(f"{folder}/run/eval")
    require(results["task"] == "labels" and "tuned minus base" in output and "better" in output, output)
    validation = [line["validation_loss"] for line in lines(f"{folder}/run/metrics.jsonl") if "validation_loss" in line][-1]
    require(
        math.isclose(results["models"][1]["metrics"]["loss"]["value"], validation, abs_tol=1e-4), f"{results}, but {validation}"
    )
    steps = [entry["step"] for entry in lines(f"{folder}/run/eval/history.jsonl")]
    require(steps == [0, 15, 30, 40, 45, 60], f"the base, each epoch and the last third are scored, not {steps}")

    run = f"{folder}/run"
    data = f"dataset.path={write_labels(f'{folder}/unseen.csv', first=60)}"
    results, examples, output = evaluate(folder, run, data)
    base, tuned = (model["metrics"] for model in results["models"])
    require(base["accuracy"]["value"] == 0 and tuned["accuracy"]["value"] > 0.9 and len(examples) == 60, output)
    require(examples[1]["prompt"] == "bbbb 61" and examples[1]["reference"] == "no", examples[1])
    check_statistics(results, examples, "accuracy")
    for count in (5, 6):  # five wins may be luck, six not
        few = evaluate(folder, run, data, f"eval.max_examples={count}")
        check_statistics(*few[:2], "accuracy")
        require(("within noise" in few[2]) == (count == 5) and few[1][-1]["index"] > count, few[2])
    check_statistics(*evaluate(folder, run, data, "eval.kind=generation", "eval.max_examples=3")[:2], "token_f1")

    on_ranks = evaluate(folder, run, data, "--nproc", "2", "eval.batch_size=3")[1]
    for a, b in zip(examples, on_ranks, strict=True):
        require(
            all(
                x["text"] == y["text"] and abs(x["logprob"] - y["logprob"]) < 1e-4
                for x, y in zip(a["outputs"], b["outputs"], strict=True)
            ),
            (a, b),
        )
    constrained = evaluate(folder, f"{folder}/base", data, "eval.constrain=true")[1]
    require({example["outputs"][0]["text"] for example in constrained} <= {"yes", "no", "ok"}, constrained)
    wrong = evaluate(folder, run, f"dataset.path={write_labels(f'{folder}/flipped.csv', flipped=True)}", "eval.with_base=false")[
        0
    ]
    require(
        len(wrong["models"]) == 1 and {"expected": "no", "predicted": "yes", "count": 20} in wrong["models"][0]["confusions"],
        wrong,
    )
    same = evaluate(folder, run, f"{run}/adapter", data)[0]
    require(all(entry["within_noise"] for entry in same["comparisons"]), same)


@pytest.mark.core
def every_format_gets_its_metrics(folder):
    prepare(folder)
    finetune(folder, "adapter.kind=none", "optimizer.lr=1e-3")
    results = evaluate(folder, f"{folder}/run", f"dataset.path={folder}/texts.jsonl", "eval.max_examples=9")[0]
    alone = evaluate(folder, f"{folder}/base", f"dataset.path={folder}/texts.jsonl", "eval.max_examples=9")[0]
    require(
        results["task"] == "text" and results["models"][0]["metrics"] == alone["models"][0]["metrics"], "base of a full fine-tune"
    )
    require(results["comparisons"][0]["difference"] != 0, results)

    turns = [
        ("system", "Be brief."),
        ("user", "One?"),
        ("assistant", "First."),
        ("user", "x" * 300 + " Two?"),
        ("assistant", "Second."),
    ]
    pathlib.Path(folder, "long.jsonl").write_text(json.dumps({"messages": [{"role": r, "content": c} for r, c in turns]}))
    results, (first, example), output = evaluate(folder, f"{folder}/base", f"dataset.path={folder}/long.jsonl")
    require((first["prompt"], first["reference"]) == ("One?", "First."), first)
    require(example["reference"] == "Second." and example["prompt"].endswith("Two?") and "lost their beginning" in output, output)
    require(results["models"][0]["metrics"]["token_f1"]["stderr"] is None, results)

    output = evaluate(folder, f"{folder}/run", f"dataset.path={folder}/texts.jsonl", "eval.max_examples=1")[2]
    require("no test" in output and "noise" not in output, output)

    pathlib.Path(folder, "alpaca.json").write_text(json.dumps([{"instruction": "Add.", "output": "Done"}]))
    (example,) = evaluate(folder, f"{folder}/base", f"dataset.path={folder}/alpaca.json", "dataset.format=instruct")[1]
    require(example["reference"] == "Done" and example["outputs"][0]["tokens"] == 5, example)


@pytest.mark.core
def common_layouts_are_read(folder):
    prepare(folder)
    numbers, labelled = ["1", "2", "3"], {"text": ["1", "2", "3"], "label": ["x", "y", "z"]}
    files = {
        "texts.json": json.dumps([{"question": "?", "choices": numbers, "answer": answer} for answer in ("2", "3")]),
        "indices.json": json.dumps([{"question": "?", "options": numbers, "label": answer} for answer in (1, 2.0, 0)]),
        "arc.json": json.dumps([{"question": "?", "choices": labelled, "answerKey": answer} for answer in "yz"]),
        "columns.csv": "question,A,B,C,answer\n?,1,2,3,B\n?,1,2,3,C\n",
        "cell.csv": 'context,question,choices,answer\nSee.,?,"[1,2,3]",B\nSee.,?,"[1,2,3]",C\n',
    }
    for name, text in files.items():
        pathlib.Path(folder, name).write_text(text)
        examples = evaluate(folder, f"{folder}/base", f"dataset.path={folder}/{name}")[1]
        require([example["reference"] for example in examples[:2]] == ["2", "3"], f"{name}: {examples}")
    require(examples[0]["prompt"] == "See.\nQuestion: ?\nAnswer:", examples[0])

    pathlib.Path(folder, "own.csv").write_text(
        "mail,topic\n" + "".join(f"m{i},{('Fee', 'fee', 'card')[i % 3]}\n" for i in range(9))
    )
    data = f"dataset.path={folder}/own.csv"
    finetune(folder, data, "dataset.column_map=prompt=mail,response=topic")
    log = rhea("eval", f"{folder}/run", data, f"eval.output={folder}/out", f"dataset.cache_folder={folder}/cache").stderr
    require("are left out" in log and results_in(f"{folder}/out")[0]["task"] == "labels", log)


@pytest.mark.core
def each_run_gets_its_own_prompts(folder):
    prepare(folder)
    data = f"dataset.path={write_labels(f'{folder}/labels.csv', count=12)}"
    for name in "QF":
        template = ["dataset.format=instruct", f"dataset.prompt_template={name}: {{{{ question }}}} "]
        finetune(folder, data, *template, "dataset.column_map=output=answer", f"job.dump_folder={folder}/{name}")
    scores = [
        {model["name"]: model["metrics"]["loss"]["value"] for model in evaluate(folder, *order, data)[0]["models"]}
        for order in ([f"{folder}/Q", f"{folder}/F"], [f"{folder}/F", f"{folder}/Q"])
    ]
    require(scores[0] == scores[1], f"the scores depend on the order of the models: {scores}")
    finetune(folder, data, "dataset.column_map=prompt=answer,response=question", "dataset.chat_date=2001-01-01")
    failed = evaluate(folder, f"{folder}/Q", f"{folder}/run", data, "eval.kind=generation", check=False)
    require("different columns" in failed.stderr, failed)
    pathlib.Path(folder, "plain.txt").write_text("No chat, so no date.")
    require(evaluate(folder, f"{folder}/run", f"dataset.path={folder}/plain.txt")[0]["task"] == "text", "not read as text")


def bad_input_is_rejected(folder):
    prepare(folder)
    base, chats = f"{folder}/base", f"dataset.path={folder}/chats.jsonl"
    pathlib.Path(folder, "quiz.jsonl").write_text(
        '{"question": "?", "choices": ["a", "b"], "answer": 1}\n{"question": "?", "choices": ["a", "b"], "answer": 2}\n'
    )
    quiz = f"dataset.path={folder}/quiz.jsonl"
    generation = ["task.prompt={{ question }}", "task.answer={{ answer }}", "eval.kind=generation"]
    for arguments, message in (
        ([base], "dataset.path is not set"),
        ([chats], "eval.models"),
        ([base, "nothing", chats], "no such model"),
        ([base, quiz], "quiz.jsonl:2"),
        ([base, chats, "task.few_shot=2"], "need task.prompt"),
        ([base, chats, "dataset.packing=best_fit"], "packing"),
        ([base, quiz, "task.prompt={{ q }}", "task.answer={{ answer }}"], 'the record has "question"'),
        ([base, quiz, "task.prompt={{ question }}", "task.answer={{ answer }}", "task.few_shot=2"], "too few"),
        ([base, quiz, "task.prompt={question}", "task.answer=answer"], "uses no field"),
        ([base, quiz, *generation, f"eval.teacher={base}"], "only generates"),
        ([base, chats, "task.extract=("], "regular expression"),
        ([base, f"dataset.path={folder}/texts.jsonl", "eval.constrain=true"], "eval.constrain"),
    ):
        failed = evaluate(folder, *arguments, check=False)
        require(not isinstance(failed, tuple) and message in failed.stderr, f"{arguments}: {failed}")
    pathlib.Path(folder, "chats.jsonl").rename(f"{folder}/examples.jsonl")
    failed = rhea(
        "eval",
        base,
        f"dataset.path={folder}/examples.jsonl",
        f"eval.output={folder}",
        f"dataset.cache_folder={folder}/cache",
        check=False,
    )
    require(failed.returncode == 2 and "would be replaced" in failed.stderr, failed.stderr)
    for setting in (
        "eval.keep_best=true",
        "eval.freq=1 validation.enable=false",
        "eval.freq=1 eval.patience=1 eval.metric=accuracy",
    ):
        failed = finetune(folder, f"dataset.path={folder}/examples.jsonl", *setting.split(), check=False)
        require(failed.returncode == 2 and "eval." in failed.stderr, f"{setting}: {failed.stderr}")


def evaluating_leaves_the_weights_bitwise_identical(folder):
    prepare(folder)
    fsdp = ["--nproc", "2", "parallelism.data_parallel_shard_degree=2"]
    for name, extra in (
        ("lora", ["adapter.dropout=0.1"]),
        ("sharded_lora", fsdp),
        ("sharded_full", [*fsdp, "adapter.kind=none", "training.mixed_precision_param=bfloat16"]),
    ):
        for variant in ("eval.freq=1", "eval.enable=false"):
            finetune(folder, *extra, variant, "validation.share=0.2", f"job.dump_folder={folder}/{name}{variant}")
        a, b = (tensors(f"{folder}/{name}{variant}/checkpoint/step-4") for variant in ("eval.freq=1", "eval.enable=false"))
        require(a and a == b and len(lines(f"{folder}/{name}eval.freq=1/eval/history.jsonl")) == 5, name)
        require(not pathlib.Path(f"{folder}/{name}eval.enable=false/eval").exists(), name)


def overfitting_run(folder, name, *extra):
    """The validation labels contradict the training labels, so their loss falls and then rises."""
    return settings(
        folder,
        f"dataset.path={write_labels(f'{folder}/labels.csv')}",
        "training.steps=200",
        "optimizer.lr=1e-2",
        f"validation.path={write_labels(f'{folder}/flipped.csv', 9, flipped=True)}",
        "eval.freq=3",
        "eval.metric=loss",
        "eval.keep_best=true",
        "eval.patience=4",
        "checkpoint.interval=2",
        f"job.dump_folder={folder}/{name}",
        *extra,
    )


def the_best_weights_are_kept_and_training_stops_early(folder):
    prepare(folder)
    for name, extra in (
        ("run", []),
        ("sharded", ["--nproc", "2", "parallelism.data_parallel_shard_degree=2", "adapter.kind=none", "result.dtype=bfloat16"]),
    ):
        rhea("finetune", *overfitting_run(folder, name, *extra))
        losses = {entry["step"]: entry["metrics"]["loss"]["value"] for entry in lines(f"{folder}/{name}/eval/history.jsonl")}
        best = min(losses, key=losses.get)
        require(max(losses) == best + 12 < 200 and results_in(f"{folder}/{name}/eval")[0]["step"] == best, losses)
        require([path.name for path in pathlib.Path(folder, name, "best").iterdir()] == [f"step-{best}"], "best/")
        reported = results_in(f"{folder}/{name}/eval")[0]["models"][1]["metrics"]["loss"]["value"]
        require(math.isclose(reported, losses[best], rel_tol=1e-5), f"{reported} is not the best of {losses}")
        rescored = evaluate(folder, f"{folder}/{name}", f"dataset.path={folder}/flipped.csv", "eval.with_base=false")[0]
        require(
            math.isclose(rescored["models"][0]["metrics"]["loss"]["value"], losses[best], rel_tol=1e-4), f"{rescored}, {losses}"
        )
    require(same_weights(exported(folder, f"{folder}/run/best"), exported(folder, f"{folder}/run")), "best/ must open")
    require("nothing to do" in rhea("finetune", *overfitting_run(folder, "run")).stderr, "an early stop ends the run")
    require(rhea("finetune", *overfitting_run(folder, "run", "optimizer.lr=0.5"), check=False).returncode == 2, "another rate")

    last = lines(f"{folder}/run/eval/history.jsonl")[-1]["step"]
    for step, number in ((6, signal.SIGKILL), (last - 12, signal.SIGINT), (last - 6, signal.SIGKILL)):
        process = subprocess.Popen(
            [BIN / "rhea", "finetune", *overfitting_run(folder, "killed")], stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL
        )
        wait_until_step(process, f"{folder}/killed", step)
        process.send_signal(number)
        process.wait()
    rhea("finetune", *overfitting_run(folder, "killed"))
    require(same_weights(exported(folder, f"{folder}/killed"), exported(folder, f"{folder}/run")), "kills changed the result")
    require(
        lines(f"{folder}/killed/eval/history.jsonl") == lines(f"{folder}/run/eval/history.jsonl"), "kills changed the history"
    )

    rhea("resume", f"{folder}/killed", "eval.patience=6")
    require(lines(f"{folder}/killed/eval/history.jsonl")[-1]["step"] == last + 6, "more patience must train further")


def a_run_that_was_still_improving_says_how_to_continue(folder):
    make_base(f"{folder}/base")
    data = f"dataset.path={write_labels(f'{folder}/labels.csv')}"
    output = finetune(folder, data, "validation.share=0.2", "training.steps=99", "dataset.epochs=1", "optimizer.lr=5e-3").stdout
    command = f"rhea resume {folder}/run dataset.epochs=2"
    require(command in output, output)
    before = results_in(f"{folder}/run/eval")[0]
    rhea(*command.split()[1:])
    after = results_in(f"{folder}/run/eval")[0]
    require(
        after["step"] > before["step"]
        and after["models"][1]["metrics"]["loss"]["value"] < before["models"][1]["metrics"]["loss"]["value"],
        after,
    )
