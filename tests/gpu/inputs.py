"""The tiny models and datasets of the comparisons. Each is written when a case first asks for it."""

import contextlib
import functools
import pathlib
import re
import shutil

import dpo_distill_test
import flow_setup
import grpo_setup
import tiny_base
import tiny_vision
from program import ROOT, write_texts

WINDOW = {"sliding_window": 12}
# For the families that family_models.py lacks. One that is in neither gets the defaults of transformers.
DENSE_OPTIONS = {
    "gemma3_text": WINDOW | {"head_dim": 16, "layer_types": ["sliding_attention", "full_attention"]},
    "ministral": WINDOW | {"head_dim": 16},
    "mistral": WINDOW,
    "olmo3": WINDOW | {"layer_types": ["sliding_attention", "full_attention"]},
    "qwen3": {"head_dim": 16},
    "smollm3": {"no_rope_layer_interval": 2},
}


def family_types():
    """Returns the model_type of every family that Rhea loads."""
    sources = (ROOT / "rhea/pretrained/families").glob("*.cpp")
    return sorted({name for path in sources for name in re.findall(r'\.model_type = "(\w+)"', path.read_text())})


def make_family_model(model_type):
    import family_models  # noqa: PLC0415 (these take seconds)
    import torch  # noqa: PLC0415
    import transformers  # noqa: PLC0415

    for name, (known_type, _) in family_models.MODELS.items():
        if known_type == model_type:
            return family_models.make_model(name, vocab_size=tiny_base.VOCAB)
    options = family_models.SIZES | DENSE_OPTIONS.get(model_type, {}) | {"vocab_size": tiny_base.VOCAB}
    if model_type == "gpt2":
        del options["intermediate_size"], options["num_key_value_heads"]
    torch.manual_seed(0)
    config = transformers.AutoConfig.for_model(model_type, **options)
    return family_models.randomize(transformers.AutoModelForCausalLM.from_config(config, dtype=torch.float32))


class Inputs:
    def __init__(self, folder, compiles_recipes=False):
        self.folder, self.compiles_recipes = pathlib.Path(folder), compiles_recipes
        self.folder.mkdir(parents=True)

    @functools.cached_property
    def base(self):
        return tiny_base.make_base(self.folder / "base", dim=64)

    @functools.cached_property
    def teacher(self):
        return tiny_base.make_base(self.folder / "teacher", seed=1)

    @functools.cached_property
    def policy(self):
        """A folder with a base whose completions differ in length, and prompts."""
        return grpo_setup.prepare(self.folder / "policy")

    @functools.cached_property
    def texts(self):
        return write_texts(self.folder)

    @functools.cached_property
    def chats(self):
        tiny_base.write_chats(self.folder / "chats.jsonl", count=40)
        return self.folder / "chats.jsonl"

    @functools.cached_property
    def pairs(self):
        dpo_distill_test.write_pairs(self.folder)
        return self.folder / "pairs.jsonl"

    @functools.cached_property
    def table(self):
        rows = [{"text": f"{'xyz'[i % 3] * 20} {i}", "label": "xyz"[i % 3]} for i in range(60)]
        return tiny_vision.write_rows(self.folder / "table.csv", rows)

    @functools.cached_property
    def images(self):
        flow_setup.write_images(self.folder / "images")
        return self.folder / "images"

    @functools.cached_property
    def pictures(self):
        with contextlib.chdir(self.folder):
            return self.folder / tiny_vision.write_rows("pictures.csv", tiny_vision.color_rows(range(24)))

    def vision_model(self, family):
        folder = self.folder / f"vision-{family}"
        return folder if folder.exists() else tiny_vision.make_vision_base(folder, family)

    @functools.cached_property
    def mxfp4_model(self):
        from mxfp4_folders import publish_in_mxfp4  # noqa: PLC0415 (it imports torch)

        return publish_in_mxfp4(shutil.copytree(self.family_model("gpt_oss"), self.folder / "mxfp4"))

    def family_model(self, model_type):
        folder = self.folder / f"family-{model_type}"
        if not folder.exists():
            make_family_model(model_type).save_pretrained(folder)
            tiny_base.write_tokenizer(folder)
        return folder
