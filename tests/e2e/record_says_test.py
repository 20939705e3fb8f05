"""The structure of a chat, a pair or a logged call decides whether it is trained on."""

import pytest
from record_files import assistant, run, user, write
from tiny_base import require_error, warnings_of
from tiny_vision import write_picture

THINKING = r"""
{%- for m in messages -%}{{ '<|im_start|>' + m.role + '\n' }}
{%- if m.reasoning_content %}{{ '<think>' + m.reasoning_content + '</think>' }}{% endif -%}{{ m.content + '<|im_end|>\n' }}
{%- endfor -%}{%- if add_generation_prompt %}{{ '<|im_start|>assistant\n' }}{% endif -%}
""".strip()


def reply(text, reason="stop"):
    return {"choices": [{"finish_reason": reason, "message": assistant(text)}]}


def call(prompt, response, **members):
    return {"request": {"model": "m", "messages": [user(prompt)], **members}, "response": response}


def inspect(folder, records, *settings, check=True):
    return run(folder, "data inspect", write(folder, "a.jsonl", records), *settings, "--rows", "50", check=check)


def test_an_own_example_among_calls_is_no_failed_call(tmp_path):
    calls = [call(f"Q{i}", reply("Yes.")) for i in range(6)]
    result = inspect(tmp_path, [*calls, call("LOST", "Oops"), {"prompt": "OWN", "response": "No."}])
    assert "OWN" in result.stdout and "LOST" not in result.stdout
    assert "1 of 8 examples: skipped" in result.stderr and "nothing to train on" not in result.stderr


def test_a_pair_that_points_into_a_cut_off_reply_is_skipped(tmp_path):
    pairs = [{"prompt": f"ROW_{why}", "a": reply("Yes."), "b": reply("No.", why)} for why in ("stop", "length")]
    columns = "dataset.column_map=chosen=a.choices.0.message.content,rejected=b.choices.0.message.content"
    result = inspect(tmp_path, pairs, "job.recipe=dpo", columns)
    assert "ROW_stop" in result.stdout and "ROW_length" not in result.stdout and "cut off" in result.stderr


def test_a_request_with_unread_documents_is_skipped_but_not_one_with_tags(tmp_path):
    documents = [{"text": "We open at nine."}]
    members = [{"documents": documents}, {"documents": ["We open at nine."]}, {"preamble": "We open at nine."}]
    blind = [call("BLIND", reply("Nine."), **each) for each in members]
    result = inspect(tmp_path, [call("TAGS", reply("Yes."), tags=["a b"], user="Ann Lee"), *blind])
    assert "TAGS" in result.stdout and "BLIND" not in result.stdout and "2 of 4 examples: skipped" in result.stderr


def test_the_id_of_a_stop_token_is_a_normal_end(tmp_path):
    inside = {"choices": [{"stop_reason": 128009, "message": assistant("Yes.")}]}
    result = inspect(tmp_path, [call("BESIDE", reply("Yes.")) | {"stop_reason": 128009}, call("INSIDE", inside)])
    assert "BESIDE" in result.stdout and "INSIDE" in result.stdout


def test_a_cut_off_draft_is_named_after_a_column_was_inserted(tmp_path):
    rows = [{"q": f"Q{i}", "text": "So", "checked": "y", "prediction_note": note} for i, note in enumerate(["", "cut off"])]
    refusal = inspect(tmp_path, rows, "dataset.column_map=prompt=q,response=text", check=False)
    require_error(refusal, "says that a draft was cut off")


def test_a_picture_in_a_late_row_is_noticed(tmp_path):
    write_picture(tmp_path / "late.png")
    rows = [{"scan": "late.png" if i == 70 else f"text {i}", "label": f"l{i % 2}"} for i in range(80)]
    table = [write(tmp_path, "a.jsonl", rows), "dataset.inputs=scan", "dataset.outputs=label"]
    refusal = run(tmp_path, "finetune", *table, "training.steps=1", check=False)
    assert refusal.returncode != 0 and "fine-tune a vision model" in refusal.stderr


def test_a_null_in_a_prompt_template_is_an_empty_cell(tmp_path):
    rows = [{"instruction": "Tea?", "size": None, "output": "Yes."}]
    result = inspect(tmp_path, rows, "dataset.format=instruct", "dataset.prompt_template=Q: {{ instruction }}{{ size }} A:")
    assert "Q: Tea? A:" in result.stdout and not warnings_of(result, "is null")


