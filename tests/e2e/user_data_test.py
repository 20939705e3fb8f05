"""Data files as people save them, through `rhea data inspect`, `rhea validate` and `rhea finetune`."""

import gzip
import json
import pathlib
import re
import shlex
import struct
import zipfile

import pyarrow
import pyarrow.parquet
import pytest
from program import ROOT, require, rhea

QWEN3 = ROOT / ".venv/tokenizers/trl/chat_templates/qwen3.jinja"
CAFE = "Yes \u2013 it\u2019s upstairs, in the café."
CLEAN = f'question,answer\nTea?,"{CAFE}"\nWhen?,At ten.\n'


def write_model(folder):
    """A Llama of one layer with zero weights and a byte tokenizer."""
    rhea("tokenize", "--train", 259, "--special", "<|im_end|>", "--output", folder, folder.parent / "texts.jsonl")
    config = {
        "model_type": "llama",
        "hidden_size": 32,
        "intermediate_size": 32,
        "num_hidden_layers": 1,
        "num_attention_heads": 1,
        "vocab_size": 259,
        "tie_word_embeddings": True,
    }
    (folder / "config.json").write_text(json.dumps(config))
    (folder / "chat_template.jinja").write_text(
        "{% for m in messages %}{{ m.role }}:{{ m.content }}<|im_end|>{% endfor %}{{ 'assistant:' if add_generation_prompt }}"
    )
    shapes = {"embed_tokens": [259, 32], "norm": [32]}
    shapes |= {f"layers.0.{name}_layernorm": [32] for name in ("input", "post_attention")}
    shapes |= {f"layers.0.self_attn.{name}_proj": [32, 32] for name in "qkvo"}
    shapes |= {f"layers.0.mlp.{name}_proj": [32, 32] for name in ("gate", "up", "down")}
    header, end = {}, 0
    for name, shape in shapes.items():
        begin, end = end, end + 4 * shape[0] * (shape[1] if len(shape) > 1 else 1)
        header[f"model.{name}.weight"] = {"dtype": "F32", "shape": shape, "data_offsets": [begin, end]}
    text = json.dumps(header).encode().ljust(4088)
    (folder / "model.safetensors").write_bytes(struct.pack("<Q", len(text)) + text + bytes(end))


def write(folder, name, content):
    path = pathlib.Path(folder) / name
    path.parent.mkdir(parents=True, exist_ok=True)
    path.write_bytes(content.encode() if isinstance(content, str) else content)
    return path


def run(folder, path, *settings, command=("data", "inspect"), fails=False):
    model = pathlib.Path(folder) / "model"
    if not model.exists():
        write_model(model)
    result = rhea(
        *command, f"model.path={model}", f"dataset.path={path}", "validation.enable=false", *settings, cwd=folder, check=not fails
    )
    require(not fails or result.returncode in (1, 2), f"{path} {settings} ended with {result.returncode}")
    return result


def sequences(result):
    return result.stdout[result.stdout.index("\n-- positions") :]


def says(text, *parts):
    for part in parts:
        require(part in text, f"expected {part!r} in\n{text}")


@pytest.mark.core
def csv_variants(folder):
    expected = sequences(run(folder, write(folder, "clean.csv", CLEAN)))
    says(expected, f"user:Tea?<|im_end|>assistant:\u203a{CAFE}<|im_end|>")
    semicolons = f"question;answer\r\nTea?;{CAFE}\r\nWhen?;At ten.\r\n"
    for name, content, warning in [
        ("semicolons, final.CSV", "\ufeff" + semicolons, ""),
        ("declared.csv.GZ", gzip.compress(f"sep=;\n{semicolons}".replace(";", "|").encode()), ""),
        ("errors.csv", CLEAN + "Why?,#REF!\nHow?,\n", "1 of 4 examples: skipped, because the response is the spreadsheet error"),
    ]:
        result = run(folder, write(folder, name, content))
        require(sequences(result) == expected and ("WARN" in result.stderr) == bool(warning), f"{name}: {result}")
        says(result.stderr, "detected dataset format: question/answer", warning)
    for name, content, error in [
        ("wide.csv", CLEAN.encode("utf-16"), "wide.csv:1: the text is UTF-16, not UTF-8. Convert it: iconv -f utf-16"),
        ("czech.csv", "question,answer\nKde?,U \u0159eky\n".encode("cp1250"), "czech.csv:2: the text is not UTF-8"),
        ("table.txt", CLEAN, "Rename it to .csv"),
    ]:
        says(run(folder, write(folder, name, content), fails=True).stderr, error)


