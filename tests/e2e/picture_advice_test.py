"""Follows the advice of each message about pictures, and then checks that the model sees them."""

import contextlib
import re
import shutil
import subprocess
from pathlib import Path

import numpy as np
import pytest
from advice import ABOUT_PICTURES, Advice, messages_with_settings
from PIL import Image
from program import losses, rhea
from safetensors.numpy import load_file, save_file
from tiny_base import make_base, read_lines, require_error, warnings_of
from tiny_vision import COLUMNS, color_rows, exchange, make_vision_base, train, write_picture, write_rows

followed = []


@pytest.fixture(autouse=True)
def rows(tmp_path, monkeypatch):
    monkeypatch.setenv("XDG_CACHE_HOME", str(tmp_path / "cache"))
    with contextlib.chdir(tmp_path):
        make_vision_base("base")
        yield color_rows(range(6))


def attempt(data, *settings, model="base"):
    shutil.rmtree("run", ignore_errors=True)
    return train(model, data, "run", *settings, check=False)


def advised(result, after):
    followed.append(Advice(result.stderr, after))
    return followed[-1].settings


def require_seen(data, *settings, count=6):
    result = attempt(data, *settings)
    assert result.returncode == 0 and f" {count} pictures of at most" in result.stderr, result.stderr
    assert not warnings_of(result, "picture")


def renamed(rows, change):
    return [row | {"image": change(row["image"])} for row in rows]


def test_another_folder_is_found_and_named(rows):
    Path("tables").mkdir()
    data = write_rows("tables/bare.csv", renamed(rows, lambda name: Path(name).name))
    failed = attempt(data, *COLUMNS)
    require_error(failed, "6 pictures cannot be read")
    assert "and 3 more" in failed.stderr
    folder = advised(failed, "If that is the picture")
    require_seen(data, *COLUMNS, *folder, f"validation.path={data}", "validation.enable=true")
    train("base", data, "run", *COLUMNS, *folder, f"validation.path={data}", "validation.enable=true", "training.steps=3")
    rhea("eval", "../run", cwd="tables")
    assert " 6 pictures of" in train("run", data, "child").stderr
    for command in (["eval", "run"], ["predict", "run", "--output", "out.jsonl", "predict.max_new_tokens=2"]):
        failed = rhea(*command, f"dataset.path={data}", check=False)
        require_error(failed, "6 pictures cannot be read")
        rhea(*command, f"dataset.path={data}", *advised(failed, "If that is the picture"))
    shutil.move("pictures", "moved")
    rhea("eval", "run", *advised(rhea("eval", "run", check=False), "If that is the picture"))


def test_a_folder_that_is_far_away_is_asked_for(rows):
    chats = [{"messages": exchange("What?", row["color"]), "image": f"far-{i}.png"} for i, row in enumerate(rows)]
    for i in range(6):
        write_picture(f"a/b/c/d/far-{i}.png", seed=i)
    failed = attempt(data := write_rows("chats.jsonl", chats))
    (folder,) = advised(failed, "in another folder")
    require_seen(data, folder.replace("FOLDER", "a/b/c/d"))
    names = write_rows("names.csv", [{"image": chat["image"], "color": "red"} for chat in chats])
    as_text = attempt(names, *COLUMNS, *advised(attempt(names, *COLUMNS), "such names as text"))
    assert as_text.returncode == 0 and "far-" in as_text.stderr and not warnings_of(as_text, "picture")


def test_one_error_has_every_cause(rows):
    Path("pictures/0.png").write_text("text")
    Path("pictures/1.png").write_bytes(Path("pictures/1.png").read_bytes()[:200])
    Path("pictures/2.png").unlink()
    chats = [{"messages": exchange([{"type": "image", "image": row["image"]}], row["color"])} for row in rows]
    for data in ([write_rows("t.csv", rows), *COLUMNS], [write_rows("t.jsonl", chats)]):
        failed = attempt(*data)
        require_error(failed, "3 pictures cannot be read")
        assert all(cause in failed.stderr for cause in ("no JPEG", "truncated", "there is no file"))


def write_pages(name):
    pages = [Image.open(f"pictures/{i}.png") for i in range(2)]
    if name.endswith("heic"):
        pages[0].resize((64, 64)).save("photo.png")
        subprocess.run(["heif-enc", "photo.png", "-o", name], check=True, capture_output=True)
    else:
        pages[0].save(name, save_all=True, append_images=pages[1:])


