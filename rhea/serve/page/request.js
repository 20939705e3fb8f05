// Requests to the server, and the form for its API key. The key lasts as long as the browser's tab, and serves both pages.

export const element = (id) => document.getElementById(id);

export function showStatus(text) {
  Object.assign(element("status"), {textContent: text, hidden: text === ""});
}

// Throws an error whose message is for the user.
export async function request(path, options = {}) {
  const headers = {"Content-Type": "application/json", Authorization: `Bearer ${sessionStorage.getItem("key") ?? ""}`};
  const response = await fetch(path, {...options, headers}).catch(() => {
    throw new Error("The server does not answer. Is it still running?");
  });
  if (response.ok) return response;
  const body = await response.json().catch(() => null);
  const message = body?.error?.message ?? `The server cannot be reached: a proxy answers with status ${response.status}.`;
  throw Object.assign(new Error(message), {status: response.status});
}

// Passes the served models to `start`, once the user has given the key that the server may need.
export function connect(start) {
  async function attempt(complaint) {
    try {
      const {data} = await (await request("v1/models")).json();
      element("login").hidden = true;
      showStatus("");
      start(data);
    } catch (error) {
      element("login").hidden = error.status !== 401;
      showStatus(error.status === 401 ? complaint : error.message);
    }
  }
  element("login").addEventListener("submit", (event) => {
    event.preventDefault();
    sessionStorage.setItem("key", element("key").value);
    attempt("That is not the API key.");
  });
  attempt("");
}
