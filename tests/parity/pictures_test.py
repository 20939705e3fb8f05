"""Fine-tuning on pictures against transformers, PEFT, Pillow and llama.cpp."""

import re
import struct
from pathlib import Path

import llama_cpp
import numpy as np
import pytest
import torch
from gguf import GGUFReader
from huggingface_hub.constants import HF_HOME
from peft import PeftModel
from PIL import Image, ImageOps
from program import losses, rhea
from server import serve
from tiny_base import read_lines
from tiny_vision import (
    COLUMNS,
    FAMILIES,
    cached_features,
    color_rows,
    exchange,
    make_vision_base,
    picture_part,
    train,
    write_picture,
    write_rows,
)
from transformers import AutoModelForImageTextToText, AutoProcessor, AutoTokenizer, Qwen2VLImageProcessorPil

pytestmark = pytest.mark.network

F16_TOLERANCE = 0.02  # of a logprob, with an encoder in F16
# After one step, the weights have lost exactly their gradients.
SGD_STEP = """adapter.kind=none optimizer.name=SGD optimizer.lr=1 optimizer.weight_decay=0 training.max_norm=1e9 training.steps=1
    lr_scheduler.warmup_steps=0 lr_scheduler.decay_ratio=0 dataset.epochs=1 training.seq_len=1024 result.dtype=float32""".split()


