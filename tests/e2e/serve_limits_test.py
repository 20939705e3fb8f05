"""Access checks, limits, failures and shutdown of `rhea serve`, and its memory under mixed load."""

import concurrent.futures
import gzip
import json
import random
import signal

import numpy as np
import pytest
import tiny_base
from program import LONG, require, rhea
from safetensors.numpy import load_file, save_file
from server import CHAT, TEXT, edit_json, serve, user, wait_for

pytestmark = [pytest.mark.named("serve.limits"), pytest.mark.scalable, pytest.mark.timing]
pytestmark += [pytest.mark.usefixtures("no_fork_server")]

HELLO = {"messages": user("Hello"), "max_tokens": 4}
ENDLESS = {"prompt": "Hi", "max_tokens": 1_000_000, "ignore_eos": True}
MIB = 1 << 20


def long_context_model(folder):
    model = tiny_base.make_base(f"{folder}/tiny")
    edit_json(model / "config.json", max_position_embeddings=1_000_000)
    return model


def read_all(connection):
    with connection, connection.makefile("rb") as file:
        return file.read().decode()


def access_checks(folder):
    settings = ["serve.allowed_hosts=rhea.test", "serve.allowed_origins=http://localhost:3000"]
    with serve(tiny_base.make_base(f"{folder}/tiny"), *settings, env={"RHEA_SERVE_API_KEY": "secret"}) as server:
        key = {"Authorization": "Bearer secret"}
        for wrong in ("", "Bearer ", "Bearer secre", "Bearer secretsecret", "secret"):
            for path, body in ((CHAT, HELLO), ("/v1/models", None), ("/tokenize", {"prompt": "Hi"})):
                server.error(401, path, body, {"Authorization": wrong})
        for host in ("localhost:1", "LOCALHOST", "[::1]:80", "rhea.test:8000"):
            server.call(CHAT, HELLO, key | {"Host": host})
        for host in ("other.test", "localhost.other.test:8000", "127.0.0.1.other.test", ""):
            require("allowed_hosts" in server.error(403, CHAT, HELLO, key | {"Host": host}), host)
            server.error(403, "/", None, {"Host": host})
        for origin in ("http://other.test", "null", "http://127.0.0.1:1"):
            require("allowed_origins" in server.error(403, CHAT, HELLO, key | {"Origin": origin}), origin)
        server.call(CHAT, HELLO, key | {"Origin": server.url})
        preflight, _ = server.exchange("OPTIONS", CHAT, headers={"Origin": "http://localhost:3000"})
        require(preflight.status == 204 and preflight.getheader("Access-Control-Allow-Origin") == "http://localhost:3000", "CORS")
        require("secret" not in server.log.read_text(), "the log shows the key")
        tiny_base.require_error(rhea("serve", f"{folder}/tiny", f"serve.port={server.port}", check=False, timeout=60), "in use")


def disconnects_free_the_queue(folder):
    with serve(long_context_model(folder), "serve.max_requests=3", "serve.max_batch=2") as server:
        clients = [server.begin(TEXT, ENDLESS | {"stream": stream}) for stream in (True, False, False)]
        server.wait_for_load(requests=3, sequences=3)
        require("max_requests" in server.error(429, CHAT, HELLO), "a full queue")
        server.call("/v1/models")
        while clients:  # the waiting request first
            clients.pop().close()
            server.wait_for_load(requests=len(clients), sequences=len(clients), timeout=10)
        server.call(CHAT, HELLO)

        streamed, whole = (server.begin(TEXT, ENDLESS | {"stream": stream}) for stream in (True, False))
        server.wait_for_load(requests=2, sequences=2)
        server.process.send_signal(signal.SIGINT)
        events = read_all(streamed)
        require("shutting down" in events, f"a stream ends without an error event: {events[-300:]!r}")
        require(read_all(whole).startswith("HTTP/1.1 503"), "a request ends without status 503")
        server.process.wait(timeout=60)


def test_a_response_that_begins_during_shutdown_has_its_body(tmp_path):
    """A stream's body is written in the same way, but only tokenizing takes long enough to stop the server before it."""
    with serve(tiny_base.make_base(tmp_path / "tiny"), "serve.max_body_mib=8") as server:
        idle = server.memory_mib()
        connection = server.begin("/tokenize", {"prompt": "a" * 7 * MIB})
        wait_for(lambda: server.memory_mib() > idle + 50, "the tokenizer to start")
        server.process.send_signal(signal.SIGINT)
        head, _, body = read_all(connection).partition("\r\n\r\n")
        server.process.wait(timeout=60)
    assert head.startswith("HTTP/1.1 200")
    assert f"Content-Length: {len(body)}" in head.splitlines()


