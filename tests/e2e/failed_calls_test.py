"""What a failed call leaves in a log is skipped if its structure shows it, and good records that resemble it are kept."""

import csv
import io
import json

import pytest
from program import rhea
from record_files import assistant, run, user, write
from tiny_base import CHATML, read_lines

ERRORS = [
    '{"error": "Rate limit exceeded", "status": 429}',
    '{"statusCode": 429, "message": "Rate limit is exceeded. Try again in 5 seconds."}',
    '{"type":"error","error":{"type":"overloaded_error","message":"Overloaded"}}',
]
REPLY = {"choices": [{"finish_reason": "stop", "message": assistant("Yes.")}]}


def call(number, response, **fields):
    return {"request": {"model": "m", "messages": [user(f"Q{number}")]}, "response": response, **fields}


def as_csv(rows):
    text = io.StringIO()
    csv.writer(text).writerows(rows)
    return text.getvalue()


def inspect(folder, documents, *settings):
    result = run(folder, "data inspect", *settings)
    assert f"documents   {documents}\n" in result.stdout, result.stdout + result.stderr
    return result


def test_the_error_of_a_provider_is_skipped(tmp_path):
    inspect(tmp_path, 1, write(tmp_path, "a.jsonl", [call(i, text) for i, text in enumerate(["Yes.", *ERRORS])]))


def test_an_unknown_reply_is_trained_only_if_it_is_named(tmp_path):
    data = write(tmp_path, "a.jsonl", [call(0, {"content": "Yes.", "tokens_predicted": 2})])
    advice = "dataset.column_map=response=response"
    assert advice in run(tmp_path, "data inspect", data, check=False).stderr
    assert "tokens_predicted" in inspect(tmp_path, 1, data, advice, "--tokens", "2000").stdout


def test_the_record_says_that_the_call_failed(tmp_path):
    calls = [call(0, "Yes.", status="ok"), call(1, "Oops", status="error"), call(2, "Oops", success=False)]
    inspect(tmp_path, 1, write(tmp_path, "a.jsonl", calls))


def test_a_zero_is_false_in_success_and_ambiguous_in_a_label(tmp_path):
    rows = [[f"Q{i}", "Yes.", int(i < 3)] for i in range(5)]
    inspect(tmp_path, 3, write(tmp_path, "a.csv", as_csv([["prompt", "completion", "success"], *rows])))
    header = ["prompt", "completion", "label"]
    data = write(tmp_path, "b.csv", as_csv([header, *rows]))
    refusal = run(tmp_path, "finetune", data, "job.dump_folder=run", check=False)
    assert refusal.returncode == 2 and "dataset.column_map=mark=label" in refusal.stderr
    inspect(tmp_path, 3, data, "dataset.column_map=mark=label")
    inspect(tmp_path, 5, data, "dataset.column_map=mark=")
    inspect(tmp_path, 5, data, "dataset.columns=label")
    inspect(tmp_path, 6, write(tmp_path, "c.csv", as_csv([header, *rows, ["Q5", "Yes.", 2]])))


@pytest.mark.parametrize(
    "settings", [[], ["dataset.column_map=response=response"], ["dataset.inputs=prompt", "dataset.outputs=response"]]
)
def test_a_status_means_the_same_however_the_columns_are_named(tmp_path, settings):
    def log(name, *statuses):
        return write(tmp_path, name, as_csv([["prompt", "response", "status"], *([f"Q {s}", "Yes.", s] for s in statuses)]))

    inspect(tmp_path, 1, log("calls.csv", "ok", "error", "errored"), *settings)
    refusal = run(tmp_path, "data inspect", log("orders.csv", "shipped", "failed"), *settings, check=False)
    assert refusal.returncode == 2 and "or is only data" in refusal.stderr


def test_a_status_that_is_an_input_is_data(tmp_path):
    data = write(tmp_path, "a.csv", as_csv([["prompt", "response", "status"], ["A?", "a", "error"], ["B?", "b", "cancelled"]]))
    inspect(tmp_path, 2, data, "dataset.inputs=prompt,status", "dataset.outputs=response")
    inspect(tmp_path, 2, data, "dataset.column_map=mark=")


