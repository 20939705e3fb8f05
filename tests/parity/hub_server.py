"""A Hugging Face hub on loopback, with what huggingface_hub and Rhea ask for: revisions, lists of files, and files, of which the
large ones come from a second server, as from the hub's content delivery network."""
import hashlib
import http.server
import json
import re
import ssl
import sys
import threading
import time
import urllib.parse

LARGE = 1000  # bytes, from which on a file is kept apart
TOKEN = "hf_right"


def git_blob(data):
    return hashlib.sha1(b"blob %d\0" % len(data) + data).hexdigest()


def encode_texts(name, texts, **parquet_options):
    """Returns a file of these documents, in the format and the compression that its name says."""
    import pyarrow.parquet  # most users of this module need no pyarrow

    stem, _, suffix = name.rpartition(".")
    if codec := {"gz": "gzip", "zst": "zstd", "bz2": "bz2"}.get(suffix):
        sink = pyarrow.BufferOutputStream()
        with pyarrow.CompressedOutputStream(sink, codec) as stream:
            stream.write(encode_texts(stem, texts))
        return sink.getvalue().to_pybytes()
    if suffix == "parquet":
        sink = pyarrow.BufferOutputStream()
        pyarrow.parquet.write_table(pyarrow.table({"text": texts, "id": range(len(texts))}), sink, **parquet_options)
        return sink.getvalue().to_pybytes()
    if suffix in ("json", "jsonl"):
        return "".join(json.dumps({"text": text}) + "\n" for text in texts).encode()
    return "\n".join(["text", *texts] if suffix == "csv" else texts).encode()


class Repository:
    def __init__(self, files, gated=False):
        self.files, self.gated = files, gated
        self.commit = hashlib.sha1(repr(sorted(files)).encode()).hexdigest()
        self.entries = {}  # path -> (data, entry), so that a large file is hashed once

    def entry(self, path):
        data = self.files[path]
        if path not in self.entries or self.entries[path][0] is not data:
            entry = {"type": "file", "path": path, "size": len(data)}
            blob = data
            if len(data) >= LARGE:
                sha256 = hashlib.sha256(data).hexdigest()
                blob = f"version https://git-lfs.github.com/spec/v1\noid sha256:{sha256}\nsize {len(data)}\n".encode()
                entry["lfs"] = {"oid": sha256, "size": len(data), "pointerSize": len(blob)}
            self.entries[path] = data, entry | {"oid": git_blob(blob)}
        return self.entries[path][1]

    def tree(self, folder="", recursive=True):
        """Returns the entries in a folder: its subfolders first."""
        prefix = folder + "/" if folder else ""
        names = sorted(path.removeprefix(prefix) for path in self.files if path.startswith(prefix))
        parents = {tuple(parent.split("/")) for parent in {name.rpartition("/")[0] for name in names} if parent}
        folders = sorted({"/".join(parts[: n + 1]) for parts in parents for n in range(len(parts) if recursive else 1)})
        entries = [{"type": "directory", "path": prefix + name, "size": 0, "oid": git_blob(name.encode())} for name in folders]
        return entries + [self.entry(prefix + name) for name in names if recursive or "/" not in name]


class Hub:
    """`repositories`: "models/org/name" or "datasets/org/name" -> Repository. May be changed at any time."""

    def __init__(self, repositories, certificate=None):
        self.repositories = repositories
        self.earlier = {}  # like `repositories`: a commit that is no longer main
        self.page_size = 3  # files in each page of a list
        self.page_failures = []  # statuses for the next requests of a later page
        self.requests = []  # (method, path, headers) of both servers
        self.break_after = None  # bytes, after which a large file's connection breaks
        self.ignore_ranges = False
        self.slow = 0  # seconds between pieces of 100,000 bytes
        self.damage = False
        self.status = None  # of all answers, for a hub that is down
        self.limited_until = 0  # time.time() at which the rate limit resets
        self.sent = 0  # bytes of large files
        self.servers = [serve(self, HubHandler, certificate), serve(self, StoreHandler, certificate)]
        scheme = "https" if certificate else "http"
        self.address, self.store = (f"{scheme}://127.0.0.1:{server.server_port}" for server in self.servers)

    def close(self):
        for server in self.servers:
            server.shutdown()
            server.server_close()

    def api_requests(self):
        return [path for _, path, _ in self.requests if path.startswith("/api/")]

    def downloads(self, suffix=""):
        return [path for method, path, _ in self.requests if method == "GET" and "/api/" not in path and path.endswith(suffix)]


class Server(http.server.ThreadingHTTPServer):
    def handle_error(self, request, client_address):
        if not isinstance(sys.exc_info()[1], OSError):  # clients may go at any time
            super().handle_error(request, client_address)


def serve(hub, handler, certificate):
    server = Server(("127.0.0.1", 0), handler)
    if certificate:
        context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
        context.load_cert_chain(certificate)
        server.socket = context.wrap_socket(server.socket, server_side=True)
    server.hub = hub
    server.daemon_threads = True
    threading.Thread(target=server.serve_forever, args=(0.05,), daemon=True).start()
    return server


