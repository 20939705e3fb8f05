"""Keys of published models that Rhea does not use or know, and exports that fail half-way."""

import os
import pathlib

import gguf
from common import export, require, require_equal, rhea
from files_test import metadata, reexported
from program import as_root, fill, small_disk
from server import edit_json
from tiny_base import exported, make_base, prepare, require_error, same_weights
from tiny_models import FAMILIES, write_model

ALLOW = {"RHEA_ALLOW_UNKNOWN_KEYS": "1"}


def unused_keys_change_nothing(root):
    yarn = dict(rope_type="yarn", factor=4.0, original_max_position_embeddings=256)
    for name, plain, published in (
        ("gpt2", {}, dict(n_special=0, predict_special_tokens=True)),
        ("qwen3", dict(rope_scaling=yarn), dict(rope_scaling=yarn | dict(attn_factor=0.8782488562869419))),
    ):
        files = []
        for variant, keys in (("plain", plain), ("published", published)):
            base = pathlib.Path(root, name, variant, "model")
            write_model(FAMILIES[name], base)
            edit_json(base / "config.json", **keys)
            export(base, base.with_suffix(".gguf"))
            files.append(base.with_suffix(".gguf").read_bytes())
        require(files[0] == files[1], f"{name}: the keys changed the model")


def unknown_keys_matter_only_in_gguf(folder):
    root = prepare(folder)
    base = root / "base"
    weights = exported(root, base)
    edit_json(base / "config.json", new_idea=3, rope_scaling=dict(rope_type="default", newer_idea=1))
    require(same_weights(weights, exported(root, base)), "the keys changed the weights")
    write_model(FAMILIES["smollm2"], root / "smol")
    export(root / "smol", root / "smol.gguf")
    keys = metadata(root / "smol.gguf")
    os.environ.update(ALLOW)
    found, log = reexported(root / "smol.gguf", keys | {"llama.new_idea": 1})
    del os.environ["RHEA_ALLOW_UNKNOWN_KEYS"]
    require("unknown setting llama.new_idea" in log and "llama.new_idea" not in found, log)
    require_error(export(root / "smol.changed.gguf", root / "out", check=False), "set RHEA_ALLOW_UNKNOWN_KEYS=1")


def a_gguf_file_is_named_after_its_folder(folder):
    base = make_base(f"{folder}/mine")
    for i, (name, cwd) in enumerate(((f"{base}/", None), (".", base))):
        rhea("export", name, f"{folder}/{i}.gguf", cwd=cwd)
        require_equal(gguf.GGUFReader(f"{folder}/{i}.gguf").fields["general.name"].contents(), "mine", name)


@as_root
def an_export_writes_all_files_or_none(folder):
    base, page = make_base(f"{folder}/base"), os.sysconf("SC_PAGE_SIZE")
    export(base, f"{folder}/sized.gguf")
    pages = -(-os.path.getsize(f"{folder}/sized.gguf") // page)
    with small_disk(folder, "2m") as disk:
        for free_pages in (1, pages):  # room for only the Modelfile, and for only the GGUF file
            fill(disk, free_pages * page)
            require_error(export(base, disk / "m.gguf", check=False), "No space")
            require_equal(os.listdir(disk), ["filler"], "what a failed export leaves")
            (disk / "filler").unlink()
        export(base, disk / "m.gguf")
        require_equal(sorted(os.listdir(disk)), ["m.Modelfile", "m.gguf"], "the retry's files")
