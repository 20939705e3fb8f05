"""What people do with a run once it is there: go on with it, and let it write, by naming its folder."""
import pathlib
import re

import pytest
from program import losses, require, rhea, scratch, tiny, write_texts

pytestmark = pytest.mark.core

WRITE = ["generate.max_new_tokens=5", "generate.temperature=0"]


def refused(message, *arguments, **options):
    result = rhea(*arguments, check=False, **options)
    require(result.returncode == 2 and re.search(message, result.stderr), f"{arguments}: expected a refusal with {message}\n{result}")


def test_a_run_resumes_generates_and_chats_by_its_folder():
    with scratch() as name:
        folder = pathlib.Path(name)
        write_texts(folder)
        run = folder / "my run=1"
        rhea("pretrain", *tiny(folder, training__steps=4, checkpoint__enable="true", job__dump_folder=run))
        require(max(losses(run)) == 4, f"rhea pretrain made other steps: {losses(run)}")

        refused("is a checkpoint, not a run. To resume from this checkpoint: rhea resume 'my run=1' .*load_step=4", "resume", run / "checkpoint/step-4", cwd=folder)
        elsewhere = folder / "elsewhere"
        elsewhere.mkdir()
        rhea("resume", "../my run=1/", "training.steps", "=", "6", cwd=elsewhere)
        require(max(losses(run)) == 6 and not any(elsewhere.iterdir()), "rhea resume did not go on in the run's folder")
        rhea("resume", run / "config.toml", "--nproc", 2, "training.steps=7")
        require(max(losses(run)) == 7, "rhea resume RUN/config.toml did not go on")

        said = rhea("resume", run, "training.steps=8").stderr
        require("batch: 2 ranks" in said and max(losses(run)) == 8, f"a run of two ranks went on with another number:\n{said}")

        written = rhea("generate", "my run=1", "the quick", *WRITE, cwd=folder).stdout
        require(written.startswith("the quick") and len(written) > len("the quick\n"), f"written: {written!r}")
        same = rhea("run", "generate", f"generate.model={run}", "generate.prompt=the quick", *WRITE).stdout
        require(written == same, f"{written!r} by folder and prompt, {same!r} by their keys")
        require(rhea("generate", run, "2 = x", *WRITE).stdout.startswith("2 = x"), "a prompt with an equals sign")
        require(rhea("generate", run, *WRITE).stdout, "no text without a prompt")
        texts = rhea("generate", run, "the quick", *WRITE, "generate.num_samples=2").stdout
        require(texts == written + "\n---\n\n" + written, f"two texts: {texts!r}")

        exported = folder / "exported"
        rhea("export", run, exported)
        require(rhea("generate", exported, "the quick", *WRITE).stdout == written, "the exported run writes another text")
        rhea("export", run, folder / "exported.gguf", "--type", "F32")
        require(rhea("generate", folder / "exported.gguf", "the quick", *WRITE).stdout == written, "the exported GGUF file writes another text")

        refused(r"no chat template.*chat\.template=alpaca fits", "chat", run)
        plain = folder / "plain.jinja"  # short: the model reads 32 tokens
        plain.write_text("{% for m in messages %}{{ m.content }} {% endfor %}")
        answered = rhea("chat", run, f"chat.template={plain}", "chat.max_new_tokens=5", input="the quick\n").stdout
        require(len(answered) > 1, "no answer of a model without a chat template of its own")
        print("a run goes on, writes and chats when its folder is named")
