"""A custom architecture is checked before it trains, and then opens in every command with --recipe. PyTorch is the oracle."""

import json
import pathlib

import changed_llama
import program
import pytest
import server
import tiny_base
import tokenizers
import torch
from changed_llama import train
from tiny_base import require_error

THETA = 10000
BOS, EOS = 0, 1
FSDP = ["--nproc", 2, "parallelism.data_parallel_shard_degree=2"]
TEXTS = ["the quick brown fox jumps", "seven wizards box", "a lazy dog while big vultures quiz"]
UNPACKED = "each sequence holds one document"


@pytest.fixture(autouse=True)
def inputs(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    program.write_texts(".")
    pathlib.Path("few.jsonl").write_text("".join(json.dumps({"text": text[::-1]}) + "\n" for text in TEXTS))


def with_recipe(*arguments, **options):
    return program.rhea(*arguments, "--recipe", changed_llama.recipe(), **options)


def convolved_run():
    train(
        "run",
        "change.block=conv",
        "training.steps=30",
        f"model.rope_theta={THETA}",
        "dataset.add_bos=false",
        "training.seq_len=64",
    )
    with_recipe("export", "run", "run.safetensors")
    return tokenizers.Tokenizer.from_file("run/tokenizer/tokenizer.json")


def loss_of_few(tokenizer, start, end):
    total = count = 0
    for text in TEXTS:
        ids = start + tokenizer.encode(text[::-1], add_special_tokens=False).ids + end
        logits = changed_llama.convolved_logits("run.safetensors", ids[:-1], THETA)
        total += torch.nn.functional.cross_entropy(logits, torch.tensor(ids[1:]), reduction="sum").item()
        count += len(ids) - 1
    return total / count


def greedy(model, *options):
    arguments = ["generate", model, "the quick", "generate.temperature=0", "generate.max_new_tokens=12", "generate.dtype=float32"]
    return program.rhea(*arguments, *options).stdout


def scored_loss(model, *options):
    program.rhea("eval", model, "few.jsonl", "eval.output=scores", "eval.dtype=float32", "eval.with_base=false", *options)
    return json.loads(pathlib.Path("scores/results.json").read_text())["models"][-1]["metrics"]["loss"]["value"]


def finetune_on_few(run, *settings):
    batch = ["training.global_batch_size=3", "training.local_batch_size=3", "validation.share=0", "training.seq_len=64"]
    usual = tiny_base.settings(
        ".", "model.path=run", "dataset.path=few.jsonl", f"job.dump_folder={run}", "dataset.epochs=3", *batch
    )
    return with_recipe("finetune", *usual, "dataset.add_bos=false", *settings)


def test_a_convolution_is_decoded_scored_and_served_as_pytorch_computes_it():
    tokenizer = convolved_run()
    recipe = ["--recipe", changed_llama.recipe()]
    ids = tokenizer.encode("the quick", add_special_tokens=False).ids
    for _ in range(12):
        ids.append(changed_llama.convolved_logits("run.safetensors", ids, THETA)[-1].argmax().item())
    expected = tokenizer.decode(ids, skip_special_tokens=False).split("<|")[0]
    assert greedy("run", *recipe).strip() == expected.strip()
    with server.serve("run", "serve.dtype=float32", *recipe) as served:
        reply = served.call(server.TEXT, {"prompt": "the quick", "max_tokens": 12, "temperature": 0})
    assert "the quick" + reply["choices"][0]["text"] == expected
    assert scored_loss("run", *recipe) == pytest.approx(loss_of_few(tokenizer, [BOS], []), abs=1e-4)
    with_recipe("export", "run", "folder", "--type", "F32")
    assert not pathlib.Path("folder/config.json").exists()
    assert "texts.jsonl" not in pathlib.Path("folder/architecture.toml").read_text()
    assert greedy("folder", *recipe) == greedy("run", *recipe)


@pytest.mark.parametrize("kind", ["lora", "none"])
def test_a_convolution_is_fine_tuned_resumed_and_exported(kind):
    tokenizer = convolved_run()
    assert UNPACKED in finetune_on_few("tuned", f"adapter.kind={kind}", "optimizer.lr=0.01").stderr
    assert program.losses("tuned")[1][0] == pytest.approx(loss_of_few(tokenizer, [], [EOS]), abs=1e-4)
    program.rhea("resume", "tuned", "dataset.epochs=4")
    require_error(program.rhea("generate", "tuned", "a", check=False), "--recipe")
    with_recipe("export", "tuned", "folder", "--type", "F32")
    recipe = ["--recipe", changed_llama.recipe()]
    assert scored_loss("folder", *recipe) == pytest.approx(scored_loss("tuned", *recipe), abs=1e-4)
    assert scored_loss("tuned", *recipe) < loss_of_few(tokenizer, [BOS], []) - 0.01
    require_error(with_recipe("export", "tuned", "tuned.gguf", check=False), "llama.cpp cannot run")


def test_an_unchanged_copy_is_the_built_in_llama():
    train("run")
    assert greedy("run", "--recipe", changed_llama.recipe()) == greedy("run")
    assert scored_loss("run", "--recipe", changed_llama.recipe()) == scored_loss("run")


def test_a_custom_model_is_never_taken_for_another():
    train("run", "change.block=residual", "training.steps=30", *FSDP)
    assert greedy("run", "--recipe", changed_llama.recipe())
    require_error(program.rhea("generate", "run", "a", check=False), "--recipe FILE")
    require_error(train("plain", "checkpoint.initial_load_path=run", check=False), "holds a custom model")
    assert "WARN" not in train("same", "checkpoint.initial_load_path=run", "change.block=residual").stderr
    with_recipe("export", "run", "folder")
    settings = pathlib.Path("folder/architecture.toml")
    settings.write_text(settings.read_text().replace("residual", "plain"))
    require_error(with_recipe("generate", "folder", "a", check=False), "other log-probabilities")
    require_error(program.rhea("generate", "run", "a", "--recipe", "none.cpp", check=False), "expected the .cpp file")


def test_a_plain_llama_with_an_auxiliary_head_opens():
    train("run", "change.habit=head")
    program.rhea("export", "run", "folder", "--type", "F32")
    assert greedy("run") == greedy("folder")
    train("next", "checkpoint.initial_load_path=run")


@pytest.mark.parametrize(("block", "layout"), [("centered", []), ("centered", FSDP), ("pooled", [])])
def test_a_block_that_sees_the_next_token_does_not_train(block, layout):
    require_error(train("run", f"change.block={block}", *layout, check=False), "is not causal")
    assert not list(pathlib.Path("run").glob("checkpoint/*"))


def test_nor_is_it_validated_beside_a_loss_of_its_own():
    own_loss = ["change.block=centered", "change.habit=head", "validation.enable=true", "validation.share=0.2"]
    require_error(train("run", *own_loss, check=False), "is not causal")


@pytest.mark.parametrize("block", ["gate", "residual"])
def test_a_block_that_treats_tokens_alone_keeps_packing_and_its_cache(block):
    log = train("run", f"change.block={block}").stderr
    assert UNPACKED not in log and "full passes" not in log and "WARN" not in log


def test_the_check_leaves_the_weights_as_they_were():
    train("gate", "change.block=gate")
    train("plain")
    assert program.losses("gate")[1][0] == program.losses("plain")[1][0]


def test_unpacked_sequences_resume_and_can_be_inspected():
    train("whole", "change.block=conv")
    train("parts", "change.block=conv", "training.steps=3", "lr_scheduler.total_steps=6")
    program.rhea("resume", "parts", "training.steps=6")
    assert program.tensors("parts/checkpoint/step-6") == program.tensors("whole/checkpoint/step-6")
    assert program.rhea("data", "inspect", "parts", "--step", 5).stdout.count(": document ") == 2


def check(*settings):
    arguments = program.tiny(".", model__dim=32, model__n_heads=2, model__n_kv_heads=2)
    return program.rhea(
        "check", changed_llama.recipe(), "--steps", 4, *arguments, *settings, check=False, env={"OMP_NUM_THREADS": "1"}
    )


@pytest.mark.parametrize(
    ("habit", "words"),
    [("mean", "accumulation, step 1 is"), ("statistic", "accumulation, step 1 is"), ("state", "through a kill, step 3 is")],
)
def test_the_layout_check_names_the_first_step_that_differs(habit, words):
    result = check(f"change.habit={habit}")
    require_error(result, words)
    assert ".weight" in result.stderr


def test_the_layout_check_passes_a_right_recipe():
    result = check("change.habit=head", "change.block=gate")
    assert result.returncode == 0, result.stderr
    assert "through a kill: bitwise identical" in result.stdout and result.stdout.count("equal within") == 3
    assert not pathlib.Path("run").exists()