@pytest.mark.parametrize("fails_first", [True, False])
def test_a_failed_call_is_skipped_wherever_it_stands(tmp_path, fails_first):
    padding = "x" * 2**20  # so that the calls are tokenized in different bundles
    calls = [call("LOST", "Oops") | {"trace": padding}, call("KEPT", reply("Yes.")) | {"trace": padding}]
    data = write(tmp_path, "a.jsonl", calls if fails_first else calls[::-1])
    assert "1 of 2 examples: skipped" in run(tmp_path, "finetune", data, "training.steps=1", "result.answers=0").stderr


def test_a_call_with_a_failed_status_is_skipped(tmp_path):
    marks = [{"status": "failed"}, {"status": "error"}, {"status": "incomplete"}, {"status_code": 500}, {"success": False}]
    failed = [call("LOST", reply("Yes.")) | mark for mark in marks]
    result = inspect(tmp_path, [call("KEPT", reply("Yes.")) | {"status": "completed"}, *failed])
    assert "KEPT" in result.stdout and "LOST" not in result.stdout


def test_a_long_record_is_counted_once(tmp_path):
    result = inspect(tmp_path, [{"prompt": "Q?", "response": "No."}, {"prompt": "Q?", "response": "Yes. " * 99}])
    assert "1 of 2 examples: skipped" in result.stderr and "nothing to train on" not in result.stderr


def test_a_column_beside_a_request_is_the_system_prompt_only_if_it_is_mapped(tmp_path):
    calls = [call("Q?", reply("Yes.")) | {"system": "BILLING"}]
    assert "BILLING" not in inspect(tmp_path, calls).stdout
    assert "BILLING" in inspect(tmp_path, calls, "dataset.column_map=system=system").stdout


def test_a_cut_off_draft_is_named_after_its_note_has_moved(tmp_path):
    rows = [{"prediction_note": note, "prompt": "Q?", "answer": "So"} for note in ["", "cut off"]]
    require_error(inspect(tmp_path, rows, check=False), "says that a draft was cut off")


@pytest.mark.parametrize("note", ["cut off", "cut off: answer", "cut off: renamed"])
def test_a_cut_off_draft_with_a_name_of_its_own_is_not_trained_on(tmp_path, note):
    rows = [{"prompt": "Q?", "answer": "So", "checked": "y", "prediction_note": text} for text in ["", note]]
    require_error(inspect(tmp_path, rows, check=False), "says that a draft was cut off")


def test_a_moved_draft_does_not_lose_its_reasoning_without_a_word(tmp_path):
    rows = [{"prompt": "Q?", "response": "So", "checked": "y", "prediction_note": "", "prediction_reasoning": "MUSING"}]
    require_error(inspect(tmp_path, rows, check=False), "reasoning=prediction_reasoning")
    (tmp_path / "t.jinja").write_text(THINKING)
    template = "dataset.chat_template=t.jinja"
    assert "MUSING" in inspect(tmp_path, rows, template, "dataset.column_map=reasoning=prediction_reasoning").stdout
    own = [{"prompt": "Q?", "answer": "No.", "guess": "So", "prediction_note": "", "prediction_reasoning": "MUSING"}]
    require_error(inspect(tmp_path, own, template, check=False), "reasoning=prediction_reasoning")  # either may be the draft
    beside = [{"prompt": "Q?", "answer": "No.", "response": "So", "prediction_note": "", "prediction_reasoning": "MUSING"}]
    assert "MUSING" not in inspect(tmp_path, beside, template, "dataset.column_map=response=answer").stdout


@pytest.mark.parametrize("cell", ["see scans/late.png now", "scans/late"])
def test_a_picture_that_a_late_row_only_hints_at_is_noticed(tmp_path, cell):
    write_picture(tmp_path / "scans/late.png")
    rows = [{"scan": cell if i == 70 else f"text {i}", "label": f"l{i % 2}"} for i in range(80)]
    table = [write(tmp_path, "a.jsonl", rows), "dataset.inputs=scan", "dataset.outputs=label"]
    assert warnings_of(run(tmp_path, "validate", *table), 'the picture "scans/late.png"')


def test_a_continued_adapter_takes_only_its_own_targets(tmp_path):
    brief = [write(tmp_path, "a.jsonl", [{"prompt": "Q?", "response": "No."}]), "training.steps=1", "result.answers=0"]
    run(tmp_path, "finetune", *brief, "adapter.targets=wq", "job.dump_folder=first")
    run(tmp_path, "finetune", *brief, "model.path=first", "adapter.targets=q_proj", "job.dump_folder=same")
    other = run(tmp_path, "finetune", *brief, "model.path=first", "adapter.targets=wq,wv", "job.dump_folder=other", check=False)
    require_error(other, "asks for another in layers.0.attention.wv")
