"""Tiny random SmolVLM, Qwen3-VL and Qwen3.5 models with their published layouts and chat templates, and pictures for them."""

import base64
import csv
import json
from pathlib import Path

import numpy as np
from PIL import Image
from program import ROOT, rhea
from tokenizers import Regex, Tokenizer, decoders, models, pre_tokenizers

FAMILIES = ["smolvlm", "qwen"]
TEMPLATES = ROOT / ".venv/templates/trl/chat_templates"
COLORS = {"red": (220, 30, 30), "green": (30, 200, 30), "blue": (30, 30, 220)}
SPECIAL = [
    *[
        "<|endoftext|>",
        "<|im_start|>",
        "<|im_end|>",
        "<end_of_utterance>",
        "<image>",
        "<fake_token_around_image>",
        "<global-img>",
    ],
    *["<|vision_start|>", "<|vision_end|>", "<|image_pad|>", "<|video_pad|>"],
    *(f"<row_{row}_col_{column}>" for row in range(1, 7) for column in range(1, 7)),
]
QWEN_WORDS = (
    r"(?i:'s|'t|'re|'ve|'m|'ll|'d)|[^\r\n\p{L}\p{N}]?[\p{L}\p{M}]+|\p{N}| ?[^\s\p{L}\p{M}\p{N}]+[\r\n]*|\s*[\r\n]+|\s+(?!\S)|\s+"
)
NORMALIZATION = {"image_mean": [0.5, 0.4, 0.6], "image_std": [0.5, 0.3, 0.4]}


def write_json(path, value):
    Path(path).write_text(json.dumps(value))


def write_vision_tokenizer(folder, template, **config):
    tokens = [*SPECIAL, *sorted(pre_tokenizers.ByteLevel.alphabet()), "ĊĊ"]  # two line breaks merge
    tokenizer = Tokenizer(models.BPE({token: i for i, token in enumerate(tokens)}, [("Ċ", "Ċ")]))
    tokenizer.pre_tokenizer = pre_tokenizers.ByteLevel(add_prefix_space=False)
    if template.startswith("qwen"):
        split = pre_tokenizers.Split(Regex(QWEN_WORDS), "isolated")
        tokenizer.pre_tokenizer = pre_tokenizers.Sequence(
            [split, pre_tokenizers.ByteLevel(add_prefix_space=False, use_regex=False)]
        )
    tokenizer.decoder = decoders.ByteLevel()
    tokenizer.add_special_tokens(SPECIAL)
    tokenizer.save(str(folder / "tokenizer.json"))
    write_json(folder / "tokenizer_config.json", {"tokenizer_class": "TokenizersBackend", "pad_token": SPECIAL[0], **config})
    (folder / "chat_template.jinja").write_text((TEMPLATES / template).read_text())


def smolvlm_config(folder, text):
    write_vision_tokenizer(folder, "smolvlm.jinja", bos_token="<|im_start|>", eos_token="<end_of_utterance>")
    sizes = {"max_image_size": {"longest_edge": 32}, "size": {"longest_edge": 96}}
    write_json(folder / "preprocessor_config.json", {"image_processor_type": "Idefics3ImageProcessor"} | sizes | NORMALIZATION)
    write_json(folder / "processor_config.json", {"processor_class": "Idefics3Processor", "image_seq_len": 4})
    vision = {"hidden_size": 32, "intermediate_size": 48, "num_hidden_layers": 2, "num_attention_heads": 2}
    return {
        "model_type": "idefics3",
        "text_config": text | {"model_type": "llama", "eos_token_id": 3},
        "vision_config": vision | {"image_size": 32, "patch_size": 8},
        "image_token_id": SPECIAL.index("<image>"),
        "pad_token_id": 0,
    }


def qwen_config(folder, text):
    write_vision_tokenizer(folder, "qwen3_5_nothink.jinja", bos_token=None, eos_token="<|im_end|>")
    sizes = {"patch_size": 4, "merge_size": 2, "temporal_patch_size": 2, "size": {"shortest_edge": 256, "longest_edge": 65536}}
    write_json(folder / "preprocessor_config.json", {"image_processor_type": "Qwen2VLImageProcessorFast"} | sizes | NORMALIZATION)
    rope = {"rope_type": "default", "rope_theta": 100.0, "partial_rotary_factor": 0.5, "mrope_section": [3, 3, 2]}
    layers = {"layer_types": ["linear_attention", "full_attention"], "linear_num_key_heads": 2, "linear_num_value_heads": 2}
    layers |= {"linear_key_head_dim": 16, "linear_value_head_dim": 16, "head_dim": 32, "rope_parameters": rope}
    vision = {"hidden_size": 32, "intermediate_size": 48, "depth": 2, "num_heads": 2, "patch_size": 4}
    return {
        "model_type": "qwen3_5",
        "text_config": text | layers | {"eos_token_id": 2},
        "vision_config": vision | {"out_hidden_size": text["hidden_size"], "num_position_embeddings": 36},
        "image_token_id": SPECIAL.index("<|image_pad|>"),
    }