def test_a_failed_pair_is_skipped(tmp_path):
    pairs = [{"prompt": f"Q{i}", "chosen": "Yes.", "rejected": "No.", "status": "ok" if i else "error"} for i in range(4)]
    inspect(tmp_path, 6, write(tmp_path, "a.jsonl", pairs), "job.recipe=dpo")


def test_bare_text_among_replies_is_a_failed_call(tmp_path):
    """The outage is longer than a bundle of the encoder."""
    calls = [call(i, "Oops" if i else REPLY, id="x" * 400_000) for i in range(6)]
    data = write(tmp_path, "a.jsonl", calls)
    assert "5 of 6 examples: skipped" in inspect(tmp_path, 1, data).stderr
    inspect(tmp_path, 6, data, "dataset.column_map=mark=")


def test_a_call_without_request_and_reply_costs_only_its_record(tmp_path):
    calls = [call(i, REPLY) for i in range(5)]
    inspect(tmp_path, 5, write(tmp_path, "a.jsonl", [*calls, {"request": None, "response": None, "error": "timeout"}]))
    rows = [["request", "response", "status"], *([*map(json.dumps, each.values()), 200] for each in calls), ["", "", 500]]
    inspect(tmp_path, 5, write(tmp_path, "a.csv", as_csv(rows)))


def test_answers_in_json_may_have_the_keys_of_a_reply(tmp_path):
    answers = [
        '{"name": "Ann", "role": "engineer"}',
        '{"total": 3, "error": null}',
        '{"question": "Why?", "choices": ["a", "b"]}',
    ]
    inspect(tmp_path, 3, write(tmp_path, "a.jsonl", [call(i, text) for i, text in enumerate(answers)]))


@pytest.mark.parametrize("column", ["response", "summary"])
def test_a_cut_off_prediction_is_no_label(tmp_path, column):
    rows = [["prompt", column, "prediction_note"], ["a", "whole", ""], ["b", "half an ans", "cut off"]]
    inspect(tmp_path, 1, write(tmp_path, "a.csv", as_csv(rows)), "dataset.inputs=prompt", f"dataset.outputs={column}")


def test_a_json_answer_with_a_text_and_a_reason_stays_whole(tmp_path):
    answers = [{"text": "New fan", "completion_reason": "completed", "hours": 2}, {"id": 1, "done_reason": "fixed"}]
    records = [{"prompt": f"Q{i}", "response": json.dumps(answer)} for i, answer in enumerate(answers)]
    assert '"hours": 2' in inspect(tmp_path, 2, write(tmp_path, "a.jsonl", records), "--tokens", "2000").stdout


def test_a_flat_log_loses_its_failed_calls(tmp_path):
    records = [{"messages": [user(f"Q{i}")], "response": text} for i, text in enumerate(["Yes.", *ERRORS])]
    records.append({"messages": [user("Filtered")], "response": "Ye", "finish_reason": "content_filter"})
    records.append({"messages": [user("Lost")], "response": "Ye", "error": "ReadTimeout"})
    data = write(tmp_path, "a.jsonl", records)
    assert '"error" says that the call has failed' in inspect(tmp_path, 1, data, "dataset.column_map=mark=error").stderr


TABLE = ["dataset.inputs=question", "dataset.outputs=answer"]


def errors_csv(folder, *rows):
    return write(folder, "t.csv", as_csv([["question", "answer", "error"], *([f"Q{i}", *row] for i, row in enumerate(rows))]))


def test_a_table_takes_a_setting_for_each_reading_of_a_mark(tmp_path):
    data = errors_csv(tmp_path, ["Yes.", ""], *[["Oops", "ReadTimeout"]] * 3)
    for command in "data inspect", "eval":
        refusal = run(tmp_path, command, data, *TABLE, check=False)
        assert refusal.returncode == 2 and "dataset.column_map=mark=error" in refusal.stderr
    inspect(tmp_path, 1, data, *TABLE, "dataset.column_map=mark=error")
    inspect(tmp_path, 4, data, *TABLE, "dataset.column_map=mark=")


def test_the_mark_of_a_table_leaves_its_label_as_data(tmp_path):
    rows = [["question", "answer", "error", "label"], ["A", "Yes.", "", "false"], ["B", "Oops", "ReadTimeout", "true"]]
    inspect(tmp_path, 1, write(tmp_path, "t.csv", as_csv(rows)), *TABLE, "dataset.column_map=mark=error")


