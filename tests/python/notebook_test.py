"""Executes examples/finetune.ipynb in a Jupyter kernel: on a tiny model, or in the long suite as it is."""

import os
import pathlib
import sys

import nbformat
import pytest
from browser import open_page, screenshot
from nbclient import NotebookClient
from nbconvert import HTMLExporter
from program import LONG, ROOT, require
from tiny_base import make_base

pytestmark = [pytest.mark.scalable, pytest.mark.network]


@pytest.fixture
def folder(tmp_path):
    return tmp_path


class Client(NotebookClient):
    """Keeps each state of the live displays."""

    updates = []

    def process_message(self, message, cell, index):
        if message["msg_type"] == "update_display_data":
            self.updates.append(message["content"]["data"]["text/html"])
        return super().process_message(message, cell, index)


def execute(folder):
    notebook = nbformat.read(ROOT / "examples/finetune.ipynb", as_version=4)
    if not LONG:
        make_base(folder / "base")
        for cell in notebook.cells:
            cell.source = cell.source.replace('"HuggingFaceTB/SmolLM2-135M-Instruct"', '"base"')
            cell.source = cell.source.replace('"epochs": 4},', '"epochs": 12}, training={"seq_len": 256},')
    os.environ.update(PYTHONPATH=str(ROOT / "packaging"), PATH=f"{pathlib.Path(sys.executable).parent}:{os.environ['PATH']}")
    Client(notebook, timeout=1200, resources={"metadata": {"path": folder}}).execute()
    return notebook


def outputs_of(notebook, code):
    (cell,) = [cell for cell in notebook.cells if cell.cell_type == "code" and cell.source.startswith(code)]
    return "".join(str(output.get("data", {}).get("text/plain", "")) for output in cell.outputs)


def test_the_notebook_runs(folder):
    notebook = execute(folder)
    require(any("<progress" in page and "ETA" in page for page in Client.updates), "no progress bar while it trained")
    require((folder / "tickets.gguf").exists() and "json_match" in outputs_of(notebook, "pd.DataFrame(run.scores)"), "no results")
    assert (folder / "filled.csv").read_text().startswith("subject,body,team,priority,product,confidence,")
    assert not LONG or "shipping" in outputs_of(notebook, "new =")
    body, _ = HTMLExporter(template_name="basic").from_notebook_node(notebook)
    (folder / "notebook.html").write_text(f'<meta charset="utf-8"><body style="font-family:sans-serif">{body}', encoding="utf-8")
    with open_page(folder / "notebook.html", width=1000) as page:
        require(page.evaluate("document.querySelector('progress').value") > 90, "the bar did not reach the end")
        require(page.evaluate("document.querySelector('img[alt=\"loss curves\"]').naturalWidth") > 0, "no curves")
        require("json_match" in page.frames[1].inner_text("body"), "the run does not display as its report")
        screenshot(page, "notebook")
