"""Schemas as pydantic and zod write them: a random model's responses must validate, and a trained model's must not change."""

import datetime
import ipaddress
import json
import pathlib
import random
import re
import shutil
import subprocess
import uuid
from typing import Annotated, Literal

import jsonschema
import pydantic
import pytest
import rhea_llm
import tiny_base
from program import LONG
from pydantic import Field
from server import CHAT, serve, user
from structured_output_test import Place, Unit, schema_format, serve_tiny_models

pytestmark = [pytest.mark.named("serve.client_schemas"), pytest.mark.scalable, pytest.mark.network]

HERE = pathlib.Path(__file__).parent
# Nearly uniform, with a bias that ends strings and containers.
CLOSING = {str(len(tiny_base.SPECIAL) + ord(character) - ord("!")): 40 for character in '"]}@.:'}
SAMPLING = {"temperature": 20, "top_p": 1, "max_tokens": 1500, "n": 32 if LONG else 4, "seed": 1, "logit_bias": CLOSING}


class Card(pydantic.BaseModel):
    kind: Literal["card"]
    digits: int


class Cash(pydantic.BaseModel):
    kind: Literal["cash"] = "cash"


class Chain(pydantic.BaseModel):
    next: "Chain | None" = None


FIELD_TYPES = {
    "str": str,
    "int": int,
    "float": float,
    "bool": bool,
    "optional": str | None,
    "union": int | str,
    "literal": Literal["a", 1],
    "enum": Unit,
    "positive": pydantic.PositiveInt,
    "fraction": Annotated[float, Field(ge=0, le=1)],
    "multiple": Annotated[int, Field(multiple_of=5)],
    "length": Annotated[str, Field(min_length=2, max_length=9)],
    "prefix": Annotated[str, Field(pattern="^INV-")],
    "pattern_and_length": Annotated[str, Field(pattern=r"\S", min_length=3, max_length=40)],
    "date": datetime.date,
    "time": datetime.time,
    "datetime": datetime.datetime,
    "timedelta": datetime.timedelta,
    "uuid": uuid.UUID,
    "uuid4": pydantic.UUID4,
    "http_url": pydantic.HttpUrl,
    "any_url": pydantic.AnyUrl,
    "ipv4": ipaddress.IPv4Address,
    "ipv6": ipaddress.IPv6Address,
    "ip": pydantic.IPvAnyAddress,
    "path": pathlib.Path,
    "secret": pydantic.SecretStr,
    "bytes": bytes,
    "list": list[Place],
    "tuple": tuple[int, bool],
    "dict": dict[str, int],
    "enum_keys": dict[Unit, int],
    "pattern_keys": dict[Annotated[str, Field(pattern="^a")], int],
    "model": Place,
    "recursive": Chain,
    "tagged_union": Annotated[Card | Cash, Field(discriminator="kind")],
}
REJECTED = {"uniqueItems": set[str], "contentMediaType": pydantic.Json, "multipleOf": Annotated[float, Field(multiple_of=0.5)]}


def request(schema, prompt="Hi"):
    return {"messages": user(prompt), "response_format": schema_format(schema)}


@pytest.fixture(scope="module")
def server(tmp_path_factory):
    with serve_tiny_models(tmp_path_factory.mktemp("random")) as running:
        yield running


def sample(server, schema, **options):
    choices = server.call(CHAT, request(schema) | SAMPLING | options)["choices"]
    assert {choice["finish_reason"] for choice in choices} == {"stop"}
    return [choice["message"]["content"] for choice in choices]


@pytest.mark.parametrize("name", FIELD_TYPES)
def test_pydantic_validates_the_responses(server, name):
    model = pydantic.create_model("Answer", value=FIELD_TYPES[name])
    for text in sample(server, model.model_json_schema()):
        model.model_validate_json(text)


@pytest.mark.parametrize("keyword", REJECTED)
def test_other_types_are_rejected_by_name(server, keyword):
    assert keyword in server.error(400, CHAT, request(pydantic.TypeAdapter(REJECTED[keyword]).json_schema()))


@pytest.mark.parametrize("pattern", ["", "^$|^a", "(^a|[!-~]$)", r'^a"\\\n$', r"^[^\s@]{2}$", "(?i)^ab", "^(?P<x>[à-ü😀]).$"])
def test_responses_match_the_pattern(server, pattern):
    schema = {"type": "string", "pattern": pattern}
    for text in sample(server, schema):
        jsonschema.validate(json.loads(text), schema)


def random_regex(rng, depth=0):
    if depth == 2 or rng.random() < 0.3:
        atom = rng.choice(["a", "b", "c", "[ab]", "é"])
    else:
        atom = "(" + rng.choice(["", "|"]).join(random_regex(rng, depth + 1) for _ in range(2)) + ")"
    return atom + rng.choice(["", "", "?", "?", "+", "*", "{2,}", "{0,2}", "{2}"])


def test_nested_quantifiers_match_as_in_python(server):
    rng = random.Random(0)
    patterns = [r"1(\.\d+)?", "(ab+|c){2,}", *(random_regex(rng) + random_regex(rng) for _ in range(200 if LONG else 10))]
    for index, pattern in enumerate(patterns):
        schema = {"type": "string", "pattern": f"^{pattern}$"} | ({"maxLength": 40} if index % 3 == 2 else {})
        for text in sample(server, schema, n=8):
            assert re.fullmatch(pattern, json.loads(text))


