"""Tiny random Hugging Face models, each with the architecture, chat template and tokenizer quirks of a model family.

Templates are the published ones where trl or axolotl has them. The others are written here in the format of the family.
"""

import dataclasses
import datetime
import json
import math

import jinja2
import numpy as np
from common import DATE, ROOT
from safetensors.numpy import save_file
from tokenizers import AddedToken, Regex, Tokenizer, decoders, models, normalizers, pre_tokenizers, processors, trainers

DIM, HEADS = 64, 2
CORPUS = "system user assistant model Write code. And now? Be brief. def f():\n    return 1\nDone. 0123456789"
CONTRACTIONS = r"(?i:'s|'t|'re|'ve|'m|'ll|'d)"
SPACES = r"|\s*[\r\n]+|\s+(?!\S)|\s+"
LLAMA3 = CONTRACTIONS + r"|[^\r\n\p{L}\p{N}]?\p{L}+|\p{N}{1,3}| ?[^\s\p{L}\p{N}]+[\r\n]*" + SPACES
QWEN = LLAMA3.replace("{1,3}", "")
QWEN3_5 = QWEN.replace(r"?\p{L}+", r"?[\p{L}\p{M}]+").replace(r"[^\s\p{L}", r"[^\s\p{L}\p{M}")
UPPER, LOWER = r"[^\r\n\p{L}\p{N}]?[\p{Lu}\p{Lt}\p{Lm}\p{Lo}\p{M}]", r"[\p{Ll}\p{Lm}\p{Lo}\p{M}]"
O200K = f"{UPPER}*{LOWER}+{CONTRACTIONS}?|{UPPER}+{LOWER}*{CONTRACTIONS}?|" + r"\p{N}{1,3}| ?[^\s\p{L}\p{N}]+[\r\n/]*" + SPACES


def byte_level(*stages, use_regex=False, ignore_merges=False, normalizer=None):
    def build(corpus, special):
        tokenizer = Tokenizer(models.BPE(ignore_merges=ignore_merges))
        tokenizer.normalizer, tokenizer.decoder = normalizer, decoders.ByteLevel()
        to_bytes = pre_tokenizers.ByteLevel(add_prefix_space=False, use_regex=use_regex)
        tokenizer.pre_tokenizer = pre_tokenizers.Sequence([*stages, to_bytes])
        trainer = trainers.BpeTrainer(vocab_size=900, initial_alphabet=to_bytes.alphabet(), show_progress=False)
        tokenizer.train_from_iterator([corpus], trainer)
        tokenizer.add_special_tokens(special)
        return tokenizer

    return build


def isolated(pattern):
    return pre_tokenizers.Split(Regex(pattern), "isolated")


def inverted(pattern):
    return pre_tokenizers.Split(Regex(pattern), "removed", invert=True)


def sentencepiece(special, merges=(), space_prefix=1):
    merges = [("r", "e"), ("▁", "re"), ("o", "d"), ("od", "e"), *merges]
    tokens = ["<unk>", *special, *(f"<0x{byte:02X}>" for byte in range(256)), "▁", *map(chr, range(33, 127))]
    tokens = dict.fromkeys(tokens + [token for left, right in merges for token in (left, left + right)])
    tokenizer = Tokenizer(models.BPE({token: i for i, token in enumerate(tokens)}, merges, unk_token="<unk>", byte_fallback=True))
    tokenizer.decoder = decoders.Sequence(
        [decoders.Replace("▁", " "), decoders.ByteFallback(), decoders.Fuse(), decoders.Strip(" ", space_prefix)]
    )
    return tokenizer


def mistral_tokenizer(_, special):
    tokenizer = sentencepiece(special)
    tokenizer.pre_tokenizer = pre_tokenizers.Metaspace(prepend_scheme="first", split=False)
    tokenizer.add_special_tokens(["<unk>", *special])
    return tokenizer


