"""rhea resume writes whichever result of a finished fine-tune is missing."""

import shutil

from program import as_root, fill, losses, require, rhea, small_disk
from tiny_base import contents, finetune, prepare, warnings_of

ADAPTER = ["adapter", "adapter.gguf"]
SCORES = ["eval/results.json", "eval/examples.jsonl"]
SPACE_WARNING = "may not fit on the disk"


def files_of(path):
    """Returns relative path -> bytes, for a file or a folder."""
    if path.is_file():
        return {path.name: path.read_bytes()}
    return {str(file.relative_to(path)): data for file, data in contents(path).items()}


def remove(path):
    if path.is_dir():
        shutil.rmtree(path)
    else:
        path.unlink()


def require_nothing_to_do(run):
    before = contents(run)
    said = rhea("resume", run).stderr
    require("nothing to do" in said and contents(run) == before, f"{run.name} has all of its results, but:\n{said}")


def require_restored(run, results):
    """Removes each result alone, and then all."""
    written, trained = {name: files_of(run / name) for name in results}, losses(run)
    require(all(written.values()), f"{run.name} lacks some of {results} from the start")
    for missing in [*([name] for name in results), results]:
        for name in missing:
            remove(run / name)
        said = rhea("resume", run).stderr
        different = [name for name in results if files_of(run / name) != written[name]]
        require(not different, f"without {missing}, {different} are missing or have other bytes after a resume:\n{said}")
        require(losses(run) == trained, f"without {missing}, the run trained again")
        require_nothing_to_do(run)


def results_of_an_adapter_are_restored(folder):
    root = prepare(folder)
    finetune(root, "validation.share=0.2", "result.merged_model=true")
    require_restored(root / "run", [*ADAPTER, "model", *SCORES])


def results_of_a_full_fine_tune_are_restored(folder):
    root = prepare(folder)
    finetune(root, "validation.share=0.2", "adapter.kind=none")
    require_restored(root / "run", ["model", *SCORES])


def results_are_restored_from_the_best_weights(folder):
    root = prepare(folder)
    finetune(root, "validation.share=0.2", "optimizer.lr=1e-2", "training.steps=8", "eval.freq=4", "eval.keep_best=true")
    said = rhea("resume", root / "run", "optimizer.lr=1", "training.steps=16").stderr
    require([path.name for path in (root / "run/best").iterdir()] == ["step-8"], f"the last steps were to be worse:\n{said}")
    require_restored(root / "run", [*ADAPTER, *SCORES])


def results_that_cannot_exist_are_not_missing(folder):
    root = prepare(folder, untrained="zero")
    cases = {
        "trained_tokens": ([], "adapter.gguf"),
        "dora": (["adapter.kind=dora", "adapter.train_tokens=none"], "adapter.gguf"),
        "no_validation": (["validation.enable=false"], "eval/results.json"),
        "no_evaluation": (["eval.enable=false"], "eval/results.json"),
    }
    for name, (overrides, absent) in cases.items():
        finetune(root, *overrides, f"job.dump_folder={root}/{name}")
        require(not (root / name / absent).exists(), f"{name} has {absent}")
        require_nothing_to_do(root / name)


def train_large_adapter(root, run, **options):
    """Its checkpoint, adapter/ and adapter.gguf dwarf the other files."""
    return finetune(root, "adapter.rank=256", "checkpoint.interval=100", "validation.enable=false", f"job.dump_folder={run}",
                    **options)


def room_for_half_of_the_gguf(root):
    ample = train_large_adapter(root, root / "ample")
    require(not warnings_of(ample, SPACE_WARNING), ample.stderr)
    return sum(map(len, contents(root / "ample").values())) - (root / "ample/adapter.gguf").stat().st_size // 2


@as_root
def a_full_disk_fails_the_run_until_there_is_room(folder):
    root = prepare(folder)
    with small_disk(root, "16m") as disk:
        fill(disk, leave=room_for_half_of_the_gguf(root))
        failed = train_large_adapter(root, disk / "run", check=False)
        require((disk / "run/adapter").exists() and not (disk / "run/adapter.gguf").exists(), failed.stderr)
        require(failed.returncode == 1, f"exit status {failed.returncode} without adapter.gguf:\n{failed.stderr}")
        require("adapter.gguf" in failed.stderr.partition("ERROR")[2], failed.stderr)
        (disk / "filler").unlink()
        rhea("resume", disk / "run")
        for name in ADAPTER:
            require(files_of(disk / "run" / name) == files_of(root / "ample" / name), f"{name} differs after the resume")
        require_nothing_to_do(disk / "run")


@as_root
def too_little_room_is_announced_before_training(folder):
    root = prepare(folder)
    with small_disk(root, "16m") as disk:
        fill(disk, leave=room_for_half_of_the_gguf(root))
        result = train_large_adapter(root, disk / "run", check=False)
    require(warnings_of(result, SPACE_WARNING), f"no warning:\n{result.stderr}")
    require(result.stderr.index(SPACE_WARNING) < result.stderr.index("step:  1"), f"the warning is late:\n{result.stderr}")