def write_workbook(path, sheets):
    """A cell is text, or the XML of a cell."""

    def cell(value):
        return value if value.startswith("<c") else f'<c t="inlineStr"><is><t>{value}</t></is></c>'

    links = "".join(f'<Relationship Id="{n}" Type="/{n}" Target="{n}.xml"/>' for n in [*sheets, "styles", "sharedStrings"])
    names = "".join(f'<x:sheet name="{name}" r:id="{name}"/>' for name in sheets)
    styles = "".join(f'<xf numFmtId="{number}"/>' for number in (0, 14, 9, 20, 4))
    with zipfile.ZipFile(path, "w", zipfile.ZIP_DEFLATED) as archive:
        archive.writestr("xl/_rels/workbook.xml.rels", f"<Relationships>{links}</Relationships>")
        archive.writestr("xl/workbook.xml", f"<x:workbook><x:sheets>{names}</x:sheets></x:workbook>")
        archive.writestr("xl/styles.xml", f"<styleSheet><cellXfs>{styles}</cellXfs></styleSheet>")
        archive.writestr("xl/sharedStrings.xml", "<sst><si><r><t>a</t></r><r><t> </t></r><r><t>&amp;_x000A_b</t></r></si></sst>")
        for name, rows in sheets.items():
            data = "".join(f"<row>{''.join(map(cell, row))}</row>" for row in rows)
            archive.writestr(f"xl/{name}.xml", f"<worksheet><sheetData>{data}</sheetData></worksheet>")
    return path


def workbooks(folder):
    cells = [
        ('t="s"', 0, "a &\nb"),
        ('s="1"', 45352, "2024-03-01"),
        ('s="2"', 0.07, "7%"),
        ('s="3"', 0.4375, "10:30"),
        ('s="4"', 0.30000000000000004, "0.3"),
        ('t="b"', 1, "TRUE"),
    ]
    faq = [["Our shop"], ["Question", "", "Answer"], ["Why?", "", '<c t="e"><v>#N/A</v></c>']]
    faq += [["What?", f'<c r="C{row}" {kind}><v>{value}</v></c>'] for row, (kind, value, _) in enumerate(cells, 4)]
    result = run(folder, write_workbook(f"{folder}/a.xlsx", {"Notes": [["Read me"]], "FAQ": faq}))
    says(sequences(result), *(f"\u203a{text}<|im_end|>" for _, _, text in cells))
    says(result.stderr, "only this sheet", "spreadsheet error #N/A", 'sheet "FAQ", row 3')
    both = write_workbook(f"{folder}/b.xlsx", {name: [["prompt", "completion"], ["Which?", name]] for name in ("Old", "New")})
    says(run(folder, both, fails=True).stderr, '"Old", "New"', "dataset.subset=NAME")
    for name in ("Old", "New"):
        says(sequences(run(folder, both, f"dataset.subset={name}")), name)


@pytest.mark.core
def proposed_column_maps_work(folder):
    for content in [
        "text,category\nIN,OUT\n",
        'Answer text,"Question, as asked"\nOUT,IN\n',
        "ticket_id,agentReply,customer's words\n7,OUT,IN\n",
    ]:
        path = write(folder, "columns.csv", content)
        proposal = shlex.split(run(folder, path, fails=True).stderr.rsplit(", add ", 1)[1].splitlines()[0])
        says(sequences(run(folder, path, *proposal)), "user:IN<|im_end|>assistant:\u203aOUT<")


@pytest.mark.core
def plain_text(folder):
    for name, content in [("TEXTS.JSONL", '{"id": 1, "text": "Open at ten."}'), ("a.txt", "Open at ten.".encode("utf-8-sig"))]:
        says(sequences(run(folder, write(folder, name, content))), "\u203aOpen at ten.<|end_of_text|>")
    says(run(folder, "a.txt", "dataset.train_on=last", fails=True).stderr, "dataset.train_on")


