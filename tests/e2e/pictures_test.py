"""Fine-tuning on pictures: the formats, what is rejected, a picture's identity, the verdict, and using the model."""

import concurrent.futures
import contextlib
import json
import os
import shutil
import signal
from pathlib import Path

import numpy as np
import openai
import pyarrow as pa
import pyarrow.parquet as pq
import pytest
from browser import open_page, screenshot
from nltk import edit_distance
from PIL import Image
from program import BIN, losses, rhea, rhea_predict, signal_after_step, tensors
from rhea_llm import Run
from rhea_llm.data import plain
from server import serve
from tiny_base import make_base, read_lines, require_error
from tiny_vision import (
    COLUMNS,
    FAMILIES,
    cached_features,
    color_rows,
    data_url,
    exchange,
    make_vision_base,
    picture_part,
    picture_settings,
    train,
    write_picture,
    write_rows,
)

LEARN = ["training.steps=80", "optimizer.lr=5e-3", "validation.enable=true", "validation.share=0.4"]
CHAT = "/v1/chat/completions"


@pytest.fixture(scope="module", autouse=True)
def rows(tmp_path_factory):
    with contextlib.chdir(tmp_path_factory.mktemp("pictures")):
        os.environ["XDG_CACHE_HOME"] = str(Path("cache").resolve())
        for family in FAMILIES:
            make_vision_base(family, family)
        made = color_rows(range(60))
        write_rows("train.csv", made)
        yield made


@pytest.fixture(scope="module")
def unseen():
    """Trains the run "tuned", and returns the rows of test.csv."""
    train("smolvlm", "train.csv", "tuned", *COLUMNS, *LEARN)
    made = color_rows(range(100, 124))
    write_rows("test.csv", made)
    return made


def summary(folder):
    return json.loads(Path(folder, "results.json").read_text())["summary"]


def findings(folder):
    return {finding["kind"]: finding["level"] for finding in summary(folder)["findings"]}


LAYOUTS = {
    "llama_factory": lambda file, color: {"messages": exchange("<image>", color), "images": [file]},
    "llava": lambda file, color: {
        "image": file,
        "conversations": [{"from": "human", "value": "<image>"}, {"from": "gpt", "value": color}],
    },
    "alpaca": lambda file, color: {"instruction": "<image>", "output": color, "images": [file]},
    "openai": lambda file, color: {"messages": exchange([picture_part(file)], color)},
    "transformers": lambda file, color: {"messages": exchange([{"type": "image", "image": file}], color)},
    "trl": lambda file, color: {"messages": exchange([{"type": "image", "text": None}], color), "images": [file]},
    "with_origin": lambda file, color: {
        "messages": exchange("<image>", color),
        "image": file,
        "image_url": "https://a.test/b.png",
    },
    "no_placeholder": lambda file, color: {"messages": exchange("", color), "image": file.replace("/", "\\")},
}


def test_every_format_trains_the_same(rows, tmp_path):
    stored = [row | {"image": {"bytes": Path(row["image"]).read_bytes(), "path": "gone.png"}} for row in rows]
    pq.write_table(pa.Table.from_pylist(stored), "table.parquet")
    pq.write_table(pa.Table.from_pylist([LAYOUTS["llama_factory"](*row.values()) for row in stored]), "chats.parquet")
    shutil.copytree("pictures", "folder/train")
    write_rows("folder/train/metadata.csv", [{"file_name": Path(row["image"]).name, "color": row["color"]} for row in rows])
    files = {
        "train.csv": COLUMNS,
        "table.parquet": COLUMNS,
        "chats.parquet": [],
        "folder": [*COLUMNS, "dataset.inputs=file_name"],
    }
    files |= {write_rows(f"{name}.jsonl", [layout(*row.values()) for row in rows]): [] for name, layout in LAYOUTS.items()}
    for name, columns in files.items():
        result = train("smolvlm", name, tmp_path / name, *columns, "optimizer.lr=1e-3", "training.global_batch_size=1")
        assert losses(tmp_path / name) == losses(tmp_path / "train.csv"), name
        assert "would not see" not in result.stderr and "WARN" not in result.stderr, result.stderr


