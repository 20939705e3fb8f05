// Sends each message to one or two models and streams their responses side by side. Text from the user, the models and the
// server enters the page through textContent only.

const element = (id) => document.getElementById(id);
const instantiate = (id) => element(id).content.firstElementChild.cloneNode(true);

let models = [];
const histories = new Map();  // model id -> its messages so far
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
  select.addEventListener("change", reset);
  const label = document.createElement("label");
  label.append(title, select);
  element("models").append(label);
}

function selectedModels() {
  const ids = [...element("models").querySelectorAll("select")].map((select) => select.value);
  return [...new Set(ids)].filter(Boolean).map((id) => models.find((model) => model.id === id));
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
  element("send").disabled = false;
}

function requestBody(model, text) {
  const number = (id) => (element(id).value === "" ? null : Number(element(id).value));
  const body = {
    model: model.id, temperature: number("temperature"), max_tokens: number("max-tokens"),
    stream: true, stream_options: {include_usage: true},
  };
  if (!model.has_chat_template) return {...body, prompt: text};
  const system = element("system").value ? [{role: "system", content: element("system").value}] : [];
  return {...body, messages: [...system, ...(histories.get(model.id) ?? []), {role: "user", content: text}]};
}

// Follows the end of the conversation, unless the user has scrolled up.
function keepScrolled(change) {
  const turns = element("turns");
  const isAtEnd = turns.scrollHeight - turns.scrollTop - turns.clientHeight < 40;
  change();
  if (isAtEnd) turns.scrollTop = turns.scrollHeight;
}

// Streams the response into the card and returns the note to show below it.
async function streamResponse(model, text, card, signal) {
  const path = model.has_chat_template ? "v1/chat/completions" : "v1/completions";
  const notes = model.has_chat_template ? [] : ["no chat template: continues your text"];
  const start = performance.now();
  const response = await request(path, {method: "POST", body: JSON.stringify(requestBody(model, text)), signal});
  for await (const {choices: [choice], usage} of readEvents(response)) {
    if (usage) notes.unshift(`${usage.completion_tokens} tokens in ${((performance.now() - start) / 1000).toFixed(1)} s`);
    if (choice?.finish_reason === "length") notes.push("cut off at the length limit");
    keepScrolled(() => {
      card.querySelector(".content").textContent += choice?.text ?? choice?.delta.content ?? "";
      if (choice?.delta?.reasoning_content) {
        card.querySelector("details").hidden = false;
        card.querySelector(".reasoning").textContent += choice.delta.reasoning_content;
      }
    });
  }
  return notes.join(" · ");
}

async function respond(model, text, row, signal) {
  const card = row.appendChild(instantiate("response"));
  card.querySelector("h2").textContent = modelLabel(model);
  card.ariaBusy = "true";
  const note = await streamResponse(model, text, card, signal).catch((error) => {
    card.querySelector(".note").classList.toggle("error", !signal.aborted);
    return signal.aborted ? "stopped" : error.message;
  });
  keepScrolled(() => card.querySelector(".note").append(note));
  card.ariaBusy = "false";
  const content = card.querySelector(".content").textContent;
  if (content && card.isConnected) {
    histories.set(model.id, [...(histories.get(model.id) ?? []), {role: "user", content: text}, {role: "assistant", content}]);
  }
}

function setRunning(controller) {
  running = controller;
  element("send").hidden = controller !== null;
  element("stop").hidden = controller === null;
}

async function send() {
  const text = element("message").value;
  if (running || !models.length || !text.trim()) return;
  element("message").value = "";
  setRunning(new AbortController());
  const turn = element("turns").appendChild(instantiate("turn"));
  turn.querySelector(".user").textContent = text;
  const responses = selectedModels().map((model) => respond(model, text, turn.querySelector(".columns"), running.signal));
  turn.scrollIntoView({block: "end"});
  await Promise.all(responses);
  setRunning(null);
  element("message").focus();
}

function reset() {
  running?.abort();
  histories.clear();
  element("turns").replaceChildren();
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
element("stop").addEventListener("click", () => running?.abort());
element("reset").addEventListener("click", reset);
connect();
