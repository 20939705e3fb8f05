"""What strangers may send to `rhea lighthouse` and to a replica group that serves its state: good requests that were mutated at random.

Both go on, give honest callers their answers, and show no file but those of a checkpoint. tools/check_sanitized.sh runs it for ten minutes
each under the sanitizers.
"""
import json
import os
import pathlib
import random
import re
import socket
import struct
import subprocess
import sys
import time
import urllib.request
from datetime import timedelta

import pytest
from torchft.coordination import LighthouseClient
from program import LONG

pytestmark = [pytest.mark.scalable, pytest.mark.timing]

ROOT = pathlib.Path(__file__).resolve().parents[2]
BIN = pathlib.Path(os.environ.get("RHEA_BIN", ROOT / "build" / "bin")).resolve()
SECRET = b"nobody may read this"


def varint(number):
    out = b""
    while number > 127:
        out += bytes([number & 127 | 128])
        number >>= 7
    return out + bytes([number])


def field(number, value):
    """Of protobuf: an integer or bytes."""
    return varint(number << 3) + varint(value) if isinstance(value, int) else varint(number << 3 | 2) + varint(len(value)) + value


def random_member():
    address = random.choice([b"http://127.0.0.1:1", b"http://[::1]:99999", b"http://", b"\xff\x00", b"http://127.0.0.1:%d" % random.randrange(1, 65536), b"", b"x" * 5000])
    return b"".join([field(1, random.choice([b"", b"a", b"b:1", b"\xf0\x28<script>", os.urandom(8)])), field(2, address), field(3, address),
                     field(4, random.choice([0, 1, 2**63 - 1, 2**64 - 1])), field(5, random.choice([0, 1, 2**64 - 1])), field(6, random.randrange(2)),
                     field(8, random.randrange(3)), field(9, b"handle"), field(77, os.urandom(3))])


def frame(kind, flags, stream, payload):
    return struct.pack(">I", len(payload))[1:] + bytes([kind, flags]) + struct.pack(">I", stream) + payload


def grpc_call(method, message):
    """The bytes of a connection with one call, as HTTP/2 has them."""
    headers = [(b":method", b"POST"), (b":scheme", b"http"), (b":path", b"/torchft.LighthouseService/" + method), (b":authority", b"localhost"),
               (b"content-type", b"application/grpc"), (b"te", b"trailers")]
    packed = b"".join(b"\0" + bytes([len(name)]) + name + bytes([len(value)]) + value for name, value in headers)
    return b"PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n" + frame(4, 0, 0, b"") + frame(1, 4, 1, packed) + frame(0, 1, 1, b"\0" + struct.pack(">I", len(message)) + message)


def mutate(data):
    data = bytearray(data)
    for _ in range(random.choice([0, 1, 1, 3, 10])):
        place = random.randrange(len(data) + 1)
        change = random.randrange(4)
        if change == 0 and place < len(data):
            data[place] = random.randrange(256)
        elif change == 1:
            data[place:place] = os.urandom(random.choice([1, 4, 100]))
        elif change == 2:
            del data[place:place + random.choice([1, 4, 100])]
        else:
            data[place:place] = data[random.randrange(len(data) + 1):][:50]
    return bytes(data)


def random_call():
    message = field(1, random_member()) if random.random() < 0.7 else field(1, os.urandom(4)) + field(1001, random.randrange(2**64))
    call = grpc_call(random.choice([b"Quorum", b"Heartbeat", b"None"]), mutate(message))
    return call if random.random() < 0.6 else call[:24] + mutate(call[24:])


def random_request():
    path = random.choice([b"/", b"/status.json", b"/metrics", b"/step-3", b"/step-3/index.json", b"/step-3/../../secret", b"/step-3/%2e%2e/%2e%2e/secret", b"/step-3//secret", b"/step-3/" + b"a/" * 2000])
    headers = random.choice([b"", b"Range: bytes=0-5,-3\r\n", b"Range: bytes=99999999999999999999-\r\n", b"Content-Length: 99999999999\r\n", b"Transfer-Encoding: chunked\r\n", b"Accept-Encoding: gzip\r\n"])
    request = random.choice([b"GET ", b"GET ", b"POST ", b"HEAD "]) + path + b" HTTP/1.1\r\nHost: x\r\n" + headers + b"\r\n"
    return request if random.random() < 0.3 else mutate(request)