def test_a_table_run_keeps_its_reading_of_a_mark(tmp_path):
    data = errors_csv(tmp_path, *([f"Yes {i}.", ""] for i in range(3)), ["Oops", "ReadTimeout"])
    run(tmp_path, "finetune", data, *TABLE, "dataset.column_map=mark=error", "training.steps=1", "job.dump_folder=run")
    assert "using the model's columns" in inspect(tmp_path, 3, data, "model.path=run", "adapter.replay=0").stderr
    kept = inspect(tmp_path, 4, data, "model.path=run", "adapter.replay=0", "dataset.column_map=mark=")
    assert "using the model's columns" in kept.stderr
    rhea("eval", "run", data, "eval.output=scores", "eval.max_new_tokens=2", cwd=tmp_path)
    assert len(read_lines(tmp_path / "scores/examples.jsonl")) == 3


def test_a_table_run_resumes_whatever_its_unused_columns_are_called(tmp_path):
    """The renamed column stands for a run of a release that did not ask."""
    table = "question,answer,remark\nA?,a,\nB?,b,\nC?,c,TypeError\n"
    settings = [*TABLE, "job.dump_folder=run", "eval.enable=false"]
    run(tmp_path, "finetune", write(tmp_path, "t.csv", table), *settings, "training.steps=1")
    run(tmp_path, "finetune", write(tmp_path, "t.csv", table.replace("remark", "error")), *settings, "training.steps=2")
    assert (tmp_path / "run/checkpoint/step-2").is_dir()


def test_a_text_in_error_may_be_data(tmp_path):
    for output in "answer", "response":
        data = write(tmp_path, "a.csv", f"question,error,{output},status\nA?,,a,Cancelled\nB?,TypeError: x,b,Closed\n")
        inspect(tmp_path, 2, data, "dataset.inputs=question,error", f"dataset.outputs={output}")
        refusal = run(tmp_path, "data inspect", data, "dataset.inputs=question", f"dataset.outputs={output}", check=False)
        assert refusal.returncode == 2 and "or is only data" in refusal.stderr
    data = write(tmp_path, "b.csv", "question,error,answer\nA?,,a\nB?,TypeError: x,b\n")
    refusal = run(tmp_path, "data inspect", data, check=False)
    assert refusal.returncode == 2 and "dataset.column_map=mark=error" in refusal.stderr
    inspect(tmp_path, 2, data, "dataset.column_map=mark=")
    inspect(tmp_path, 1, write(tmp_path, "c.csv", "prompt,response,error,status\nA?,a,,ok\nB?,b,Timeout,error\n"))


def test_gemini_may_give_its_finish_reason_as_an_enum(tmp_path):
    content = {"role": "model", "parts": [{"text": "Yes."}]}
    reasons = [1, "FinishReason.STOP", 2, 3]
    calls = [call(i, {"candidates": [{"content": content, "finish_reason": reason}]}) for i, reason in enumerate(reasons)]
    inspect(tmp_path, 2, write(tmp_path, "a.jsonl", calls))


def test_a_cut_off_prediction_does_not_cost_the_own_answer(tmp_path):
    rows = [["question", "answer", "guess", "prediction_note"], ["A?", "a", "So", "cut off: guess"], ["B?", "b", "b", ""]]
    path = write(tmp_path, "a.csv", as_csv(rows))
    inspect(tmp_path, 2, path)
    inspect(tmp_path, 1, path, "dataset.column_map=response=guess")


def test_a_column_of_codes_is_no_status(tmp_path):
    inspect(tmp_path, 2, write(tmp_path, "a.jsonl", [call(code, REPLY, code=code) for code in (100, 410)]))


def reply(text, reason="stop"):
    return {"choices": [{"finish_reason": reason, "message": assistant(text)}]}


