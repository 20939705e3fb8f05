"""A fine-tune never replaces its base model, knows it by content, and opens at any checkpoint without losing precision."""

import json
import re
import shutil
import tomllib

import numpy as np
from safetensors.numpy import load_file, save_file

from program import losses, require, rhea, small
from tiny_base import contents, exported, finetune, make_base, prepare, require_error, same_weights, settings, write_chats


def an_output_never_replaces_an_input(folder):
    root = prepare(folder)
    work = make_base(root / "work/model").parent
    (root / "link").symlink_to(work / "model")
    before = contents(work)
    for model, run in ((work / "model", work), (root / "link", work), (root / "base", work), (work / "model", work / "model")):
        require_error(finetune(root, f"model.path={model}", f"job.dump_folder={run}", check=False), "another job.dump_folder")
        require(contents(work) == before, f"{work} changed")
    finetune(root)
    before = contents(make_base(root / "run/model", seed=5))
    finetune(root, "training.steps=6")
    require(contents(root / "run/model") == before, "a model that the run did not write was replaced")


def the_default_learning_rate_follows_the_adapter(folder):
    root = prepare(folder)
    cases = {2e-3: [], 1e-3: ["adapter.alpha=128"], 2e-5: ["adapter.kind=none"], 3e-4: ["optimizer.lr=3e-4", "adapter.kind=none"]}
    for lr, options in cases.items():
        finetune(root, f"job.dump_folder={root}/{lr}", *options)
        peak = max(step[2] for step in losses(root / str(lr)).values())
        require(np.isclose(peak, lr), f"{options}: {peak}")
    finetune(root, "adapter.kind=none", "optimizer.lr=5e-4")  # the default of earlier releases
    (root / "run/run_spec.json").unlink()  # which wrote none
    require("optimizer.lr = 0.0005" in finetune(root, "adapter.kind=none", "training.steps=5").stderr, "changed in mid-run")

    earlier = ["optimizer.lr=5e-4", "optimizer.beta2=0.999", "lr_scheduler.decay_ratio=-1", "dataset.small_dataset_epochs=2"]
    finetune(root, f"job.dump_folder={root}/earlier", *earlier)
    log = finetune(root, f"job.dump_folder={root}/earlier", "training.steps=5", earlier[0]).stderr
    require("with other settings: training.steps = 5 (was 4)\n" in log, f"a saved run must keep its values:\n{log}")


def validate_and_the_run_choose_the_same_defaults(folder):
    root = prepare(folder)
    write_chats(root / "labels.jsonl", count=60)
    write_chats(root / "prose.jsonl", count=60, answer="Yes, " + "it is fine and " * 2 + "so on.")

    def both(*overrides):
        """Returns the learning rate and the epochs."""
        arguments = settings(root, "dataset.epochs=-1", *overrides)
        plan, run = rhea("validate", *arguments), rhea("finetune", *arguments)
        planned = float(re.search(r"learning rate (\S+)", plan.stdout)[1]), int(re.search(r"data (\d+) times", plan.stderr)[1])
        used = tomllib.loads((root / "run/config.toml").read_text())["optimizer"]["lr"]
        require(planned == (used, int(re.search(r"data (\d+) times", run.stderr)[1])), f"{planned}:\n{run.stderr}")
        return planned

    labels = f"dataset.path={root}/labels.jsonl"
    for overrides, expected in (
        ([labels], (2e-3, 6)),
        ([f"dataset.path={root}/prose.jsonl"], (2e-3, 2)),
        ([labels, "optimizer.lr=7e-4", "dataset.small_dataset_epochs=3"], (7e-4, 3)),
    ):
        shutil.rmtree(root / "run", ignore_errors=True)
        require(both(*overrides) == expected, f"{overrides}: expected {expected}")
    require(both(labels, "training.steps=5", "optimizer.lr=7e-4") == (7e-4, 3), "a saved run must keep its values")


def an_adapter_rejects_a_changed_base(folder):
    root = prepare(folder)
    finetune(root)
    weights = load_file(root / "base/model.safetensors")
    weights["model.embed_tokens.weight"][-1, -1] += 1
    save_file(weights, root / "base/model.safetensors")
    for model in ("run", "run/adapter", "run/checkpoint/step-2"):
        require_error(rhea("export", root / model, root / "out", check=False), "fingerprint")
    require_error(finetune(root, "training.steps=6", check=False), "fingerprint")