@pytest.mark.parametrize(("count", "required"), [(3, 1), (8, 0), (8, 2), (9, 7)])
def test_keys_come_once_in_any_order(server, count, required):
    names = ["a", "ab", "abc", 'q"', "größe", "b,", "{", "c", "d"][:count]
    schema = {"properties": {name: {"const": [{"a": "a"}]} for name in names}, "required": names[:required]}
    comma = {str(len(tiny_base.SPECIAL) + ord(",") - ord("!")): 40}
    orders = set()
    for text in sample(server, schema, n=12, logit_bias=comma):
        jsonschema.validate(json.loads(text), schema)
        keys = [key for key, _ in json.loads(text, object_pairs_hook=list)]
        assert len(keys) == len(set(keys))
        orders.add(tuple(map(names.index, keys)))
    assert any(list(order) != sorted(order) for order in orders)


def test_a_record_repeats_no_key(server):
    schema = {"type": "object", "propertyNames": {"pattern": "^[ab]$"}, "additionalProperties": {"type": "null"}}
    texts = sample(server, schema, n=24, logit_bias={})
    assert max(len(json.loads(text, object_pairs_hook=list)) for text in texts) == 2
    assert all(text.count('"a"') <= 1 for text in texts)


def test_a_large_bound_holds(server):
    for text in sample(server, {"type": "string", "pattern": "^.{130,140}$"}):
        assert 130 <= len(json.loads(text)) <= 140


def test_a_large_bound_allows_escapes(server):
    backslash = {str(len(tiny_base.SPECIAL) + ord("\\") - ord("!")): 60}
    texts = sample(server, {"type": "string", "pattern": "^.{20,500}$"}, logit_bias=CLOSING | backslash)
    assert any("\\" in text for text in texts)
    assert all(re.fullmatch(".{20,500}", json.loads(text)) for text in texts)


def test_a_posix_class_is_rejected(server):
    assert "POSIX" in server.error(400, CHAT, request({"type": "string", "pattern": "^[[:alpha:]]+$"}))


def test_an_enum_beside_a_tag_stays_optional(server):
    options = [{"properties": {"kind": {"const": i}, "size": {"enum": [i, i + 1]}}} for i in (1, 3)]
    assert {len(json.loads(text)) for text in sample(server, {"oneOf": options}, n=16)} == {1, 2}


TRAINED = {"z": 'INV-7 "x"\ny', "b": [1, True], "a": {"k": 2}}


@pytest.fixture(scope="module")
def run(tmp_path_factory):
    folder = tiny_base.prepare(tmp_path_factory.mktemp("trained"))
    tiny_base.write_chats(folder / "chats.jsonl", question="Hi", answer=json.dumps(TRAINED))
    settings = ["adapter.kind=none", "optimizer.lr=0.01", "training.steps=150", "checkpoint.interval=150"]
    tiny_base.finetune(folder, *settings, "validation.enable=false", "eval.enable=false")
    return folder / "run"


def test_a_schema_keeps_the_trained_response(run):
    record = {"type": "object", "propertyNames": {"type": "string"}, "additionalProperties": {"type": "number"}}
    pair = {"items": [{"type": "integer", "example": 1}, {"type": "boolean"}], "additionalItems": False}
    strings = [{"pattern": pattern} for pattern in ("^INV-", r"\S", "y$", "^q$|7", "(^I|^J)N")]
    strings += [{"pattern": "V", "maxLength": 11}, {"format": "ends_with", "allOf": [{"pattern": "^I.*"}, {"pattern": ".*y$"}]}]
    with serve(run) as trained:
        for index, string in enumerate(strings):
            unused = {f"slot{i}": {"type": "string"} for i in range(index % 2 * 40)}
            properties = {"a": record, "b": pair, **unused, "z": {"type": "string", **string}}
            schema = {"id": "order", "properties": properties, "required": ["a", "b"][: index % 3]}
            reply = trained.call(CHAT, request(schema) | {"temperature": 0})
            assert reply["choices"][0]["message"]["content"] == json.dumps(TRAINED), string


def test_python_takes_a_pydantic_class(run):
    Place.model_validate_json(rhea_llm.Run(run).chat("Hi", schema=Place))


@pytest.fixture(scope="module")
def node_project(tmp_path_factory):
    if not shutil.which("npm"):
        subprocess.run([HERE.parents[1] / "tools/setup.sh", "--system", "npm"], check=True)
    folder = shutil.copytree(HERE / "node_clients", tmp_path_factory.mktemp("node") / "project")
    subprocess.run(["npm", "install", "--no-audit", "--no-fund", "--ignore-scripts"], cwd=folder, check=True)
    return folder


@pytest.mark.long
@pytest.mark.parametrize("script", ["zod_types.mjs", "ai_sdk.mjs"])
def test_node_clients(server, node_project, script):
    subprocess.run(["node", script, f"{server.url}/v1", json.dumps(SAMPLING)], cwd=node_project, check=True)