def test_a_reply_beside_its_text_tells_how_it_ended(tmp_path):
    ends = [("Yes.", reply("Yes.")), ("Ye", reply("Ye", "length")), ("Sure,", reply(" yes.")), ("Sure,", json.loads(ERRORS[0]))]
    chats = [{"messages": [user(f"Q{i}"), assistant(text)], "response": body} for i, (text, body) in enumerate(ends)]
    inspect(tmp_path, 1, write(tmp_path, "a.jsonl", chats))
    ends = [("Yes.", reply("Yes.")), ("Ye", reply("Ye", "length")), ("Corrected.", reply("Ye", "length"))]
    inspect(tmp_path, 2, write(tmp_path, "b.jsonl", [call(i, text, raw=body) for i, (text, body) in enumerate(ends)]))


def test_a_status_may_be_a_word_or_a_float(tmp_path):
    statuses = [200.0, 429.0, "429.0", "incomplete", "cancelled", "expired"]
    inspect(tmp_path, 1, write(tmp_path, "a.jsonl", [call(i, "Oops", status=status) for i, status in enumerate(statuses)]))


def test_the_lists_of_a_request_are_not_dropped_unnoticed(tmp_path):
    members = [{"documents": [{"text": "We open at nine."}]}, {"history": [user("I am Ann.")]}, {"images": ["<omitted>"]}]
    calls = [{"request": {"model": "m", "prompt": f"Q{i}", **more}, "response": REPLY} for i, more in enumerate(members)]
    warnings = inspect(tmp_path, 1, write(tmp_path, "a.jsonl", [*calls, call(3, REPLY)])).stderr
    assert 'text in "documents"' in warnings and 'text in "history"' in warnings


def test_a_title_that_begins_with_http_is_no_address(tmp_path):
    rows = [["video_title", "topic"], ["http proxies explained", "web"], ["Dogs", "pets"]]
    inspect(tmp_path, 2, write(tmp_path, "a.csv", as_csv(rows)), "dataset.inputs=video_title", "dataset.outputs=topic")


@pytest.mark.parametrize("settings", [[], ["dataset.column_map=response=response"]])
def test_a_failed_call_may_lack_the_field_of_its_response(tmp_path, settings):
    failed = {"prompt": "Lost", "error": "timeout"}
    records = [failed, {"prompt": "A?", "response": "a"}, failed, {"prompt": "B?", "response": REPLY}]
    assert "call has failed" in inspect(tmp_path, 2, write(tmp_path, "a.jsonl", records), *settings).stderr


@pytest.mark.parametrize("settings", [["dataset.column_map=response=again"], ["dataset.inputs=prompt", "dataset.outputs=again"]])
def test_a_second_prediction_has_its_own_note(tmp_path, settings):
    header = ["prompt", "response", "prediction_note", "again", "predicted_prediction_note"]
    rows = [header, ["a", "ha", "cut off", "whole", ""], ["b", "whole", "", "brok", "cut off"]]
    assert "brok" not in inspect(tmp_path, 1, write(tmp_path, "a.csv", as_csv(rows)), *settings).stdout


def test_a_column_after_the_note_does_not_hide_a_cut(tmp_path):
    rows = [["prompt", "answer", "prediction_note", "checked_by"], ["a", "whole", "", "Ann"], ["b", "half", "cut off", "Ann"]]
    inspect(tmp_path, 1, write(tmp_path, "a.csv", as_csv(rows)))


def test_a_finished_answer_may_report_an_error(tmp_path):
    answers = ['{"valid": true, "error": null}', '{"valid": false, "error": "name is missing"}']
    inspect(tmp_path, 2, write(tmp_path, "a.jsonl", [call(i, text, finish_reason="stop") for i, text in enumerate(answers)]))


def test_the_finish_reason_may_be_in_the_metadata(tmp_path):
    records = [{"prompt": why, "response": "Ye", "response_metadata": {"finish_reason": why}} for why in ["stop", "length"]]
    inspect(tmp_path, 1, write(tmp_path, "a.jsonl", records))


PATH = "response.choices.0.message.content"


@pytest.mark.parametrize(
    "settings",
    [
        [f"dataset.column_map=messages=request.messages,response={PATH}"],
        ["dataset.inputs=request.messages.0.content", f"dataset.outputs={PATH}"],
    ],
)
def test_a_path_into_a_reply_does_not_hide_its_ending(tmp_path, settings):
    reasons = ["stop", "length", "content_filter"]
    calls = [call(why, {"choices": [{"finish_reason": why, "message": assistant("Yes.")}]}) for why in reasons]
    assert "cut off or refused" in inspect(tmp_path, 1, write(tmp_path, "a.jsonl", calls), *settings).stderr


