"""FP8 folders, Kimi K2, the text parts of multimodal models and further GGUF types open as their own libraries read them."""

import base64
import contextlib
import json
import random
import shutil
from pathlib import Path

import gguf
import numpy as np
import pytest
import tiktoken
import torch
from family_models import make_model
from large_models_test import peak_private_bytes
from program import rhea
from safetensors.torch import load_file, save_file
from tiny_base import make_base, require_error, write_chats
from tokenizers import Tokenizer
from transformers import AutoConfig, AutoModelForCausalLM, AutoModelForImageTextToText, AutoTokenizer

torch.set_num_threads(1)
PROMPT = "The tide is high at noon."
TEXT = dict(
    vocab_size=320, hidden_size=64, intermediate_size=96, num_hidden_layers=2, num_attention_heads=4, num_key_value_heads=2
)
TEXT |= dict(pad_token_id=0, bos_token_id=None, eos_token_id=None)
ROPE = dict(rope_type="default", rope_theta=5e5, mrope_section=[4, 2, 2])
VISION = dict(depth=1, hidden_size=32, intermediate_size=32, num_heads=2, out_hidden_size=64)
MULTIMODAL = {
    "qwen3_vl": dict(
        text_config=TEXT | dict(head_dim=16, rope_parameters=ROPE), vision_config=VISION | dict(deepstack_visual_indexes=[0])
    ),
    "qwen2_5_vl": dict(text_config=TEXT | dict(rope_parameters=ROPE), vision_config=VISION),
    "gemma4_unified": dict(
        text_config=TEXT | dict(head_dim=16, global_head_dim=32, sliding_window=6),
        vision_config=dict(patch_size=2, mm_embed_dim=16, mm_posemb_size=8, output_proj_dims=16),
    ),
}


@pytest.fixture(autouse=True)
def workspace(tmp_path):
    with contextlib.chdir(tmp_path):
        make_base("tiny")
        write_chats(tmp_path / "chats.jsonl")
        yield


def save(model, folder):
    model.save_pretrained(folder)
    Path(folder, "generation_config.json").unlink()
    for name in "tokenizer.json", "tokenizer_config.json":
        shutil.copy(f"tiny/{name}", folder)


def edit_config(folder, change):
    path = Path(folder, "config.json")
    path.write_text(json.dumps(change(json.loads(path.read_text()))))


def rhea_loss(folder):
    Path("text.txt").write_text(PROMPT)
    shutil.rmtree("scores", ignore_errors=True)
    rhea("eval", folder, "text.txt", "eval.dtype=float32", "eval.with_base=false", "eval.output=scores")
    return json.loads(Path("scores/results.json").read_text())["models"][-1]["metrics"]["loss"]["value"]


def reference_loss(model):
    folder = model.name_or_path or "tiny"
    tokenizer = Tokenizer.from_file(f"{folder}/tokenizer.json")
    config = json.loads(Path(folder, "tokenizer_config.json").read_text())
    first = tokenizer.token_to_id(config.get("bos_token") or config["eos_token"])
    return loss_of(model, torch.tensor([first, *tokenizer.encode(PROMPT).ids]))


def loss_of(model, tokens):
    with torch.no_grad():
        return torch.nn.functional.cross_entropy(model(input_ids=tokens[None, :-1]).logits[0], tokens[1:]).item()


def tune_and_export(folder, loader, *settings):
    steps = ["training.steps=3", "optimizer.lr=1e-2", "validation.enable=false", "training.seq_len=64"]
    rhea("finetune", folder, "chats.jsonl", *steps, "job.dump_folder=run", *settings)
    rhea("export", "run", "tuned", "--type", "F32")
    tuned, problems = loader.from_pretrained("tuned", dtype=torch.float32, output_loading_info=True)
    assert not any(problems.values())
    assert rhea_loss("tuned") == pytest.approx(reference_loss(tuned), rel=1e-5)


