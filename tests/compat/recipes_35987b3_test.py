"""Runs the frozen recipes of 35987b3 and later releases beside the current ones, with every config key of their release.

The long suite compiles and runs the programs of each release's documentation.
"""
import json
import math
import pathlib
import re
import subprocess

import pytest
from recipes_test import VALIDATION, compare, keys, lighthouse, run, tiny

import grpo_setup
import tiny_base
from flow_setup import flow_settings, write_images
from program import BIN, ROOT, losses, require, rhea, tensors
from server import CHAT, Server, user

LATER_RELEASES = ["ead3562", "3d9d9048", "51d3e38b", "dbd1301c", "12c692da"]
SELECTION = ["validation.enable=true", "eval.freq=2", "eval.keep_best=true", "eval.patience=2", "training.steps=12"]


@pytest.fixture(params=["35987b3", *LATER_RELEASES])
def release(request):
    return request.param


def frozen(release, recipe):
    return BIN / f"{release}-{recipe}"


def evaluations(dump):
    lines = map(json.loads, (dump / "eval/history.jsonl").read_text().splitlines())
    return {line["step"]: line["metrics"] for line in lines}


def compare_finetunes(folder, release, recipe, settings, result="adapter"):
    """Returns the frozen recipe's dump folder. In 35987b3's, no line evaluates: end_step and write_results must do that."""
    old, new = (pathlib.Path(folder, f"{result}-{name}") for name in ("frozen", "current"))
    for program, dump in ((frozen(release, recipe), old), (recipe, new)):
        run(program, *keys(release, recipe), *settings, f"job.dump_folder={dump}")
    require(losses(old) == losses(new), f"{recipe}: logged {losses(new)}, but the frozen recipe logged {losses(old)}")
    require(evaluations(old) == evaluations(new), f"{recipe}: scored {evaluations(new)}, but frozen {evaluations(old)}")
    steps = sorted(evaluations(old))
    require(steps == list(range(0, max(losses(old)) + 1, 2)), f"{recipe}: evaluated steps {steps}")
    (best,) = (old / "best").iterdir()
    require(tensors(best) and tensors(best) == tensors(new / "best" / best.name), f"{recipe}: the best weights differ")
    require(tensors(old / result) and tensors(old / result) == tensors(new / result), f"{recipe}: the results differ")
    return old


def require_early_stop(dump):
    best = [path.name for path in (dump / "best").iterdir()]
    require((best, max(losses(dump))) == (["step-2"], 6), f"{dump.name} kept {best} and stopped at step {max(losses(dump))}")
    written = json.loads((dump / "eval/results.json").read_text())
    require(written["step"] == 2, f"{dump.name}: the results are those of step {written['step']}")


def pretrain_matches(folder, release):
    compare(f"{folder}/run", release, "pretrain", [*keys(release, "pretrain"), *tiny(folder), *VALIDATION])


# These three recipes are the same files in 35987b3 and ead3562, so the second differs only in its keys.
@pytest.mark.parametrize("release", ["35987b3", *(pytest.param(each, marks=pytest.mark.long) for each in LATER_RELEASES)])
def replica_recipes_match(folder, release):
    configs = {
        "pretrain_fault_tolerant": keys(release, "pretrain_fault_tolerant"),
        "pretrain_torchft": keys(release, "pretrain_fault_tolerant"),
        "pretrain_diloco": [*keys(release, "pretrain_diloco"), "fault_tolerance.sync_steps=2"],
    }
    for recipe, config in configs.items():
        compare(f"{folder}/{recipe}", release, recipe, [*config, *tiny(folder)], lighthouse)


def finetune_stops_early_and_keeps_the_best(folder, release):
    tiny_base.prepare(folder)
    tiny_base.write_chats(f"{folder}/held_out.jsonl", count=4, answer="Q" * 40)  # training makes this answer less likely
    settings = tiny_base.settings(folder, *SELECTION, f"validation.path={folder}/held_out.jsonl", "eval.metric=loss")
    settings += ["optimizer.lr=0.003", "eval.max_new_tokens=4"]
    require_early_stop(compare_finetunes(folder, release, "finetune", [*settings, "adapter.dropout=0.1"]))
    require_early_stop(compare_finetunes(folder, release, "finetune", [*settings, "adapter.kind=none"], result="model"))


