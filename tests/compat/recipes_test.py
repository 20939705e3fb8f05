"""Runs the frozen recipes of earlier releases beside the current ones, with every config key of those releases."""
import contextlib
import json
import pathlib
import re

from program import BIN, ROOT, losses, metrics, require, rhea, small, tensors
from replica_job import start_lighthouse

# Accumulation and active clipping, so that every step of the loop affects the weights.
COMMON = ["training.global_batch_size=4", "training.max_norm=0.1", "checkpoint.enable=true"]
VALIDATION = ["validation.enable=true", "validation.share=0.05", "validation.freq=8"]


def run(program, *arguments, **options):
    return rhea("run", program, *arguments, env={"OMP_NUM_THREADS": "1"}, **options)


def keys(release, recipe):
    return ["--config", ROOT / "tests/compat" / release / f"{recipe}.toml"]


def tiny(folder):
    return [*small(folder, model__flavor="debugmodel_tiny"), *COMMON]


def only(folder, pattern):
    (path,) = pathlib.Path(folder).rglob(pattern)
    return path


def compare(output, release, recipe, settings, service=lambda _: contextlib.nullcontext([])):
    """Trains with both recipes and requires bitwise identical weights and optimizer state. Returns both dump folders."""
    frozen, current = f"{output}-frozen", f"{output}-current"
    for program, dump in ((BIN / f"{release}-{recipe}", frozen), (recipe, current)):
        with service(dump) as more:
            run(program, *settings, *more, f"job.dump_folder={dump}")
    expected, found = (tensors(only(dump, "step-20")) for dump in (frozen, current))
    require(expected and expected == found, f"{recipe}: the weights differ from those of {release}'s recipe")
    expected, found = (losses(only(dump, "metrics.jsonl").parent) for dump in (frozen, current))
    require(expected == found, f"{recipe}: logged {found}, but {release}'s recipe logged {expected}")
    require(found[20][0] < found[1][0], f"{recipe}: the loss did not fall: {found}")
    return frozen, current


def pretrain_matches(folder):
    for release in ("e799f44", "b81f442"):
        settings = [*keys(release, "pretrain"), *tiny(folder), *VALIDATION, "metrics.final_sample_tokens=4"]
        runs = compare(f"{folder}/{release}", release, "pretrain", settings)
        frozen, current = ([line["validation_loss"] for line in metrics(each) if "validation_loss" in line] for each in runs)
        require(len(frozen) == 3 and frozen == current, f"validation losses: {frozen} and {current}")


def e799f44_pretrain_matches_on_two_ranks(folder):
    settings = ["--nproc=2", *tiny(folder), "training.norm_type=inf", "training.max_norm=0.01", "model.document_mask=false"]
    compare(f"{folder}/run", "e799f44", "pretrain", settings)


def e799f44_pretrain_rejects_fsdp(folder):
    result = run(BIN / "e799f44-pretrain", "--nproc=2", *tiny(folder), "parallelism.data_parallel_shard_degree=2", check=False)
    require(result.returncode != 0 and "does not support FSDP" in result.stderr, result.stderr)


def e799f44_pretrain_resumes(folder):
    program = BIN / "e799f44-pretrain"
    run(program, *tiny(folder), "checkpoint.interval=10")
    moved = pathlib.Path(f"{folder}/run/checkpoint/step-20").rename(f"{folder}/uninterrupted")
    result = run(program, *tiny(folder), "tokenizer.vocab_size=280", check=False)
    require(result.returncode == 2 and "different tokenizer" in result.stderr, result.stderr)
    result = run(program, *tiny(folder))
    require("step-10" in result.stdout + result.stderr, "the run did not resume from step 10")
    require(tensors(f"{folder}/run/checkpoint/step-20") == tensors(moved), "the resumed run has different weights")


def e799f44_documented_programs_train(folder):
    result = run(BIN / "e799f44-counting")
    values = [float(value) for value in re.findall(r"loss (\S+)", result.stdout + result.stderr)]
    require(len(values) == 20 and values[-1] < values[0] / 2, f"counting: {values}")
    run(BIN / "e799f44-pretrain_edited", *tiny(folder))
    logged = losses(f"{folder}/run")
    require(logged[max(logged)][0] < logged[1][0], f"the edited recipe's loss did not fall: {logged}")


def generate_and_chat_match(folder):
    run("pretrain", *tiny(folder), "optimizer.lr=0.02", "training.steps=60")  # enough to generate words, not random bytes
    settings = [f"generate.checkpoint={folder}/run", "generate.prompt=the", "generate.max_new_tokens=12"]
    expected = run("generate", *keys("e799f44", "generate"), *settings).stdout
    require(expected != run("generate", *settings, "generate.temperature=0").stdout, "sampling gave the greedy text")
    require(run(BIN / "e799f44-generate", *settings).stdout == expected, "e799f44's generate: a different text")
    found = run(BIN / "b81f442-generate", *keys("b81f442", "generate"), *settings).stdout
    require(found == expected, "b81f442's generate: a different text")

    template = pathlib.Path(folder, "chat.jinja")
    template.write_text("{% for message in messages %}{{ message.content }} {% endfor %}")
    settings = [*keys("b81f442", "chat"), f"chat.model={folder}/run", f"chat.template={template}", "chat.max_new_tokens=6"]
    frozen, current = (run(program, *settings, input="the\n").stdout for program in (BIN / "b81f442-chat", "chat"))
    require(frozen.strip() and frozen == current, f"chat: {frozen!r} and {current!r}")


def finetune_matches(folder):
    run("pretrain", *tiny(folder))
    data = pathlib.Path(folder, "answers.jsonl")
    data.write_text("".join(json.dumps({"question": f"the {i}", "output": "a lazy dog"}) + "\n" for i in range(60)))
    settings = [*keys("b81f442", "finetune"), *(each for each in tiny(folder) if not each.startswith("model."))]
    settings += [f"model.path={folder}/run", f"dataset.path={data}", "dataset.format=instruct", "dataset.epochs=0"]
    settings += ["dataset.prompt_template={{ question }}:", "optimizer.lr=0.01", "result.answer_tokens=4", *VALIDATION]
    compare(f"{folder}/lora", "b81f442", "finetune", [*settings, "adapter.dropout=0.1"])
    compare(f"{folder}/full", "b81f442", "finetune", [*settings, "adapter.kind=none"])


@contextlib.contextmanager
def lighthouse(dump):
    process, port = start_lighthouse(f"{dump}-lighthouse.log", "--min_replicas=1", "--bind=localhost:0")
    try:
        yield [f"fault_tolerance.lighthouse=http://localhost:{port}", "fault_tolerance.group_size=1"]
    finally:
        process.terminate()
        process.wait()


def replica_recipes_match(folder):
    configs = {
        "pretrain_fault_tolerant": keys("b81f442", "pretrain_fault_tolerant"),
        "pretrain_torchft": keys("b81f442", "pretrain_fault_tolerant"),
        "pretrain_diloco": [*keys("b81f442", "pretrain_diloco"), "fault_tolerance.sync_steps=2"],
    }
    for recipe, config in configs.items():
        compare(f"{folder}/{recipe}", "b81f442", recipe, [*config, *tiny(folder)], lighthouse)