class Handler(http.server.BaseHTTPRequestHandler):
    protocol_version = "HTTP/1.1"

    def log_message(self, *_):
        pass

    def do_HEAD(self):
        self.do_GET()

    def do_GET(self):
        self.hub = self.server.hub
        self.hub.requests.append((self.command, self.path, dict(self.headers)))
        if self.hub.status:
            return self.answer(self.hub.status)
        if (left := self.hub.limited_until - time.time()) > 0:
            return self.answer(429, RateLimit=f'"pages";r=7;t=250, "api";r=0;t={int(left) + 1}')
        path, _, query = self.path.partition("?")
        return self.handle_path(urllib.parse.unquote(path), urllib.parse.parse_qs(query))

    def answer(self, status, data=b"", **headers):
        self.send_response(status)
        for name, value in headers.items():
            self.send_header(name.replace("_", "-"), value)
        self.send_header("Content-Length", str(len(data)))
        self.end_headers()
        if self.command == "GET":
            self.wfile.write(data)

    def refuse(self, status, code="", message=""):
        self.answer(status, **({"X_Error_Code": code} if code else {}), X_Error_Message=message or code)


class HubHandler(Handler):
    def handle_path(self, path, query):
        if path in ("/api/models", "/api/datasets"):
            kind = path.split("/")[2]
            names = [name.partition("/")[2] for name in self.hub.repositories if name.startswith(kind)]
            found = [{"id": name} for name in names if query["search"][0].lower() in name.lower()]
            return self.answer(200, json.dumps(found).encode())
        match = re.fullmatch(r"/api/(\w+/[^/]+/[^/]+)/(revision|tree)/([^/]+)/?(.*)", path)
        if match:
            return self.describe(*match.groups(), query)
        match = re.fullmatch(r"/((?:datasets/)?[^/]+/[^/]+)/resolve/([^/]+)/(.+)", path)
        name, revision, file = match.groups()
        return self.send_file(name if name.startswith("datasets/") else f"models/{name}", revision, file)

    def find(self, name, revision, needs_access=False):
        """The repository, or None when the request has been refused."""
        token = (self.headers.get("Authorization") or "").removeprefix("Bearer ")
        repository = self.hub.repositories.get(name)
        if name in self.hub.earlier and revision == self.hub.earlier[name].commit:
            repository = self.hub.earlier[name]
        if token and token != TOKEN:
            self.refuse(401, message="Invalid credentials in Authorization header")
        elif repository is None:
            self.refuse(404 if token else 401, "RepoNotFound", "Repository not found")
        elif revision not in ("main", repository.commit):
            self.refuse(404, "RevisionNotFound", f"Invalid rev id: {revision}")
        elif repository.gated and needs_access and not token:
            self.refuse(401, "GatedRepo", f"Access to {name} is restricted")
        else:
            return repository
        return None

    def describe(self, name, what, revision, folder, query):
        repository = self.find(name, revision)
        if repository is None:
            return None
        if what == "revision":
            described = {"id": name.partition("/")[2], "sha": repository.commit, "private": False, "tags": [], "downloads": 0, "likes": 0}
            return self.answer(200, json.dumps(described).encode())
        if "cursor" in query and self.hub.page_failures:
            return self.answer(self.hub.page_failures.pop())
        recursive = query.get("recursive", ["false"])[0].lower() == "true"
        entries = repository.tree(folder, recursive)
        if folder and not entries:
            return self.refuse(404, "EntryNotFound")
        if repository.gated and not self.headers.get("Authorization"):
            entries = [entry | {"lfs": entry["lfs"] | {"oid": "*" * 64}} if "lfs" in entry else entry for entry in entries]
        begin = int(query.get("cursor", ["0"])[0])
        headers = {}
        if begin + self.hub.page_size < len(entries):
            headers["Link"] = f'<{self.hub.address}{self.path.partition("?")[0]}?recursive={recursive}&cursor={begin + self.hub.page_size}>; rel="next"'
        return self.answer(200, json.dumps(entries[begin : begin + self.hub.page_size]).encode(), **headers)

    def send_file(self, name, revision, file):
        repository = self.find(name, revision, needs_access=True)
        if repository is None:
            return None
        if file not in repository.files:
            return self.refuse(404, "EntryNotFound")
        data = repository.files[file]
        if len(data) < LARGE:
            return self.answer(200, data, ETag=f'"{git_blob(data)}"', X_Repo_Commit=repository.commit)
        sha256 = repository.entry(file)["lfs"]["oid"]
        return self.answer(302, Location=f"{self.hub.store}/{name}/{file}", X_Repo_Commit=repository.commit,
                           X_Linked_Etag=f'"{sha256}"', X_Linked_Size=str(len(data)))


class StoreHandler(Handler):
    """Like a store that signs its addresses, this one refuses tokens."""

    def handle_path(self, path, _):
        if self.headers.get("Authorization"):
            return self.refuse(400, message="a token was sent to another server")
        kind, organisation, name, file = path[1:].split("/", 3)
        data = self.hub.repositories[f"{kind}/{organisation}/{name}"].files[file]
        if self.hub.damage:
            data = data[:-1] + bytes([data[-1] ^ 1])
        asked = not self.hub.ignore_ranges and re.fullmatch(r"bytes=(\d+)-(\d*)", self.headers.get("Range") or "")
        begin = int(asked[1]) if asked else 0
        self.send_response(206 if asked else 200)
        if asked:
            size, data = len(data), memoryview(data)[: int(asked[2] or len(data)) + 1]
            self.send_header("Content-Range", f"bytes {begin}-{len(data) - 1}/{size}")
        self.send_header("Content-Length", str(len(data) - begin))
        self.end_headers()
        if self.command == "GET":
            end = len(data) if self.hub.break_after is None else begin + self.hub.break_after
            for at in range(begin, end, 100_000):
                self.hub.sent += self.wfile.write(data[at : min(end, at + 100_000)])
                time.sleep(self.hub.slow)
            self.close_connection = end < len(data)
        return None
