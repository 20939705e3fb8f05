// The page of a table model: a field for each input column, and the predicted cells. Text enters it through textContent only.

import {pictureInput, readPictures, thumbnail} from "./pictures.js";
import {connect, element, request, showStatus} from "./request.js";

const percent = (value) => (value === undefined ? "" : `${Math.round(100 * value)}%`);

let models = [];
let edits = 0;  // a prediction is shown only beside the inputs that it was made for

function forgetResult() {
  edits += 1;
  element("result").hidden = true;
  showStatus("");
}

function inputField(name, isPicture) {
  const label = Object.assign(document.createElement("label"), {textContent: name});
  const field = isPicture ? pictureInput() : Object.assign(document.createElement("textarea"), {rows: 2});
  field.dataset.column = name;
  label.append(field);
  if (isPicture) {
    field.addEventListener("change", async () => label.replaceChildren(name, field, ...(await readPictures(field)).map(thumbnail)));
  }
  return label;
}

function showInputs() {
  const model = models[element("model").selectedIndex];
  const {inputs = [], pictures = []} = model?.table ?? {};
  element("inputs").replaceChildren(...inputs.map((name) => inputField(name, pictures.includes(name))));
  element("row").hidden = !model;
  forgetResult();
}

function cellText(value) {
  if (value === null) return "";
  return typeof value === "object" ? JSON.stringify(value) : String(value);
}

function summary(row) {
  if (row.cut_off) return "The response was cut off.";
  const kind = row.calibrated ? "calibrated" : "raw, and so usually too high";
  const forced = row.forced.length > 0 ? `. Forced by a constraint: ${row.forced.join(", ")}` : "";
  return `Confidence in the row: ${percent(row.confidence)} (${kind})${forced}`;
}

function showRow(outputs, row) {
  element("cells").replaceChildren();
  for (const name of outputs) {
    const line = element("cells").insertRow();
    const confidence = outputs.length === 1 ? row.confidence : row.cell_confidence[name];
    for (const text of [name, cellText(row.cells[name]), percent(confidence)]) line.insertCell().textContent = text;
  }
  element("summary").textContent = summary(row);
  element("result").hidden = false;
}

async function predict(event) {
  event.preventDefault();
  const model = models[element("model").selectedIndex];
  const row = {};
  for (const field of element("inputs").querySelectorAll("[data-column]")) {
    row[field.dataset.column] = field.type === "file" ? await readPictures(field) : field.value;
  }
  element("predict").disabled = true;
  forgetResult();
  const sentAfter = edits;
  try {
    const response = await request("v1/predict", {method: "POST", body: JSON.stringify({model: model.id, row})});
    const predicted = await response.json();
    if (edits === sentAfter) showRow(model.table.outputs, predicted);
  } catch (error) {
    showStatus(error.message);
  }
  element("predict").disabled = false;
}

function start(served) {
  models = served.filter((model) => model.table);
  element("model").replaceChildren(...models.map((model) => new Option(model.id)));
  showInputs();
}

element("model").addEventListener("change", showInputs);
element("row").addEventListener("input", forgetResult);
element("row").addEventListener("submit", predict);
connect(start);