def dpo_stops_early_and_keeps_the_best(folder, release):
    tiny_base.prepare(folder)
    for name, chosen, rejected in (("pairs", "Yes.", "No."), ("reversed", "No.", "Yes.")):
        pairs = [{"prompt": f"Are {i} {name} fine?", "chosen": chosen, "rejected": rejected} for i in range(8)]
        grpo_setup.write_records(f"{folder}/{name}.jsonl", pairs)
    data = [f"dataset.path={folder}/pairs.jsonl", f"validation.path={folder}/reversed.jsonl"]
    settings = tiny_base.settings(folder, *SELECTION, *data, "optimizer.lr=0.003")
    require_early_stop(compare_finetunes(folder, release, "dpo", settings))


def distill_selects_by_divergence(folder, release):
    tiny_base.prepare(folder)
    teacher = tiny_base.make_base(f"{folder}/teacher", seed=1)
    settings = tiny_base.settings(folder, *SELECTION, f"distill.teacher={teacher}", "validation.share=0.2", "optimizer.lr=0.003")
    dump = compare_finetunes(folder, release, "distill", settings)
    divergences = {step: metrics["kl"]["value"] for step, metrics in evaluations(dump).items()}
    require(min(divergences, key=divergences.get) == 12 and (dump / "best/step-12").exists(), f"distill: {divergences}")


def grpo_stops_early_and_keeps_the_best(folder, release):
    root = grpo_setup.prepare(folder)
    # This learning rate changes no greedy completion, and without references no loss breaks the tie.
    grpo_setup.write_records(root / "prompts.jsonl", [{"prompt": each["prompt"]} for each in grpo_setup.prompts()])
    settings = grpo_setup.settings(root, *SELECTION, "validation.share=0.2", "optimizer.lr=1e-6", "grpo.beta=0.1")
    dump = compare_finetunes(folder, release, "grpo", settings)
    require_early_stop(dump)
    require("reward" in evaluations(dump)[2], f"grpo scored {evaluations(dump)[2]}")


def served_answer(program, folder, release):
    log = pathlib.Path(folder, "serve.log")
    command = [BIN / "rhea", "run", program, *keys(release, "serve"), f"serve.models={folder}/base", "serve.port=0"]
    with log.open("w") as file, subprocess.Popen(command, stderr=file) as process:
        try:
            request = {"messages": user("Hi"), "max_tokens": 6, "temperature": 0}
            return Server(process, log).call(CHAT, request)["choices"][0]["message"]["content"]
        finally:
            process.terminate()


def inference_recipes_match(folder, release):
    tiny_base.prepare(folder, tied=False)  # a tied model only repeats the last token
    settings = {
        "generate": [f"generate.model={folder}/base", "generate.prompt=the", "generate.max_new_tokens=6"],
        "chat": [f"chat.model={folder}/base", "chat.max_new_tokens=6"],
        "eval": [f"eval.models={folder}/base", f"dataset.path={folder}/chats.jsonl", "eval.max_new_tokens=4"],
    }
    for recipe, own in settings.items():
        programs = (frozen(release, recipe), recipe)
        old, new = (run(each, *keys(release, recipe), *own, input="Hi\n", cwd=folder).stdout for each in programs)
        old, new = (each.partition("Verdict:")[0].strip() for each in (old, new))
        require(old and old == new, f"{recipe}: {old!r} and {new!r}")
    old, new = (served_answer(program, folder, release) for program in (frozen(release, "serve"), "serve"))
    require(old and old == new, f"serve: {old!r} and {new!r}")


def run_documented(folder, release, name, *settings):
    source = ROOT / "tests/compat" / release / "docs" / f"{name}.cpp"
    return rhea("run", source, *settings, cwd=folder, env={"XDG_CACHE_HOME": folder}, timeout=900)


