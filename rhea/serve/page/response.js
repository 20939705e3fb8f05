// Shows one model's response in its card. Only markdown-it's output is inserted as HTML. It escapes raw HTML and rejects script
// links, and images are off, so that a response cannot make the browser fetch anything.

const markdown = window.markdownit?.({html: false, breaks: true}).disable("image");

function showContent(content, text) {
  const isMarkdown = markdown !== undefined && document.getElementById("markdown").checked;
  content.classList.toggle("plain", !isMarkdown);
  if (!isMarkdown) {
    content.textContent = text;
    return;
  }
  content.innerHTML = markdown.render(text);
  for (const link of content.querySelectorAll("a")) {
    Object.assign(link, {target: "_blank", rel: "noreferrer", title: link.href});
  }
}

function callText(call) {
  return `${call.function.name}(${call.function.arguments})`;
}

// Adds a streamed choice to the reply.
export function addDelta(reply, choice) {
  const {message} = reply;
  reply.reasoning += choice.delta?.reasoning_content ?? "";
  message.content += choice.text ?? choice.delta.content ?? "";
  for (const {index, id, function: part} of choice.delta?.tool_calls ?? []) {
    message.tool_calls ??= [];
    message.tool_calls[index] ??= {id, type: "function", function: {name: "", arguments: ""}};
    message.tool_calls[index].function.name += part.name ?? "";
    message.tool_calls[index].function.arguments += part.arguments ?? "";
  }
}

export function showReply(card, {label, message, reasoning, note, hasFailed}) {
  card.querySelector("h2").textContent = label;
  card.querySelector("details").hidden = reasoning === "";
  card.querySelector(".reasoning").textContent = reasoning;
  card.querySelector(".note").textContent = note;
  card.querySelector(".note").classList.toggle("error", hasFailed);
  showContent(card.querySelector(".content"), message.content);
  const calls = (message.tool_calls ?? []).map((call) => Object.assign(document.createElement("pre"), {textContent: callText(call)}));
  card.querySelector(".calls").replaceChildren(...calls);
}

export function messageText(message) {
  return [message.content, ...(message.tool_calls ?? []).map(callText)].filter(Boolean).join("\n");
}

// The clipboard API needs HTTPS or localhost.
export async function copyMessage(message) {
  const text = messageText(message);
  if (navigator.clipboard) {
    await navigator.clipboard.writeText(text);
    return;
  }
  const area = document.body.appendChild(Object.assign(document.createElement("textarea"), {value: text}));
  area.select();
  document.execCommand("copy");
  area.remove();
}
