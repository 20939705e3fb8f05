"""Takes random models with recurrent layers, experts and other additions through export, LoRA, FSDP, evaluation and serving.

transformers, PEFT and llama.cpp are the oracles. The weights are random, so every tensor and setting changes the logits.
CI runs three families; the long test runs all.
"""

import gguf
import pytest
import torch
from common import ONE_THREAD, chat, export, finetune, post, require, rhea
from family_models import AutoModelForCausalLM
from llama_cpp import start
from peft import PeftModel
from program import LONG, losses
from safetensors.numpy import load_file
from server import TEXT, serve
from tiny_models import FAMILIES, write_model

pytestmark = pytest.mark.scalable

torch.set_num_threads(1)
CHATS = [chat("Write code.", "def f():\n    return 1"), chat("And now?", "Done.", "Be brief.", "0123")] * 4
TOKENS = [7 + i * 37 % 250 for i in range(45)]
FULL = ["adapter.kind=none", "optimizer.lr=1e-3", "training.seq_len=128", "training.global_batch_size=2", "metrics.log_freq=1"]
UNSUPPORTED = dict(gemma4="tensor pipeline context", gemma4_large="tensor", gemma4_moe="tensor", olmoe="tensor") | dict.fromkeys(
    ["lfm2", "lfm2_moe", "qwen3_5", "qwen3_5_moe", "qwen3_next"], "tensor context"
)
# fp32 sums in another order. llama.cpp also reads GELU from a table in fp16.
TOLERANCE, GELU_TOLERANCE = 2e-4, 2e-2


def load(folder, adapter=None):
    model = AutoModelForCausalLM.from_pretrained(folder, dtype=torch.float32)
    return PeftModel.from_pretrained(model, adapter) if adapter else model


def logprobs(model):
    with torch.no_grad():
        return model(input_ids=torch.tensor([TOKENS]), use_cache=False).logits[0].log_softmax(-1)


def require_close(found, expected, what, tolerance=TOLERANCE):
    error = (torch.as_tensor(found) - expected).abs().max().item()
    require(error <= tolerance, f"{what}: log-probabilities are {error:.1e} apart")


def check_llama_cpp(family, model, expected, what, adapter=None):
    server = start(model, threads=1, context=512, adapter=adapter)
    # The server reports no probabilities for a token that is part of a character.
    reply = post(server.listening_address + "/completion", prompt=TOKENS, grammar='root ::= "a"', n_predict=1, n_probs=20)
    top = reply["completion_probabilities"][0]["top_logprobs"]
    tolerance = GELU_TOLERANCE if family.architecture == "gemma4" else TOLERANCE
    require_close([each["logprob"] for each in top], expected[-1, [each["id"] for each in top]], what, tolerance)


def served_logprobs(model):
    with serve(model, env=ONE_THREAD) as server:
        reply = server.call(TEXT, dict(prompt=TOKENS, max_tokens=0, echo=True, logprobs=0))
    return reply["choices"][0]["logprobs"]["token_logprobs"][1:]


def of_tokens(expected):
    return expected[range(len(TOKENS) - 1), TOKENS[1:]]


def check_gguf(family, folder):
    expected = logprobs(load(folder / "base"))
    export(folder / "base", folder / "base.gguf")
    check_llama_cpp(family, folder / "base.gguf", expected, "llama.cpp")
    require_close(served_logprobs(folder / "base.gguf"), of_tokens(expected), "rhea serve of the GGUF file")
    export(folder / "base.gguf", folder / "back")
    require_close(logprobs(load(folder / "back")), expected, "the GGUF file as a Hugging Face folder")


def check_lora(family, folder, *settings):
    """The adapter must mean the same in PEFT and llama.cpp, whichever order the base model's heads have."""
    for base, in_transformers in (("base", "base"), ("base.gguf", "back")):
        run = folder / f"lora-{base.replace('.', '-')}"
        finetune(folder / base, CHATS, run, *settings, steps=3)
        expected = logprobs(load(folder / in_transformers, run / "adapter"))
        require((expected - logprobs(load(folder / "base"))).abs().max() > 0.1, "the adapter changes nothing")
        require_close(served_logprobs(run / "adapter"), of_tokens(expected), f"rhea serve of the adapter on {base}")
        if family.architecture == "deepseek2":  # llama.cpp would ignore most of this adapter
            require(not (run / "adapter.gguf").exists(), "there is an adapter on latent attention")
            export(run, run / "merged.gguf")
            check_llama_cpp(family, run / "merged.gguf", expected, f"the merged adapter on {base} in llama.cpp")
        else:
            check_llama_cpp(family, folder / "base.gguf", expected, f"the adapter on {base} in llama.cpp", run / "adapter.gguf")