def a_pretraining_run_keeps_the_base_checkpoint(folder):
    rhea("pretrain", *small(folder, job__dump_folder=f"{folder}/base", training__steps=2, checkpoint__keep_latest_k=1))
    text = [f"dataset.path={folder}/texts.jsonl", "dataset.format=text", "training.seq_len=32"]
    finetune(folder, *text)
    before = exported(folder, f"{folder}/run")
    rhea("resume", f"{folder}/base", "training.steps=5")
    require(same_weights(before, exported(folder, f"{folder}/run")), "the adapter moved to newer base weights")
    require("after step 4" in rhea("resume", f"{folder}/run", "training.steps=6").stderr, "the fine-tune did not resume")


def a_full_finetune_keeps_the_base_checkpoint(folder):
    root = prepare(folder)
    finetune(root, "adapter.kind=none", f"job.dump_folder={root}/full")
    finetune(root, f"model.path={root}/full")
    rhea("resume", root / "run", "training.steps=5")
    named = json.loads((root / "run/adapter/adapter_config.json").read_text())["base_model_name_or_path"]
    require(named.endswith("full/model"), f"PEFT cannot open {named}")
    before = exported(root, root / "run")
    require_error(rhea("resume", root / "full", "training.steps=10", check=False), "base of another run's adapter")
    (root / "full/model.keep").unlink()
    rhea("resume", root / "full", "training.steps=10")
    require(same_weights(before, exported(root, root / "run")), "the adapter moved to newer base weights")
    rhea("resume", root / "full", "result.dtype=float16")
    require(load_file(root / "full/model/model.safetensors")["model.norm.weight"].dtype == np.float16, "result.dtype is ignored")


def runs_survive_further_training_of_their_starting_adapter(folder):
    root = prepare(folder)
    finetune(root)

    def child(kind, name, *overrides, **options):
        own = [f"model.path={root}/run", f"adapter.kind={kind}", f"job.dump_folder={root}/{name}"]
        return finetune(root, *own, *overrides, **options)

    require_error(child("dora", "failed", check=False), "LoRA adapter already")
    require(not (root / "failed").exists(), "a run that never began left files")
    for kind in "lora", "none":
        child(kind, f"{kind}-whole", "lr_scheduler.total_steps=6", "training.steps=6")
        child(kind, "to_move", "lr_scheduler.total_steps=6")
        (root / "to_move").rename(root / kind)
    rhea("resume", root / "run", "training.steps=8")
    for kind in "lora", "none":
        rhea("resume", root / kind, "training.steps=6")
        require(same_weights(exported(root, root / kind), exported(root, root / f"{kind}-whole")), f"{kind}: other weights")


def a_hub_base_is_pinned_to_its_commit(folder):
    root = prepare(folder)
    repository = root / "hub/models--org--tiny"
    for seed, letter in enumerate("ab"):
        make_base(repository / "snapshots" / (letter * 40), seed)
    (repository / "refs").mkdir()
    (repository / "refs/main").write_text("a" * 40)
    env = {"HF_HUB_CACHE": str(root / "hub"), "HF_HUB_OFFLINE": "1"}
    finetune(root, "model.path=org/tiny", env=env)
    before = exported(root, root / "run", env=env)
    (repository / "refs/main").write_text("b" * 40)
    require(same_weights(before, exported(root, root / "run", env=env)), "the adapter followed the branch")
    rhea("resume", root / "run", "training.steps=6", env=env)
    config = json.loads((root / "run/adapter/adapter_config.json").read_text())
    require((config["base_model_name_or_path"], config["revision"]) == ("org/tiny", "a" * 40), str(config))


def a_full_finetune_exports_its_master_weights(folder):
    root = prepare(folder)
    sharded = ["--nproc=2", "parallelism.data_parallel_shard_degree=2", "training.mixed_precision_param=bfloat16"]
    for i, options in enumerate(([], ["result.dtype=bfloat16"], [*sharded, "result.answers=1"])):
        run = root / f"run{i}"
        finetune(root, "adapter.kind=none", f"job.dump_folder={run}", *options)
        shards = sorted(run.glob("checkpoint/step-4/model*.safetensors"))
        master = np.concatenate([load_file(path)["layers.1.feed_forward.w2.weight"] for path in shards])
        require(np.array_equal(exported(root, run)["model.layers.1.mlp.down_proj.weight"], master), f"{options}: rounded")
        dtype = json.loads((run / "model/config.json").read_text())["dtype"]
        require(dtype == ("bfloat16" if i == 1 else "float32"), f"{options}: {dtype}")


