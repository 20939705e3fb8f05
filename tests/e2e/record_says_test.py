"""The structure of a chat, a pair or a logged call decides whether it is trained on."""

from record_files import assistant, run, user, write
from tiny_base import require_error, warnings_of
from tiny_vision import write_picture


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