def qwen3_vl_config(folder, text):
    config = qwen_config(folder, text)
    (folder / "chat_template.jinja").write_text((TEMPLATES / "qwen3_vl.jinja").read_text())
    # llama.cpp does not rotate the pairs that the spatial sections leave over. As in the published model, those turn very slowly.
    rope = {"rope_type": "default", "rope_theta": 5e6, "mrope_section": [8, 4, 4], "mrope_interleaved": True}
    config["text_config"] = text | {"num_hidden_layers": 3, "head_dim": 32, "rope_parameters": rope, "eos_token_id": 2}
    config["vision_config"] |= {"depth": 4, "deepstack_visual_indexes": [1, 2]}
    return config | {"model_type": "qwen3_vl"}


def make_vision_base(folder, family="smolvlm", dim=64):
    import torch
    from transformers import AutoConfig, AutoModelForImageTextToText

    folder = Path(folder)
    folder.mkdir(parents=True)
    text = {"vocab_size": len(SPECIAL) + 257, "hidden_size": dim, "intermediate_size": dim, "num_hidden_layers": 2}
    text |= {"num_attention_heads": 2, "num_key_value_heads": 2, "max_position_embeddings": 1024, "pad_token_id": 0}
    torch.manual_seed(0)
    config = {"smolvlm": smolvlm_config, "qwen": qwen_config, "qwen3_vl": qwen3_vl_config}[family](folder, text)
    model = AutoModelForImageTextToText.from_config(AutoConfig.for_model(**config))
    for name, parameter in model.named_parameters():  # so that every bias, norm and position matters
        parameter.data += torch.randn_like(parameter) * (0.3 if "embed_tokens" in name or "lm_head" in name else 0.1)
    model.save_pretrained(folder)
    return folder


def write_picture(path, color="red", seed=0, size=(40, 24)):
    noise = np.random.default_rng(seed).normal(0, 40, (size[1], size[0], 3))
    Path(path).parent.mkdir(parents=True, exist_ok=True)
    Image.fromarray((noise + COLORS[color]).clip(0, 255).astype(np.uint8)).save(path)
    return str(path)


def color_rows(numbers):
    """Writes pictures of several shapes, and returns rows with their colors."""
    colors = {i: list(COLORS)[i % 3] for i in numbers}
    sizes = [(40, 24), (17, 45), (32, 32), (70, 15)]
    return [{"image": write_picture(f"pictures/{i}.png", color, i, sizes[i % 4]), "color": color} for i, color in colors.items()]


def write_rows(path, rows):
    with open(path, "w", newline="") as file:
        if str(path).endswith(".csv"):
            csv.writer(file).writerows([rows[0].keys(), *(row.values() for row in rows)])
        else:
            file.writelines(json.dumps(row) + "\n" for row in rows)
    return path


def data_url(path):
    return "data:image/png;base64," + base64.b64encode(Path(path).read_bytes()).decode()


def picture_part(path):
    return {"type": "image_url", "image_url": {"url": data_url(path)}}


def exchange(content, response):
    return [{"role": "user", "content": content}, {"role": "assistant", "content": response}]


COLUMNS = ["dataset.inputs=image", "dataset.outputs=color"]
QUICK = """training.steps=2 training.seq_len=256 dataset.epochs=0 training.mixed_precision_param=float32 result.answers=0
    metrics.log_freq=1 metrics.final_plot=false lr_scheduler.warmup_steps=1 validation.enable=false""".split()


def picture_settings(model, data, run, *overrides):
    return [f"model.path={model}", f"dataset.path={data}", f"job.dump_folder={run}", *QUICK, *overrides]


def train(model, data, run, *overrides, **options):
    return rhea("finetune", *picture_settings(model, data, run, *overrides), **options)


def cached_features(cache):
    """Returns the values of each file of features below this XDG_CACHE_HOME."""
    return [np.fromfile(path, np.float32, offset=8) for path in Path(cache).glob("rhea/pictures/features/*/*")]
