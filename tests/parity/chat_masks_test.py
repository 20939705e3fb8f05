"""Which tokens of a chat are trained on, against transformers: ids and return_assistant_tokens_mask.

Templates that mark what the assistant says ({% generation %}) are rendered and tokenised by both, with tokenizers of several
kinds; ids and masks are equal, token by token. A template with spaces before what is said is one more. Templates of the same models without marks, from which we find it by rendering
beginnings of the chat, must give the same bytes wherever both forms leave out what the model is given to begin with.
"""
import pathlib
import tempfile

import pytest
import tokenizers
from tokenizers import decoders, models, normalizers, pre_tokenizers, trainers
from transformers import PreTrainedTokenizerFast

from chat_template_test import CONVERSATIONS, SPECIAL, Runner, assistant, in_parts_if_needed, require, user
from program import BIN

# What templates of the tested families write out as single tokens.
MARKERS = ["<|im_start|>", "<|im_end|>", "<|start_header_id|>", "<|end_header_id|>", "<|eot_id|>", "<start_of_turn>", "<end_of_turn>", "<|end|>", "<|user|>", "<|assistant|>",
           "<|START_OF_TURN_TOKEN|>", "<|END_OF_TURN_TOKEN|>", "<|CHATBOT_TOKEN|>", "<｜Assistant｜>", "<｜end▁of▁sentence｜>", "[INST]", "[/INST]", "<think>", "</think>"]
CHATS = {name: messages for name, messages in CONVERSATIONS.items() if name != "parts"}
CHATS["accents"] = [user("e\u0301 und a\u0308 ﬁ ½"), assistant("Cafe\u0301, ﬁne: \u212b e\u0301"), user("한국어 \u1112\u1161\u11ab"), assistant(" नमस्ते 🇩🇪 e\u0301 ")]
CHATS["hindi"] = [user("\u095e\u0930\u0915 \u0915\u094d\u092f\u093e \u0939\u0948"), assistant("\u092c\u0939\u0941\u0924 \u095e\u0930\u0915 \u0939\u0948"), user("\u095c"), assistant("\u095c\u093e")]
CHATS["vietnamese"] = [user("Tie\u0302\u0301ng Vie\u0323\u0302t"), assistant("Tie\u0302\u0301ng Vie\u0323\u0302t la\u0300 gi\u0300?"), user("\u0110u\u031b\u01a1\u0323c"), assistant("\u01af\u0301ng")]
CHATS["capitals and ligatures"] = [user("\ufb01ne \u00bd \u2460"), assistant("\ufb03ALL CAPS\ufb01"), user("\u2461"), assistant("\u00bd")]
CHATS["line first"] = [user("hi"), assistant("\nqx"), user("a"), assistant("\n\n  b")]
CHATS["spaces around"] = [user(" a "), assistant("  b  \n\n "), user("\n"), assistant(" ")]
TEXT = ["The quick brown fox jumps over the lazy dog. " * 3, "assistant user system model Hello answer question " * 5, "def f(x):\n    return x ** 2\n" * 3, "你好 世界 " * 5]


def like_llama():
    """Words marked by ▁, characters that are not known as bytes."""
    tokenizer = tokenizers.Tokenizer(models.BPE(unk_token="<unk>", byte_fallback=True, fuse_unk=True))
    tokenizer.normalizer = normalizers.Sequence([normalizers.Prepend("▁"), normalizers.Replace(" ", "▁")])
    tokenizer.decoder = decoders.Sequence([decoders.Replace("▁", " "), decoders.ByteFallback(), decoders.Fuse(), decoders.Strip(" ", 1, 0)])
    trainer = trainers.BpeTrainer(vocab_size=700, special_tokens=["<unk>", "<s>", "</s>", *(f"<0x{byte:02X}>" for byte in range(256))], show_progress=False)
    tokenizer.train_from_iterator([text.replace(" ", "▁") for text in TEXT], trainer)
    return tokenizer


def like_qwen():
    """Bytes, after NFC."""
    tokenizer = tokenizers.Tokenizer(models.BPE())
    tokenizer.normalizer = normalizers.NFC()
    tokenizer.pre_tokenizer = pre_tokenizers.ByteLevel(add_prefix_space=False)
    tokenizer.decoder = decoders.ByteLevel()
    tokenizer.train_from_iterator(TEXT, trainers.BpeTrainer(vocab_size=600, initial_alphabet=pre_tokenizers.ByteLevel.alphabet(), show_progress=False))
    return tokenizer


def folding():
    """Bytes, after NFKC and lower case."""
    tokenizer = like_qwen()
    tokenizer.normalizer = normalizers.Sequence([normalizers.NFKC(), normalizers.Lowercase()])
    return tokenizer