def with_flat_keys(config):
    """Returns Qwen2.5-VL's config as it is published."""
    text = config.pop("text_config")
    rope = text.pop("rope_parameters")
    return (
        text | config | dict(rope_theta=rope["rope_theta"], rope_scaling=dict(type="mrope", mrope_section=rope["mrope_section"]))
    )


@pytest.mark.parametrize("model_type", MULTIMODAL)
def test_the_text_part(model_type):
    torch.manual_seed(0)
    model = AutoModelForImageTextToText.from_config(AutoConfig.for_model(model_type, **MULTIMODAL[model_type])).float().eval()
    for matrix in (each for each in model.parameters() if each.dim() == 2):
        torch.nn.init.normal_(matrix, std=0.15)
    save(model, "model")
    if model_type == "qwen2_5_vl":
        edit_config("model", with_flat_keys)
    assert rhea_loss("model") == pytest.approx(reference_loss(model), rel=1e-5)
    tune_and_export("model", AutoModelForImageTextToText)
    rhea("export", "run", "tuned.gguf", "--type", "F32")
    assert rhea_loss("tuned.gguf") == pytest.approx(rhea_loss("tuned"), rel=1e-4)
    rhea("export", "tuned.gguf", "text", "--type", "F32")
    assert rhea_loss("tuned") == pytest.approx(reference_loss(AutoModelForCausalLM.from_pretrained("text")), rel=1e-4)


def write_fp8(block):
    """Writes model/ in FP8 as fp8/, and replaces its own weights by what those stand for."""
    shutil.copytree("model", "fp8")
    plain, packed = load_file("model/model.safetensors"), {}
    for name in [name for name in plain if name.endswith("_proj.weight")]:
        shape = plain[name].shape
        rows, columns = block or shape
        scales = torch.nn.functional.max_pool2d(plain[name].abs()[None], (rows, columns), ceil_mode=True)[0] / 448
        spread = torch.kron(scales, torch.ones(rows, columns))[: shape[0], : shape[1]]
        packed |= {name: (plain[name] / spread).to(torch.float8_e4m3fn), f"{name}_scale_inv": scales if block else scales[0, 0]}
        packed |= {} if block else {name.replace("weight", "activation_scale"): torch.tensor(1.0)}
        plain[name] = (packed[name].float() * spread).bfloat16().float()
    save_file(plain, "model/model.safetensors")
    save_file(plain | packed, "fp8/model.safetensors")
    edit_config("fp8", lambda config: config | dict(quantization_config=dict(quant_method="fp8", weight_block_size=block)))


@pytest.mark.parametrize(("family", "block"), [("deepseek_v3", [24, 40]), ("ministral3", None)])
def test_fp8(family, block):
    save(make_model(family, vocab_size=320), "model")
    write_fp8(block)
    expanded = AutoModelForCausalLM.from_pretrained("model", dtype=torch.float32)
    assert rhea_loss("fp8") == pytest.approx(reference_loss(expanded), rel=1e-5)
    tune_and_export("fp8", AutoModelForCausalLM, "model.quantize=q8_0")
    edit_config("fp8", lambda config: config | dict(quantization_config=dict(quant_method="fp8", weight_block_size=[8, 8])))
    if block:
        require_error(rhea("generate", "fp8", "Hi", check=False), "do not fit blocks of 8 by 8")


@pytest.mark.long
def test_a_frozen_fp8_base_is_never_expanded_whole():
    """Q8_0 has 1.06 bytes per weight, and bf16 has 2. A model of one layer shows what the program needs besides."""
    peaks, weights = [], []
    for layers in 1, 12:
        sizes = dict(hidden_size=512, num_hidden_layers=layers, num_experts=4, moe_intermediate_size=512, num_experts_per_tok=1)
        config = AutoConfig.for_model("qwen3_moe", **TEXT | sizes)
        model = AutoModelForCausalLM.from_config(config)
        save(model, "model")
        shutil.rmtree("fp8", ignore_errors=True)
        write_fp8([128, 128])
        steps = ["training.steps=1", "training.seq_len=64", "training.global_batch_size=1", "validation.enable=false"]
        settings = ["model.quantize=q8_0", "adapter.rank=1", "activation_checkpoint.mode=full", f"job.dump_folder=run{layers}"]
        peaks.append(peak_private_bytes("finetune", "fp8", "chats.jsonl", *steps, *settings))
        weights.append(model.num_parameters())
    assert (peaks[1] - peaks[0]) / (weights[1] - weights[0]) < 1.5