def require_falling_loss(name, dump):
    logged = losses(dump)
    require(logged[20][0] < logged[1][0], f"{name}: the loss did not fall: {logged}")


@pytest.mark.long
@pytest.mark.parametrize("release", ["35987b3", "ead3562"])
def documented_programs_train(folder, release):
    result = run_documented(folder, release, "counting")
    values = [float(value) for value in re.findall(r"loss (\S+)", result.stdout + result.stderr)]
    require(len(values) == 20 and values[-1] < values[0] / 2, f"counting: {values}")
    for name in ("pretrain_edited", "z_loss", "new_model", "new_optimizer"):
        run_documented(folder, release, name, *tiny(folder), f"job.dump_folder={name}")
        require_falling_loss(name, f"{folder}/{name}")

    tiny_base.prepare(folder)
    run_documented(folder, release, "z_loss_finetune", *tiny_base.settings(folder, "training.steps=20"))
    require_falling_loss("z_loss_finetune", f"{folder}/run")

    root = grpo_setup.prepare(f"{folder}/grpo")
    run_documented(folder, release, "grpo_lambda", *grpo_setup.settings(root))
    rewards = grpo_setup.curve(root / "run", "train_reward")
    require(len(rewards) == 4 and all(math.isclose(each, 1) for each in rewards), f"all responses are short, but got {rewards}")


@pytest.mark.parametrize("release", LATER_RELEASES)
def test_fault_tolerant_finetune_matches(tmp_path, release):
    recipe = "finetune_fault_tolerant"
    settings = tiny_base.settings(tiny_base.prepare(tmp_path), "training.steps=20", "checkpoint.interval=20", "eval.enable=false")
    compare(tmp_path / "run", release, recipe, [*keys(release, recipe), *settings], lighthouse)


@pytest.mark.parametrize("release", LATER_RELEASES)
def test_predict_matches(tmp_path, release):
    tiny_base.prepare(tmp_path, tied=False)
    settings = [*keys(release, "predict"), "predict.model=base", "dataset.path=chats.jsonl", "predict.max_new_tokens=4"]
    run(frozen(release, "predict"), *settings, "predict.output=frozen.jsonl", cwd=tmp_path)
    run("predict", *settings, "predict.output=current.jsonl", cwd=tmp_path)
    rows = tiny_base.read_lines(tmp_path / "frozen.jsonl")
    assert any(row["response"] for row in rows)
    assert tiny_base.read_lines(tmp_path / "current.jsonl") == rows


@pytest.mark.long
@pytest.mark.parametrize("release", ["ead3562", "3d9d9048"])
def test_documented_loss_reads_columns(tmp_path, release):
    tiny_base.prepare(tmp_path)
    records = [{"prompt": f"Is {i} fine?", "response": "Yes.", "source": "forum", "votes": 5} for i in range(24)]
    grpo_setup.write_records(tmp_path / "chats.jsonl", records)
    run_documented(str(tmp_path), release, "column_loss", *tiny_base.settings(tmp_path, "dataset.columns=source,votes"))
    tiny_base.finetune(tmp_path, f"job.dump_folder={tmp_path}/plain")
    assert losses(tmp_path / "run")[1][0] == pytest.approx(losses(tmp_path / "plain")[1][0] / 2, rel=1e-5)


@pytest.mark.long
@pytest.mark.parametrize("name", ["z_loss", "muon", "parallel_block", "sam"])
def test_example_of_3d9d9048_trains(folder, name):
    run_documented(folder, "3d9d9048", name, *tiny(folder), "model.vocab_size=0", "tokenizer.vocab_size=300")
    require_falling_loss(name, f"{folder}/run")


@pytest.mark.long
def test_library_tutorial_of_3d9d9048_counts(folder):
    printed = re.findall(r"loss (\S+)", run_documented(folder, "3d9d9048", "counting").stdout)
    assert [float(loss) for loss in printed] == pytest.approx([4.7, 4.0, 3.2, 2.3, 1.4], abs=0.11)  # it prints one decimal