def write_bad_pictures():
    for suffix in ("jpg", "png", "webp", "tif", "bmp"):
        path = Path(write_picture(f"cut.{suffix}", size=(90, 90)))
        path.write_bytes(path.read_bytes()[:-300])
    Image.new("1", (16000, 8000)).save("huge.png")
    write_picture("scan.gif")


@pytest.mark.parametrize(
    ("name", "words"),
    [
        *((f"cut.{suffix}", "truncated") for suffix in ("jpg", "png", "webp", "tif", "bmp")),
        ("huge.png", "16000 x 8000"),
        ("scan.gif", "no JPEG, PNG, WebP"),
        ("not there.jpg", "there is no file"),
        ("IMG_17", "there is no file"),
        ("http://127.0.0.1:1/a.png", "fetches no URL"),
    ],
)
def test_a_bad_picture_is_named_before_training(rows, name, words, tmp_path):
    if not Path("scan.gif").exists():
        write_bad_pictures()
    table = [*rows[:9], {"image": name, "color": "red"}]
    files = {write_rows("bad.csv", table): COLUMNS}
    for layout in ("no_placeholder", "transformers"):
        records = [LAYOUTS[layout](*row.values()) for row in table]
        files[write_rows(f"bad_{layout}.jsonl", [*records[:9], records[9] | {"image": name}])] = []
    for data, columns in files.items():
        result = train("smolvlm", data, tmp_path / "run", *columns, check=False)
        require_error(result, words)
        assert name in result.stderr and f"{data}:1" in result.stderr and "step:" not in result.stderr


@pytest.mark.parametrize(
    ("settings", "words"),
    [
        ("training.seq_len=32 model.image_tokens=40", "would cut its picture"),
        ("dataset.packing=concat", "would cut"),
        ("dataset.train_on=all", "cannot be used with pictures"),
        ("model.image_tokens=3", "at least 4"),
        ("dataset.read_pictures=false model.image_tokens=4", "no effect"),
        ("dataset.inputs= dataset.outputs= dataset.text_key=color", "only chats and tables"),
    ],
)
def test_what_would_lose_a_picture_is_rejected(settings, words, tmp_path):
    for command in ("validate", "finetune"):
        arguments = picture_settings("smolvlm", "train.csv", tmp_path, *COLUMNS, *settings.split())
        require_error(rhea(command, *arguments, check=False), words)


@pytest.mark.parametrize("inputs", ["image,prompt", "data.image", None])
def test_placeholders_nesting_and_origins_change_nothing(rows, inputs, tmp_path):
    plain = [{"image": row["image"], "prompt": "Color?", "response": row["color"]} for row in rows]
    origins = {"thumbnail_image": "gone.png", "photo_url": "https://example.com/a.png"}
    messy = [row | origins | {"prompt": "<image>Color?", "data": {"image": row["image"]}} for row in plain]
    columns = [f"dataset.inputs={inputs}", "dataset.outputs=response"] if inputs else []
    train("smolvlm", write_rows("messy.jsonl", messy), tmp_path / "messy", *columns)
    train("smolvlm", write_rows("plain.jsonl", plain), tmp_path / "plain", *(each.replace("data.", "") for each in columns))
    assert losses(tmp_path / "messy") == losses(tmp_path / "plain")


def test_a_picture_and_a_question_make_the_prompt_of_a_chat(rows, tmp_path):
    table = write_rows("asked.csv", [row | {"q": "Color?"} for row in rows])
    chats = [exchange("Color?", row["color"]) for row in rows]
    for (question, _), row in zip(chats, rows, strict=True):
        question["images"] = [row["image"]]  # as for Ollama
    train("smolvlm", table, tmp_path / "table", *COLUMNS, "dataset.inputs=q,image")
    train("smolvlm", write_rows("asked.jsonl", [{"messages": chat} for chat in chats]), tmp_path / "chat")
    assert losses(tmp_path / "table")[1] == losses(tmp_path / "chat")[1]