UPPER, LOWER = r"[\p{Lu}\p{Lt}\p{Lm}\p{Lo}\p{M}&&[^\p{Han}]]", r"[\p{Ll}\p{Lm}\p{Lo}\p{M}&&[^\p{Han}]]"
WORDS = [
    rf"[^\r\n\p{{L}}\p{{N}}]?{letters}(?i:'s|'t|'re|'ve|'m|'ll|'d)?" for letters in (f"{UPPER}*{LOWER}+", f"{UPPER}+{LOWER}*")
]
KIMI_PATTERN = "|".join([r"[\p{Han}]+", *WORDS, r"\p{N}{1,3}| ?[^\s\p{L}\p{N}]+[\r\n]*|\s*[\r\n]+|\s+(?!\S)|\s+"])
KIMI_TOKENS = {
    0: "[BOS]",
    1: "[EOS]",
    2: "<|im_end|>",
    3: "<|im_user|>",
    4: "<|im_assistant|>",
    17: "<|im_middle|>",
    255: "[PAD]",
}
KIMI_TEMPLATE = (
    "{% for m in messages %}<|im_{{ m.role }}|>{{ m.role }}<|im_middle|>{{ m.content }}<|im_end|>{% endfor %}"
    "{% if add_generation_prompt %}<|im_assistant|>assistant<|im_middle|>{% endif %}"
)
CHARACTERS = "你好。々aAsǅの\u0301'1 \n"


def write_kimi_tokenizer(folder):
    """Returns tiktoken's reading of it. Each pair of characters is a token, so that any other border gives other ids."""
    texts = [(a + b).encode() for a in ["", *CHARACTERS] for b in CHARACTERS]
    tokens = [bytes([byte]) for byte in range(256)] + [text[:end] for text in texts[: len(CHARACTERS)] for end in (2, 3)] + texts
    ranks = {token: rank for rank, token in enumerate(dict.fromkeys(tokens))}
    Path(folder, "tiktoken.model").write_text(
        "".join(f"{base64.b64encode(token).decode()} {rank}\n" for token, rank in ranks.items())
    )
    config = dict(tokenizer_class="TikTokenTokenizer", auto_map=dict(AutoTokenizer=["tokenization_kimi.TikTokenTokenizer", None]))
    config["added_tokens_decoder"] = {len(ranks) + i: dict(content=token, special=True) for i, token in KIMI_TOKENS.items()}
    config |= dict(
        bos_token="[BOS]", eos_token="[EOS]", pad_token="[PAD]", model_max_length=int(1e30), chat_template=KIMI_TEMPLATE
    )
    Path(folder, "tokenizer_config.json").write_text(json.dumps(config))
    Path(folder, "tokenizer.json").unlink()
    special = {KIMI_TOKENS.get(i, f"<|reserved_token_{len(ranks) + i}|>"): len(ranks) + i for i in range(256)}
    return tiktoken.Encoding("kimi", pat_str=KIMI_PATTERN, mergeable_ranks=ranks, special_tokens=special)


