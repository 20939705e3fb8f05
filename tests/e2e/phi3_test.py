"""Phi-3: a fine-tune keeps the LongRoPE factors that it was trained with, and a GGUF file keeps its family.

The oracle for LongRoPE is a twin of the base model whose two lists of factors are the same, so that no context can change them.
"""

import json
import pathlib

import gguf
import numpy as np
from program import require, rhea
from safetensors.numpy import load_file, save_file
from server import TEXT, edit_json, serve
from tiny_base import exported, finetune, make_base, prepare, require_error, same_weights

LIMIT = 64
FACTORS = {"short": [1 + i / 20 for i in range(8)], "long": [3.0 + i for i in range(8)]}
SEQ_LEN = {"short": LIMIT, "long": 2 * LIMIT}
FUSED = {
    "self_attn.qkv_proj": ["self_attn.q_proj", "self_attn.k_proj", "self_attn.v_proj"],
    "mlp.gate_up_proj": ["mlp.gate_proj", "mlp.up_proj"],
}


def make_phi3(folder, short=None, long=None):
    """Returns the folder of a Phi-3 with the weights of tiny_base's Llama."""
    folder = make_base(folder)
    tensors = load_file(folder / "model.safetensors")
    for layer in ("model.layers.0", "model.layers.1"):
        for whole, parts in FUSED.items():
            tensors[f"{layer}.{whole}.weight"] = np.concatenate([tensors.pop(f"{layer}.{part}.weight") for part in parts])
    save_file(tensors, folder / "model.safetensors")
    edit_json(folder / "config.json", model_type="phi3", architectures=["Phi3ForCausalLM"], rms_norm_eps=1e-6)
    if short:
        scaling = {"type": "longrope", "short_factor": FACTORS[short], "long_factor": FACTORS[long]}
        edit_json(folder / "config.json", original_max_position_embeddings=LIMIT, rope_scaling=scaling)
    return folder


def train(folder, base, name, seq_len, *overrides):
    settings = [f"model.path={base}", f"job.dump_folder={folder}/{name}", f"training.seq_len={seq_len}"]
    return finetune(folder, *settings, *overrides).stderr


def train_with_twin(folder, factors, *overrides):
    """Writes run/ and twin/, and returns the log of the first."""
    prepare(folder)
    train(folder, make_phi3(f"{folder}/fixed", factors, factors), "twin", SEQ_LEN[factors], *overrides)
    return train(folder, make_phi3(f"{folder}/phi3", "short", "long"), "run", SEQ_LEN[factors], *overrides)


def evaluate(folder, model, context):
    """Returns the loss and the log."""
    settings = [f"dataset.path={folder}/chats.jsonl", f"dataset.cache_folder={folder}/cache", f"eval.output={folder}/out"]
    log = rhea("eval", f"{folder}/{model}", *settings, f"eval.context={context}", "eval.max_examples=2", "eval.with_base=false")
    results = json.loads(pathlib.Path(folder, "out/results.json").read_text())
    return results["models"][0]["metrics"]["loss"]["value"], log.stderr


def require_loss_of_twin(folder, *models, contexts=(LIMIT, 2 * LIMIT), tolerance=0):
    expected = evaluate(folder, "twin", LIMIT)[0]
    for model in models:
        for context in contexts:
            loss = evaluate(folder, model, context)[0]
            require(abs(loss - expected) <= tolerance, f"{model} at a context of {context}: loss {loss} instead of {expected}")


def exported_factors(folder):
    scaling = json.loads(pathlib.Path(folder, "config.json").read_text())["rope_scaling"]
    return [scaling["short_factor"], scaling["long_factor"]]


def responses(model):
    """Returns what generate, chat and serve write with their default contexts."""
    generated = rhea("generate", model, "Is 3 fine?", "generate.temperature=0", "generate.max_new_tokens=24").stdout
    answered = rhea("chat", model, "chat.temperature=0", "chat.max_new_tokens=24", input="Is 3 fine?\n").stdout
    with serve(model) as server:
        served = server.call(TEXT, {"model": str(model), "prompt": "Is 3 fine?", "temperature": 0, "max_tokens": 24})
    return generated, answered, served["choices"][0]["text"]


