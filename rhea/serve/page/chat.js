// Sends each message to one or two models and streams their responses side by side. Text from the user and the server enters
// the page through textContent only; response.js shows the models' text.

import {pictureInput, readPictures, thumbnail} from "./pictures.js";
import {connect, element, request, showStatus} from "./request.js";
import {addDelta, copyMessage, messageText, showReply} from "./response.js";

const instantiate = (id) => element(id).content.firstElementChild.cloneNode(true);

let models = [];
let turns = JSON.parse(sessionStorage.getItem("turns") ?? "[]");  // {text, pictures, replies}, with a reply for each column
let running = null;  // the AbortController of the turn in progress

// Lets the conversation outlive a reload.
function saveTurns() {
  try {
    sessionStorage.setItem("turns", JSON.stringify(turns));
  } catch {
    showStatus("The browser has no room for the last messages, so a reload would lose them.");
  }
}

async function* readEvents(response) {
  const reader = response.body.pipeThrough(new TextDecoderStream()).getReader();
  const read = () => reader.read().catch(() => ({done: true}));
  let pending = "";
  for (let part = await read(); !part.done; part = await read()) {
    const events = (pending + part.value).split("\n\n");
    pending = events.pop();
    for (const event of events) {
      const data = event.slice("data: ".length);
      if (data === "[DONE]") return;
      const chunk = JSON.parse(data);
      if (chunk.error) throw new Error(chunk.error.message);
      yield chunk;
    }
  }
  throw new Error("The connection ended before the response did.");
}

function modelLabel(model) {
  if (model.parent) return `${model.id} (fine-tuned)`;
  return models.some((other) => other.parent === model.id) ? `${model.id} (base)` : model.id;
}

function addModelSelector(title, selected, isOptional) {
  const select = document.createElement("select");
  select.append(...models.map((model) => new Option(modelLabel(model), model.id)));
  if (isOptional) select.append(new Option("none", ""));
  select.value = selected;
  select.addEventListener("change", showDefaults);
  const label = document.createElement("label");
  label.append(title, select);
  element("models").append(label);
}

function selectedModels() {
  const ids = [...element("models").querySelectorAll("select")].map((select) => select.value);
  return [...new Set(ids)].filter(Boolean).map((id) => models.find((model) => model.id === id));
}

// Shows what the selected fine-tunes are prompted with unless the request says otherwise.
function showDefaults() {
  element("pictures").hidden = !models.some((model) => model.sees_pictures);
  const lines = [];
  for (const model of selectedModels()) {
    if (model.system_prompt) lines.push(`System prompt of ${model.id}: ${model.system_prompt}`);
    if (model.tools.length) lines.push(`Tools of ${model.id}: ${model.tools.map((tool) => tool.function.name).join(", ")}`);
  }
  element("defaults").textContent = lines.join("\n");
  element("defaults").hidden = lines.length === 0;
}

function start(served) {
  models = served;
  element("models").replaceChildren();
  const tuned = models.find((model) => model.parent);
  addModelSelector("Model", tuned?.parent ?? models[0].id, false);
  if (models.length > 1) addModelSelector("Compare with", (tuned ?? models[1]).id, true);
  showDefaults();
  element("send").disabled = false;
  setRunning(null);
}

function userMessage({text, pictures}) {
  const parts = [...pictures.map((url) => ({type: "image_url", image_url: {url}})), {type: "text", text}];
  return {role: "user", content: pictures.length ? parts : text};
}

// A model that joins a conversation takes over the responses of the one that had its column.
function historyOf(model, column) {
  return turns.slice(0, -1).flatMap((turn) => {
    const reply = turn.replies.find((each) => each.model === model.id) ?? turn.replies[column] ?? turn.replies[0];
    const keepsCalls = reply.model === model.id;  // another model's template may have no tool calls
    const message = keepsCalls ? reply.message : {role: "assistant", content: messageText(reply.message)};
    return reply.hasFailed ? [] : [userMessage(turn), message];
  });
}

function requestBody(model, turn, column) {
  const number = (id) => (element(id).value === "" ? null : Number(element(id).value));
  const body = {
    model: model.id, temperature: number("temperature"), max_tokens: number("max-tokens"),
    stream: true, stream_options: {include_usage: true},
  };
  if (!model.has_chat_template) return {...body, prompt: turn.text};
  const tuned = selectedModels().find((other) => other.parent === model.id);  // a fair comparison needs its prompt
  if (tuned?.tools.length && model.sees_tools) body.tools = tuned.tools;
  const content = element("system").value || tuned?.system_prompt;
  const system = content ? [{role: "system", content}] : [];
  const history = (tuned ?? model).table ? [] : historyOf(model, column);  // a table model would copy from earlier rows
  return {...body, messages: [...system, ...history, userMessage(turn)]};
}

