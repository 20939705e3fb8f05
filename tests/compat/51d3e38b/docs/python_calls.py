"""The call that this release's docs/python.md adds to 3d9d9048's. The working directory has base/ and chats.jsonl."""

import pathlib
import shutil

import rhea_llm

shutil.copy(pathlib.Path(__file__).parents[1] / "finetune.cpp", "mine.cpp")
run = rhea_llm.finetune("base", "chats.jsonl", "outputs/mine", recipe="mine.cpp", training={"steps": 2, "seq_len": 128})
assert (run.folder / "recipe.cpp").read_text() == pathlib.Path("mine.cpp").read_text()
assert run.resume(training={"steps": 3}).metrics[-1]["step"] == 3