@pytest.mark.parametrize(
    ("name", "tool", "count"), [("a.pdf", "pdftoppm", 2), ("a.tif", "tiffsplit", 2), ("a.heic", "heif-convert", 1)]
)
def test_the_command_converts_a_file(name, tool, count):
    if shutil.which(tool) is None:
        pytest.skip(f"{tool} is not installed")
    write_pages(name)
    failed = attempt(write_rows("t.csv", [{"image": name, "color": "red"}]), *COLUMNS)
    command = re.search(rf"{tool} .*", failed.stderr)[0]
    subprocess.run(command.replace("FILE", name).replace("NAME", "page").split(), check=True, capture_output=True)
    require_seen(write_rows("t.csv", [{"image": page, "color": "red"} for page in Path().glob("page*")]), *COLUMNS, count=count)


def test_names_that_are_not_shown_are_reported(rows):
    ids = write_rows("ids.csv", renamed(rows, lambda name: name.removesuffix(".png")))
    bare = attempt(write_rows("n.csv", [{"id": "pictures/0", "color": "red"}]), *COLUMNS, "dataset.inputs=id")
    require_error(bare, "add .png")
    require_error(attempt(ids, *COLUMNS), "add .png to the names")
    assert attempt(ids, *COLUMNS, "dataset.read_pictures=false").returncode == 0
    require_seen(write_rows("t.csv", rows), *COLUMNS)

    wide = write_rows("wide.csv", [row | {"note": "Hi"} for row in rows])
    require_error(attempt(wide, *COLUMNS, "dataset.inputs=note"), "add that column to dataset.inputs")
    require_seen(wide, *COLUMNS, "dataset.inputs=note,image")

    marked = [{"messages": exchange(f"See <|a|>{row['image']}<|b|>", row["color"])} for row in rows]
    require_error(attempt(write_rows("c.jsonl", marked)), 'into a field "image"')
    for field in ("scan", "image"):
        chats = write_rows("c.jsonl", [{"messages": exchange("See", row["color"]), field: row["image"]} for row in rows])
        assert ('rename that field to "image"' in attempt(chats).stderr) == (field == "scan")
    require_seen(chats)


def test_a_child_sees_the_column_that_its_parent_left_out(rows):
    wide = write_rows("wide.csv", [row | {"note": "Hi"} for row in rows])
    train("base", wide, "blind", *COLUMNS, "dataset.inputs=note", "dataset.read_pictures=false")
    seeing = ["dataset.inputs=note,image", "dataset.read_pictures=true"]
    assert " 6 pictures of" in train("blind", wide, "child", *COLUMNS, *seeing).stderr


def test_a_folder_with_other_files_gets_a_pattern(rows):
    require_seen(write_rows("t.csv", rows), *COLUMNS)
    write_picture("pictures/more/a.jpg")
    Path("pictures/readme.txt").write_text("Scanned on Monday")
    command = ["predict", "run", "--output", "out.jsonl", "predict.max_new_tokens=2"]
    rhea(*command, *advised(rhea(*command, "dataset.path=pictures", check=False), "To answer the pictures"))
    assert len(read_lines("out.jsonl")) == 7


def test_pictures_that_were_saved_again_are_not_taken_for_held_out():
    data = write_rows("t.csv", color_rows(range(40)))
    train("base", data, "run", *COLUMNS, "validation.enable=true", "validation.share=0.3")
    assert "was not measured" not in rhea("eval", "run").stdout
    for path in Path("pictures").iterdir():
        Image.open(path).copy().save(path, compress_level=0)
    assert "was not measured" in rhea("eval", "run").stdout


def test_a_prediction_says_which_pictures_are_not_shown(rows):
    name = write_picture("Scan 1.png")
    cases = [
        ("./base", {"scan": name, "prompt": "What?"}, 2),
        ("./base", {"prompt": "pictures/0"}, 2),
        (make_base("text"), {"prompt": name}, 0),  # which may sort files by their names
    ]
    for i, (model, row, status) in enumerate(cases):
        command = ["predict", model, write_rows("t.csv", [row]), "--output", f"{i}.csv", "predict.max_new_tokens=2"]
        done = rhea(*command, check=False)
        assert done.returncode == status and "which the model does not see" in done.stderr
        if status != 0:
            named = rhea(*command, "dataset.inputs=prompt", check=False)
            assert named.returncode == (0 if "scan" in row else 2)
            if named.returncode != 0:
                rhea(*command, "dataset.inputs=prompt", "dataset.read_pictures=false")


def test_other_media_leave_the_pictures(rows):
    chats = [{"messages": exchange("What?", row["color"]), "image": row["image"]} for row in rows]
    data = write_rows("t.jsonl", [*chats, {"messages": exchange("What?", "red"), "video": "a.mp4"}])
    require_seen(data)


def test_a_text_model_says_that_it_sees_only_names(rows):
    names = [write_picture(f"Shot at 9.41.{i}.png", seed=i) for i in range(12)]
    data = write_rows("t.csv", [{"file": name, "color": "ab"[i % 2]} for i, name in enumerate(names)])
    columns = ["dataset.inputs=file", "dataset.outputs=color"]
    require_error(attempt(data, *columns, model=make_base("text")), "fine-tune a vision model")
    require_error(rhea("classifier", "model.path=text", f"dataset.path={data}", check=False), "fine-tune a vision model")
    assert attempt(data, *columns, "dataset.read_pictures=false", model="text").returncode == 0
    require_seen(data, *columns, count=12)