def test_an_input_may_be_the_picture(rows, tmp_path):
    alpaca = write_rows("input.jsonl", [{"instruction": "Color?", "input": row["image"], "output": row["color"]} for row in rows])
    table = write_rows("mapped.csv", [{"file": row["image"], "question": "Color?", "answer": row["color"]} for row in rows])
    chats = write_rows("asks.jsonl", [{"messages": exchange("Color?", row["color"]), "image": row["image"]} for row in rows])
    for data, *columns in ([chats], [alpaca], [table, "dataset.column_map=input=file"]):
        train("smolvlm", data, tmp_path / data, *columns)
        assert losses(tmp_path / data) == losses(tmp_path / chats), data
    require_error(train(make_base(tmp_path / "text"), alpaca, tmp_path / "blind", check=False), "fine-tune a vision model")


@pytest.mark.parametrize(("column", "others"), [("input", {"instruction": "Color?"}), ("prompt", {})])
def test_a_bad_picture_in_a_prompt_is_named(rows, column, others, tmp_path):
    def run(name):
        records = [others | {column: file, "output": "red"} for file in (rows[0]["image"], name)]
        return train("smolvlm", write_rows("gaps.jsonl", records), tmp_path, check=False)

    Path("cut scan.png").write_bytes(Path(rows[0]["image"]).read_bytes()[:-300])
    require_error(run("cut scan.png"), "truncated")
    require_error(run("gone.png"), "there is no file")
    require_error(run("my scan.png"), f'{column}: "my scan.png" names no picture')


def test_an_absent_picture_is_noticed(rows, tmp_path):
    part, text = {"type": "image"}, {"type": "text", "text": "Color?"}
    for content in ([text, part, text], "Color?<image>", "<image> Color?"):
        records = [{"messages": exchange(content, "red"), "images": images} for images in ([rows[0]["image"]], None)]
        require_error(train("qwen", write_rows("null.jsonl", records), tmp_path, check=False), "has 0 pictures")
    cells = [{"image": image, "question": "Color?", "answer": "red"} for image in (rows[0]["image"], "")]
    log = train("smolvlm", write_rows("gap.csv", cells), tmp_path).stderr
    assert "of 2 examples:" not in log and "unused fields" not in log


@pytest.mark.parametrize(
    "columns",
    [
        [*COLUMNS, "dataset.read_pictures=false"],
        ["dataset.column_map=prompt=title,response=color", "dataset.read_pictures=false"],
    ],
)
def test_a_text_run_reads_its_columns_as_in_training(rows, columns, tmp_path):
    data = write_rows("shop.csv", [row | {"title": f"item {i}"} for i, row in enumerate(rows[:4])])
    train("qwen", data, tmp_path / "run", *columns)
    for models in ([tmp_path / "run"], ["qwen", tmp_path / "run"]):
        rhea("eval", *models, f"dataset.path={data}", "eval.max_new_tokens=1", f"eval.output={tmp_path}/eval")
        assert "<|picture" not in (tmp_path / "eval/examples.jsonl").read_text()
    log = rhea("predict", tmp_path / "run", f"dataset.path={data}", "predict.max_new_tokens=1", "--output", tmp_path / "out.csv")
    assert "the prompt of" in log.stderr and "<|picture" not in log.stderr


def test_parts_out_of_order_are_rejected(rows, tmp_path):
    parts = [{"type": "image", "index": index} for index in (1, 0)]
    data = write_rows("swapped.jsonl", [{"messages": exchange(parts, "Two."), "images": [row["image"] for row in rows[:2]]}])
    require_error(train("smolvlm", data, tmp_path, check=False), "out of order")


def test_a_child_keeps_the_resolution(unseen, tmp_path):
    require_error(train("tuned", "test.csv", tmp_path, "model.image_tokens=40", check=False), "never saw")


def test_the_advised_input_is_the_picture(rows, tmp_path):
    data = write_rows("texts.csv", [{"image": row["image"], "text": row["color"]} for row in rows])
    require_error(train("smolvlm", data, tmp_path, check=False), "dataset.inputs=image dataset.outputs=text")
    data = write_rows("metadata.csv", [{"file_name": row["image"], "text": row["color"]} for row in rows])
    require_error(train("smolvlm", data, tmp_path, check=False), "dataset.inputs=file_name dataset.outputs=text")