def a_finished_run_keeps_its_record(folder):
    root = prepare(folder)
    epoch = ["adapter.kind=none", "dataset.epochs=1", "training.steps=1000"]
    finetune(root, *epoch)
    before = contents(root / "run")
    require_error(finetune(root, *epoch, "optimizer.lr=1e-3", check=False), "holds a finished run")
    require("nothing to do" in finetune(root, *epoch).stderr, "the same command trained again")
    other = make_base(root / "other", seed=1)
    require_error(finetune(root, *epoch, "dataset.epochs=2", f"model.path={other}", check=False), "fingerprint")
    require(contents(root / "run") == before, "the finished run changed")
    steps = len(losses(root / "run"))
    (root / "base").rename(root / "moved")
    finetune(root, *epoch, "dataset.epochs=2", f"model.path={root}/moved")
    require(len(losses(root / "run")) > steps, "a moved base did not resume")


def a_finished_run_knows_its_inputs_by_content(folder):
    root = prepare(f"{folder}/project")
    finetune(root)
    before = exported(root, root / "run")
    root = root.rename(f"{folder}/moved")
    require_error(rhea("export", root / "run/checkpoint/step-4", root / "out", check=False), "needs its base model")
    finetune(root)
    for model in ("run", "run/checkpoint/step-4"):
        require(same_weights(before, exported(root, root / model)), f"{model} changed when it moved")
    write_chats(root / "chats.jsonl", answer="Nay.")  # the same number of tokens
    require_error(finetune(root, check=False), "has changed")


def settings_that_mislead_get_a_warning(folder):
    root = prepare(folder)
    (root / "qa.csv").write_text("instruction,output\nTea?,Yes.\nCake?,No.\n")
    finetune(root, f"dataset.path={root}/qa.csv", "dataset.format=instruct", "training.seq_len=256")
    said = finetune(
        root,
        f"model.path={root}/run",
        f"job.dump_folder={root}/more",
        "dataset.epochs=-1",
        "training.steps=500",
        "checkpoint.interval=100",
        "training.seq_len=256",
    ).stderr
    require("add dataset.epochs=0" in said, said)


def any_checkpoint_opens(folder):
    root = prepare(folder, untrained="alike")
    constant = "lr_scheduler.min_lr_factor=1"
    cases = {"lora": "adapter.kind=lora", "full": "adapter.kind=none", "further": f"model.path={root}/lora-short"}
    for name, option in cases.items():
        run, short = root / name, root / f"{name}-short"
        finetune(root, option, constant, f"job.dump_folder={run}")
        finetune(root, option, constant, f"job.dump_folder={short}", "training.steps=2")
        require(same_weights(exported(root, run / "checkpoint/step-2"), exported(root, short)), f"{name}: not step 2")
        last = exported(root, run)
        shutil.rmtree(run / ("model" if name == "full" else "adapter"))
        (run / "result.json").unlink()
        require(same_weights(exported(root, run / "checkpoint/step-4"), last), f"{name}: the result is not the last checkpoint")
        require(rhea("chat", run / "checkpoint/step-2", "chat.max_new_tokens=2", input="Hi\n").stdout, "no response")


def targets_take_hugging_face_names(folder):
    root = prepare(folder)
    finetune(root, "adapter.targets=q_proj,model.layers.1.mlp.up_proj")
    modules = {name.split("layers.")[1].split(".lora")[0] for name in load_file(root / "run/adapter/adapter_model.safetensors")}
    require(modules == {"0.self_attn.q_proj", "1.self_attn.q_proj", "1.mlp.up_proj"}, str(modules))


def unusual_peft_adapters_load_or_explain(folder):
    root = prepare(folder)
    finetune(root)
    adapter = root / "run/adapter"
    before, file = exported(root, adapter), adapter / "adapter_model.safetensors"
    vision = {f"base_model.model.model.vision_tower.q_proj.lora_{x}.weight": np.ones((4, 4), np.float32) for x in "AB"}
    save_file(load_file(file) | vision, file)
    (root / "run/checksums.xxh64").unlink()
    require(same_weights(before, exported(root, adapter)), "vision layers changed the text model")
    file.rename(adapter / "adapter_model.bin")
    require_error(rhea("export", adapter, root / "out", check=False), "save_pretrained()")
    shutil.rmtree(root / "base")
    require_error(rhea("export", adapter, root / "out", check=False), "edit base_model_name_or_path")


def escape_sequences_stay_text(folder):
    root = prepare(folder)
    write_chats(root / "chats.jsonl", question="\x1b[2J{}?", answer="\x1b[31m")
    result = finetune(root, "result.answers=1", "training.steps=40", "optimizer.lr=1e-2", "checkpoint.interval=100")
    require("\x1b" not in result.stdout + result.stderr and r"\x1b[31m" in result.stdout, repr(result.stdout))
    response = rhea("chat", root / "run", "chat.temperature=0", input="\x1b[2J3?\n").stdout
    require(response.strip() == r"\x1b[31m", repr(response))