def broken_models(folder):
    good, nan, template, picky = (tiny_base.make_base(f"{folder}/{name}") for name in ("good", "nan", "template", "picky"))
    weights = load_file(nan / "model.safetensors")
    save_file(weights | {"model.norm.weight": weights["model.norm.weight"] * np.nan}, nan / "model.safetensors")
    edit_json(template / "tokenizer_config.json", chat_template="{% for m in messages %}")
    refusal = "{% if messages[0].role == 'system' %}{{ raise_exception('No system role') }}{% endif %}"
    edit_json(picky / "tokenizer_config.json", chat_template=refusal + tiny_base.CHATML)
    with serve("good", "nan", "template", "picky", cwd=folder) as server:
        for _ in range(2):
            require("NaN" in server.error(500, CHAT, HELLO | {"model": "nan"}), "NaN logits")
        _, events = server.exchange("POST", CHAT, HELLO | {"model": "nan", "stream": True})
        require("NaN" in json.loads(events.removeprefix(b"data: "))["error"]["message"], f"NaN logits in a stream: {events}")
        require("/v1/completions only" in server.error(400, CHAT, HELLO | {"model": "template"}), "a broken template")
        server.call(TEXT, {"model": "template", "prompt": "Hi"})
        system = [{"role": "system", "content": "Be brief."}, *user("Hi")]
        require("No system role" in server.error(400, CHAT, {"model": "picky", "messages": system}), "a template's exception")
        server.call(CHAT, HELLO | {"model": "good"})
        server.wait_for_load(requests=0, sequences=0)
    with serve(template, "serve.template=chatml", "serve.max_new_tokens=3", "serve.dtype=bfloat16") as server:
        usage = server.call(CHAT, {"messages": user("Hi"), "ignore_eos": True})["usage"]
        require(usage["completion_tokens"] == 3, f"serve.max_new_tokens: {usage}")
    for arguments, words in [(["/no/such/model"], "no such model"), ([good, good], "twice"), (["serve.port=0"], "serve.models"),
                             ([good, "serve.names=a,b"], "2 names"), ([good, "serve.allowed_origins=a.test"], "scheme")]:
        tiny_base.require_error(rhea("serve", *arguments, check=False, timeout=60), words)


def send_mixed_request(server, index):
    rng = random.Random(index)
    chat = {"messages": user(rng.randbytes(rng.randint(1, 60)).hex()), "max_tokens": rng.randint(1, 12), "seed": index}
    valid = json.dumps(chat).encode()

    def stream():
        require(server.exchange("POST", CHAT, chat | {"stream": True})[1].endswith(b"data: [DONE]\n\n"), "a stream is cut off")

    def leave_stream():
        with server.begin(TEXT, ENDLESS | {"stream": True, "logprobs": 0, "max_tokens": 100_000}) as connection:
            connection.recv(1)

    def mutate():
        position = rng.randrange(len(valid))
        response, data = server.exchange("POST", CHAT, valid[:position] + rng.randbytes(1) + valid[position + 1 :])
        require(response.status in (200, 400) and json.loads(data), f"request {index}: {response.status} {data}")

    actions = [
        lambda: server.call(CHAT, chat),
        lambda: server.call(TEXT, {"prompt": [rng.randbytes(40).hex()] * 2, "echo": True, "logprobs": 5, "max_tokens": 2}),
        stream,
        leave_stream,
        mutate,
        lambda: server.begin(TEXT, ENDLESS).close(),
        lambda: server.begin(CHAT, chat, missing_bytes=100).close(),
        lambda: server.error(400, CHAT, rng.choice([valid[:-5], b"", b"[]", b"[" * 100_000, b'{"messages": "\xff"}'])),
        lambda: server.error(400, CHAT, valid, {"Content-Type": "multipart/form-data; boundary=x"}),
        lambda: server.error(404, "/" + "x" * rng.choice([10, 8000]), b""),
        lambda: server.error(413, CHAT, b" " * (MIB + 1)),
        lambda: server.error(413, CHAT, iter([b" " * MIB, valid])),
        lambda: server.error(413, CHAT, gzip.compress(b" " * 2 * MIB), {"Content-Encoding": "gzip"}),
    ]
    actions[index % len(actions)]()


def memory_is_flat_under_mixed_load(folder):
    warm_up, count = 650, 2000 if LONG else 520
    with serve(tiny_base.make_base(f"{folder}/tiny"), "serve.max_body_mib=1", "serve.cache_mib=1") as server:
        memory = []
        with concurrent.futures.ThreadPoolExecutor(8) as pool:
            for indices in (range(warm_up), range(warm_up, warm_up + count)):
                list(pool.map(lambda index: send_mixed_request(server, index), indices))
                server.wait_for_load(requests=0, sequences=0)
                memory.append(server.memory_mib())
        server.call(CHAT, json.dumps(HELLO).ljust(MIB).encode())
    print(f"{memory[0]:.1f} MiB after the warm-up, {memory[1]:.1f} MiB after {count} more requests")
    # The heap keeps its high-water mark, which depends on how many of the 8 clients send a large body at the same time.
    require(memory[1] - memory[0] < 8, "memory grows")