@pytest.fixture(autouse=True)
def workshop(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    monkeypatch.setenv("HF_HOME", HF_HOME)
    monkeypatch.setenv("XDG_CACHE_HOME", str(tmp_path / "cache"))


@pytest.fixture(autouse=True)
def width_first(monkeypatch):
    """Pillow 13 resizes the height of some pictures first, which rounds and clips otherwise than torchvision and Rhea."""
    resize = Image.Image.resize

    def in_two_steps(image, size, *arguments, **options):
        return resize(resize(image, (size[0], image.height), *arguments, **options), size, *arguments, **options)

    monkeypatch.setattr(Image.Image, "resize", in_two_steps)


def load(folder):
    return AutoModelForImageTextToText.from_pretrained(folder, dtype=torch.float32)


def text_part(text):
    return {"type": "text", "text": text}


def qwen_inputs(folder, text, images):
    """Qwen's processor class needs torchvision for videos, so this joins its image processor and its tokenizer."""
    tokenizer = AutoTokenizer.from_pretrained(folder)
    pixels = Qwen2VLImageProcessorPil.from_pretrained(folder)(images, return_tensors="pt") if images else {}
    grids = iter(pixels.get("image_grid_thw", []))
    text = re.sub(r"<\|image_pad\|>", lambda pad: pad[0] * (int(next(grids).prod()) // 4), text)
    ids = tokenizer(text, return_tensors="pt").input_ids
    return {"input_ids": ids, "mm_token_type_ids": (ids == tokenizer.convert_tokens_to_ids("<|image_pad|>")).int(), **pixels}


def inputs_of(folder, messages, images):
    tokenizer = AutoTokenizer.from_pretrained(folder)
    text = tokenizer.apply_chat_template(messages, tokenize=False, add_generation_prompt=messages[-1]["role"] == "user")
    images = [Image.open(image) if isinstance(image, str) else image for image in images]
    if tokenizer.eos_token == "<|im_end|>":
        return qwen_inputs(folder, text, images)
    return AutoProcessor.from_pretrained(folder)(text=text, images=images or None, return_tensors="pt")


def mixed_chats():
    """Has one prompt with two pictures, one picture with two prompts, two pictures in a message, and none."""
    wide, tall = write_picture("wide.png", size=(90, 41)), write_picture("tall.jpg", "blue", size=(23, 50))
    picture = {"type": "image"}
    contents = [
        ([picture, text_part("What?")], [wide]),
        ([picture, text_part("What?")], [tall]),
        ([picture, text_part("Which color?")], [tall]),
        ([text_part("This\n"), picture, text_part("\nor "), picture], [tall, wide]),
        ([text_part("Hello")], []),
    ]
    return [
        {"messages": exchange(parts, [text_part(f"It is {i}.")]), "images": files} for i, (parts, files) in enumerate(contents)
    ]


def mean_loss(model, folder, chats):
    total, count = 0, 0
    for chat in chats:
        inputs = inputs_of(folder, **chat)
        prompt = inputs_of(folder, chat["messages"][:1], chat["images"])["input_ids"].shape[1]
        labels = inputs["input_ids"][0, prompt:]
        total += torch.nn.functional.cross_entropy(model(**inputs).logits[0, prompt - 1 : -1], labels, reduction="sum")
        count += len(labels)
    return total / count


@torch.no_grad()
def feature_error(model, folder, image):
    """Returns the relative distance from transformers' features to the nearest ones in Rhea's cache."""
    inputs = inputs_of(folder, [{"role": "user", "content": [{"type": "image"}]}], [image])
    pixels = {name: inputs[name] for name in ("pixel_values", "image_grid_thw") if name in inputs}
    features = model.model.get_image_features(**pixels)
    levels = [features.pooler_output, *(features.get("deepstack_features") or [])]
    expected = torch.cat([torch.cat(list(level)) for level in levels], 1).flatten().numpy()
    distances = [np.linalg.norm(found - expected) for found in cached_features("cache") if found.shape == expected.shape]
    return min(distances) / np.linalg.norm(expected)


def check_step(base, chats, tolerance, *settings):
    train(base, write_rows("chats.jsonl", chats), "run", *SGD_STEP, *settings)
    model, stepped = load(base), dict(load("run/model").named_parameters())
    for name, parameter in model.named_parameters():
        parameter.requires_grad = not re.search("vision_model|connector|visual", name)
    assert max(feature_error(model, "run/model", image) for image in {*sum((chat["images"] for chat in chats), [])}) < tolerance
    loss = mean_loss(model, "run/model", chats)
    loss.backward()
    assert losses("run")[1][0] == pytest.approx(loss.item(), rel=tolerance)
    for name, parameter in model.named_parameters():
        if parameter.requires_grad:
            assert (parameter - stepped[name] - parameter.grad).norm() <= 20 * tolerance * parameter.grad.norm() + 1e-6, name
        else:
            assert torch.equal(parameter, stepped[name]), name


@pytest.mark.parametrize(("family", "tokens"), [("smolvlm", 0), ("smolvlm", 40), ("qwen", 0), ("qwen", 16), ("qwen3_vl", 0)])
def test_features_loss_and_gradients(family, tokens):
    """The tolerance is that of fp32 sums in another order."""
    check_step(make_vision_base("base", family), mixed_chats(), 2e-5, f"model.image_tokens={tokens}")


@pytest.mark.long
@pytest.mark.parametrize("tokens", [0, 320])
def test_published_smolvlm(tokens):
    """The tolerance is that of the encoder's int16 matmuls."""
    check_step("HuggingFaceTB/SmolVLM-256M-Instruct", mixed_chats()[1:3], 1e-3, f"model.image_tokens={tokens}")


def write_kinds_of_files():
    rgb = Image.open(write_picture("plain.png", size=(37, 22)))
    rgba = Image.merge("RGBA", [*rgb.split(), Image.linear_gradient("L").resize(rgb.size)])
    kinds = {"gray.jpg": rgb.convert("L"), "cmyk.jpg": rgb.convert("CMYK"), "alpha.png": rgba, "alpha.webp": rgba}
    kinds |= {
        "gray_alpha.png": rgba.convert("LA"),
        "palette.png": rgba.quantize(16),
        "bits.png": rgb.convert("1"),
        "UP.JPEG": rgb,
    }
    for name, image in kinds.items():
        image.save(name, progressive=True)
    turned = [f"{orientation}.jpg" for orientation in range(2, 9)] + ["6.png", "8.webp"]
    for name in turned:
        exif = Image.Exif()
        exif[0x0112] = int(name[0])
        rgb.save(name, exif=exif)
    return [*kinds, *turned, *write_scans(rgb, rgba)]


def write_scans(rgb, rgba):
    scans = {f"{mode}.{suffix}": (rgb.convert(mode), {}) for mode in ("1", "L", "P", "RGB") for suffix in ("tif", "bmp")}
    scans |= {f"{mode}.tif": (rgba.convert(mode), {}) for mode in ("RGBA", "LA", "CMYK")}
    scans |= {f"{codec}.tif": (rgb, {"compression": codec}) for codec in ("tiff_lzw", "tiff_adobe_deflate", "packbits", "jpeg")}
    scans |= {f"{turn}.tif": (rgb, {"tiffinfo": {0x0112: turn}}) for turn in range(2, 9)}
    scans |= {"fax.tif": (rgb.convert("1"), {"compression": "group4"}), "RGBA.bmp": (rgba, {})}
    scans |= {"big.tif": (rgb, {"big_tiff": True}), "padded.tif": (Image.frombytes("RGBX", rgb.size, rgba.tobytes()), {})}
    for name, (image, options) in scans.items():
        image.save(name, **options)
    masked = {"565.bmp": (16, [0xF800, 0x7E0, 0x1F, 0]), "alpha.bmp": (32, [0xFF0000, 0xFF00, 0xFF, 0xFF000000])}
    for name, (bits, masks) in masked.items():
        header = struct.pack("<2sI4xIIiiHHI20x4I52x", b"BM", 0, 122, 108, 36, -22, 1, bits, 3, *masks)
        Path(name).write_bytes(header + np.random.default_rng(0).bytes(36 * 22 * bits // 8))
    return [*scans, *masked]


def test_pictures_are_upright_and_on_white():
    names = write_kinds_of_files()
    rows = write_rows("rows.jsonl", [{"image": name, "prompt": "?", "response": "."} for name in names])
    train(make_vision_base("base"), rows, "run")
    model = load("base")
    for name in names:
        upright = ImageOps.exif_transpose(Image.open(name)).convert("RGBA")
        on_white = Image.alpha_composite(Image.new("RGBA", upright.size, "white"), upright).convert("RGB")
        assert feature_error(model, "run/adapter", on_white) < 2e-5, name


def greedy_response(model, folder, chat):
    inputs = inputs_of(folder, chat["messages"][:1], chat["images"])
    ids = model.generate(**inputs, max_new_tokens=12, do_sample=False)[0, inputs["input_ids"].shape[1] :]
    return AutoTokenizer.from_pretrained(folder).decode(ids, skip_special_tokens=True).strip()


@pytest.mark.parametrize("family", [*FAMILIES, pytest.param("qwen3_vl", marks=pytest.mark.long)])
def test_peft_and_the_export_respond_as_rhea(family):
    chats = mixed_chats()
    train(make_vision_base("base", family), write_rows("chats.jsonl", chats), "run", "training.steps=80", "optimizer.lr=5e-3")
    rhea("export", "run", "exported", "--type", "F32")
    expected = [f"It is {i}." for i in range(len(chats))]
    for name in ("run", "exported"):
        rhea("predict", name, "dataset.path=chats.jsonl", "--output", f"{name}.jsonl")
        assert [row["response"].strip() for row in read_lines(f"{name}.jsonl")] == expected
    for folder, model in (
        ("exported", load("exported")),
        ("run/adapter", PeftModel.from_pretrained(load("base"), "run/adapter")),
    ):
        assert [greedy_response(model, folder, chat) for chat in chats] == expected


def greedy_logprobs(model, inputs, count):
    steps = model.generate(**inputs, max_new_tokens=count, do_sample=False, output_logits=True, return_dict_in_generate=True)
    return [step.log_softmax(-1).max().item() for step in steps.logits]


def served_logprobs(reply):
    return [token["logprob"] for token in reply["choices"][0]["logprobs"]["content"]]


@pytest.mark.parametrize("family", [*FAMILIES, "qwen3_vl"])
def test_decoding_goes_on_at_the_right_positions(family):
    """A base model is tiled as its published processor says."""
    picture = write_picture("a.png", size=(90, 41))
    messages = [{"role": "user", "content": [picture_part(picture), text_part("What?")]}]
    with serve(make_vision_base("base", family)) as server:
        reply = server.call("/v1/chat/completions", {"messages": messages, "max_tokens": 5, "temperature": 0, "logprobs": True})
    inputs = inputs_of("base", [{"role": "user", "content": [{"type": "image"}, text_part("What?")]}], [picture])
    assert reply["usage"]["prompt_tokens"] == inputs["input_ids"].shape[1]
    assert served_logprobs(reply) == pytest.approx(greedy_logprobs(load("base"), inputs, 5), abs=1e-4)


def test_the_code_of_the_model_card_shows_a_picture(capsys):
    data = write_rows("train.csv", color_rows(range(30)))
    train(make_vision_base("base"), data, "run", *COLUMNS, "training.steps=80", "optimizer.lr=5e-3", "result.merged_model=true")
    for folder, color in (("run/adapter", "green"), ("run/model", "blue")):
        write_picture("picture.png", color)
        code = Path(folder, "README.md").read_text().split("```python")[1].split("```")[0]
        exec(code.replace('path = "."', f"path = {folder!r}"), {})
        assert capsys.readouterr().out.split()[-1] == color


def test_the_code_of_the_model_card_gives_the_pixels_of_training():
    ink = Image.open(write_picture("picture.png", size=(50, 30))).convert("RGBA")
    ink.putalpha(Image.linear_gradient("L").resize(ink.size))
    exif = Image.Exif()
    exif[0x0112] = 6
    ink.save("picture.png", exif=exif)
    train(make_vision_base("base"), write_rows("train.csv", [{"image": "picture.png", "color": "red"}]), "run", *COLUMNS)
    code = Path("run/adapter/README.md").read_text().split("```python")[1].split("```")[0]
    exec(code.replace('path = "."', 'path = "run/adapter"'), names := {})
    features = load("base").model.get_image_features(names["inputs"]["pixel_values"]).pooler_output
    seen = torch.cat(list(features)).detach().flatten().numpy()
    (trained,) = cached_features("cache")
    assert np.linalg.norm(seen - trained) < 2e-5 * np.linalg.norm(trained)


def ask_llama_cpp(family):
    """Returns a request about a picture that needs no resizing, and the reply of a fine-tune's export."""
    train(make_vision_base("base", family), write_rows("chats.jsonl", mixed_chats()), "run", "training.steps=20")
    rhea("export", "run", "model.gguf", "--type", "F32")
    messages = [{"role": "user", "content": [picture_part(write_picture("a.png", size=(32, 32))), text_part("What?")]}]
    request = {"messages": messages, "max_tokens": 3, "temperature": 0, "logprobs": True}
    return request, llama_cpp.start("model.gguf", context=512, mmproj="mmproj-model.gguf").handle_chat_completions(request)


@pytest.mark.parametrize(("family", "sections"), [("qwen", [3, 3, 2, 0]), ("qwen3_vl", [8, 4, 4, 0])])
def test_llama_cpp_shows_qwen_the_same_picture(family, sections):
    request, reply = ask_llama_cpp(family)
    assert [field.contents() for key, field in GGUFReader("model.gguf").fields.items() if "sections" in key] == [sections]
    with serve("run") as server:
        expected = server.call("/v1/chat/completions", request)
    assert reply["usage"]["prompt_tokens"] == expected["usage"]["prompt_tokens"]
    assert served_logprobs(reply) == pytest.approx(served_logprobs(expected), abs=F16_TOLERANCE)
    greedy = ["Hello", "generate.temperature=0", "generate.max_new_tokens=8"]
    assert rhea("generate", "model.gguf", *greedy).stdout == rhea("generate", "run", *greedy).stdout


def test_qwen3_vl_is_exported_as_a_text_model_unless_it_was_trained_on_pictures():
    """Ollama crashes on a qwen3vl file without its encoder."""
    rhea("export", make_vision_base("base", "qwen3_vl"), "model.gguf")
    assert GGUFReader("model.gguf").fields["general.architecture"].contents() == "qwen3"
    assert not Path("mmproj-model.gguf").exists()


def test_llama_cpp_shows_smolvlm_its_tile_twice():
    """No setting gives it transformers' layout of a single tile. benchmarks/pictures.py measures what that costs."""
    _, reply = ask_llama_cpp("smolvlm")
    processor = AutoProcessor.from_pretrained("run/adapter")
    frame, tile = "<fake_token_around_image>", "<image>" * 4
    picture = f"{frame}<row_1_col_1>{tile}\n\n{frame}<global-img>{tile}{frame}"
    inputs = processor.tokenizer(f"<|im_start|>User: {picture}What?<end_of_utterance>\nAssistant:", return_tensors="pt")
    inputs |= processor.image_processor([[Image.open("a.png")] * 2], return_tensors="pt")
    assert reply["usage"]["prompt_tokens"] == inputs["input_ids"].shape[1]
    expected = greedy_logprobs(PeftModel.from_pretrained(load("base"), "run/adapter"), inputs, 3)
    assert served_logprobs(reply) == pytest.approx(expected, abs=F16_TOLERANCE)
