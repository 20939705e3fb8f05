// usage: node ai_sdk.mjs BASE_URL. The Vercel AI SDK, with its default endpoint and its references to earlier items.
import assert from "node:assert/strict";
import { createOpenAI } from "@ai-sdk/openai";
import { generateText, Output, stepCountIs, streamText, tool } from "ai";
import { z } from "zod";

const model = createOpenAI({ baseURL: process.argv[2], apiKey: "unused" })("tools");

async function chat(call, providerOptions) {
  const messages = [];
  const turns = [];
  for (const content of ["Hi", "And?", "Bye"]) {
    messages.push({ role: "user", content });
    const result = await call({ model, messages, providerOptions, temperature: 0, maxOutputTokens: 16 });
    turns.push([await result.text, (await result.usage).inputTokens]);
    messages.push(...(await result.response).messages);
  }
  return turns;
}

const expected = await chat(generateText, { openai: { store: false } });
assert.deepEqual(await chat(generateText), expected);
assert.deepEqual(await chat(streamText), expected);

const schema = z.object({ id: z.uuid(), day: z.iso.date(), pair: z.tuple([z.boolean(), z.enum(["a", "b"])]) });
schema.parse((await generateText({ model, prompt: "Hi", output: Output.object({ schema }) })).output);

const tools = { book: tool({ inputSchema: schema, execute: async () => "Done" }) };
const toolChoice = { type: "tool", toolName: "book" };
const { steps } = await generateText({ model, prompt: "Hi", tools, toolChoice, stopWhen: stepCountIs(2) });
assert.deepEqual(steps.map((step) => step.toolResults[0].output), ["Done", "Done"]);