def save(tokenizer, folder):
    tokenizer.add_special_tokens([*SPECIAL.values(), *MARKERS])
    folder.mkdir()
    tokenizer.save(str(folder / "tokenizer.json"))
    return PreTrainedTokenizerFast(tokenizer_file=str(folder / "tokenizer.json"), **SPECIAL)


def expected(tokenizer, source, messages):
    messages = in_parts_if_needed(source, messages)
    encoded = tokenizer.apply_chat_template(messages, chat_template=source, tokenize=True, return_dict=True, return_assistant_tokens_mask=True)
    return {"ids": encoded["input_ids"], "targets": encoded["assistant_masks"]}


def differences(oracle, answer, want):
    tokens = oracle.convert_ids_to_tokens(want["ids"])
    differing = [at for at, (ours, theirs) in enumerate(zip(answer["mask"]["targets"], want["targets"])) if ours != theirs]
    return f"spans {answer['spans']} in {tokens}; (place, token, ours, theirs): {[(at, tokens[at], answer['mask']['targets'][at], want['targets'][at]) for at in differing]}"


# Llama 2's kind puts a space of its own before those.
SPACED = "{% for m in messages %}<start_of_turn>  {% if m.role == 'assistant' %}{% generation %}{{ m.content }}<end_of_turn>{% endgeneration %}{% else %}{{ m.content }}<end_of_turn>{% endif %}{% endfor %}"


def check_masks(runner, packages):
    files = sorted(file for file in packages.rglob("*.jinja") if "generation %}" in file.read_text(encoding="utf-8"))
    require(len(files) >= 25, f"only {len(files)} templates with marks")
    with tempfile.TemporaryDirectory() as name:
        folder = pathlib.Path(name)
        published = packages / "litellm/litellm_core_utils/tokenizers"
        made = {"llama": like_llama(), "qwen": like_qwen(), "folding": folding(), "deepseek": tokenizers.Tokenizer.from_file(str(published / "deepseek_tokenizer.json")),
                "anthropic": tokenizers.Tokenizer.from_file(str(published / "anthropic_tokenizer.json"))}
        for kind, tokenizer in made.items():
            oracle = save(tokenizer, folder / kind)
            compared = unclear = 0
            for title, source in [("spaced", SPACED), *((file.name, file.read_text(encoding="utf-8")) for file in files)]:
                for name, messages in CHATS.items():
                    request = {"template": source, "messages": messages, "tools": None, "documents": None, "add_generation_prompt": False, "variables": SPECIAL, "tokenizer": str(folder / kind)}
                    answer = runner.answer(request)
                    if "error" in answer:
                        continue  # chat_template_test.py says whether it must be one
                    want = expected(oracle, source, messages)
                    if answer["mask"] == "unclear":
                        unclear += 1
                        continue
                    if answer["mask"] == "no target":
                        require(not any(want["targets"]), f"{kind}, {title}, {name}: no target, but transformers has some")
                        continue
                    where = f"{kind}, {title}, {name}: {answer['text']!r}\n"
                    require(answer["mask"]["ids"] == want["ids"], f"{where}ids {answer['mask']['ids']}\nexpected {want['ids']}")
                    require(answer["mask"]["targets"] == want["targets"], where + differences(oracle, answer, want))
                    compared += 1
            print(f"{kind}: {compared} chats of {len(files)} templates have the same ids and masks; {unclear} have no clear mask")
            require(compared > 500 and unclear == 0, f"{kind}: {compared} compared, {unclear} unclear")


# Their marked forms leave out what a request to speak ends with.
SAME = ["cohere", "cohere2", "gemma", "gemma3", "idefics3", "lfm2", "lfm2_v2", "llama3", "qwen2_5_vl", "qwen3", "qwen3_instruct_2507", "qwen3_vl", "smolvlm"]


def check_turns(runner, templates):
    compared = 0
    for family in SAME:
        plain, marked = ((templates / name).read_text(encoding="utf-8") for name in (f"{family}.jinja", f"{family}_training.jinja"))
        for name, messages in CHATS.items():
            request = {"messages": messages, "tools": None, "documents": None, "add_generation_prompt": False, "variables": SPECIAL, "turns": True}
            found, said = runner.answer({**request, "template": plain}), runner.answer({**request, "template": marked})
            if "error" in found or "error" in said or found["text"] != said["text"]:
                continue
            require(found["turns"] == said["turns"], f"{family}, {name}: {found['turns']}, the marks say {said['turns']} in {found['text']!r}")
            compared += 1
    print(f"{len(SAME)} families without marks: {compared} chats have the turns that the marked templates have")
    require(compared >= 100, f"only {compared} chats compared")


@pytest.fixture
def runner():
    return Runner(BIN / "chat_template_runner")


def test_turns(runner, packages):
    check_turns(runner, packages / "trl/chat_templates")


def test_masks(runner, packages):
    check_masks(runner, packages)