def long_factors_hold_for_short_contexts(folder):
    log = train_with_twin(folder, "long")
    require_loss_of_twin(folder, "run", "run/checkpoint/step-4")
    require("uses the long LongRoPE factors" in log, log)
    require(responses(f"{folder}/run") == responses(f"{folder}/twin"), "the responses differ from the twin's")

    rhea("export", f"{folder}/run", f"{folder}/merged", "--type", "F32")
    require(exported_factors(f"{folder}/merged") == [FACTORS["long"]] * 2, "other programs would use the short factors")
    rhea("export", f"{folder}/run", f"{folder}/run.gguf", "--type", "F32")
    rhea("export", f"{folder}/merged", f"{folder}/merged.gguf", "--type", "F32")
    rhea("export", f"{folder}/run.gguf", f"{folder}/from_gguf", "--type", "F32")
    exports = ["merged", "run.gguf", "merged.gguf", "from_gguf"]
    require_loss_of_twin(folder, *exports, contexts=[LIMIT], tolerance=1e-4)  # merging rounds


def short_factors_hold_for_long_contexts(folder):
    log = train_with_twin(folder, "short", "adapter.kind=none", "optimizer.lr=1e-5")
    require_loss_of_twin(folder, "run", "run/model", "run/checkpoint/step-4")
    require("LongRoPE" not in log + evaluate(folder, "run", LIMIT)[1], "a warning although nothing crosses the limit")
    require("keeps the short LongRoPE factors" in evaluate(folder, "run", LIMIT + 1)[1], "no warning for the fine-tune")
    require("selects the long LongRoPE factors" in evaluate(folder, "phi3", LIMIT + 1)[1], "no warning for the base")

    rhea("export", f"{folder}/run", f"{folder}/copy", "--type", "F32")
    require(exported_factors(f"{folder}/copy") == list(FACTORS.values()), "the export has lost its long context")
    require_loss_of_twin(folder, "copy", contexts=[2 * LIMIT])
    rhea("export", f"{folder}/run", f"{folder}/run.gguf")
    context = gguf.GGUFReader(f"{folder}/run.gguf").fields["phi3.context_length"].contents()
    require(context == LIMIT, f"llama.cpp would take the long factors for a context of {context}")


def more_training_keeps_the_factors(folder):
    train_with_twin(folder, "long")
    for name in ("run", "twin"):
        train(folder, f"{folder}/{name}", f"{name}_further", LIMIT)
        shorter = [f"training.seq_len={LIMIT}", "checkpoint.exclude_from_loading=data"]
        rhea("resume", f"{folder}/{name}", "training.steps=6", *shorter)
    for run, twin in (("run_further", "twin_further"), ("run", "twin")):
        require(same_weights(exported(folder, f"{folder}/{run}"), exported(folder, f"{folder}/{twin}")), f"{run} differs")
    require_loss_of_twin(folder, "run", contexts=[LIMIT])


def a_run_without_a_record_has_the_factors_of_its_seq_len(folder):
    train_with_twin(folder, "long")
    record = pathlib.Path(folder, "run/adapter/rhea.json")
    record.write_text(json.dumps({key: value for key, value in json.loads(record.read_text()).items() if key != "rope_factors"}))
    require_loss_of_twin(folder, "run", "run/adapter", contexts=[LIMIT])
    edit_json(record, rope_factors="medium")
    require_error(rhea("generate", f"{folder}/run", "Is", check=False), 'rope_factors: expected "short" or "long"')


def a_gguf_file_stays_phi3_and_takes_adapters_with_llama_names(folder):
    prepare(folder)
    rhea("export", make_phi3(f"{folder}/phi3"), f"{folder}/phi3.gguf", "--type", "F32")
    finetune(folder)
    as_llama = exported(folder, f"{folder}/run")
    pathlib.Path(folder, "run/adapter/rhea.json").unlink()
    edit_json(pathlib.Path(folder, "run/adapter/adapter_config.json"), base_model_name_or_path=f"{folder}/phi3.gguf")
    as_phi3 = exported(folder, f"{folder}/run/adapter")
    model_type = json.loads(pathlib.Path(folder, "exported/config.json").read_text())["model_type"]
    require(model_type == "phi3", f"exported as {model_type}")
    for whole, parts in FUSED.items():
        expected = np.concatenate([as_llama[f"model.layers.1.{part}.weight"] for part in parts])
        require(np.array_equal(as_phi3[f"model.layers.1.{whole}.weight"], expected), f"{whole} differs")