def check_quantized(folder):
    """Rhea's quantized kernels against transformers on the dequantized weights."""
    rhea("export", folder / "base", folder / "q8.gguf", "--type", "Q8_0", env=ONE_THREAD)
    export(folder / "q8.gguf", folder / "q8")
    require_close(
        served_logprobs(folder / "q8.gguf"), of_tokens(logprobs(load(folder / "q8"))), "Q8_0", 5e-3
    )  # int16 activations
    for base in ("q8.gguf", "q8"):
        finetune(folder / base, CHATS, folder / f"on-{base.replace('.', '-')}", steps=2)
    require_same_steps(folder / "on-q8-gguf", folder / "on-q8", "LoRA on Q8_0", steps=[1], columns=1)
    options = ["--nproc", 2, "parallelism.frozen_weights=shard", "training.global_batch_size=2"]
    finetune(folder / "q8.gguf", CHATS, folder / "sharded", *options, steps=1)
    finetune(folder / "q8.gguf", CHATS, folder / "alone", options[-1], steps=1)
    require_same_steps(folder / "sharded", folder / "alone", "LoRA on sharded Q8_0 weights", steps=[1])


def require_same_steps(run, other, what, steps, columns=2):
    """Compares losses and gradient norms."""
    for step in steps:
        found, expected = (torch.tensor(losses(each)[step][:columns]) for each in (run, other))
        require(torch.allclose(found, expected, rtol=2e-4), f"{what}: step {step} has {found}, expected {expected}")


def check_model_parallelism(family, folder):
    """Each kind either trains as one rank does, or is rejected."""
    for kind in ("tensor", "pipeline", "context"):
        options = [*FULL, "--nproc", 2, f"parallelism.{kind}_parallel_degree=2"]
        try:
            finetune(folder / "base", CHATS, folder / kind, *options, steps=3)
        except SystemExit as failure:
            require(kind in UNSUPPORTED.get(family.weights, "") and "ended with 2" in str(failure), str(failure))
            continue
        require_same_steps(folder / kind, folder / "full", f"{kind} parallelism", steps=[1, 2, 3])


def check_fsdp(folder):
    finetune(folder / "base", CHATS, folder / "full", *FULL, "training.local_batch_size=2", steps=3)
    finetune(folder / "base", CHATS, folder / "fsdp", *FULL, "activation_checkpoint.mode=full", "--nproc", 2, steps=3)
    require_same_steps(folder / "fsdp", folder / "full", "FSDP", steps=[1, 2, 3])
    require_close(logprobs(load(folder / "fsdp/model")), logprobs(load(folder / "full/model")), "FSDP's model", 5e-2)


def check_family(family, folder):
    write_model(family, folder / "base")
    check_gguf(family, folder)
    check_lora(family, folder)
    check_quantized(folder)
    check_fsdp(folder)
    if LONG:
        check_model_parallelism(family, folder)


ARCHITECTURES = [name for name, family in FAMILIES.items() if family.weights]


@pytest.mark.parametrize("name", ARCHITECTURES if LONG else ["qwen3_5", "mixtral", "deepseek_v3"])
def test_architecture(tmp_path, name):
    check_family(FAMILIES[name], tmp_path / name)


def with_one_input_projection(folder):
    """Returns the GGUF file as llama.cpp's first converter wrote it, with in_proj_qkvz as it is."""
    weights = load_file(folder / "base/model.safetensors")
    reader, writer = gguf.GGUFReader(folder / "base.gguf"), gguf.GGUFWriter(folder / "first.gguf", "qwen3next")
    for name, field in reader.fields.items():
        if not name.startswith("GGUF.") and name != "general.architecture":
            writer.add_key_value(name, field.contents(), field.types[0], field.types[-1] if len(field.types) > 1 else None)
    for tensor in reader.tensors:
        if tensor.name.endswith("attn_qkv.weight"):
            layer = tensor.name.split(".")[1]
            writer.add_tensor(f"blk.{layer}.ssm_in.weight", weights[f"model.layers.{layer}.linear_attn.in_proj_qkvz.weight"])
        elif not tensor.name.endswith("attn_gate.weight"):
            writer.add_tensor(tensor.name, tensor.data)
    writer.write_header_to_file()
    writer.write_kv_data_to_file()
    writer.write_tensors_to_file()
    writer.close()
    return folder / "first.gguf"


def test_the_fused_projections_of_qwen3_next(tmp_path):
    family = FAMILIES["qwen3_next"]
    write_model(family, tmp_path / "base")
    check_gguf(family, tmp_path)
    expected = of_tokens(logprobs(load(tmp_path / "base")))
    require_close(served_logprobs(with_one_input_projection(tmp_path)), expected, "rhea serve of a file with ssm_in")
    check_lora(family, tmp_path, "adapter.targets=in_proj_qkvz,in_proj_ba,out_proj")
