"""Runs `rhea serve` on a free loopback port."""

import contextlib
import http.client
import json
import os
import pathlib
import re
import signal
import socket
import subprocess
import tempfile
import time

from program import BIN, require, with_fork_server

CHAT, TEXT = "/v1/chat/completions", "/v1/completions"


def user(text):
    return [{"role": "user", "content": text}]


def wait_for(condition, what, timeout=60):
    deadline = time.monotonic() + timeout
    while not (result := condition()):
        require(time.monotonic() < deadline, f"timed out waiting for {what}")
        time.sleep(0.005)
    return result


class Server:
    def __init__(self, process, log):
        self.process, self.log = process, log
        wait_for(lambda: "chat page" in log.read_text() or process.poll() is not None, "the server to start", timeout=300)
        require(process.poll() is None, f"rhea serve ended with {process.returncode}:\n{log.read_text()}")
        self.port = int(re.search(r"http://127\.0\.0\.1:(\d+)/", log.read_text())[1])
        self.url = f"http://127.0.0.1:{self.port}"

    def exchange(self, method, path, body=None, headers=None, timeout=120):
        """Returns the response and its bytes. A dict is sent as JSON, and an iterator in chunks."""
        with contextlib.closing(http.client.HTTPConnection("127.0.0.1", self.port, timeout=timeout)) as connection:
            connection.request(method, path, json.dumps(body) if isinstance(body, dict) else body, headers or {})
            response = connection.getresponse()
            return response, response.read()

    def call(self, path, body=None, headers=None, status=200):
        response, data = self.exchange("GET" if body is None else "POST", path, body, headers)
        require(response.status == status, f"{path} {str(body)[:200]}: expected {status}, got {response.status}: {data[:500]}")
        return json.loads(data)

    def error(self, status, path, body=None, headers=None):
        """Returns the message, after checking that the response is OpenAI's error object."""
        error = self.call(path, body, headers, status)["error"]
        require(error.keys() == {"message", "type", "param", "code"}, f"not an error object: {error}")
        return error["message"]

    def begin(self, path, body, missing_bytes=0):
        """Sends a request and returns its open socket."""
        data = json.dumps(body).encode()
        connection = socket.create_connection(("127.0.0.1", self.port), timeout=120)
        head = f"POST {path} HTTP/1.1\r\nHost: localhost\r\nContent-Length: {len(data) + missing_bytes}\r\n\r\n"
        connection.sendall(head.encode() + data)
        return connection

    def wait_for_load(self, requests, sequences, timeout=60):
        expected = {"status": "ok", "requests": requests, "sequences": sequences}
        wait_for(lambda: self.call("/health") == expected, expected, timeout)

    def memory_mib(self, kind="RssAnon"):
        assert os.environ.get("RHEA_FORK") == "0", "this would measure the fork server's client"
        return int(re.search(rf"{kind}:\s*(\d+)", pathlib.Path(f"/proc/{self.process.pid}/status").read_text())[1]) / 1024


@contextlib.contextmanager
def serve(*arguments, env=None, cwd=None):
    """Yields a Server. On leaving, requires it to be alive or stopped by the test, and to exit with status 0.

    A test that looks at the process, or sends it another signal than SIGTERM, needs the fixture `no_fork_server`.
    """
    environment = with_fork_server({**os.environ, "RHEA_SERVE_API_KEY": "", **(env or {})})
    with tempfile.NamedTemporaryFile() as log:
        command = [BIN / "rhea", "serve", *map(str, arguments), "serve.port=0"]
        process = subprocess.Popen(command, stderr=log, env=environment, cwd=cwd)
        try:
            server = Server(process, pathlib.Path(log.name))
            yield server
            process.send_signal(signal.SIGTERM)
            require(process.wait(timeout=60) == 0, f"rhea serve ended with {process.returncode}:\n{server.log.read_text()}")
        finally:
            process.kill()
            process.wait()


def edit_json(path, **fields):
    path.write_text(json.dumps(json.loads(path.read_text()) | fields))