// Follows the end of the conversation, unless the user has scrolled up.
function keepScrolled(change) {
  const log = element("turns");
  const isAtEnd = log.scrollHeight - log.scrollTop - log.clientHeight < 40;
  change();
  if (isAtEnd) log.scrollTop = log.scrollHeight;
}

function addCard(section, reply) {
  const card = section.querySelector(".columns").appendChild(instantiate("response"));
  card.querySelector(".copy").addEventListener("click", () => copyMessage(reply.message));
  showReply(card, reply);
  return card;
}

function addSection(turn) {
  const section = element("turns").appendChild(instantiate("turn"));
  section.querySelector(".user").append(...turn.pictures.map(thumbnail), turn.text);
  for (const reply of turn.replies) addCard(section, reply);
}

function showAllReplies() {
  const cards = element("turns").querySelectorAll(".response");
  turns.flatMap((turn) => turn.replies).forEach((reply, index) => showReply(cards[index], reply));
}

// Streams the response into the reply and its card, and returns the note to show below it.
async function streamResponse(model, body, reply, card, signal) {
  const path = model.has_chat_template ? "v1/chat/completions" : "v1/completions";
  const notes = model.has_chat_template ? [] : ["no chat template: continues your text"];
  const start = performance.now();
  const response = await request(path, {method: "POST", body: JSON.stringify(body), signal});
  for await (const {choices: [choice], usage} of readEvents(response)) {
    if (usage) notes.unshift(`${usage.completion_tokens} tokens in ${((performance.now() - start) / 1000).toFixed(1)} s`);
    if (choice?.finish_reason === "length") notes.push("cut off at the length limit");
    if (!choice) continue;
    addDelta(reply, choice);
    keepScrolled(() => showReply(card, reply));
  }
  return notes.join(" · ");
}

async function respond(model, turn, column, signal) {
  const message = {role: "assistant", content: ""};
  const reply = {model: model.id, label: modelLabel(model), message, reasoning: "", note: "", hasFailed: false};
  turn.replies[column] = reply;
  const card = addCard(element("turns").lastElementChild, reply);
  card.ariaBusy = "true";
  reply.note = await streamResponse(model, requestBody(model, turn, column), reply, card, signal).catch((error) => {
    reply.hasFailed = !signal.aborted;
    return signal.aborted ? "stopped" : error.message;
  });
  keepScrolled(() => showReply(card, reply));
  card.ariaBusy = "false";
}

function setRunning(controller) {
  running = controller;
  element("send").hidden = controller !== null;
  element("stop").hidden = controller === null;
  element("regenerate").disabled = controller !== null || turns.length === 0;
}

function checkSettings() {
  const wrong = document.querySelector("header input:invalid");
  showStatus(wrong ? `${wrong.parentElement.textContent.trim()}: ${wrong.validationMessage}` : "");
  return wrong === null;
}

// Has the selected models answer the last message, in place of any earlier responses to it.
async function answerLastTurn() {
  const [turn, section] = [turns.at(-1), element("turns").lastElementChild];
  element("message").focus();
  setRunning(new AbortController());
  turn.replies = [];
  section.querySelector(".columns").replaceChildren();
  const responses = selectedModels().map((model, column) => respond(model, turn, column, running.signal));
  section.scrollIntoView({block: "end"});
  await Promise.all(responses);
  saveTurns();
  setRunning(null);
}

async function send() {
  const text = element("message").value;
  if (running || !models.length || !(text.trim() || element("pictures").files.length) || !checkSettings()) return;
  const reading = readPictures(element("pictures"));
  element("message").value = element("pictures").value = "";
  turns.push({text, pictures: await reading, replies: []});
  addSection(turns.at(-1));
  await answerLastTurn();
}

// Stop takes the place of Send, and so gets the second half of a double click.
function stop({detail: clicks}) {
  if (clicks < 2) running?.abort();
  element("message").focus();
}

function reset() {
  running?.abort();
  turns = [];
  saveTurns();
  element("turns").replaceChildren();
  element("regenerate").disabled = true;
}

function leave() {
  for (const reply of turns.at(-1)?.replies ?? []) reply.note ||= "stopped";
  running?.abort();
  saveTurns();
}

element("composer").addEventListener("submit", (event) => {
  event.preventDefault();
  send();
});
element("message").addEventListener("keydown", (event) => {
  if (event.key === "Enter" && !event.shiftKey && !event.isComposing) {
    event.preventDefault();
    send();
  }
});
element("send").before(Object.assign(pictureInput(), {id: "pictures", ariaLabel: "Pictures", hidden: true}));
element("stop").addEventListener("click", stop);
element("regenerate").addEventListener("click", () => checkSettings() && answerLastTurn());
element("markdown").addEventListener("change", showAllReplies);
element("reset").addEventListener("click", reset);
element("settings").addEventListener("click", ({target}) => {
  target.setAttribute("aria-expanded", target.getAttribute("aria-expanded") !== "true");
});
window.addEventListener("beforeunload", leave);
keepScrolled(() => turns.forEach(addSection));
connect(start);
