"""A table model that writes lines, and whose users see cells and JSON."""

import contextlib
import json
import pathlib
import shutil

import pytest
from program import rhea
from server import CHAT, serve, user
from table_paths import check_every_path
from ticket_runs import read_json, scored_rows, train
from tiny_base import make_base, read_lines

TABLE = ["dataset.inputs=q", "dataset.outputs=team,n", "validation.share=0.3"]
LINES = "dataset.response_form=lines"
CELLS = [{"team": "pay", "n": 3}, {"team": "a:\nb"}]
JSON = "dataset.response_form=json"
HOW_TO_READ = "name: value"


def prompt(number):
    return f"m{number} {'ab'[number % 2] * 6}"


def write_records(name, records):
    pathlib.Path(name).write_text("".join(json.dumps(record) + "\n" for record in records))
    return name


def write_rows(name, numbers):
    return write_records(name, [{"q": prompt(number)} | CELLS[number % 2] for number in numbers])


def write_chats(name):
    chats = [{"prompt": prompt(number), "response": json.dumps(CELLS[number % 2])} for number in range(90, 96)]
    return write_records(name, chats)


def metrics_of(folder):
    return {name: metric["value"] for name, metric in read_json(f"{folder}/results.json")["models"][-1]["metrics"].items()}


def form_of(run):
    return json.loads(read_json(f"{run}/adapter/rhea.json")["description"]["result.table_schema"]).get("response_form", "json")


@pytest.fixture(scope="module", autouse=True)
def trained(tmp_path_factory):
    with contextlib.chdir(tmp_path_factory.mktemp("lines")):
        write_rows("test.jsonl", range(90, 96))
        table = write_rows("t.jsonl", range(80))
        train("run", make_base("base", dim=64), table, *TABLE, "training.steps=120", "optimizer.lr=0.006")
        yield


def test_the_model_learns_lines_and_every_path_returns_cells():
    shown = rhea("data", "inspect", "--config", "run/config.toml").stdout
    assert "team: pay\nn: 3" in shown and 'team: "a:\\nb"' in shown
    rows = check_every_path("run", "test.jsonl", pathlib.Path.cwd(), "paths")
    assert [(row["predicted_team"], row["predicted_n"]) for row in rows] == [("pay", 3), ("a:\nb", None)] * 3
    assert all(row["team_confidence"] > 0 and row["n_confidence"] > 0 for row in rows)


def test_the_server_sends_json_unless_the_response_is_cut_off():
    request = {"messages": user(prompt(90))}
    with serve("run") as server:
        for options in {}, {"response_format": {"type": "json_object"}}:
            assert json.loads(server.call(CHAT, request | options)["choices"][0]["message"]["content"]) == CELLS[0]
        events = server.exchange("POST", CHAT, request | {"stream": True})[1].decode().strip().split("\n\n")[:-1]
        deltas = [json.loads(event.removeprefix("data: "))["choices"][0]["delta"] for event in events]
        assert json.loads("".join(delta.get("content") or "" for delta in deltas)) == CELLS[0]
        (cut,) = server.call(CHAT, request | {"stop": "\n"})["choices"]
        assert (cut["message"]["content"], cut["row"]["cut_off"], cut["row"]["cells"]["team"]) == ("team: pay", True, None)


def test_the_server_sends_json_to_a_client_with_tools():
    told = "dataset.system_prompt=look"  # the template has no place for tools, so the system prompt must name them
    train("told", "base", "t.jsonl", *TABLE, told, "training.steps=120", "optimizer.lr=0.006")
    function = {"name": "look", "parameters": {}}
    request = {"messages": user(prompt(90)), "tools": [{"type": "function", "function": function}]}
    with serve("told") as server:
        assert json.loads(server.call(CHAT, request)["choices"][0]["message"]["content"]) == CELLS[0]
        assert server.call(CHAT, request | {"stop": "\n"})["choices"][0]["message"]["content"] == "team: pay"


def test_eval_scores_lines_as_json_however_the_data_is_read():
    chats = write_chats("chats.jsonl")
    templates = [f"dataset.path={chats}", "task.prompt={{prompt}}", "task.answer={{response}}", "task.chat=true"]
    with_format = ["dataset.path=test.jsonl", "dataset.inputs=q", "dataset.outputs=team,n", "dataset.format=chat"]
    for name, settings in ("templates", templates), ("with_format", with_format):
        rhea("eval", "run", *settings, "eval.with_base=false", f"eval.output={name}")
        assert metrics_of(name)["json_match"] == 1


def test_models_of_both_forms_cannot_share_pairs():
    train("in_json", "base", "t.jsonl", *TABLE, JSON, "eval.enable=false")
    pairs = [{"prompt": prompt(2 * i), "chosen": json.dumps(CELLS[0]), "rejected": json.dumps(CELLS[1])} for i in range(50, 54)]
    data = f"dataset.path={write_records('scored_pairs.jsonl', pairs)}"
    for models in ["run", "in_json"], ["in_json", "run"]:
        done = rhea("eval", *models, data, "eval.output=pairs", check=False)
        assert done.returncode == 2 and "dataset.response_form" in done.stderr
    rhea("eval", "base", "run", data, "eval.output=pairs")
    assert metrics_of("pairs")["accuracy"] == 1


def test_eval_rejects_a_teacher_in_another_form():
    train("json_teacher", "base", "t.jsonl", *TABLE, JSON, "eval.enable=false")
    words = "eval.teacher has learned another dataset.response_form"
    done = rhea("eval", "run", "eval.teacher=json_teacher", "eval.output=taught", check=False)
    assert done.returncode == 2 and words in done.stderr
    assert words not in rhea("eval", "run", "eval.teacher=run", "eval.output=taught").stderr


