"""LoRA and full fine-tuning against PEFT and PyTorch: same weights, same tokens, fp32.

Compared, as numbers of fp32 sums in another order stay well below 1e-5: the losses of 20 AdamW steps, the logits of an adapter that
the other program has trained and saved, and those of the merged model. What the GGUF adapter adds to each matrix, as llama.cpp
computes it, must be what PEFT adds.
"""
import json
import os
import subprocess
import sys
import tempfile

import gguf
import llama_cpp
import pretrained_test
import pytest
import torch
import torch.nn.functional as F
from peft import LoraConfig, PeftModel, get_peft_model
from peft.optimizers import create_loraplus_optimizer
from safetensors.torch import load_file, save_file
from transformers import LlamaConfig, LlamaForCausalLM, Phi3Config, Phi3ForCausalLM
from program import BIN, forked

pytestmark = pytest.mark.scalable

torch.manual_seed(0)
torch.set_num_threads(1)  # the models are small: threads would only wait for each other
STEPS, ROWS, SEQ, LR, TOLERANCE = 20, 4, 32, 2e-3, 1e-5
# AdamW divides small gradients by their own size: twenty steps make their rounding, which differs between processors, larger.
TRAINED_TOLERANCE = 5e-5
HEADS, KV_HEADS, HEAD_DIM = 4, 2, 24
SHAPE = dict(hidden_size=64, num_hidden_layers=2, num_attention_heads=HEADS, num_key_value_heads=KV_HEADS, intermediate_size=160,
             vocab_size=320, max_position_embeddings=64, rms_norm_eps=1e-5, initializer_range=0.05, pad_token_id=None, bos_token_id=1,
             eos_token_id=2, tie_word_embeddings=False, attn_implementation="eager")
GGUF_NAMES = {"attn_q": "self_attn.q_proj", "attn_k": "self_attn.k_proj", "attn_v": "self_attn.v_proj", "attn_output": "self_attn.o_proj",
              "ffn_gate": "mlp.gate_proj", "ffn_up": "mlp.up_proj", "ffn_down": "mlp.down_proj"}


@pytest.fixture(autouse=True)
def in_temporary_folder(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)


def make_model(family, dtype=torch.float32):
    """In fp32, with weights that fit into dtype."""
    if family == "phi3":
        model = Phi3ForCausalLM(Phi3Config(resid_pdrop=0.0, **SHAPE))
    else:
        model = LlamaForCausalLM(LlamaConfig(head_dim=HEAD_DIM, **SHAPE))
    with torch.no_grad():
        for name, weight in model.named_parameters():
            if "norm" in name:
                weight.add_(0.1 * torch.randn_like(weight))
            weight.copy_(weight.to(dtype))
    return model


def write(model, dtype=torch.float32):
    folder = tempfile.mkdtemp(dir=os.getcwd())
    type(model)(model.config).to(dtype).save_pretrained(folder)
    save_file({n: t.to(dtype).clone() for n, t in model.state_dict().items()}, folder + "/model.safetensors", {"format": "pt"})
    return folder


def run_ours(model_path, data, **settings):
    # A folder for each run: load_file() maps the file, which must not change afterwards.
    folder = tempfile.mkdtemp(dir=os.getcwd())
    given, made = os.path.join(folder, "in.safetensors"), os.path.join(folder, "out.safetensors")
    settings = dict(layout="", steps=0, lr=LR, loraplus=1, load="", save="", rank=0) | settings
    save_file(dict(tokens=data[0], labels=data[1]), given, {k: str(v) for k, v in settings.items()})
    subprocess.run(**forked(BIN / "lora_runner", model_path, given, made), check=True)
    return load_file(made)


def train(model, data, optimizer=None):
    parameters = [p for p in model.parameters() if p.requires_grad]
    optimizer = optimizer or torch.optim.AdamW(parameters, lr=LR, betas=(0.9, 0.999), eps=1e-8, weight_decay=0.01)
    losses = []
    for tokens, labels in zip(*data):
        optimizer.zero_grad()
        loss = F.cross_entropy(model(tokens).logits.flatten(0, 1), labels.flatten(), ignore_index=-100)
        loss.backward()
        optimizer.step()
        losses.append(loss.detach())
    return torch.stack(losses)


def logits(model, data):
    with torch.no_grad():
        return model.eval()(data[0][0]).logits


def make_data():
    tokens = torch.randint(0, SHAPE["vocab_size"], (STEPS, ROWS, SEQ))
    labels = tokens.roll(-1, 2)
    labels[:, :, :5] = -100
    return tokens, labels


