"""Sequences of commands that earlier manuals give."""

import pytest
import tiny_base
from program import rhea
from tiny_base import require_error, warnings_of


@pytest.mark.parametrize("setting", ["predict.confidence=false", "predict.confidence=true"])
def test_predictions_with_blank_rows_train(tmp_path, setting):
    root = tiny_base.prepare(tmp_path)
    (root / "q.csv").write_text("id,question\n,\n1,Boots?\n,\n2,Open?\n")
    rhea("predict", "base", "dataset.path=q.csv", "--output", "a.jsonl", 'predict.schema={"const": 7}', setting, cwd=root)
    result = tiny_base.finetune(root, f"dataset.path={root}/a.jsonl", "validation.enable=false")
    assert "2 of 4" in warnings_of(result, "the row is empty")[0]


def test_validate_rejects_only_a_folder_that_was_named(tmp_path):
    root = tiny_base.prepare(tmp_path)
    given = [setting for setting in tiny_base.settings(root) if not setting.startswith("job.")]
    rhea("finetune", *given, cwd=root)

    def validate(*overrides):
        return rhea("validate", "job.recipe=finetune", *given, "adapter.rank=2", *overrides, cwd=root, check=False)

    unnamed = validate()
    assert unnamed.returncode == 0 and warnings_of(unnamed, "holds another run")
    require_error(validate("job.dump_folder=outputs"), "adapter.rank")
    require_error(validate("adapter.targets=nothing"), "nothing")
    require_error(validate("job.dump_folder=chats.jsonl/run"), "not a writable folder")