def test_a_teacher_that_writes_lines_rejects_chats():
    done = train("on_chats", "base", write_chats("taught.jsonl"), "distill.teacher=run", recipe="distill", check=False)
    assert done.returncode == 2 and "responds in lines" in done.stderr


def test_a_run_in_json_compares_with_one_in_lines():
    train("json", "base", "t.jsonl", *TABLE, JSON)
    assert form_of("json") == "json"
    assert scored_rows("json/eval") == scored_rows("run/eval")
    assert metrics_of("json/eval").keys() == metrics_of("run/eval").keys()
    assert "not comparable" in rhea("eval", "json", "run", "eval.output=both").stdout  # the loss
    assert metrics_of("both")["json_match"] == 1


def test_every_command_warns_of_a_schema_that_forces_json():
    pathlib.Path("schema.json").write_text('{"type": "object", "properties": {"n": {"enum": [3]}}, "required": ["n"]}')
    for command, *files in ["chat"], ["eval", "eval.output=forced"], ["predict", "dataset.path=test.jsonl", "--output", "f.csv"]:
        log = rhea(command, "run", *files, f"{command}.schema=schema.json", f"{command}.max_new_tokens=20", input="a\n").stderr
        assert log.count(f"{command}.schema makes the model write JSON") == 1


def test_an_export_says_how_to_read_it_and_keeps_its_form():
    assert HOW_TO_READ in pathlib.Path("run/adapter/README.md").read_text()
    for name in "folder", "run.gguf":
        done = rhea("export", "run", name, "--type", "F32")
        assert HOW_TO_READ in done.stderr and "json_schema" not in done.stdout
    rhea("eval", "run.gguf", "dataset.path=test.jsonl", "eval.output=exported")
    assert metrics_of("exported")["json_match"] == 1


def test_a_child_and_a_student_inherit_the_form():
    table = write_rows("more.jsonl", range(100, 130))
    train("child", "run", table, "eval.enable=false")
    train("child", "run", table, "eval.enable=false", "training.steps=3")
    train("student", "base", table, "distill.teacher=run", "eval.enable=false", recipe="distill")
    train("single", "run", table, "dataset.inputs=q", "dataset.outputs=team", "eval.enable=false")
    assert [form_of(run) for run in ("child", "student", "single")] == ["lines", "lines", "json"]
    other = train("other", "base", table, "distill.teacher=run", "dataset.response_form=json", recipe="distill", check=False)
    assert other.returncode == 2 and "distill.teacher" in other.stderr


def test_pairs_in_json_are_trained_as_lines():
    pairs = [{"prompt": prompt(2 * i), "chosen": json.dumps(CELLS[0]), "rejected": '{"team": "x"}'} for i in range(100, 120)]
    log = train("dpo", "run", write_records("pairs.jsonl", pairs), recipe="dpo").stderr
    assert "team: pay\nn: 3" in log
    assert form_of("dpo") == "lines"


def test_a_reward_reads_json():
    prompts = write_records("p.jsonl", [{"prompt": prompt(2 * i), "answer": json.dumps(CELLS[0])} for i in range(100, 120)])
    sampling = ["grpo.max_new_tokens=24", "grpo.group_size=2", "grpo.temperature=0.01", "training.steps=1"]
    train("grpo", "run", prompts, "grpo.rewards=exact_match,json", *sampling, recipe="grpo")
    assert read_lines("grpo/metrics.jsonl")[0]["train_reward"] == 2
    assert metrics_of("grpo/eval")["reward"] == 2
    assert form_of("grpo") == "lines"


@pytest.mark.parametrize("turns", [1, 2])
def test_a_reward_program_reads_json_in_every_text(turns):
    prompts = write_records("p.jsonl", [{"prompt": prompt(2 * i), "answer": json.dumps(CELLS[0])} for i in range(100, 120)])
    program = f"""tee seen{turns} | while read -r line; do case $line in *'"turn": 0'*) echo {{}};; *) echo 1;; esac; done"""
    reward = ["grpo.rewards=program", f"grpo.reward_command={program}", f"grpo.max_turns={turns}"]
    sampling = ["grpo.max_new_tokens=24", "grpo.group_size=2", "grpo.temperature=0.01", "training.steps=1"]
    train(f"program{turns}", "run", prompts, *reward, *sampling, recipe="grpo")
    requests = [request for request in read_lines(f"seen{turns}") if request["messages"]]
    texts = {text for x in requests for text in (x["completion"], x["response"], x["reference"], x["messages"][0]["content"])}
    assert texts == {json.dumps(CELLS[0])}


def test_a_resume_cannot_change_the_form():
    shutil.copytree("run", "resumed")
    done = rhea("resume", "resumed", "dataset.response_form=json", "training.steps=121", check=False)
    assert done.returncode != 0 and "exclude_from_loading=data" in done.stderr
    assert read_json("resumed/table_schema.json") == read_json("run/table_schema.json")


@pytest.mark.parametrize(
    ("settings", "words"),
    [(["dataset.inputs=q", "dataset.outputs=team"], "several"), (["dataset.column_map=prompt=q,response=team"], "tables")],
)
def test_the_key_is_rejected_where_it_would_do_nothing(settings, words):
    done = train("rejected", "base", "t.jsonl", LINES, *settings, check=False)
    assert done.returncode == 2 and "dataset.response_form" in done.stderr and words in done.stderr
