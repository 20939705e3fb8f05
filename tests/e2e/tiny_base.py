"""A tiny random Llama in Hugging Face format, and chats to fine-tune it on. Needs neither torch nor transformers."""

import json
import pathlib
import shutil

import numpy as np
from safetensors.numpy import load_file, save_file
from tokenizers import Tokenizer, decoders, models, pre_tokenizers

from program import require, rhea

SPECIAL = ["<|endoftext|>", "<|im_start|>", "<|im_end|>", *(f"<|unused_{i}|>" for i in range(13))]
CHATML = (
    "{% for m in messages %}<|im_start|>{{ m.role }}\n{{ m.content }}<|im_end|>\n{% endfor %}"
    "{% if add_generation_prompt %}<|im_start|>assistant\n{% endif %}"
)
CHATML_WITH_BOS = "{{ bos_token }}" + CHATML  # as the templates of Llama and Gemma begin
DIM, VOCAB = 32, len(SPECIAL) + 256
TOOL_CHAT_TOKENS = 640  # enough for a tool_chat() twice, as in a preference pair


def write_tokenizer(folder):
    vocab = {token: i for i, token in enumerate(SPECIAL + sorted(pre_tokenizers.ByteLevel.alphabet()))}
    tokenizer = Tokenizer(models.BPE(vocab, []))
    tokenizer.pre_tokenizer = pre_tokenizers.ByteLevel(add_prefix_space=False)
    tokenizer.decoder = decoders.ByteLevel()
    tokenizer.add_special_tokens(SPECIAL)
    tokenizer.save(str(folder / "tokenizer.json"))
    config = {"bos_token": SPECIAL[0], "eos_token": SPECIAL[0], "chat_template": CHATML}
    (folder / "tokenizer_config.json").write_text(json.dumps(config))


def make_base(folder, seed=0, tied=True, untrained=None, dim=DIM, layers=2, group=1, context=256):
    """With untrained="zero" or "alike", the rows of the chat tokens look like those of a base model."""
    folder = pathlib.Path(folder)
    folder.mkdir(parents=True, exist_ok=True)
    random = np.random.default_rng(seed)
    tensors = {"model.norm.weight": np.ones(dim)}
    for name in ["model.embed_tokens"] + ([] if tied else ["lm_head"]):
        rows = tensors[f"{name}.weight"] = random.normal(0, 0.4, (VOCAB, dim))
        if untrained:
            rows[1 : len(SPECIAL)] = 0 if untrained == "zero" else rows[1]
    for layer in range(layers):
        for name in [f"self_attn.{x}_proj" for x in "qkvo"] + [f"mlp.{x}_proj" for x in ("gate", "up", "down")]:
            width = dim // group if name.endswith(("k_proj", "v_proj")) else dim
            tensors[f"model.layers.{layer}.{name}.weight"] = random.normal(0, 0.1, (width, dim))
        for name in ("input", "post_attention"):
            tensors[f"model.layers.{layer}.{name}_layernorm.weight"] = np.ones(dim)
    save_file({name: x.astype(np.float32) for name, x in tensors.items()}, folder / "model.safetensors", {"format": "pt"})
    config = {
        "model_type": "llama",
        "architectures": ["LlamaForCausalLM"],
        "vocab_size": VOCAB,
        "hidden_size": dim,
        "intermediate_size": dim,
        "num_hidden_layers": layers,
        "num_attention_heads": 2 * group,
        "max_position_embeddings": context,
        "tie_word_embeddings": tied,
        "bos_token_id": 0,
        "eos_token_id": 0,
        "dtype": "float32",
    }
    if group > 1:  # query heads for each key-value head
        config["num_key_value_heads"] = 2
    (folder / "config.json").write_text(json.dumps(config))
    write_tokenizer(folder)
    return folder


def turn_into_mixture(folder):
    """Makes a Mixtral of make_base()'s model. Every token uses both experts, so that rounding cannot flip a choice."""
    config, tensors = json.loads((folder / "config.json").read_text()), load_file(folder / "model.safetensors")
    tensors = {name: values.copy() for name, values in tensors.items() if ".mlp." not in name}
    dim, random = config["hidden_size"], np.random.default_rng(1)
    shapes = {"gate": (2, dim)} | {f"experts.{expert}.w{number}": (dim, dim) for expert in (0, 1) for number in (1, 2, 3)}
    for layer in range(config["num_hidden_layers"]):
        for name, shape in shapes.items():
            tensors[f"model.layers.{layer}.block_sparse_moe.{name}.weight"] = random.normal(0, 0.1, shape).astype(np.float32)
    save_file(tensors, folder / "model.safetensors", {"format": "pt"})
    config |= dict(model_type="mixtral", architectures=["MixtralForCausalLM"], num_local_experts=2, num_experts_per_tok=2)
    (folder / "config.json").write_text(json.dumps(config | dict(num_key_value_heads=config["num_attention_heads"])))


def write_chats(path, count=24, question="Is {} fine?", answer="Yes."):
    turns = [[{"role": "user", "content": question.format(i)}, {"role": "assistant", "content": answer}] for i in range(count)]
    pathlib.Path(path).write_text("".join(json.dumps({"messages": messages}) + "\n" for messages in turns))


def tool_chat(question, answer):
    """Returns a record in which the assistant calls a tool before it answers."""
    call = {"id": "1", "type": "function", "function": {"name": "f", "arguments": "{}"}}
    messages = [
        {"role": "user", "content": question},
        {"role": "assistant", "tool_calls": [call]},
        {"role": "tool", "tool_call_id": "1", "content": "ok"},
        {"role": "assistant", "content": answer},
    ]
    return {"messages": messages, "tools": [{"type": "function", "function": {"name": "f"}}]}


def prepare(folder, **options):
    make_base(f"{folder}/base", **options)
    write_chats(f"{folder}/chats.jsonl")
    return pathlib.Path(folder)


def settings(folder, *overrides):
    return [
        f"model.path={folder}/base",
        f"dataset.path={folder}/chats.jsonl",
        f"dataset.cache_folder={folder}/cache",
        f"job.dump_folder={folder}/run",
        "training.steps=4",
        "training.seq_len=128",
        "dataset.epochs=0",
        "result.answers=0",
        "training.mixed_precision_param=float32",
        "checkpoint.interval=2",
        "metrics.log_freq=1",
        "metrics.final_plot=false",
        "lr_scheduler.warmup_steps=1",
        *overrides,
    ]


def finetune(folder, *overrides, **options):
    return rhea("finetune", *settings(folder, *overrides), **options)


def exported(folder, model, **options):
    """Returns the weights of `model` in fp32, with its adapter merged."""
    shutil.rmtree(f"{folder}/exported", ignore_errors=True)
    rhea("export", model, f"{folder}/exported", "--type", "F32", **options)
    return load_file(f"{folder}/exported/model.safetensors")


def same_weights(a, b):
    return a.keys() == b.keys() and all(np.array_equal(a[name], b[name]) for name in a)


def contents(folder):
    return {path: path.read_bytes() for path in pathlib.Path(folder).rglob("*") if path.is_file() and path.name != "run.lock"}


def read_lines(path):
    return [json.loads(line) for line in pathlib.Path(path).read_bytes().splitlines()]


def warnings_of(result, words):
    return [line for line in result.stderr.splitlines() if " WARN " in line and words in line]


def require_error(result, words):
    require(result.returncode != 0 and words in result.stderr, f"expected {words!r}, got {result.returncode}:\n{result.stderr}")