def phi3_tokenizer(_, special):
    """Special tokens swallow the whitespace after them."""
    tokenizer = sentencepiece(special)
    tokenizer.normalizer = normalizers.Sequence([normalizers.Prepend("▁"), normalizers.Replace(" ", "▁")])
    tokenizer.add_special_tokens(
        [
            AddedToken(token, normalized=False, rstrip=token not in ("<unk>", "<s>", "<|endoftext|>"))
            for token in ["<unk>", *special, "</s>"]
        ]
    )
    return tokenizer


def gemma_tokenizer(_, special):
    """Runs of whitespace are added tokens. The last token has no embedding."""
    runs = [(unit * left, unit * (length - left)) for unit in "▁\n" for length in (4, 3, 2) for left in range(1, length)]
    tokenizer = sentencepiece(special, runs, space_prefix=0)
    tokenizer.normalizer = normalizers.Replace(" ", "▁")
    tokenizer.add_tokens([AddedToken(run, normalized=False) for run in sorted({"\n", *map("".join, runs)})])
    tokenizer.add_special_tokens(["<unk>", *special, "<image_soft_token>"])
    return tokenizer


def trl(name):
    return (ROOT / f".venv/tokenizers/trl/chat_templates/{name}.jinja").read_text()


def axolotl(name):
    return (ROOT / f".venv/tokenizers/axolotl/utils/chat_templates/templates/{name}.jinja").read_text()


def turns(header, end, last=""):
    return (
        "{% for m in messages %}" + header.replace("ROLE", "{{ m.role }}") + "{{ m.content }}" + end + "{% endfor %}"
        "{% if add_generation_prompt %}" + header.replace("ROLE", "assistant") + "{% else %}" + last + "{% endif %}"
    )


CHATML = turns("<|im_start|>ROLE\n", "<|im_end|>\n")
DEFAULT_SYSTEM = "{% if messages[0].role != 'system' %}<|im_start|>system\nYou are helpful<|im_end|>\n{% endif %}" + CHATML
DATED = (
    "<|im_start|>system\nToday Date: {{ strftime_now('%d %B %Y') }}\n\n"
    "{{ messages[0].content.replace('/no_think', '') | trim if messages[0].role == 'system' else 'You are helpful' }}\n\n"
    + CHATML.replace("in messages", "in messages if m.role != 'system'")
)
TULU = "{{ bos_token }}" + turns("<|ROLE|>\n", "{{ eos_token if m.role == 'assistant' else '' }}\n")


@dataclasses.dataclass
class Family:
    model_type: str
    architecture: str  # in GGUF files from llama.cpp's converter
    tokenizer: object
    template: str
    eos: str
    special: str = ""
    bos: str | None = None
    adds_bos: bool = False
    config: dict = dataclasses.field(default_factory=dict)
    layers: int = 1
    trains_system: bool = True  # False: the template drops the system message from finished chats
    weights: str | None = None  # the model of parity/family_models.py; None: write_weights() makes one
    thinks: bool = False  # llama.cpp switches thinking on unless the request says otherwise