def send(port, data):
    """What came back within a moment."""
    answer = b""
    try:
        with socket.create_connection(("127.0.0.1", port), timeout=5) as connection:
            connection.settimeout(0.02)
            connection.sendall(data)
            while len(answer) < 1 << 20 and (piece := connection.recv(1 << 16)):
                answer += piece
    except OSError:
        pass
    return answer


def attack(process, port, make, seconds, is_well):
    """Returns how often."""
    end, count = time.time() + seconds, 0
    while time.time() < end:
        for _ in range(50):
            data = make()
            if SECRET in send(port, data):
                sys.exit(f"a file that is no checkpoint's was read with {data!r}")
            count += 1
        if process.poll() is not None or not is_well():
            sys.exit(f"after {count} requests the server {'ended with ' + str(process.poll()) if process.poll() is not None else 'answers nobody any more'}; the last one: {data!r}")
    return count


def attack_lighthouse(folder, seconds):
    log = folder / "lighthouse.log"
    with open(log, "w") as file:
        process = subprocess.Popen([BIN / "rhea", "lighthouse", "--bind=127.0.0.1:0", "--status_port=0", "--min_replicas=1", "--join_timeout_ms=50", "--heartbeat_timeout_ms=300"], stderr=file)
    while not (found := re.search(r"listening at \S*:(\d+); status page: http://\S*:(\d+)/", log.read_text(errors="replace"))):
        time.sleep(0.01)
    port, page = int(found[1]), int(found[2])

    def is_well():
        for _ in range(10):
            client = LighthouseClient(f"http://127.0.0.1:{port}", timedelta(seconds=10))  # a new one, as a manager has after an error
            try:
                quorum = client.quorum(replica_id="honest", timeout=timedelta(seconds=2), address="http://127.0.0.1:1", store_address="", step=1, world_size=1, shrink_only=False)
            except TimeoutError:  # it sends no heartbeats, so it counts as lost if it has to wait for one of the strangers
                continue
            with urllib.request.urlopen(f"http://127.0.0.1:{page}/status.json", timeout=10) as answer:
                json.load(answer)
            return any(member.replica_id == "honest" for member in quorum.participants)
        return False

    try:
        print(f"  gRPC: {attack(process, port, random_call, seconds, is_well)} requests", flush=True)
        print(f"  status page: {attack(process, page, random_request, seconds, is_well)} requests", flush=True)
    finally:
        process.terminate()
        status = process.wait(20)
    if status != 0:
        sys.exit(f"the lighthouse ended with {status}:\n{log.read_text(errors='replace')[-3000:]}")


def attack_state_server(folder, program, seconds):
    (folder / "secret").write_bytes(SECRET)
    step = folder / "state" / "step-3"
    step.mkdir(parents=True)
    (folder / "state" / "secret").write_bytes(SECRET)
    (step / "index.json").write_text("{}")
    process = subprocess.Popen([program, folder / "state"], stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True)
    port = int(process.stdout.readline())

    def is_well():
        with urllib.request.urlopen(f"http://127.0.0.1:{port}/step-3/index.json", timeout=20) as answer:
            return answer.read() == b"{}"

    print(f"  state of a group: {attack(process, port, random_request, seconds, is_well)} requests", flush=True)
    process.stdin.close()
    if process.wait(20) != 0:
        sys.exit(f"the server of the state ended with {process.returncode}")


@pytest.fixture
def seconds():
    return float(os.environ.get("RHEA_FUZZ_SECONDS", 5 if LONG else 1))


def test_lighthouse(tmp_path, seconds):
    attack_lighthouse(tmp_path, seconds)


def test_state_server(tmp_path, seconds):
    attack_state_server(tmp_path, BIN / "state_server_runner", seconds)