def test_kimi_k2():
    """As published: in FP8, with its own model_type, Python files for transformers, and a tiktoken file."""
    yarn = dict(type="yarn", factor=32.0, original_max_position_embeddings=32, beta_fast=1.0, beta_slow=1.0)
    yarn |= dict(mscale=1.0, mscale_all_dim=1.0)
    sizes = dict(vocab_size=768, n_group=1, topk_group=1, routed_scaling_factor=2.827)
    save(make_model("deepseek_v3", **sizes, rope_parameters=yarn | dict(rope_type="yarn", rope_theta=5e4)), "model")
    write_fp8([128, 128])
    own = dict(model_type="kimi_k2", auto_map=dict(AutoConfig="configuration_deepseek.DeepseekV3Config"))
    edit_config("fp8", lambda config: config | own | dict(rope_parameters=None, rope_scaling=yarn, rope_theta=5e4))
    encoding = write_kimi_tokenizer("fp8")
    tokens = torch.tensor([encoding.encode_single_token("[BOS]"), *encoding.encode(PROMPT)])
    assert rhea_loss("fp8") == pytest.approx(loss_of(AutoModelForCausalLM.from_pretrained("model"), tokens), rel=1e-5)

    tune_and_export("fp8", AutoModelForCausalLM)
    rhea("export", "run", "tuned.gguf", "--type", "F32")
    rhea("export", "fp8", "expanded")
    text = "".join(random.Random(0).choices([*CHARACTERS, "[BOS]", "<|im_end|>"], k=3000))
    expected = encoding.encode(text, allowed_special="all")
    for folder in "tuned", "expanded":
        assert AutoTokenizer.from_pretrained(folder).encode(text) == expected
    for model in "fp8", "tuned.gguf":
        assert rhea("tokenize", model, text).stdout.splitlines()[-2].split() == list(map(str, expected))


def random_blocks(kind, shape):
    """Returns rows of random codes. The gguf package cannot write these types."""
    elements, size = gguf.GGML_QUANT_SIZES[kind]
    blocks = np.random.default_rng(shape[0]).integers(0, 256, (shape[0] * shape[1] // elements, size), np.uint8)
    for offset in {"Q2_K": [80, 82], "Q3_K": [108]}.get(kind.name, [0]):
        blocks[:, offset : offset + 2] = np.array([SCALES[kind.name]], np.float16).view(np.uint8)
    return blocks.reshape(shape[0], -1)


def with_blocks(path, kind, convert):
    reader, writer = gguf.GGUFReader("model.gguf"), gguf.GGUFWriter(path, "llama")
    for name, field in reader.fields.items():
        if not name.startswith("GGUF.") and name != "general.architecture":
            writer.add_key_value(name, field.contents(), field.types[0], field.types[-1] if len(field.types) > 1 else None)
    for tensor in reader.tensors:
        data, stored = convert(random_blocks(kind, tensor.data.shape)) if tensor.data.ndim == 2 else (tensor.data, None)
        writer.add_tensor(tensor.name, data, raw_dtype=stored)
    writer.write_header_to_file()
    writer.write_kv_data_to_file()
    writer.write_tensors_to_file()
    writer.close()
    return path


SCALES = {"IQ4_XS": 5e-5, "IQ4_NL": -1e-3, "IQ3_S": 5e-4, "Q3_K": 2e-3, "Q2_K": 5e-3}


@pytest.mark.parametrize("name", SCALES)
def test_a_gguf_type_without_kernels(name):
    kind, q8_0 = gguf.GGMLQuantizationType[name], gguf.GGMLQuantizationType.Q8_0
    config = AutoConfig.for_model("llama", **TEXT | dict(hidden_size=256, intermediate_size=512, num_hidden_layers=1))
    save(AutoModelForCausalLM.from_config(config), "model")
    tokenizer = json.loads(Path("model/tokenizer.json").read_text())
    tokenizer["model"]["vocab"]["ti"] = tokenizer["model"]["vocab"].pop("~")
    tokenizer["model"]["merges"] = ["t i"]  # the gguf package writes no empty list
    Path("model/tokenizer.json").write_text(json.dumps(tokenizer))
    rhea("export", "model", "model.gguf", "--type", "F32")
    own = with_blocks("own.gguf", kind, lambda blocks: (blocks, kind))
    rounded = with_blocks("q8_0.gguf", kind, lambda blocks: (gguf.quantize(gguf.dequantize(blocks, kind), q8_0), q8_0))
    assert rhea_loss(own) == pytest.approx(rhea_loss(rounded), rel=1e-5)
    if name == "IQ4_XS":
        tune_and_export(own, AutoModelForCausalLM)