IM, END = "<|im_start|> <|im_end|>", "<|endoftext|>"
LLAMA3_BPE, QWEN_BPE = byte_level(isolated(LLAMA3), ignore_merges=True), byte_level(isolated(QWEN), normalizer=normalizers.NFC())
LLAMA3_ROPE = dict(
    rope_type="llama3", factor=8.0, low_freq_factor=1.0, high_freq_factor=4.0, original_max_position_embeddings=8192
)
YARN = dict(rope_type="yarn", factor=8.0, original_max_position_embeddings=128)
PHI = "<|system|> <|user|> <|assistant|> <|end|>"
FAMILIES = {
    "llama3": Family(
        "llama",
        "llama",
        LLAMA3_BPE,
        trl("llama3_2"),
        "<|eot_id|>",
        "<|start_header_id|> <|end_header_id|>",
        "<|begin_of_text|>",
        True,
        dict(rope_scaling=LLAMA3_ROPE),
    ),
    "mistral": Family(
        "mistral",
        "llama",
        mistral_tokenizer,
        axolotl("mistral_v2v3"),
        "</s>",
        "[INST] [/INST]",
        "<s>",
        True,
        dict(sliding_window=None),
        trains_system=False,
    ),
    "smollm2": Family(
        "llama",
        "llama",
        byte_level(pre_tokenizers.Digits(True), use_regex=True),
        DEFAULT_SYSTEM,
        "<|im_end|>",
        IM,
        "<|im_start|>",
    ),
    "smollm3": Family("smollm3", "smollm3", LLAMA3_BPE, DATED, "<|im_end|>", IM, layers=4),
    "qwen2": Family("qwen2", "qwen2", QWEN_BPE, trl("qwen2_5"), "<|im_end|>", IM),
    "qwen3": Family("qwen3", "qwen3", QWEN_BPE, trl("qwen3"), "<|im_end|>", IM),
    "gemma3": Family(
        "gemma3_text",
        "gemma3",
        gemma_tokenizer,
        trl("gemma3"),
        "<eos>",
        "<start_of_turn> <end_of_turn>",
        "<bos>",
        True,
        dict(sliding_window=32, query_pre_attn_scalar=DIM // HEADS),
        layers=6,
    ),
    "olmo2": Family("olmo2", "olmo2", byte_level(inverted(LLAMA3)), TULU, END, bos=END),
    "olmo3": Family(
        "olmo3",
        "olmo2",
        byte_level(inverted(LLAMA3)),
        DEFAULT_SYSTEM,
        END,
        IM,
        END,
        config=dict(sliding_window=32, rope_scaling=YARN),
        layers=4,
    ),
    "phi3": Family("phi3", "phi3", phi3_tokenizer, trl("phi3_5"), END, PHI, "<s>", True),
    "phi4": Family(
        "phi3",
        "phi3",
        byte_level(inverted(LLAMA3)),
        turns("<|im_start|>ROLE<|im_sep|>", "<|im_end|>"),
        "<|im_end|>",
        IM + " <|im_sep|>",
        END,
    ),
    "phi4_mini": Family(
        "phi3",
        "phi3",
        byte_level(inverted(O200K)),
        turns("<|ROLE|>", "<|end|>", "{{ eos_token }}"),
        END,
        PHI,
        END,
        config=dict(partial_rotary_factor=0.75, sliding_window=262144),
    ),
    "gpt2": Family("gpt2", "gpt2", byte_level(use_regex=True), TULU, END, bos=END),
}


def like(name, architecture, weights, **changes):
    """Returns a family with the tokenizer and template of another."""
    return dataclasses.replace(FAMILIES[name], architecture=architecture, weights=weights, **(dict(config={}) | changes))


GRANITE = dict(
    template=turns("<|start_of_role|>ROLE<|end_of_role|>", "<|end_of_text|>\n"),
    eos="<|end_of_text|>",
    special="<|start_of_role|> <|end_of_role|>",
)
MINISTRAL = (
    "{{ bos_token }}{% for m in messages %}{% if m.role == 'system' %}[SYSTEM_PROMPT]{{ m.content }}[/SYSTEM_PROMPT]"
    "{% elif m.role == 'user' %}[INST]{{ m.content }}[/INST]{% else %}{{ m.content }}{{ eos_token }}{% endif %}{% endfor %}"
)
TEKKEN = O200K.replace(CONTRACTIONS + "?", "").replace("{1,3}", "")
GEMMA4 = dict(
    template=trl("gemma4"), special="<|turn> <turn|> <|channel> <channel|>", thinks=True, config=dict(sliding_window=32)
)
FAMILIES |= {
    "granite": like("olmo2", "granite", "granite", **GRANITE),
    "granite4": like("olmo2", "granite", "granite4", **GRANITE),
    "ministral3": like(
        "mistral",
        "mistral3",
        "ministral3",
        tokenizer=byte_level(isolated(TEKKEN), ignore_merges=True),
        template=MINISTRAL,
        special="[INST] [/INST] [SYSTEM_PROMPT] [/SYSTEM_PROMPT]",
        trains_system=True,
    ),
    "lfm2": like("llama3", "lfm2", "lfm2", template=trl("lfm2"), eos="<|im_end|>", special=IM, bos="<|startoftext|>"),
    "qwen3_5": like(
        "qwen3",
        "qwen35",
        "qwen3_5",
        tokenizer=byte_level(isolated(QWEN3_5), normalizer=normalizers.NFC()),
        template=trl("qwen3_5_nothink"),
        thinks=True,
    ),
    "gemma4": like("gemma3", "gemma4", "gemma4", **GEMMA4),
    "gemma4_large": like("gemma3", "gemma4", "gemma4_large", **GEMMA4),
    "mixtral": like("mistral", "llama", "mixtral"),
    "qwen3_moe": like("qwen3", "qwen3moe", "qwen3_moe"),
    "olmoe": like("olmo2", "olmoe", "olmoe"),
    "granite_moe": like("olmo2", "granitemoe", "granite_moe", **GRANITE),
    "gemma4_moe": like("gemma3", "gemma4", "gemma4_moe", **GEMMA4),
}
FAMILIES |= {"qwen3_5_moe": like("qwen3_5", "qwen35moe", "qwen3_5_moe"), "lfm2_moe": like("lfm2", "lfm2moe", "lfm2_moe")}
FAMILIES |= {name: like("qwen3", "deepseek2", name) for name in ("deepseek_v2", "deepseek_v3", "glm4_moe_lite")}
FAMILIES |= {"glm4_moe": like("qwen3", "glm4moe", "glm4_moe"), "qwen3_next": like("qwen3", "qwen3next", "qwen3_next")}
FAMILIES["deepseek_v2"].config["q_lora_rank"] = 64  # Ollama knows a model without it only by V2-Lite's number of layers


def turns_of_pair(pair):
    """Returns how often a pair of the tiny gpt-oss's heads turns within the original length."""
    return 4096 / (2 * math.pi * 150000 ** (pair / 16))


# llama.cpp rounds the ends of YaRN's blend outwards to whole pairs, so these lie just inside two of them.
WHOLE_PAIRS = dict(rope_type="yarn", rope_theta=150000.0, factor=32.0, original_max_position_embeddings=4096, truncate=False)
WHOLE_PAIRS |= dict(beta_fast=turns_of_pair(4 + 1e-5), beta_slow=turns_of_pair(9 - 1e-5))
FAMILIES["gpt_oss"] = like("qwen2", "gpt-oss", "gpt_oss", config=dict(rope_parameters=WHOLE_PAIRS))


def gpt2_shapes(vocab_size):
    layers = {
        "ln_f": (DIM,),
        "h.0.ln_1": (DIM,),
        "h.0.ln_2": (DIM,),
        "h.0.attn.c_attn": (DIM, 3 * DIM),
        "h.0.attn.c_proj": (DIM, DIM),
        "h.0.mlp.c_fc": (DIM, 4 * DIM),
        "h.0.mlp.c_proj": (4 * DIM, DIM),
    }
    return (
        {"wte.weight": (vocab_size, DIM), "wpe.weight": (1024, DIM)}
        | {f"{name}.weight": shape for name, shape in layers.items()}
        | {f"{name}.bias": shape[-1:] for name, shape in layers.items()}
    )


def decoder_shapes(family, vocab_size):
    kind, square = family.model_type, (DIM, DIM)
    layer = {"self_attn.o_proj": square, "mlp.down_proj": square, "post_attention_layernorm": (DIM,)}
    if kind == "phi3":
        layer |= {"self_attn.qkv_proj": (3 * DIM, DIM), "mlp.gate_up_proj": (2 * DIM, DIM)}
    else:
        layer |= {f"self_attn.{x}_proj": square for x in "qkv"} | {"mlp.gate_proj": square, "mlp.up_proj": square}
    layer["post_feedforward_layernorm" if "olmo" in kind else "input_layernorm"] = (DIM,)
    if kind == "gemma3_text":
        layer |= {"pre_feedforward_layernorm": (DIM,), "post_feedforward_layernorm": (DIM,)}
    if kind in ("qwen3", "gemma3_text", "olmo2", "olmo3"):
        layer |= {f"self_attn.{x}_norm": (DIM if "olmo" in kind else DIM // HEADS,) for x in "qk"}
    layer = {f"{name}.weight": shape for name, shape in layer.items()}
    if kind == "qwen2":
        layer |= {f"self_attn.{x}_proj.bias": (DIM,) for x in "qkv"}
    shapes = {"model.embed_tokens.weight": (vocab_size, DIM), "lm_head.weight": (vocab_size, DIM), "model.norm.weight": (DIM,)}
    return shapes | {f"model.layers.{i}.{name}": shape for i in range(family.layers) for name, shape in layer.items()}


def write_weights(family, folder, vocab_size):
    if family.weights:
        from family_models import make_model  # transformers takes seconds to import

        make_model(family.weights, vocab_size=vocab_size, **family.config).save_pretrained(folder)
        return
    if family.model_type == "gpt2":
        shapes, config = gpt2_shapes(vocab_size), dict(n_embd=DIM, n_layer=1, n_head=HEADS)
    else:
        shapes = decoder_shapes(family, vocab_size)
        config = dict(
            hidden_size=DIM,
            intermediate_size=DIM,
            num_hidden_layers=family.layers,
            num_attention_heads=HEADS,
            num_key_value_heads=HEADS,
            head_dim=DIM // HEADS,
            max_position_embeddings=1024,
            tie_word_embeddings=False,
        )
    (folder / "config.json").write_text(
        json.dumps(config | dict(model_type=family.model_type, vocab_size=vocab_size) | family.config)
    )
    random, tensors = np.random.default_rng(1), {}
    for name, shape in shapes.items():
        is_scale = len(shape) == 1 and name.endswith("weight") and family.model_type != "gemma3_text"
        tensors[name] = random.normal(float(is_scale), 0.3 if shape[0] == vocab_size else 0.05, shape).astype(np.float32)
    save_file(tensors, folder / "model.safetensors")


def write_model(family, folder):
    """Writes the model's folder and returns its tokenizer."""
    folder.mkdir(parents=True)
    special = list(dict.fromkeys(filter(None, [family.bos, family.eos, *family.special.split()])))
    tokenizer = family.tokenizer(CORPUS + render(family, [{"role": "user", "content": "Hello"}]), special)
    if family.adds_bos:
        tokenizer.post_processor = processors.TemplateProcessing(
            single=[family.bos, "$A"], special_tokens=[(family.bos, tokenizer.token_to_id(family.bos))]
        )
    tokenizer.save(str(folder / "tokenizer.json"))
    config = dict(bos_token=family.bos, eos_token=family.eos, add_bos_token=family.adds_bos, chat_template=family.template)
    (folder / "tokenizer_config.json").write_text(json.dumps(config))
    write_weights(family, folder, tokenizer.token_to_id("<image_soft_token>") or tokenizer.get_vocab_size())
    return tokenizer


def render(family, messages):
    """Returns the prompt on the training date. parity/chat_template_test.py checks that Rhea renders as Jinja does."""
    return (
        jinja2.Environment(trim_blocks=True, lstrip_blocks=True)
        .from_string(family.template)
        .render(
            messages=messages,
            add_generation_prompt=True,
            enable_thinking=False,  # the chats have no reasoning
            bos_token=family.bos,
            eos_token=family.eos,
            strftime_now=datetime.date.fromisoformat(DATE).strftime,
        )
    )
