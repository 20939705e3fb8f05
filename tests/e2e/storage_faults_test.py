"""Trained weights survive failed saves, unreadable files and damage. docs/checkpoint_format.md makes these promises."""

import errno
import json
import shutil
import subprocess
import zipfile

import pyarrow.csv
import pyarrow.parquet
import pytest

from faulty_storage import ATTEMPTS, FINETUNE, SHARDED, Fault, differences, result_files, run_in, run_with, write_inputs
from program import as_root, fill, small_disk, tensors
from tiny_base import require_error, warnings_of

WEIGHTS = "run/adapter/adapter_model.safetensors"
PREDICT = ["predict", "run", "dataset.path=new.csv", "--output"]


@pytest.fixture(scope="module")
def reference(tmp_path_factory):
    """A copy of the folder after an undisturbed fine-tune. Every test works at its original path, which results mention."""
    root = write_inputs(tmp_path_factory.mktemp("storage") / "root")
    run_in(root, *FINETUNE)
    return shutil.copytree(root, root.parent / "reference")


@pytest.fixture
def trained(reference):
    shutil.rmtree(reference.parent / "root")
    return shutil.copytree(reference, reference.parent / "root")


@pytest.fixture
def untrained(trained):
    shutil.rmtree(trained / "run")
    return trained


def changes(root):
    return differences(result_files(root), result_files(root.parent / "reference"))


def flip_last_bit(path):
    data = path.read_bytes()
    path.write_bytes(data[:-1] + bytes([data[-1] ^ 1]))


@pytest.mark.parametrize(
    "fault",
    [
        Fault("write", "run/best/*safetensors", count=2, code=errno.ENOSPC),
        Fault("write", "run/eval/history*", count=2),
        Fault("rename_folder", "run/checkpoint/step-4*", count=ATTEMPTS + 1),
        Fault("write", "run/adapter.gguf*", count=2),
        Fault("sync_folder", "*", code=errno.ENOTSUP),
    ],
    ids=lambda fault: f"{fault.kind}-{fault.pattern}",
)
def test_the_run_goes_on(untrained, fault):
    assert run_with(fault, untrained, *FINETUNE, check=True).is_hit
    assert not changes(untrained)
    assert not list(untrained.rglob("*.tmp-*"))


@pytest.mark.parametrize(
    "fault",
    [
        Fault("write", "run/best/*", code=errno.ENOSPC),
        Fault("rename", "run/adapter/README.md*", first=2),
        Fault("read", "rows.csv", count=1),
    ],
    ids=lambda fault: f"{fault.kind}-{fault.pattern}",
)
def test_the_run_fails_and_can_be_repeated(untrained, fault):
    assert run_with(fault, untrained, *FINETUNE).returncode == 1
    run_in(untrained, *FINETUNE)
    assert not changes(untrained)


def test_all_ranks_retry_when_one_fails(untrained):
    fault = Fault("write", "*optimizer-rank1*", count=2)
    assert run_with(fault, untrained, *SHARDED, "checkpoint.interval=9", check=True).is_hit
    assert [path.name for path in (untrained / "run/checkpoint").iterdir()] == ["step-4"]


def test_a_checkpoint_that_cannot_be_renamed_is_resumed(untrained):
    failed = run_with(Fault("rename_folder", "run/checkpoint/*", code=errno.EACCES), untrained, *FINETUNE)
    assert failed.returncode == 1 and "kept under its temporary name" in failed.stderr
    assert "after step 4" in run_in(untrained, "resume", "run").stderr
    assert all(name.startswith("run/checkpoint/step-2/") for name in changes(untrained))


def test_an_adapter_that_cannot_be_renamed_is_usable(untrained, reference):
    failed = run_with(Fault("rename_folder", "run/adapter*"), untrained, *FINETUNE)
    (kept,) = untrained.glob("run/adapter.tmp-*")
    assert failed.returncode == 1 and kept.name in failed.stderr
    assert tensors(kept) == tensors(reference / "run/adapter")
    run_in(untrained, "export", kept, "merged")


def test_without_room_for_the_optimizer_the_weights_are_saved(untrained):
    result = run_with(Fault("write", "*step-4*/optimizer*", code=errno.ENOSPC), untrained, *FINETUNE, check=True)
    assert warnings_of(result, "Saving only the weights")
    assert changes(untrained) == [f"run/checkpoint/step-4/{x}" for x in ("index.json", "optimizer-00001-of-00001.safetensors")]


