// Sends each message to one or two models and streams their responses side by side. Text from the user and the server enters
// the page through textContent only; response.js shows the models' text.

import {pictureInput, readPictures, thumbnail} from "./pictures.js";
import {addDelta, copyMessage, messageText, showMessage} from "./response.js";

const element = (id) => document.getElementById(id);
const instantiate = (id) => element(id).content.firstElementChild.cloneNode(true);

let models = [];
let turns = [];  // {text, section, replies}; text may be content parts, and replies has a {model, message} for each column
let running = null;  // the AbortController of the turn in progress

async function request(path, options = {}) {
  const headers = {"Content-Type": "application/json", Authorization: `Bearer ${element("key").value}`};
  const response = await fetch(path, {...options, headers});
  if (!response.ok) {
    throw Object.assign(new Error((await response.json()).error.message), {status: response.status});
  }
  return response;
}

async function* readEvents(response) {
  const reader = response.body.pipeThrough(new TextDecoderStream()).getReader();
  let pending = "";
  for (let part = await reader.read(); !part.done; part = await reader.read()) {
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

async function connect() {
  try {
    models = (await (await request("v1/models")).json()).data;
  } catch (error) {
    const isFirstPrompt = error.status === 401 && element("login").hidden;
    element("login").hidden = error.status !== 401;
    element("status").hidden = isFirstPrompt;
    element("status").textContent = error.status === 401 ? "That is not the API key." : error.message;
    return;
  }
  element("login").hidden = element("status").hidden = true;
  const tuned = models.find((model) => model.parent);
  addModelSelector("Model", tuned?.parent ?? models[0].id, false);
  if (models.length > 1) addModelSelector("Compare with", (tuned ?? models[1]).id, true);
  showDefaults();
  element("send").disabled = false;
}

// A model that joins a conversation takes over the responses of the one that had its column.
function historyOf(model, column) {
  return turns.slice(0, -1).flatMap(({text, replies}) => {
    const reply = replies.find((each) => each.model === model.id) ?? replies[column] ?? replies[0];
    const keepsCalls = reply.model === model.id;  // another model's template may have no tool calls
    const message = keepsCalls ? reply.message : {role: "assistant", content: messageText(reply.message)};
    return message.content || message.tool_calls ? [{role: "user", content: text}, message] : [];
  });
}

function requestBody(model, text, column) {
  const number = (id) => (element(id).value === "" ? null : Number(element(id).value));
  const body = {
    model: model.id, temperature: number("temperature"), max_tokens: number("max-tokens"),
    stream: true, stream_options: {include_usage: true},
  };
  if (!model.has_chat_template) return {...body, prompt: text};
  const tuned = selectedModels().find((other) => other.parent === model.id);  // a fair comparison needs its prompt
  if (tuned?.tools.length && model.sees_tools) body.tools = tuned.tools;
  const content = element("system").value || tuned?.system_prompt;
  const system = content ? [{role: "system", content}] : [];
  return {...body, messages: [...system, ...historyOf(model, column), {role: "user", content: text}]};
}

// Follows the end of the conversation, unless the user has scrolled up.
function keepScrolled(change) {
  const log = element("turns");
  const isAtEnd = log.scrollHeight - log.scrollTop - log.clientHeight < 40;
  change();
  if (isAtEnd) log.scrollTop = log.scrollHeight;
}

// Streams the response into the message and its card, and returns the note to show below it.
async function streamResponse(model, body, message, card, signal) {
  const path = model.has_chat_template ? "v1/chat/completions" : "v1/completions";
  const notes = model.has_chat_template ? [] : ["no chat template: continues your text"];
  const start = performance.now();
  const response = await request(path, {method: "POST", body: JSON.stringify(body), signal});
  for await (const {choices: [choice], usage} of readEvents(response)) {
    if (usage) notes.unshift(`${usage.completion_tokens} tokens in ${((performance.now() - start) / 1000).toFixed(1)} s`);
    if (choice?.finish_reason === "length") notes.push("cut off at the length limit");
    if (!choice) continue;
    addDelta(message, choice);
    keepScrolled(() => {
      showMessage(card, message, model.has_chat_template);
      if (choice.delta?.reasoning_content) {
        card.querySelector("details").hidden = false;
        card.querySelector(".reasoning").textContent += choice.delta.reasoning_content;
      }
    });
  }
  return notes.join(" · ");
}

async function respond(model, turn, column, signal) {
  const message = {role: "assistant", content: ""};
  turn.replies[column] = {model: model.id, message};
  const card = turn.section.querySelector(".columns").appendChild(instantiate("response"));
  card.querySelector("h2").textContent = modelLabel(model);
  card.querySelector(".copy").addEventListener("click", () => copyMessage(message));
  card.ariaBusy = "true";
  const note = await streamResponse(model, requestBody(model, turn.text, column), message, card, signal).catch((error) => {
    card.querySelector(".note").classList.toggle("error", !signal.aborted);
    return signal.aborted ? "stopped" : error.message;
  });
  keepScrolled(() => card.querySelector(".note").append(note));
  card.ariaBusy = "false";
}

function setRunning(controller) {
  running = controller;
  element("send").hidden = controller !== null;
  element("stop").hidden = controller === null;
  element("regenerate").disabled = controller !== null || turns.length === 0;
}

// Has the selected models answer the last message, in place of any earlier responses to it.
async function answerLastTurn() {
  const turn = turns.at(-1);
  setRunning(new AbortController());
  turn.replies = [];
  turn.section.querySelector(".columns").replaceChildren();
  const responses = selectedModels().map((model, column) => respond(model, turn, column, running.signal));
  turn.section.scrollIntoView({block: "end"});
  await Promise.all(responses);
  setRunning(null);
  element("message").focus();
}

async function send() {
  const text = element("message").value;
  if (running || !models.length || !(text.trim() || element("pictures").files.length)) return;
  const reading = readPictures(element("pictures"));
  element("message").value = element("pictures").value = "";
  const urls = await reading;
  const section = element("turns").appendChild(instantiate("turn"));
  section.querySelector(".user").append(...urls.map(thumbnail), text);
  const parts = [...urls.map((url) => ({type: "image_url", image_url: {url}})), {type: "text", text}];
  turns.push({text: urls.length ? parts : text, section, replies: []});
  await answerLastTurn();
}

function reset() {
  running?.abort();
  turns = [];
  element("turns").replaceChildren();
  element("regenerate").disabled = true;
}

for (const [id, action] of [["composer", send], ["login", connect]]) {
  element(id).addEventListener("submit", (event) => {
    event.preventDefault();
    action();
  });
}
element("message").addEventListener("keydown", (event) => {
  if (event.key === "Enter" && !event.shiftKey && !event.isComposing) {
    event.preventDefault();
    send();
  }
});
element("send").before(Object.assign(pictureInput(), {id: "pictures", ariaLabel: "Pictures", hidden: true}));
element("stop").addEventListener("click", () => running?.abort());
element("regenerate").addEventListener("click", answerLastTurn);
element("reset").addEventListener("click", reset);
element("settings").addEventListener("click", ({target}) => {
  target.setAttribute("aria-expanded", target.getAttribute("aria-expanded") !== "true");
});
connect();