def parquet_tool_calls(folder):
    calls = [{"function": {"name": "f", "arguments": arguments}} for arguments in ({"a": '":null'}, {"b": 2})]
    messages = [{"role": "user", "content": "Go"}, {"role": "assistant", "tool_calls": calls}]
    pyarrow.parquet.write_table(pyarrow.table({"messages": [messages]}), f"{folder}/a.parquet")
    says(sequences(run(folder, "a.parquet", f"dataset.chat_template={QWEN3}")), r'{"a": "\":null"}}', '{"b": 2}}')


@pytest.mark.core
def subsets(folder):
    for name in ("all/train-0", "all/extra-0", "part/train-0"):
        write(folder, f"set/{name}.jsonl", json.dumps({"text": f"[{name}]"}))
    card = (
        "---\nconfigs:\n- config_name: all\n  default: true\n  data_files:\n  - {split: train, path: all/train-*}\n"
        "  - {split: more, path: ['**/extra-*']}\n- config_name: part\n  data_dir: part\n---\n# Card\n"
    )
    write(folder, "set/README.md", card)
    for setting, expected in [("subset=", "all/train-0"), ("split=more", "all/extra-0"), ("subset=part", "part/train-0")]:
        shown = sequences(run(folder, "set", f"dataset.{setting}"))
        require(re.findall(r"\[(.*)]", shown) == [expected], f"{setting}: {shown}")
    write(folder, "set/README.md", card.replace("true", "false"))
    says(run(folder, "set", fails=True).stderr, "no default subset; its subsets are all, part")
    says(run(folder, "texts.jsonl", "dataset.subset=all", fails=True).stderr, "dataset.subset")


def commands_agree(folder):
    """Two of three responses of equal length lie beyond the sequence."""
    path = write(folder, "a.csv", f"question,answer\n{'x' * 70},Yes\n{'y' * 70},Yes\n\x1b[31mRed?,Yes\n")
    settings = [
        "training.seq_len=64",
        "training.steps=1",
        "validation.enable=true",
        f"validation.path={path}",
        "result.answers=0",
        "job.dump_folder=run",
        "dataset.overlong=truncate",
        "--nproc",
        "1",
    ]
    broken = write(folder, "b.jsonl", '{"prompt": "a", "completion": "b"}\n{"messages": [{"role": "user"}]}\n')
    for command in (["finetune"], ["validate"], ["data", "inspect", "run/config.toml"]):
        log = run(folder, path, *settings, command=command).stderr
        says(log, "\u2039user:\\x1b[31mRed?<|im_end|>assistant:\u203aYes<|im_end|>", "3 of 3 validation examples are exact")
        require(re.search(r"WARN .* 66\.67 % of the target tokens", log) and "\x1b" not in log, log)
        says(run(folder, broken, "job.dump_folder=other", command=command, fails=True).stderr, "b.jsonl:2", "text is missing")
    pathlib.Path(folder, "model/chat_template.jinja").unlink()
    says(run(folder, path, command=["validate"], fails=True).stderr, "dataset.chat_template=chatml")


@pytest.mark.core
def targets_are_not_misread(folder):
    user, assistant = ({"role": role, "content": role[0]} for role in ("user", "assistant"))
    cells = ",".join('"' + json.dumps([message]).replace('"', '""') + '"' for message in (user, assistant))
    for name, content in (("lists.csv", f"prompt,completion\n{cells}\n"), ("colons.csv", "Question:,Answer:\nu,a\n")):
        says(sequences(run(folder, write(folder, name, content))), "user:u<|im_end|>assistant:\u203aa<|im_end|>")
    masked = write(folder, "masked.jsonl", json.dumps({"messages": [user, assistant | {"loss_mask": 0}, user, assistant]}))
    says(sequences(run(folder, masked)), "assistant:a<|im_end|>user:u")
    squad = write(folder, "squad.jsonl", json.dumps({"title": "t", "question": "q", "answers": {"text": ["a"]}}))
    says(run(folder, squad, fails=True).stderr, '"answers" is nested')
    says(run(folder, write(folder, "labels.csv", "text,label_id\nhi,3\n"), fails=True).stderr, "dataset.outputs=label_id")
