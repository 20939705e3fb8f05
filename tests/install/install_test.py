"""Installs Rhea into a scratch folder and uses it from there: find_package(Rhea) in another project, the programs, and a
recipe of one's own built against the installation.
"""
import os
import pathlib
import shutil
import subprocess
import sys
import tempfile

import pytest
from commands_test import edited_recipe
from program import BIN, ROOT

HERE = pathlib.Path(__file__).resolve().parent
pytestmark = pytest.mark.named("build.install")


def run(*command, **options):
    result = subprocess.run([str(word) for word in command], capture_output=True, text=True, **options)
    if result.returncode != 0:
        sys.exit(f"{' '.join(map(str, command))}\nended with {result.returncode}:\n{result.stdout}{result.stderr}")
    return result.stdout + result.stderr


def write_text(folder, as_parquet):
    """As Parquet where that is read: the module must be found from the installed library."""
    text = "one two three four five six seven eight nine ten\n" * 200
    if not as_parquet:
        (folder / "text.txt").write_text(text)
        return "text.txt"
    import pyarrow.parquet
    pyarrow.parquet.write_table(pyarrow.table({"text": [text]}), folder / "text.parquet")
    return "text.parquet"


def test_projects_and_recipes_build_on_an_installation():
    with tempfile.TemporaryDirectory(prefix="rhea-install-") as folder:
        prefix = pathlib.Path(folder) / "prefix"
        run("cmake", "--install", BIN.parent, "--prefix", prefix)
        shutil.copytree(HERE / "consumer", f"{folder}/consumer")
        run("cmake", "-S", f"{folder}/consumer", "-B", f"{folder}/consumer/build", "-G", "Ninja", f"-DCMAKE_PREFIX_PATH={prefix}")
        run("cmake", "--build", f"{folder}/consumer/build")
        loss = float(run(f"{folder}/consumer/build/consumer").split()[-1])
        if not 3 < loss < 7:  # ln 64 = 4.2 for an untrained model
            sys.exit(f"the consumer's untrained model has loss {loss}")

        rhea, environment = prefix / "bin/rhea", dict(os.environ, XDG_CACHE_HOME=folder, OMP_NUM_THREADS="1")
        if "llama3/debugmodel" not in run(rhea, "ls", cwd=folder):
            sys.exit("the installed rhea lists no configurations")
        text = write_text(pathlib.Path(folder), (prefix / "lib/librhea_arrow.so").exists())
        run(rhea, "cp", "pretrain", "mine.cpp", cwd=folder)
        run(rhea, "tokenize", "--train", 300, "--output", f"{folder}/tokenizer", text, cwd=folder)
        out = run(rhea, "run", "mine.cpp", f"dataset.path={text}", "model.flavor=debugmodel_2l", "model.vocab_size=260",
                  "training.seq_len=16", "training.local_batch_size=2", "training.steps=2", "training.mixed_precision_param=float32",
                  cwd=folder, env=environment)
        if "step: 1" not in out.replace("  ", " "):
            sys.exit(f"the copied recipe logged no step:\n{out}")
        changed = edited_recipe((ROOT / "docs/recipes.md").read_text(encoding="utf-8"), "finetune")
        (pathlib.Path(folder) / "loss.cpp").write_text(changed, encoding="utf-8")
        out = run(rhea, "run", "loss.cpp", "model.path=outputs", f"dataset.path={text}", "dataset.format=text", "job.dump_folder=tuned",
                  "training.seq_len=16", "training.steps=2", "training.mixed_precision_param=float32", "validation.enable=false",
                  cwd=folder, env=environment)
        run(rhea, "export", "tuned", "tuned.gguf", cwd=folder)
        if "rhea chat tuned" not in out:
            sys.exit(f"the copied recipe with another loss ended otherwise:\n{out}")
    print("installed, found by another project, and copied recipes built on it")