def test_a_path_into_a_failed_call_costs_only_its_record(tmp_path):
    calls = [call(0, REPLY), call(1, {"error": {"message": "Rate limit", "code": 429}})]
    inspect(tmp_path, 1, write(tmp_path, "a.jsonl", calls), f"dataset.column_map=messages=request.messages,response={PATH}")


def test_a_field_that_a_path_takes_apart_is_not_appended_to_the_prompt(tmp_path):
    data = write(tmp_path, "a.jsonl", [{"input": {"question": "2+2?", "answer": "four", "user_id": "u17"}}])
    assert "u17" not in inspect(tmp_path, 1, data, "dataset.column_map=prompt=input.question,response=input.answer").stdout


def test_settings_that_name_a_prompt_do_not_replace_the_request(tmp_path):
    settings = {"model": "m", "prompt": "template-2"}
    records = [
        {"experiment": settings, "payload": call(0, REPLY)["request"], "response": REPLY},
        {"request": {"metadata": settings, "body": call(1, REPLY)["request"]}, "response": REPLY},
    ]
    assert "template-2" not in inspect(tmp_path, 2, write(tmp_path, "a.jsonl", records)).stdout


WHOLE = {"prompt": "Whole?", "response": "Yes."}


def test_an_early_end_counts_wherever_it_is_written(tmp_path):
    cut, incomplete = {"finish_reason": "length"}, {"incomplete_details": {"reason": "max_output_tokens"}}
    records = [
        {"messages": [user("A"), assistant("Ye") | {"stop_reason": "max_tokens"}]},
        {"messages": [user("B"), assistant("Ye") | {"type": "message", "status": "incomplete"}]},
        {"messages": [user("C")], "response": "Ye", "stop_reason": "refusal"},
        {"messages": [user("D")], "response": "Ye", "finish_reason": "RECITATION"},
        {"input": "And?", "response": "Ye", "previous_response_id": "r1"},
        call(0, assistant("Ye"), metadata=cut),
        call(1, "Ye", metadata={"finish_reason": "content_filter"}),
        call(2, {"message": assistant("Ye"), "usage": {}, "meta": cut}),
        call(3, {"type": "ai", "content": "Ye", "response_metadata": incomplete}),
    ]
    for number, record in enumerate(records):
        inspect(tmp_path, 1, write(tmp_path, f"{number}.jsonl", [record, WHOLE]))
    inspect(tmp_path, 1, write(tmp_path, "own.jsonl", [WHOLE | {"stop_reason": "speeding"}]))


def test_a_picture_from_a_tool_or_among_attachments_is_no_text(tmp_path):
    def with_result(content):
        return {"request": {"model": "m", "messages": [user("Look"), {"role": "tool", "content": content}]}, "response": REPLY}

    shot = {"type": "image", "source": {"type": "base64", "media_type": "image/png", "data": "iVBORw0KGg"}}
    result = user([{"type": "tool_result", "tool_use_id": "a", "content": [shot]}])
    records = [
        with_result([{"type": "image", "url": "found.png"}]),
        with_result([{"type": "image_url", "image_url": {"url": "data:image/png;base64,iVBORw0KGg"}}]),
        {"request": {"model": "m", "messages": [user("Look"), result]}, "response": REPLY},
        {"request": {"model": "m", "messages": [user("What?")], "files": [{"url": "a.png"}]}, "response": REPLY},
    ]
    assert "found.png" in inspect(tmp_path, 1, write(tmp_path, "a.jsonl", records)).stdout


def test_the_bodies_of_a_call_win_over_the_fields_beside_them(tmp_path):
    records = [{"prompt": "triage-v2", "body": call(0, REPLY)["request"], "response": REPLY}, call(1, REPLY, output={"ok": 1})]
    assert "triage-v2" not in inspect(tmp_path, 2, write(tmp_path, "a.jsonl", records)).stdout
    named = write(tmp_path, "b.jsonl", [{"assistant": "support-bot", "request": call(0, REPLY)["request"], "result": REPLY}])
    advice = "dataset.column_map=response=result"
    assert advice in run(tmp_path, "data inspect", named, check=False).stderr
    assert "support-bot" not in inspect(tmp_path, 1, named, advice).stdout