def test_placeholders_and_pictures_must_match(rows, tmp_path):
    record = {"messages": exchange("<image><image>", "two"), "images": [rows[0]["image"]]}
    require_error(train("smolvlm", write_rows("two.jsonl", [record]), tmp_path, check=False), "2 times <image>")


@pytest.mark.parametrize("family", FAMILIES)
def test_the_loss_does_not_depend_on_the_layout(rows, family, tmp_path):
    chats = [{"messages": exchange(f"<image>{ask}", row["color"]), "image": row["image"]} for row in rows[:4] for ask in "?!"]
    one_epoch = [
        write_rows("eight.jsonl", chats),
        "dataset.epochs=1",
        "training.global_batch_size=8",
        "training.local_batch_size=1",
    ]
    layouts = [
        "training.seq_len=1024",
        "training.seq_len=1024 training.share_prefixes=false",
        "dataset.packing=none activation_checkpoint.mode=full",
        "dataset.packing=none training.local_batch_size=8",
        "dataset.packing=none --nproc=2 parallelism.data_parallel_shard_degree=2",
    ]
    for i, layout in enumerate(layouts):
        train(family, one_epoch[0], tmp_path / str(i), *one_epoch[1:], "adapter.kind=none", *layout.split())
        assert losses(tmp_path / str(i))[1][:2] == pytest.approx(losses(tmp_path / "0")[1][:2], rel=1e-5), layout


def test_only_new_content_is_encoded(tmp_path):
    own = {"env": {"XDG_CACHE_HOME": str(tmp_path)}}
    made = color_rows(range(200, 204))
    write_rows("four.csv", made)
    assert "encoding 4 of 4" in train("smolvlm", "four.csv", tmp_path / "first", *COLUMNS, **own).stderr
    os.rename(made[0]["image"], "renamed.png")
    write_rows("four.csv", [made[0] | {"image": "renamed.png"}, *made[1:]])
    next(tmp_path.glob("rhea/pictures/features/*/*")).write_bytes(b"\0" * 1032)
    log = train("smolvlm", "four.csv", tmp_path / "second", *COLUMNS, **own).stderr
    assert "encoding" not in log and log.count("is corrupt") == 1
    assert losses(tmp_path / "second") == losses(tmp_path / "first")
    write_picture("renamed.png", "green")
    require_error(rhea("resume", tmp_path / "second", "training.steps=4", check=False, **own), "has changed")
    assert "encoding 1 of 4" in train("smolvlm", "four.csv", tmp_path / "third", *COLUMNS, **own).stderr
    assert losses(tmp_path / "third") != losses(tmp_path / "first")


@pytest.mark.parametrize(("family", "kind"), [("smolvlm", "none"), ("qwen", "lora")])
def test_a_run_is_killed_resumed_and_continued_by_a_child(family, kind, tmp_path):
    settings = [*COLUMNS, "training.steps=50", "checkpoint.interval=4", f"adapter.kind={kind}", "model.image_tokens=16"]
    train(family, "train.csv", tmp_path / "whole", *settings)
    command = [BIN / "rhea", "finetune", *picture_settings(family, "train.csv", tmp_path / "killed", *settings)]
    assert signal_after_step(command, 10, signal.SIGKILL) == -signal.SIGKILL
    require_error(rhea("resume", tmp_path / "killed", "model.image_tokens=40", check=False), "has changed")
    rhea("resume", tmp_path / "killed", env={"XDG_CACHE_HOME": str(tmp_path / "empty")})
    assert tensors(tmp_path / "killed/checkpoint/step-50") == tensors(tmp_path / "whole/checkpoint/step-50")
    assert "at most 16 tokens" in train(tmp_path / "killed", "train.csv", tmp_path / "child").stderr
    assert losses(tmp_path / "child")[1][0] < losses(tmp_path / "whole")[1][0]