def test_a_file_is_a_picture_whatever_its_name(rows):
    require_seen(write_rows("t.csv", rows), *COLUMNS)
    expected = losses("run")
    plain = [{"key": shutil.copy(row["image"], f"blob {i}"), "color": row["color"]} for i, row in enumerate(rows)]
    require_seen(write_rows("t.csv", plain), *COLUMNS, "dataset.inputs=key")
    assert losses("run") == expected


def test_a_vision_model_trains_on_text_alone():
    done = attempt(write_rows("t.jsonl", [{"prompt": "Tea?", "response": "Yes."}]))
    assert done.returncode == 0 and not warnings_of(done, "picture")


def test_an_adapter_is_rejected_only_if_it_changes_the_encoder(rows):
    require_seen(write_rows("t.csv", rows), *COLUMNS)
    weights = shutil.copytree("run/adapter", Path("foreign")) / "adapter_model.safetensors"
    Path("foreign/rhea.json").unlink()

    def attempt_with(up):
        layer = "base_model.model.model.vision_model.encoder.layers.0.self_attn.q_proj"
        added = {f"{layer}.lora_A.weight": np.ones((4, 32), np.float32), f"{layer}.lora_B.weight": up}
        save_file(load_file(weights) | added, weights)
        return attempt("t.csv", *COLUMNS, model="./foreign")

    require_error(attempt_with(np.ones((32, 4), np.float32)), "To train on pictures, merge it with PEFT first")
    done = attempt_with(np.zeros((32, 4), np.float32))  # as after training on text alone
    assert done.returncode == 0 and " 6 pictures of at most" in done.stderr, done.stderr


def test_a_folder_of_pictures_that_no_record_shows_is_rejected():
    write_rows("pictures/t.jsonl", [{"prompt": "Tea?", "response": "Yes."}])
    assert attempt("pictures", *advised(attempt("pictures"), "would get none")).returncode == 0


def test_captions_become_a_table(rows):
    for row in rows:
        Path(row["image"]).with_suffix(".txt").write_text(f'It\'s "{row["color"]}",\nI think.')
    shutil.move("pictures", "Bo's signs")
    failed = attempt("Bo's signs")
    subprocess.run(["bash", "-c", re.search(r"python3 -c .*", failed.stderr)[0]], check=True)
    data, *columns = advised(failed, "Then give")
    require_seen(data.removeprefix("dataset.path="), *columns)
    assert attempt("Bo's signs", *advised(failed, "the texts alone")).returncode == 0


def test_side_files_of_an_image_folder(rows):
    write_rows("pictures/metadata.csv", [{"file_name": Path(row["image"]).name, "color": row["color"]} for row in rows])
    Path("pictures/0.txt").write_text("0 0.5 0.5 0.1 0.1")
    columns = [*COLUMNS, "dataset.inputs=file_name"]
    require_error(attempt("pictures", *columns), "name 'pictures/*.csv'")
    require_seen("pictures/*.csv", *columns)


def test_picture_files_are_predicted_as_their_table_is(rows):
    require_seen(write_rows("t.csv", rows), *COLUMNS, "training.steps=30", "optimizer.lr=5e-3")
    expected = None
    for i, source in enumerate(["t.csv", "pictures", "pictures/*.png", ",".join(row["image"] for row in rows)]):
        shutil.rmtree("cache/rhea/pictures/features")
        said = rhea("predict", "run", f"dataset.path={source}", "--output", f"{i}.jsonl").stderr
        assert "encoding 6 of 6 pictures" in said
        found = [(row["image"], row.get("predicted_color", row["color"]), row["confidence"]) for row in read_lines(f"{i}.jsonl")]
        assert found == (expected := expected or found)
    shutil.rmtree("cache/rhea/pictures/features")
    assert "encoding 6 of 6 pictures" in rhea("eval", "run", "dataset.path=t.csv").stderr
    require_seen("1.jsonl", *COLUMNS)
    blind = rhea("predict", make_base("text"), "dataset.path=pictures", "--output", "x.csv", check=False)
    require_error(blind, "this model cannot see")
    alone = rhea("predict", "./base", "dataset.path=pictures/0.png", "--output", "x.csv", "predict.max_new_tokens=2")
    assert warnings_of(alone, "only a picture") and "<|picture:" in alone.stderr


def test_all_advice_is_followed(whole_file):
    messages = [text for text, file in messages_with_settings().items() if str(file).startswith(ABOUT_PICTURES)]
    assert messages and not [text for text in messages if not any(each.is_from(text) for each in followed)]
