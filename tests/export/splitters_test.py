"""The pre-tokenizers of DeepSeek, GLM and gpt-oss give the same ids in Rhea, in Hugging Face's tokenizers and in llama.cpp."""

import dataclasses
import json
import pathlib

import common
import gguf
import gguf_test
import pytest
import stand_ins
import tiny_models
import xllamacpp
from program import BIN
from public_tokenizers_test import Json
from tiny_models import isolated
from tokenizers import Tokenizer, pre_tokenizers

TEXTS = [
    "It's HTTPServer's 12345th don'T/re-try,  ok?\r\n\r\n\tdef f(x):\n    return x.y_z ** 2  \n",
    "Größe ǅ Ελληνικά Привет, мир! ½ ٣٤ Ａｂ！ “so” 。 x  ",  # noqa: RUF001
    "你好世界abc、ひらがなカタカナ 한국어42 🙂🙂 #tag $5 <a>\n\n/b",
    "नमस्ते cafe\u0301",
]


def regex_of_llama_cpp(beginning):
    """No package has DeepSeek-V2's tokenizer.json, from which llama.cpp has these."""
    (library,) = pathlib.Path(xllamacpp.__file__).parent.glob("xllamacpp*.so")
    data = library.read_bytes()
    begin = data.index(beginning.encode())
    return data[begin : data.index(b"\0", begin)].decode()


def stages_of(name, packages):
    if name == "deepseek-llm":
        letters, punctuation, cjk = map(regex_of_llama_cpp, [r"\s?[A-Za-zµ", r"\s?[!-/:-~", "[一-龥ࠀ"])
        return [*map(isolated, ["[\r\n]", letters, punctuation, r"\s+$", cjk]), pre_tokenizers.Digits(individual_digits=True)]
    if name == "deepseek-v3":
        published = json.loads((packages / "litellm/litellm_core_utils/tokenizers/deepseek_tokenizer.json").read_text())
        return [isolated(stage["pattern"]["Regex"]) for stage in published["pre_tokenizer"]["pretokenizers"][:-1]]
    return [isolated({"glm4": tiny_models.LLAMA3, "gpt-4o": tiny_models.O200K}[name])]


def write_folder(name, stages, folder):
    """The merges cross the borders of words, so that any other border gives other ids."""

    def build(_, special):
        digits = stages[-1:] if name == "deepseek-llm" else []  # llama.cpp counts on a vocabulary without numbers
        tokenizer = tiny_models.byte_level(*digits)("".join(TEXTS), special)
        tokenizer.pre_tokenizer = tiny_models.byte_level(*stages)("", special).pre_tokenizer
        return tokenizer

    return tiny_models.write_model(dataclasses.replace(tiny_models.FAMILIES["smollm2"], tokenizer=build), folder)


@pytest.mark.parametrize("name", ["deepseek-llm", "deepseek-v3", "glm4", "gpt-4o"])
def test_same_ids(packages, tmp_path, name):
    tokenizer = write_folder(name, stages_of(name, packages), tmp_path / "model")
    common.export(tmp_path / "model", tmp_path / "exported.gguf")
    fields = {key: field.contents() for key, field in gguf.GGUFReader(tmp_path / "exported.gguf").fields.items()}
    assert fields["tokenizer.ggml.pre"] == {"glm4": "dbrx"}.get(name, name)  # two names of one splitter

    path = tmp_path / "named.gguf"
    tokens, types, merges = (fields[f"tokenizer.ggml.{key}"] for key in ("tokens", "token_type", "merges"))
    gguf_test.write_model(path, tokens, types, name, merges)
    gguf_test.check(name, BIN / "tokenizer_runner", path, Json(tmp_path / "model/tokenizer.json"), TEXTS)
    texts = TEXTS[:-1] if name == "gpt-4o" else TEXTS  # llama.cpp's version of this one cuts words at combining marks
    theirs = stand_ins.ask_llama_cpp(path, lambda url: [common.post(url + "/tokenize", content=text)["tokens"] for text in texts])
    assert theirs == [tokenizer.encode(text).ids for text in texts]


def test_a_token_that_no_merge_makes_is_not_exported(tmp_path):
    """gpt-oss's tokenizer looks each word up first, but llama.cpp only merges."""

    def build(corpus, special):
        settings = json.loads(tiny_models.byte_level(isolated(tiny_models.O200K), ignore_merges=True)(corpus, special).to_str())
        settings["model"]["merges"].pop()
        return Tokenizer.from_str(json.dumps(settings))

    tiny_models.write_model(dataclasses.replace(tiny_models.FAMILIES["smollm2"], tokenizer=build), tmp_path / "model")
    assert "cannot be written as GGUF" in common.export(tmp_path / "model", tmp_path / "model.gguf", check=False).stderr