def compare(what, ours, theirs, tolerance=TOLERANCE):
    error = ((ours - theirs).abs().max() / theirs.abs().max()).item()
    if not error <= tolerance:
        sys.exit(f"{what}: differs by {error:.3g} of the largest, more than {tolerance:.3g}")
    print(f"{what}: within {error:.2g}", flush=True)


def check_gguf(what, path, adapter):
    """llama.cpp adds alpha / rank B A to each matrix; those of queries and keys have the rows of a head in another order."""
    reader = gguf.GGUFReader(path)
    fields = {name: reader.fields[name].contents() for name in ("general.type", "general.architecture", "adapter.type", "adapter.lora.alpha")}
    if list(fields.values())[:3] != ["adapter", "llama", "lora"]:
        sys.exit(f"{path}: {fields}")
    found = {tensor.name: torch.tensor(tensor.data) for tensor in reader.tensors}
    expected = load_file(os.path.join(adapter, "adapter_model.safetensors"))
    with open(os.path.join(adapter, "adapter_config.json")) as file:
        config = json.load(file)
    ours, theirs = [], []
    for name in [name.removesuffix(".lora_a") for name in found if name.endswith(".lora_a")]:
        _, layer, part, _ = name.split(".")
        module = f"base_model.model.model.layers.{layer}.{GGUF_NAMES[part]}."
        a, b = found.pop(name + ".lora_a"), found.pop(name + ".lora_b")
        ours.append((fields["adapter.lora.alpha"] / a.shape[0] * b @ a).flatten())
        alpha = config["alpha_pattern"].get(module.split(".")[-2], config["lora_alpha"])
        a, b = expected.pop(module + "lora_A.weight"), expected.pop(module + "lora_B.weight")
        added = alpha / a.shape[0] * b @ a
        if part in ("attn_q", "attn_k"):
            added = added.view(-1, 2, HEAD_DIM // 2, added.shape[1]).transpose(1, 2)
        theirs.append(added.flatten())
    if found or expected:
        sys.exit(f"{path}: left over are {list(found)} here and {list(expected)} in PEFT's folder")
    compare(f"{what}: our adapter as GGUF", torch.cat(ours), torch.cat(theirs))


def check_training(layout):
    """From PEFT's first values; then each program loads what the other has trained."""
    data, base = make_data(), make_model("llama")
    ours = write(base)
    first, trained, saved = (os.path.join(os.getcwd(), layout + name) for name in ("_first", "_trained", "_saved"))
    model = get_peft_model(base, LoraConfig(r=8, lora_alpha=16, target_modules="all-linear", task_type="CAUSAL_LM",
                                            rank_pattern={"down_proj": 4}, alpha_pattern={"v_proj": 7}))
    model.save_pretrained(first)
    losses = train(model, data)
    model.save_pretrained(trained)
    base = model.unload()
    found = run_ours(ours, data, layout=layout, steps=STEPS, load=first, save=saved)
    compare(f"{layout}: losses of {STEPS} steps with LoRA, {losses[0]:.3f} to {losses[-1]:.3f}", found["losses"], losses)
    compare(f"{layout}: merged", found["merged"], found["logits"])
    with open(os.path.join(saved, "adapter_config.json")) as file:
        config = json.load(file)
    if (config["r"], config["lora_alpha"], len(config["target_modules"])) != (8, 16, 7):
        sys.exit(f"adapter_config.json: {config}")
    check_gguf(layout, saved + ".gguf", saved)
    model = PeftModel.from_pretrained(base, saved)
    compare(f"{layout}: our adapter in PEFT", found["logits"], logits(model, data))
    model = PeftModel.from_pretrained(model.unload(), trained)
    compare(f"{layout}: PEFT's adapter here", run_ours(ours, data, layout=layout, load=trained)["logits"], logits(model, data))


def check_loraplus():
    data, base = make_data(), make_model("llama")
    ours, first = write(base), os.path.join(os.getcwd(), "loraplus_first")
    model = get_peft_model(base, LoraConfig(r=8, lora_alpha=16, target_modules="all-linear", task_type="CAUSAL_LM"))
    model.save_pretrained(first)
    optimizer = create_loraplus_optimizer(model, torch.optim.AdamW, lr=LR / 4, loraplus_lr_ratio=8, loraplus_weight_decay=0.01)
    found = run_ours(ours, data, steps=STEPS, load=first, lr=LR / 4, loraplus=8)
    compare(f"LoRA+: losses of {STEPS} steps", found["losses"], train(model, data, optimizer))
    compare("LoRA+: logits afterwards", found["logits"], logits(model, data), TRAINED_TOLERANCE)


def check_fused():
    """Phi-3 joins q, k and v, and gate and up: three adapters become one."""
    data, base = make_data(), make_model("phi3")
    ours, saved, theirs = write(base), os.path.join(os.getcwd(), "phi3_saved"), os.path.join(os.getcwd(), "phi3_theirs")
    found = run_ours(ours, data, rank=4, steps=5, save=saved)
    compare("phi3: our adapter loaded again", run_ours(ours, data, load=saved)["logits"], found["logits"])
    model = PeftModel.from_pretrained(base, saved)
    compare("phi3: our adapter in PEFT", found["logits"], logits(model, data))
    model = get_peft_model(model.unload(), LoraConfig(r=4, lora_alpha=3, use_rslora=True, target_modules=["qkv_proj", "gate_up_proj"],
                                                      alpha_pattern={"gate_up_proj": 5}, task_type="CAUSAL_LM"))
    with torch.no_grad():
        for name, weight in model.named_parameters():
            if "lora_B" in name:
                weight.normal_(0, 0.05)
    model.save_pretrained(theirs)
    compare("phi3: PEFT's adapter here", run_ours(ours, data, load=theirs)["logits"], logits(model, data))


def check_beside_images():
    """Gemma 3 from 4B on: the layers are some of a model that also sees images."""
    tokens = torch.randint(0, 256, (3, ROWS, SEQ))
    data, base = (tokens, tokens.roll(-1, 2)), pretrained_test.make_model("gemma3")
    ours, saved, theirs = write(base), os.path.join(os.getcwd(), "gemma3_saved"), os.path.join(os.getcwd(), "gemma3_theirs")
    found = run_ours(ours, data, rank=4, steps=3, save=saved)
    before = logits(base, data)
    model = PeftModel.from_pretrained(base, saved)
    compare("gemma3: our adapter in PEFT", found["logits"], logits(model, data))
    compare("gemma3: our adapter loaded again", run_ours(ours, data, load=saved)["logits"], found["logits"])
    if torch.equal(logits(model, data), before):
        sys.exit("gemma3: the adapter changes nothing")
    model = get_peft_model(model.unload(), LoraConfig(r=4, target_modules=r".*language_model.*\.(q_proj|up_proj)", init_lora_weights=False))
    model.save_pretrained(theirs)
    compare("gemma3: PEFT's adapter here", run_ours(ours, data, load=theirs)["logits"], logits(model, data))


def check_full():
    """All weights, from a file in bf16."""
    data, model = make_data(), make_model("llama", torch.bfloat16)
    found = run_ours(write(model, torch.bfloat16), data, steps=STEPS)
    losses = train(model, data)
    compare(f"losses of {STEPS} steps with all weights, {losses[0]:.3f} to {losses[-1]:.3f}", found["losses"], losses)
    compare("all weights: logits afterwards", found["logits"], logits(model, data), TRAINED_TOLERANCE)


def check_llama_cpp(model):
    """An adapter beside quantised weights: with it, llama.cpp finds the same next tokens in the same weights in F32."""
    tokens = torch.randint(0, 40000, (3, 8, 24) if os.environ.get("RHEA_LONG") == "1" else (3, 4, 6))
    data, saved, in_f32 = (tokens, tokens.roll(-1, 2)), os.path.join(os.getcwd(), "smollm2"), os.path.join(os.getcwd(), "f32.gguf")
    before = run_ours(model, data, rank=4)["logits"][:, -1].argmax(-1).tolist()
    ours = run_ours(model, data, rank=4, steps=3, save=saved)["logits"][:, -1].argmax(-1).tolist()
    llama_cpp.write_f32_copy(model, in_f32)
    server = llama_cpp.start(in_f32, threads=1, context=512, adapter=saved + ".gguf")
    theirs = [llama_cpp.next_token(server, row) for row in data[0][0].tolist()]
    if ours != theirs or ours == before:
        sys.exit(f"llama.cpp with our adapter: {theirs}, expected {ours}; without adapter {before}")
    print("llama.cpp with our adapter: the same next tokens")


@pytest.mark.parametrize("layout", ["halves", "neighbours"])
def test_training(layout):
    check_training(layout)


def test_llama_cpp(smollm2_gguf):
    check_llama_cpp(str(smollm2_gguf))