def test_a_quantized_export_calibrates_on_whole_pictures(unseen, tmp_path):
    assert "calibrating on" in rhea("export", "tuned", tmp_path / "small.gguf", "--type=Q4_K_M").stderr


def test_questions_about_one_picture_stay_together(rows, tmp_path):
    asked = [row | {"question": f"{word} {i}?"} for i, row in enumerate(rows[:20]) for word in ("what", "which", "how")]
    columns = ["dataset.inputs=image,question", "dataset.outputs=color", "validation.enable=true", "validation.share=0.3"]
    train("smolvlm", write_rows("asked.csv", asked), tmp_path, *columns)
    held_out = [example["columns"]["image"] for example in read_lines(tmp_path / "eval/examples.jsonl")]
    assert len(held_out) == 3 * len(set(held_out)) > 0


def test_the_verdict_tells_whether_the_model_looks(rows, unseen, tmp_path):
    rhea("eval", "tuned", "dataset.path=test.csv", f"eval.output={tmp_path}/new")
    for folder in ("tuned/eval", tmp_path / "new"):
        assert (summary(folder)["standing"], findings(folder)["pictures"]) == ("better", "note")
        assert "overlap" not in findings(folder) and "resolution" in findings(folder)
    told = [
        {"image": write_picture(f"same/{i}.png", seed=i), "hint": row["color"], "color": row["color"]}
        for i, row in enumerate(rows)
    ]
    train("smolvlm", write_rows("told.csv", told), tmp_path / "blind", *COLUMNS, "dataset.inputs=image,hint", *LEARN)
    assert summary(tmp_path / "blind/eval")["standing"] != "better" and findings(tmp_path / "blind/eval")["pictures"] == "doubt"


def test_captions_that_never_match_can_show_that_the_model_looks(rows, tmp_path):
    captions = [row | {"color": f"{row['color']} is it, {' '.join(str(7 ** (i + 20))[:14])} a."} for i, row in enumerate(rows)]
    train("smolvlm", write_rows("captions.csv", captions), tmp_path, *COLUMNS, *LEARN, "eval.max_new_tokens=8")
    assert findings(tmp_path / "eval")["pictures"] == "note"


def test_rows_that_share_any_picture_stay_together(rows, tmp_path):
    pairs = [{"a": rows[i]["image"], "b": rows[i ^ 1]["image"], "color": rows[i]["color"]} for i in range(len(rows))]
    train("smolvlm", write_rows("pairs.csv", pairs), tmp_path, *COLUMNS, "dataset.inputs=a,b", *LEARN, "training.steps=1")
    assert "overlap" not in findings(tmp_path / "eval")


def test_text_that_mentions_pictures_stays_text(tmp_path):
    texts = ["What does the SVG <image> tag do?", "screenshot.png", *(f"ticket {i}" for i in range(9))]
    data = write_rows("tickets.jsonl", [{"prompt": text, "response": "Yes."} for text in texts])
    train("qwen", data, tmp_path, "dataset.inputs=prompt", "dataset.outputs=response")
    assert '"has_pictures": false' in (tmp_path / "run_spec.json").read_text()
    rhea_predict(
        "qwen",
        f"dataset.path={data}",
        "predict.max_new_tokens=1",
        "predict.column=new",
        "--output",
        "tickets_out.jsonl",
    )
    assert read_lines("tickets_out.jsonl")[0]["new"] is not None


def test_pictures_in_a_field_that_is_not_shown_get_advice(rows, tmp_path):
    data = write_rows("named.jsonl", [{"messages": exchange("Color?", row["color"]), "filename": row["image"]} for row in rows])
    require_error(train("smolvlm", data, tmp_path, check=False), 'To show such pictures, rename that field to "image"')


def test_common_slips_get_advice(rows, unseen, tmp_path):
    require_error(train("smolvlm", rows[0]["image"], tmp_path / "one", check=False), "list them in a table")
    Path("header.csv").write_text("image,color\n")
    require_error(train("smolvlm", "header.csv", tmp_path / "none", *COLUMNS, "dataset.outputs=*", check=False), "has no rows")
    assert "in quotes" in rhea("chat", "tuned", input="/image my scan.png", check=False).stderr
    with pytest.warns(match="fromarray"):
        plain(np.zeros((4, 4, 3), np.uint8))