def test_a_request_keeps_its_own_tools(tmp_path):
    record = call(0, REPLY, tools=[])
    record["request"]["tools"] = [{"type": "function", "function": {"name": "stock", "parameters": {"type": "object"}}}]
    (tmp_path / "tools.jinja").write_text("{{ tools[0].function.name if tools }}" + CHATML)
    assert "stock" in inspect(tmp_path, 1, write(tmp_path, "a.jsonl", [record]), "dataset.chat_template=tools.jinja").stdout


def test_a_printed_request_may_have_numbers_as_keys(tmp_path):
    request = call(0, REPLY)["request"] | {"logit_bias": {15: 100}}
    inspect(tmp_path, 1, write(tmp_path, "a.jsonl", [{"request": str(request), "response": str(REPLY)}]))


def test_the_groups_of_a_request_are_not_dropped_unnoticed(tmp_path):
    members = [{"config": {"cached_content": "cachedContents/a"}}, {"kwargs": {"system": "Be a pirate."}}]
    calls = [{"request": {"model": "m", "messages": [user("Q")], **more}, "response": REPLY} for more in members]
    warnings = inspect(tmp_path, 1, write(tmp_path, "a.jsonl", [*calls, call(2, REPLY)])).stderr
    assert "(cached_content)" in warnings and 'text in "kwargs"' in warnings


def test_a_new_prediction_does_not_inherit_the_end_of_the_old_call(tmp_path):
    cut = {"messages": [user("A")], "completion": "Ye", "finish_reason": "length"}
    failed = {"request": call(0, REPLY)["request"], "error": "timeout"}
    records = [record | {"again": "Yes.", "prediction_note": None} for record in (cut, failed)]
    inspect(tmp_path, 2, write(tmp_path, "a.jsonl", records), "dataset.column_map=response=again")
    inspect(tmp_path, 1, write(tmp_path, "b.jsonl", [records[0], WHOLE]))


def test_the_text_before_a_lost_call_is_no_response(tmp_path):
    calls = [{"id": "a", "type": "function", "function": {"name": "stock", "arguments": "{}"}}]
    flat = call(0, "Wait.", tool_calls=calls, finish_reason="tool_calls")
    inspect(tmp_path, 1, write(tmp_path, "a.jsonl", [flat, call(1, "Yes.", tool_calls=[], finish_reason="stop")]))
    inspect(tmp_path, 1, write(tmp_path, "b.jsonl", [call(0, reply("Wait.", "tool_calls")), call(1, REPLY)]))


def test_a_message_beside_the_messages_is_their_reply(tmp_path):
    records = [{"messages": [user("A"), assistant("Old"), user("B")], "output": assistant("Newest")}]
    assert "Newest" in inspect(tmp_path, 1, write(tmp_path, "a.jsonl", records)).stdout


def test_the_history_of_a_failed_call_is_no_response(tmp_path):
    history = [user("A"), assistant("Old"), user("B")]
    ends = [{"response": "Yes."}, {"response": None}, {"response": ""}, {"error": "timeout"}]
    records = [{"messages": history, **end} for end in ends]
    assert "has no response" in inspect(tmp_path, 1, write(tmp_path, "a.jsonl", records)).stderr


def test_gemini_contents_may_be_a_list_of_texts(tmp_path):
    lists = [["Summarize: ", "The text"], ["Hello"], ["<PIL.Image.Image image mode=RGB size=8x8 at 0x7F>", "What is it?"]]
    calls = [{"request": {"model": "m", "contents": contents}, "response": REPLY} for contents in lists]
    assert "Summarize: The text" in inspect(tmp_path, 2, write(tmp_path, "a.jsonl", calls)).stdout


def test_a_reply_that_ends_in_its_reasoning_has_no_answer(tmp_path):
    inspect(tmp_path, 1, write(tmp_path, "a.jsonl", [call(0, reply("<think>Let me")), call(1, REPLY)]))


def test_the_choices_of_a_reply_may_be_copied_into_the_record(tmp_path):
    records = [{"prompt": why, "response": "Ye", **reply("Ye", why)} for why in ["stop", "length"]]
    inspect(tmp_path, 1, write(tmp_path, "a.jsonl", records))