def test_a_mount_without_folder_renames_is_refused_before_training(untrained):
    refused = run_with(Fault("rename_folder", "*", code=errno.EMFILE), untrained, *FINETUNE)
    assert refused.returncode == 1 and "cannot rename a folder here" in refused.stderr
    assert not (untrained / "run").exists()


@pytest.mark.parametrize(
    "fault",
    [
        Fault("list", "run/checkpoint"),
        Fault("stat", "run/checkpoint/step-4"),
        Fault("read", "run/checkpoint/step-4/model*"),
    ],
    ids=lambda fault: fault.kind,
)
def test_an_unreadable_checkpoint_is_not_overwritten(trained, fault):
    failed = run_with(fault, trained, *FINETUNE, "training.steps=6")
    assert failed.returncode == 1 and "Input/output error" in failed.stderr
    assert not changes(trained)


def test_only_a_mount_without_modes_leaves_a_private_output_open(trained):
    (trained / "new.csv").chmod(0o600)
    assert run_with(Fault("chmod", "*once.csv", count=1), trained, *PREDICT, "once.csv", check=True).is_hit
    assert (trained / "once.csv").stat().st_mode & 0o077 == 0
    require_error(run_with(Fault("chmod", "*"), trained, *PREDICT, "never.csv"), "cannot close")
    assert not (trained / "never.csv").exists()
    without_modes = run_with(Fault("chmod", "*", code=errno.ENOTSUP), trained, *PREDICT, "mount.csv", check=True)
    assert warnings_of(without_modes, "keeps no permissions")


def test_a_rollback_needs_no_chmod(trained):
    metrics = (trained / "run/metrics.jsonl").read_text()
    run_with(Fault("chmod", "*", code=errno.EPERM), trained, "resume", "run", "checkpoint.load_step=2", check=True)
    assert (trained / "run/checkpoint/left-1/metrics.jsonl").read_text() == metrics


def test_a_copy_that_was_not_renamed_does_not_undo_a_rollback(trained):
    shutil.copytree(trained / "run/checkpoint/step-4", trained / "run/checkpoint/step-4.tmp-elsewhere-1")
    run_in(trained, "resume", "run", "checkpoint.load_step=2", "training.steps=3")
    assert "after step 3" in run_in(trained, "resume", "run", "training.steps=5").stderr


def test_an_unreadable_parquet_file_is_not_taken_for_an_invalid_one(untrained):
    pyarrow.parquet.write_table(pyarrow.csv.read_csv(untrained / "rows.csv"), untrained / "rows.parquet")
    for first in range(1, 7):
        result = run_with(Fault("read", "rows.parquet", first=first), untrained, *FINETUNE, "dataset.path=rows.parquet")
        assert result.returncode == 1 and "cannot read: Input/output error" in result.stderr.splitlines()[-1]


def test_an_empty_config_is_named(trained):
    (trained / "run/config.toml").write_text("")
    assert "config.toml is empty" in run_in(trained, "resume", "run", check=False).stderr


def test_damaged_best_weights_are_not_used(trained):
    (weights,) = trained.glob("run/best/*/model*")
    flip_last_bit(weights)
    shutil.rmtree(trained / "run/adapter")
    assert warnings_of(run_in(trained, "resume", "run"), "skipping the corrupt weights")
    assert WEIGHTS not in changes(trained)


KEPT_WEIGHTS = "run/earlier-1/adapter/adapter_model.safetensors"


def test_changed_weights_are_reported_rebuilt_and_kept(trained):
    flip_last_bit(trained / WEIGHTS)
    changed = (trained / WEIGHTS).read_bytes()
    require_error(run_in(trained, *PREDICT, trained.parent / "flipped.csv", check=False), "is damaged or was replaced")
    run_in(trained, "resume", "run")
    assert (trained / KEPT_WEIGHTS).read_bytes() == changed
    assert WEIGHTS not in changes(trained)


def test_a_damaged_full_model_is_reported(untrained):
    run_in(untrained, *FINETUNE, "adapter.kind=none")
    flip_last_bit(untrained / "run/model/model.safetensors")
    require_error(run_in(untrained, *PREDICT, "out.csv", check=False), "model.safetensors is damaged")
    require_error(run_in(untrained, "export", "run", "copy", check=False), "model.safetensors is damaged")


