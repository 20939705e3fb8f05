"""`rhea serve` under large requests and slow clients, and its answers to requests of the wrong form."""

import collections
import concurrent.futures
import contextlib
import json
import select
import socket
import time

import pytest
import tiny_base
from program import LONG, require
from server import CHAT, TEXT, edit_json, serve, user

pytestmark = [pytest.mark.named("serve.load"), pytest.mark.scalable, pytest.mark.timing]
pytestmark += [pytest.mark.usefixtures("no_fork_server")]

HELLO = {"messages": user("Hello"), "max_tokens": 1}
HEAD = f"POST {CHAT} HTTP/1.1\r\nHost: localhost\r\n".encode()
HEAD_AND_BODY = HEAD + b"Content-Length: 4000000\r\n\r\n{"
ONE_THREAD = {"OMP_NUM_THREADS": "1"}


def model_with_merges(folder, context):
    """Its longest token is 128 times "a": context x longest token is no bound for a long context."""
    model = tiny_base.make_base(f"{folder}/tiny")
    edit_json(model / "config.json", max_position_embeddings=context)
    tokenizer = json.loads((model / "tokenizer.json").read_text())
    vocab = tokenizer["model"]["vocab"]
    for power, unused in enumerate("ĀāĂăĄąĆ"):
        vocab["a" * (2 << power)] = vocab.pop(unused)
        tokenizer["model"]["merges"].append(["a" * (1 << power)] * 2)
    (model / "tokenizer.json").write_text(json.dumps(tokenizer))
    return model


def flood(server, path, body, count=80):
    """Sends the requests at once. Returns their statuses and the rise of the peak resident memory in MB."""
    data, before = json.dumps(body, separators=(",", ":")).encode(), server.memory_mib("VmRSS")
    with concurrent.futures.ThreadPoolExecutor(count) as pool:
        responses = pool.map(lambda _: server.exchange("POST", path, data, timeout=600)[0], range(count))
        statuses = collections.Counter(response.status for response in responses)
    rise = (server.memory_mib("VmHWM") - before) * 1.048576
    print(f"{count} x {len(data) / 1e6:.1f} MB to {path}: {dict(statuses)}, peak memory +{rise:.0f} MB", flush=True)
    return statuses, rise


def large_requests_take_bounded_memory(folder):
    cases = [(2048, CHAT, {"messages": user("a" * 3_900_000)}, 400), (131072, TEXT, {"prompt": "ab " * 1_300_000}, 400)]
    if LONG:
        cases += [
            (2048, CHAT, {"messages": user("a") * 130_000}, 400),
            (2048, TEXT, {"prompt": [1] * 1_950_000}, 400),
            (2048, "/tokenize", {"prompt": "a" * 3_900_000}, 200),
        ]
    for context, path, body, expected in cases:
        with serve(model_with_merges(folder, context), env=ONE_THREAD) as server:
            statuses, rise = flood(server, path, body)
            require(expected in statuses and statuses.keys() <= {expected, 429}, f"statuses: {statuses}")
            require(rise < 500, f"the peak memory rose by {rise:.0f} MB")
            server.wait_for_load(requests=0, sequences=0)
            server.call(CHAT, json.dumps(HELLO).ljust(3_900_000).encode())  # nothing of the budget is still held


def long_prompts_are_judged_by_their_tokens(folder):
    with serve(model_with_merges(folder, 1024), env=ONE_THREAD) as server:
        usage = server.call(TEXT, {"prompt": "a" * 128 * 1024, "max_tokens": 1})["usage"]
        require(usage["prompt_tokens"] == 1024, f"the prompt fills the context: {usage}")
        require("has 1025 tokens" in server.error(400, TEXT, {"prompt": "a" * 128 * 1025}), "one token too many")
        before = server.memory_mib("VmHWM")
        error = server.call(TEXT, {"prompt": "a" * 3_900_000}, status=400)["error"]
        require((error["code"], error["param"]) == ("context_length_exceeded", "prompt"), error)
        require(server.memory_mib("VmHWM") - before < 60, "the prompt was tokenized in full")
        biases = ",".join(['"20":1'] * 100_000)
        require("MiB" in server.error(400, TEXT, f'{{"prompt":"Hi","n":256,"logit_bias":{{{biases}}}}}'), "n copies")
        longest = server.call("/tokenize", {"prompt": "a" * 128})["tokens"][-1]
        require("MiB" in server.error(400, "/detokenize", {"tokens": [longest] * 200_000}), "25 MB of text")


def a_full_queue_rejects_before_parsing(folder):
    with serve(model_with_merges(folder, 1_000_000), "serve.max_requests=1", env=ONE_THREAD) as server:
        with server.begin(TEXT, {"prompt": "Hi", "max_tokens": 1_000_000, "ignore_eos": True}):
            server.wait_for_load(requests=1, sequences=1)
            response, data = server.exchange("POST", CHAT, b"not JSON")
            found = (response.status, response.getheader("Retry-After"), json.loads(data)["error"]["type"])
            require(found == (429, "1", "rate_limit_error"), found)
            server.call("/tokenize", {"prompt": "Hi"})
        server.wait_for_load(requests=0, sequences=0)
        for _ in range(3):
            server.error(400, CHAT, b"not JSON")