@pytest.mark.long
def test_recipe_tutorial_of_3d9d9048_ships_its_average(folder):
    run_documented(folder, "3d9d9048", "my_finetune", *tiny_base.settings(tiny_base.prepare(folder), "training.steps=20"))
    require_falling_loss("my_finetune", f"{folder}/run")
    averages = {data for name, data in tensors(f"{folder}/run/checkpoint/step-20").items() if "recipe:ema" in name}
    assert averages & set(tensors(f"{folder}/run/adapter").values())


def test_the_one_file_llama_of_51d3e38b_matches(folder):
    run(frozen("51d3e38b", "llama"), *keys("51d3e38b", "pretrain"), *tiny(folder))
    run("pretrain", *tiny(folder), f"job.dump_folder={folder}/built_in")
    assert losses(f"{folder}/run")[20] == pytest.approx(losses(f"{folder}/built_in")[20], rel=1e-4)  # it fuses fewer operations


@pytest.mark.long
def test_library_tutorial_of_51d3e38b_trains(folder):
    run_documented(folder, "51d3e38b", "my_llama", *tiny(folder))
    require_falling_loss("my_llama", f"{folder}/run")


@pytest.mark.parametrize("name", ["dpo", "distill", "grpo"])
def test_post_training_on_replicas_of_12c692da_matches(tmp_path, name):
    recipe, root = f"{name}_fault_tolerant", tiny_base.prepare(tmp_path)
    pairs = [{"prompt": f"Is {i} fine?", "chosen": "Yes.", "rejected": "No."} for i in range(8)]
    grpo_setup.write_records(root / "pairs.jsonl", pairs)
    own = {
        "dpo": [f"dataset.path={root}/pairs.jsonl", "adapter.replay=0"],
        "distill": [f"distill.teacher={tiny_base.make_base(root / 'teacher', seed=1)}"],
        "grpo": ["grpo.rewards=regex", "grpo.regex=^[^a-m]*$", "grpo.max_new_tokens=4", "grpo.temperature=4"],
    }
    settings = [*keys("12c692da", recipe), *tiny_base.settings(root, "eval.general_questions=false", *own[name])]
    for program, dump in ((frozen("12c692da", recipe), root / "frozen"), (recipe, root / "current")):
        with lighthouse(dump) as job:
            run(program, *settings, *job, f"job.dump_folder={dump}")
    assert any(norm > 0 for _, norm, _ in losses(root / "frozen").values())
    assert losses(root / "current") == losses(root / "frozen")
    assert tensors(root / "current/adapter") == tensors(root / "frozen/adapter") != {}


def test_the_classifier_of_12c692da_matches(tmp_path):
    tiny_base.make_base(tmp_path / "base")
    (tmp_path / "labels.csv").write_text("text,label\n" + "".join(f"{'xy'[i % 2] * 3} {i},{'ab'[i % 2]}\n" for i in range(40)))
    settings = [*keys("12c692da", "classifier"), "model.path=base", "dataset.path=labels.csv", "classifier.prompt_rows=2"]
    for program, dump in ((frozen("12c692da", "classifier"), "frozen"), ("classifier", "current")):
        run(program, *settings, f"job.dump_folder={dump}", cwd=tmp_path)
    assert tensors(tmp_path / "current/model") == tensors(tmp_path / "frozen/model") != {}


def test_the_flow_of_12c692da_matches(tmp_path):
    write_images(tmp_path / "images")
    settings = [*keys("12c692da", "flow"), *flow_settings(tmp_path)]
    for program, dump in ((frozen("12c692da", "flow"), "frozen"), (BIN / "flow_runner", "current")):
        run(program, *settings, f"job.dump_folder={dump}", cwd=tmp_path)
    assert tensors(tmp_path / "current/checkpoint/step-6") == tensors(tmp_path / "frozen/checkpoint/step-6") != {}