def test_names_of_missing_pictures_are_not_trained_as_text(tmp_path):
    data = write_rows("gone.csv", [{"scan": f"my scans/page {i}.png", "color": "red"} for i in range(9)])
    require_error(train("smolvlm", data, tmp_path, *COLUMNS, "dataset.inputs=scan", check=False), "there is no file")


def test_a_missing_picture_is_named_where_a_text_may_stand(tmp_path):
    data = write_rows("gone.jsonl", [{"prompt": f"gone/{i}.png", "response": "red"} for i in range(9)])
    result = train("smolvlm", data, tmp_path, check=False)
    assert result.returncode != 0 and f"there is no file {Path('gone/0.png').resolve()}" in result.stderr


def test_a_missing_picture_with_a_rare_suffix_is_not_read_as_text_without_a_word(rows, tmp_path):
    names = ["gone.jfif", *(row["image"] for row in rows[:8])]
    data = write_rows("rare.jsonl", [{"instruction": "Color?", "input": name, "output": "red"} for name in names])
    require_error(train("smolvlm", data, tmp_path, check=False), '"gone.jfif" names no picture')


def test_no_response_is_blind_or_about_another_picture_without_a_word(unseen, tmp_path):
    moved = shutil.copy("test.csv", tmp_path)
    require_error(rhea("predict", "tuned", f"dataset.path={moved}", "--output", "moved.csv", check=False), "there is no file")
    assert "has no picture" in rhea("chat", "tuned", input=unseen[0]["image"]).stderr
    data = write_rows("unnamed.jsonl", [{"messages": exchange("Color?", "")[:1], "file": unseen[0]["image"]}])
    require_error(rhea("predict", "tuned", f"dataset.path={data}", "--output", "unnamed_out.jsonl", check=False), "does not see")


def test_a_renamed_copy_is_a_leak(rows, unseen, tmp_path):
    copies = [row | {"image": shutil.copy(row["image"], tmp_path / f"copy {i}.png")} for i, row in enumerate(rows)]
    result = rhea("eval", "tuned", f"dataset.path={write_rows('copies.csv', copies)}", f"eval.output={tmp_path}/eval")
    assert "tuned was trained on" in result.stderr


def test_a_text_model_is_not_scored_blind(unseen):
    require_error(rhea("eval", "tuned", make_base("text"), "dataset.path=test.csv", check=False), "cannot see pictures")


def test_transcriptions_get_an_error_rate_and_their_pictures(rows, tmp_path):
    names = [row | {"color": f"{row['color']}ß{chr(97 + i % 26)}{chr(97 + i // 26)}"} for i, row in enumerate(rows)]
    train("smolvlm", write_rows("names.csv", names), tmp_path, *COLUMNS, *LEARN)
    pairs = [(each["outputs"][-1]["text"], each["reference"]) for each in read_lines(tmp_path / "eval/examples.jsonl")]
    expected = sum(edit_distance(*pair) for pair in pairs) / sum(len(reference) for _, reference in pairs)
    assert (summary(tmp_path / "eval")["metric"], summary(tmp_path / "eval")["standing"]) == ("cer", "better")
    assert Path(Run(tmp_path).errors[0]["image"]).is_file()
    assert summary(tmp_path / "eval")["scores"][0]["value"] == pytest.approx(expected)
    assert str(Path("pictures").resolve()) in (tmp_path / "eval/mistakes.csv").read_text()
    rhea("report", tmp_path, env={"XDG_CACHE_HOME": str(tmp_path / "empty")})
    with open_page("report.html") as page:
        assert page.locator("article.card img").first.evaluate("image => image.naturalWidth") > 0
        assert "<|picture" not in page.inner_text("body")
        assert "interval: 0." not in page.inner_text("body")
        assert f"{100 * expected:.1f}%" in page.locator("tr", has_text="cer").first.inner_text()


