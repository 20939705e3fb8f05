// usage: node zod_types.mjs BASE_URL SAMPLING_JSON. zod must accept what a random model writes for its schemas.
import assert from "node:assert/strict";
import { z } from "zod";

const chain = z.object({ get next() { return chain.nullable(); } });
const enforced = {
  string: z.string(),
  number: z.number(),
  int: z.int(),
  boolean: z.boolean(),
  literal: z.literal("a"),
  enum: z.enum(["a", "b"]),
  optional: z.string().optional(),
  nullable: z.string().nullable(),
  default: z.int().default(1).describe("A count"),
  range: z.number().min(0).max(1),
  positive: z.int().positive(),
  length: z.string().min(2).max(9),
  regex: z.string().regex(/^[A-Z]{2}\d+$/).max(6),
  affixes: z.string().startsWith("a").endsWith(".").max(20),
  includes: z.string().includes("@"),
  email: z.email(),
  boundedEmail: z.email().max(254),
  url: z.url(),
  uuid: z.uuid(),
  ulid: z.ulid(),
  date: z.iso.date(),
  time: z.iso.time(),
  datetime: z.iso.datetime(),
  ipv4: z.ipv4(),
  ipv6: z.ipv6(),
  base64: z.base64(),
  phone: z.e164(),
  array: z.array(z.boolean()).min(1).max(3),
  tuple: z.tuple([z.int(), z.boolean()]),
  tupleWithRest: z.tuple([z.int()], z.boolean()),
  record: z.record(z.string(), z.int()),
  enumRecord: z.record(z.enum(["a", "b"]), z.int()),
  object: z.object({ a: z.int(), b: z.boolean().optional() }),
  union: z.union([z.int(), z.string()]),
  tagged: z.discriminatedUnion("k", [z.object({ k: z.literal("a"), n: z.int() }), z.object({ k: z.literal("b") })]),
  intersection: z.object({ a: z.int() }).and(z.object({ b: z.int() })),
  recursive: chain,
};
const rejected = { lookahead: z.iso.duration(), jwt: z.jwt(), multipleOf: z.int().multipleOf(5) };

async function ask(type, target) {
  const response_format = { type: "json_schema", json_schema: { name: "answer", schema: z.toJSONSchema(type, { target }) } };
  const body = JSON.stringify({ messages: [{ role: "user", content: "Hi" }], response_format, ...JSON.parse(process.argv[3]) });
  return (await fetch(`${process.argv[2]}/chat/completions`, { method: "POST", body })).json();
}

const failures = [];
for (const target of ["draft-7", "draft-2020-12"]) {
  for (const [name, value] of Object.entries(enforced)) {
    const type = z.object({ value });
    const reply = await ask(type, target);
    const isInvalid = (choice) => choice.finish_reason !== "stop" || !type.safeParse(JSON.parse(choice.message.content)).success;
    const failure = reply.error?.message ?? reply.choices.find(isInvalid)?.message.content;
    if (failure !== undefined) failures.push(`${name}, ${target}: ${failure}`);
  }
  for (const [word, type] of Object.entries(rejected)) {
    assert.match((await ask(type, target)).error.message, new RegExp(word));
  }
}
assert.deepEqual(failures, []);
