"""A table model in use: served, applied to a workbook, exported, and trained again on corrected predictions."""

import json
import pathlib
import subprocess
import zipfile
from typing import Literal

import openai
import openpyxl
import pydantic
import pytest
import tiny_base
from browser import open_page, screenshot
from openpyxl.comments import Comment
from openpyxl.styles import Font
from openpyxl.worksheet.datavalidation import DataValidation
from program import rhea
from server import serve, user
from table_paths import check_every_path
from ticket_runs import read_json, train

ROW = {"subject": "m7", "body": "aaaaaa"}


def write_table(name, numbers):
    rows = [f"m{i}," + ["aaaaaa,=pay,3", "bbbbbb,<b>post,"][i % 2] for i in numbers]
    pathlib.Path(name).write_text("\n".join(["subject,body,team,count", *rows, ""]))
    return name


@pytest.fixture(scope="module", autouse=True)
def root(tmp_path_factory):
    folder = tmp_path_factory.mktemp("round")
    with pytest.MonkeyPatch.context() as patch:
        patch.chdir(folder)
        tiny_base.make_base("base", dim=64)
        columns = ["dataset.inputs=subject,body", "dataset.outputs=team,count", "dataset.response_form=json"]
        columns.append("validation.share=0.4")
        train("run", "base", write_table("t.csv", range(100)), *columns, "training.steps=120", "optimizer.lr=0.006")
        yield folder


@pytest.fixture(scope="module")
def server(root):
    with serve("run") as running:
        yield running


def test_every_path_gives_the_same_cells_and_confidence(root):
    rows = check_every_path("run", write_table("test.csv", range(200, 216)), root, "paths")
    assert {row["predicted_count"] for row in rows} == {3, None}


def test_a_typed_class_gets_its_nulls(server):
    row = pydantic.create_model("Row", count=int | None, team=Literal["=pay", "<b>post"])
    client = openai.OpenAI(base_url=f"{server.url}/v1", api_key="unused")
    messages = user("subject: m7\nbody: bbbbbb \n")
    with client.chat.completions.stream(model="run", messages=messages, response_format=row) as stream:
        assert stream.get_final_completion().choices[0].message.parsed == row(count=None, team="<b>post")
    assert client.responses.parse(model="run", input=messages, text_format=row).output_parsed == row(count=None, team="<b>post")


def test_rows_are_checked(server):
    assert [row["cells"]["count"] for row in server.call("/v1/predict", {"rows": [ROW, ROW]})["rows"]] == [3, 3]
    assert '"subject", "body"' in server.error(400, "/v1/predict", {"rows": [ROW, {"subject": "m7"}]})
    assert "empty" in server.error(400, "/v1/predict", {"row": dict.fromkeys(ROW)})
    assert "context" in server.error(400, "/v1/predict", {"row": ROW | {"body": "a" * 100_000}})


def test_the_page_is_a_form(server):
    with open_page(server.url + "/") as page:
        page.click("#predict")
        assert "empty" in page.wait_for_selector("#status").inner_text()
        page.get_by_label("subject").fill("m7")
        page.get_by_label("body").fill("bbbbbb")
        page.click("#predict")
        assert "(calibrated)" in page.wait_for_selector("#summary").inner_text()
        assert page.locator("#cells td:nth-child(2)").all_inner_texts() == ["<b>post", ""]
        screenshot(page, "form")
        page.get_by_label("body").fill("aaaaaa")
        assert page.locator("#result").is_hidden()


def test_one_key_opens_both_pages_and_the_chat_answers_each_row_alone():
    with serve("run", "serve.api_key=secret") as locked, open_page(locked.url + "/") as page:
        page.wait_for_selector("#login")
        assert page.locator("#status").is_hidden()
        page.fill("#key", "secret")
        page.press("#key", "Enter")
        page.wait_for_selector("#predict")
        page.get_by_role("link", name="Chat").click()
        page.wait_for_selector("#send:enabled")
        page.fill("#max-tokens", "8")
        bodies = []
        page.on("request", lambda request: bodies.append(request.post_data_json))
        for row in ("subject: m7\nbody: bbbbbb", "subject: m8\nbody: aaaaaa"):
            page.fill("#message", row)
            page.click("#send")
            page.wait_for_selector("#regenerate:enabled")
        assert [len(body["messages"]) for body in bodies] == [1] * 4


def test_an_export_says_what_other_programs_need():
    result = rhea("export", "run", "run.gguf", "--type=F32")
    said = result.stdout + result.stderr
    assert set(json.loads(said.split("json_schema:\n")[1].splitlines()[0])["properties"]) == {"team", "count"}
    assert "without any constraint" in " ".join(said.split())