def connect(server, stack, start):
    connection = stack.enter_context(socket.create_connection(("127.0.0.1", server.port), timeout=20))
    connection.sendall(start)
    return connection


def slow_senders_block_nobody(folder):
    with contextlib.ExitStack() as stack, serve(tiny_base.make_base(f"{folder}/tiny"), "serve.max_requests=4") as server:
        senders = []
        for count in (100, 400):  # the second is more than the server keeps
            senders += [connect(server, stack, (HEAD, HEAD_AND_BODY)[i % 2]) for i in range(count - len(senders))]
            begin = time.monotonic()
            server.call("/health")
            server.call(CHAT, HELLO)
            seconds = time.monotonic() - begin
            print(f"/health and a chat beside {count} slow senders: {seconds:.2f} s")
            require(seconds < 4, "they waited until the silent senders were dropped, after 5 s")
            answered = select.select(senders, [], [], 0)[0]
            require(senders[-1] not in answered and (senders[0] in answered) == (count == 400), "only the oldest make room")
        require(senders[0].recv(100).startswith(b"HTTP/1.1 503"), "an evicted client is not told")


def requests_have_a_deadline(folder):
    with serve(tiny_base.make_base(f"{folder}/tiny"), "serve.max_receive_seconds=1") as server, contextlib.ExitStack() as stack:
        begin = time.monotonic()
        senders = [connect(server, stack, start) for start in (b"GET /", HEAD, HEAD_AND_BODY)]
        while senders:
            require(time.monotonic() - begin < 10, "a client that keeps sending is never dropped")
            for answered in select.select(senders, [], [], 0.3)[0]:
                response = answered.recv(1000)
                require(response.startswith(b"HTTP/1.1 408") and b"max_receive_seconds" in response, response)
                require(time.monotonic() - begin >= 1, "dropped before the deadline")
                senders.remove(answered)
            for sender in senders:
                with contextlib.suppress(ConnectionError):
                    sender.sendall(b"x")
        server.call("/health", headers={"Cookie": "x" * 8000})
        server.error(431, "/health", headers={f"X-{i}": "x" * 1000 for i in range(100)})
        response, data = server.exchange("GET", "/health", headers={"Range": "bytes=0-,0-"})
        require(response.status == 200 and json.loads(data)["status"] == "ok", f"ranges multiply the response: {data}")


def errors_speak_of_the_request(folder):
    model = tiny_base.make_base(f"{folder}/tiny")
    edit_json(model / "tokenizer_config.json", chat_template="{# 'document' #}" + tiny_base.CHATML)
    image = [{"type": "image_url", "image_url": {"url": "data:,"}}]
    with serve(model) as server:
        for body, param in [
            ({"messages": [{"role": "wizard", "content": "Hi"}]}, "messages[0].role"),
            ({"messages": user(5)}, "messages[0].content"),
            ({"messages": user(None)}, "messages[0]"),
            ({"messages": user(image)}, "messages[0]"),
            (HELLO | {"n": 257}, "n"),
            (b'{"messages": "\xff"}', None),
            (b"{", None),
        ]:
            error = server.call(CHAT, body, status=400)["error"]
            require(error["param"] == param, f"{body}: {error}")
            require(not any(word in error["message"] for word in ("train", "example", "file")), error["message"])
        for role in ("developer", "human", "document"):
            reply = server.call(CHAT, HELLO | {"messages": [{"role": role, "content": "Hi"}]})
            require(reply["choices"][0]["message"]["refusal"] is None, reply)
        tools = [{"type": "function", "function": {"name": "weather"}}]
        require("no place for" in server.error(400, CHAT, HELLO | {"tools": tools}), "tools that the template drops")


def system_messages_merge_if_the_template_demands_it(folder):
    plain, picky = (tiny_base.make_base(f"{folder}/{name}") for name in ("plain", "picky"))
    refusal = "{% for m in messages[1:] if m.role == 'system' %}{{ raise_exception('System message must be first') }}{% endfor %}"
    edit_json(picky / "tokenizer_config.json", chat_template=refusal + tiny_base.CHATML)
    system, developer = {"role": "system", "content": "Be brief."}, {"role": "developer", "content": "Rhyme."}
    merged = [{"role": "system", "content": "Be brief.\n\nRhyme."}, *user("Hi")]
    with serve("plain", "picky", cwd=plain.parent) as server:

        def first_logprob(model, messages):
            reply = server.call(CHAT, HELLO | {"model": model, "messages": messages, "temperature": 0, "logprobs": True})
            return reply["choices"][0]["logprobs"]["content"][0]["logprob"]

        expected = first_logprob("plain", merged)
        for messages in ([system, developer, *user("Hi")], [system, *user("Hi"), developer]):
            require(abs(first_logprob("picky", messages) - expected) < 1e-5, "not merged")  # the cache changes the rounding
            require(abs(first_logprob("plain", messages) - expected) > 1e-4, "merged without need")
