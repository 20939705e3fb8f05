"""An OpenAI-compatible server on loopback that fails in each way."""

import collections
import contextlib
import http.server
import json
import threading

KEY = "sk-test-0123456789"


def completion(content, finish="stop", **more):
    choice = {"message": {"role": "assistant", "content": content} | more, "finish_reason": finish}
    return {"choices": [choice], "usage": {"prompt_tokens": 3, "completion_tokens": 2}}


class Handler(http.server.BaseHTTPRequestHandler):
    """The prompt names the failure."""

    def do_POST(self):
        request = json.loads(self.rfile.read(int(self.headers["Content-Length"])))
        mock, prompt = self.server, request["messages"][-1]["content"]
        mock.requests.append((self.path, self.headers["Authorization"], request))
        mock.asked[prompt] += 1
        mock.last_headers = self.headers
        if prompt == "stall" or (prompt.startswith("late") and not mock.released.is_set()):
            mock.released.wait(60)
        elif prompt in ("429", "500") and mock.asked[prompt] < 3:
            self.reply(int(prompt), {}, **{"Retry-After": "1" if prompt == "429" else "0"})
        elif prompt in ("400", "401"):
            self.reply(int(prompt), {"error": {"message": f"no good: {KEY}"}})
        elif "response_format" in request and mock.rejects_schemas:
            self.reply(400, {"error": {"message": "no response_format here"}})
        elif prompt == "redirect":
            self.reply(307, {}, Location=f"http://127.0.0.1:{mock.server_port}/elsewhere")
        else:
            unusual = {
                "refuse": completion(None, refusal="No."),
                "empty": completion(""),
                "long": completion("So", "length"),
                "odd": [],
            }
            answer = mock.answer(request)  # a text, the calls of tools, or a status with its body and headers
            if isinstance(answer, tuple):
                self.reply(*answer[:2], **dict(answer[2:]))
                return
            usual = completion(answer) if isinstance(answer, str) else completion(None, "tool_calls", tool_calls=answer)
            self.reply(200, unusual.get(prompt, usual))

    def reply(self, status, body, **headers):
        data = json.dumps(body).encode()
        self.send_response(status)
        for name, value in (headers | {"Content-Length": len(data)}).items():
            self.send_header(name, value)
        self.end_headers()
        self.wfile.write(data)

    def log_message(self, *_):
        pass


class Server(http.server.ThreadingHTTPServer):
    request_queue_size = 64


@contextlib.contextmanager
def hosted_mock(port=0, host="127.0.0.1"):
    with Server((host, port), Handler) as server:
        server.requests, server.asked, server.released = [], collections.Counter(), threading.Event()
        server.address = f"http://{host}:{server.server_port}/v1#teacher"
        server.answer = lambda request: f"<think>Hm.</think> Re: {request['messages'][-1]['content']}"
        server.rejects_schemas = False
        threading.Thread(target=server.serve_forever, args=[0.02], daemon=True).start()
        yield server
        server.released.set()
        server.shutdown()