@pytest.mark.parametrize(("name", "blank"), [("added", ""), ("beside", ",team,count"), ("partly", ",count")])
def test_corrected_predictions_train_with_the_earlier_data(name, blank):
    rows = [f"n{i},{'ab'[i % 2] * 6}{',' * blank.count(',')}" for i in range(20)]
    pathlib.Path("new.csv").write_text("\n".join([f"subject,body{blank}", *rows]))
    filled = pathlib.Path(f"{name}.csv")
    rhea("predict", "run", "dataset.path=new.csv", "--output", filled)
    filled.write_text(filled.read_text().replace("<b>post", "law"))
    train(name, "run", f"t.csv,{filled}")
    assert read_json(f"{name}/table_schema.json")["outputs"][0]["values"] == ["<b>post", "=pay", "law"]
    assert "Verdict" in rhea("eval", "run", name).stdout


def test_one_run_gets_a_verdict():
    assert "Verdict: Better than its base" in rhea("eval", "run").stdout


@pytest.fixture(scope="module")
def workbook(root):
    book = openpyxl.Workbook()
    sheet = book.active
    for row in [["subject", "body", "cost <&>", "twice"], *([f"m{i}", "aaaaaa", i / 8, f"=2*C{i}"] for i in range(2, 6))]:
        sheet.append(row)
    sheet["A1"].font = sheet["G1"].font = Font(bold=True)  # G1 is empty, so the predictions still begin in E
    sheet["A2"].comment = Comment("Check this", "")
    sheet["C2"].number_format = "0.00%"
    sheet.column_dimensions["C"].hidden = sheet.row_dimensions[3].hidden = True
    sheet.freeze_panes, sheet.auto_filter.ref = "A2", "A1:D5"
    sheet.add_data_validation(DataValidation(type="list", formula1='"a,b"', sqref="B2:B5"))
    book.create_sheet("Notes").sheet_state = "hidden"
    book.save("in.xlsx")
    rhea("predict", "run", "dataset.path=in.xlsx", "--output", "out.xlsx")
    return root / "out.xlsx"


def test_a_workbook_only_gains_columns(workbook):
    def contents(path):
        sheet = openpyxl.load_workbook(path).active
        cells = [(cell.value, cell.data_type, cell.style_id, cell.comment) for row in sheet["A1:D5"] for cell in row]
        sizes = [dict(each) for each in (sheet.column_dimensions["C"], sheet.row_dimensions[3])]
        with zipfile.ZipFile(path) as archive:
            parts = {name: archive.read(name) for name in archive.namelist() if not name.endswith("/sheet1.xml")}
        return cells, sizes, parts, sheet.views, sheet.data_validations

    assert contents(workbook) == contents("in.xlsx")
    assert openpyxl.load_workbook(workbook).active.auto_filter.ref == "A1:J5"
    added = openpyxl.load_workbook(workbook).active["E2:F2"][0]
    assert [(cell.value, cell.data_type) for cell in added] == [("=pay", "s"), (3, "n")]


def test_libreoffice_opens_the_workbook(workbook):
    profile = f"-env:UserInstallation={workbook.with_name('profile').as_uri()}"
    subprocess.run(["soffice", profile, "--headless", "--convert-to", "csv", workbook], check=True, timeout=300)
    assert ",1.25,=pay,3," in workbook.with_suffix(".csv").read_text()


def inspect_next_round(model, table, *overrides):
    settings = [f"model.path={model}", f"dataset.path={table}", "dataset.cache_folder=cache", "validation.enable=false"]
    return rhea("data", "inspect", *settings, *overrides)


@pytest.mark.parametrize(("value", "guard"), [("-5,00", ""), ("-1,299.00", ""), ("-1,5+2", "'")])
def test_a_negative_amount_stays_a_number(tmp_path, value, guard):
    table, filled = tmp_path / "t.csv", tmp_path / "filled.csv"
    table.write_text("memo;sum\n" + "".join(f"m{i};{value}\n" for i in range(12)))
    columns = ["dataset.inputs=memo", "dataset.outputs=sum", "dataset.output_kinds=sum=label"]
    train(tmp_path / "run", "base", table, *columns, "eval.enable=false")
    rhea("predict", tmp_path / "run", f"dataset.path={table}", "--output", filled)
    assert f'm0;{value};"{guard}{value}";' in filled.read_text()
    filled.write_text(f"memo;sum;prediction_note\nm0;'{value};\n")  # as earlier releases wrote it
    assert f"›{value}" in inspect_next_round(tmp_path / "run", filled).stdout


def test_predicted_labels_are_not_missed():
    header = "subject,body,team,count,predicted_team,predicted_count,prediction_note"
    pathlib.Path("checked.csv").write_text(f"{header}\nm1,aaaaaa,,,'=pay,3,\nm2,aaaaaa,,,'=pay,3,\n")
    (warning,) = tiny_base.warnings_of(inspect_next_round("run", "checked.csv", "adapter.replay=0"), "lack labels")
    assert '(team: "<b>post")' in warning