def test_numbers_that_are_partly_right_show_that_the_model_looks(rows, tmp_path):
    meters = [row | {"color": "0" + str(i % 3) * 3 + str(100 + i)} for i, row in enumerate(rows)]
    train("smolvlm", write_rows("meters.csv", meters), tmp_path, *COLUMNS, *LEARN)
    assert findings(tmp_path / "eval")["pictures"] == "note"


def test_predict_chat_and_python_agree(unseen, monkeypatch):
    colors = [row["color"] for row in unseen]
    rhea("predict", "tuned", "dataset.path=test.csv", "--output", "predicted.jsonl")
    assert [(row["image"], row["predicted_color"]) for row in read_lines("predicted.jsonl")] == [
        (*row.values(),) for row in unseen
    ]
    assert rhea("chat", "tuned", input="".join(f"/image {row['image']}\n" for row in unseen)).stdout.split() == colors
    monkeypatch.setenv("RHEA_BIN", str(BIN))
    given = [unseen[0]["image"], Image.open(unseen[1]["image"]), {"bytes": Path(unseen[2]["image"]).read_bytes()}]
    assert list(Run("tuned").predict([{"image": image} for image in given])["color"]) == colors[:3]
    predicted = Run("tuned").predict([Path(row["image"]) for row in unseen])
    assert list(predicted["color"]) == colors and "prompt" in predicted


def ask_about(server, file):
    client = openai.OpenAI(base_url=f"{server.url}/v1", api_key="unused")
    messages = [{"role": "user", "content": [picture_part(file)]}]
    choice = client.chat.completions.create(model="", messages=messages, max_tokens=8, temperature=0, logprobs=True).choices[0]
    return choice.message.content, [token.logprob for token in choice.logprobs.content]


@pytest.mark.parametrize("family", FAMILIES)
def test_pictures_under_one_prompt_get_their_own_responses(family):
    files = [write_picture(f"served/{color}.png", color) for color in ("red", "green", "blue")]
    alone = []
    for file in files:
        with serve(family) as server:
            alone.append(ask_about(server, file))
    with serve(family) as server, concurrent.futures.ThreadPoolExecutor(6) as pool:
        together = list(pool.map(lambda file: ask_about(server, file), 3 * files))
    assert together == [(text, pytest.approx(logprobs, abs=1e-4)) for text, logprobs in 3 * alone]
    assert alone[0][1] != pytest.approx(alone[1][1], abs=1e-2)


def test_the_server_takes_only_uploads_and_stores_none(unseen):
    file = write_picture("upload.png", "green", seed=999)
    cached = len(cached_features("cache"))
    tag = read_lines("tuned/eval/examples.jsonl")[0]["prompt"]
    with serve("tuned") as server:
        assert ask_about(server, file)[0].strip() == "green"
        assert server.call("/v1/predict", {"row": {"image": data_url(file)}})["cells"] == {"color": "green"}
        for url in (file, f"file://{Path(file).resolve()}", server.url):
            content = [{"type": "image_url", "image_url": {"url": url}}]
            assert "reads no path" in server.error(400, CHAT, {"messages": exchange(content, "")[:1]})
            assert "reads no path" in server.error(400, "/v1/predict", {"row": {"image": url}})
        assert "does not have" in server.error(400, CHAT, {"messages": exchange(tag, "")[:1]})
        with open_page(server.url) as page:
            page.set_input_files("input[type=file]", file)
            page.click("#predict")
            page.wait_for_selector("#cells >> text=green")
            screenshot(page, "picture_form")
    assert len(cached_features("cache")) == cached


def test_the_chat_page_uploads_a_picture(rows):
    train("qwen", write_rows("chats.jsonl", [LAYOUTS["llava"](*row.values()) for row in rows]), "chatty", *LEARN)
    with serve("chatty") as server, open_page(server.url) as page:
        page.wait_for_selector("#send:enabled")
        page.set_input_files("#pictures", rows[2]["image"])
        page.click("#send")
        page.wait_for_selector(".response .content >> text=blue")
        screenshot(page, "picture_chat")