@pytest.mark.parametrize("edit", [lambda text: text.replace("\n", "\r\n"), lambda text: "junk\n"], ids=["crlf", "junk"])
def test_edited_checksums_hide_no_damage(trained, edit, tmp_path):
    checksums = trained / "run/checksums.xxh64"
    checksums.write_text(edit(checksums.read_text()))
    flip_last_bit(trained / WEIGHTS)
    require_error(run_in(trained, "export", "run", tmp_path / "copy", check=False), "is damaged")
    run_in(trained, "resume", "run")
    assert (trained / KEPT_WEIGHTS).exists() and WEIGHTS not in changes(trained)


@pytest.mark.parametrize(
    "script", ["sed -i /adapter_model/d checksums.xxh64; rm adapter.gguf", "rm checksums.xxh64", ": >result.json"]
)
def test_files_without_a_checksum_are_kept(trained, script):
    flip_last_bit(trained / WEIGHTS)
    own = {"adapter_model.safetensors": (trained / WEIGHTS).read_bytes(), "NOTES.txt": b"mine"}
    (trained / "run/adapter/NOTES.txt").write_bytes(own["NOTES.txt"])
    subprocess.run(script, shell=True, cwd=trained / "run", check=True)
    assert "earlier-1" in run_in(trained, "resume", "run").stderr
    assert {name: (trained / "run/earlier-1/adapter" / name).read_bytes() for name in own} == own


@pytest.mark.parametrize("name", ["adapter/adapter_config.json", "eval/examples.jsonl", "result.json"])
def test_a_truncated_result_is_rebuilt(trained, name):
    path = trained / "run" / name
    path.write_bytes(path.read_bytes()[:20])
    run_in(trained, "resume", "run")
    assert set(changes(trained)) <= {f"run/earlier-1/{name}", f"run/{name}.damaged"}


def test_deliberate_changes_stay(trained):
    config, checksums = trained / "run/adapter/adapter_config.json", trained / "run/checksums.xxh64"
    config.write_text(json.dumps(json.loads(config.read_text()) | {"lora_alpha": 3}))
    flip_last_bit(trained / WEIGHTS)
    checksums.write_text("".join(line for line in checksums.read_text().splitlines(True) if "safetensors" not in line))
    assert "nothing to do" in run_in(trained, "resume", "run").stderr
    assert not warnings_of(run_in(trained, *PREDICT, "out.csv"), "damaged")


@pytest.mark.parametrize("suffix", ["tokens", "columns"])
def test_a_damaged_cache_is_made_again(untrained, suffix):
    for path in untrained.glob(f"cache/*.{suffix}"):
        path.write_bytes(b"7" + path.read_bytes()[1:])
    assert warnings_of(run_in(untrained, *FINETUNE), "wrong checksum")
    assert not changes(untrained)


def test_predict_removes_no_open_file(trained):
    run_with(Fault("remove_open_file", "*", code=errno.EBUSY), trained, *PREDICT, "out.csv", check=True)
    assert [path.name for path in trained.glob("*out.csv*")] == ["out.csv"]


@as_root
def test_a_workbook_is_complete_or_absent(trained):
    (trained / "new.csv").write_text("text,note\n" + f"item 1,{'long ' * 2000}\n" * 20)
    with small_disk(trained, "2m") as disk:
        fill(disk, leave=300_000)
        failed = run_in(trained, *PREDICT, disk / "out.xlsx", check=False)
        assert failed.returncode == 1 and "disk is full" in failed.stderr and not (disk / "out.xlsx").exists()
        (disk / "filler").unlink()
        assert "resuming after 20 of 20 rows" in run_in(trained, *PREDICT, disk / "out.xlsx").stderr
        with zipfile.ZipFile(disk / "out.xlsx") as book:
            assert book.read("xl/worksheets/sheet1.xml").count(b"long") == 20 * 2000


def test_a_failed_stat_does_not_hide_that_the_run_is_its_own_data(untrained):
    (untrained / "data").mkdir()
    shutil.copy(untrained / "rows.csv", untrained / "data")
    for first in range(1, 8):
        fault = Fault("stat", "data", first=first, count=ATTEMPTS - 1)
        refused = run_with(fault, untrained, *FINETUNE, "dataset.path=data", "job.dump_folder=data")
        assert refused.returncode != 0 and [path.name for path in (untrained / "data").iterdir()] == ["rows.csv"], fault
