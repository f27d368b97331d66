import { expect, it } from "vitest";
import { z } from "zod";
import {
  bidiStream,
  clientStream,
  createServiceClient,
  defineService,
  registerService,
  type StandardSchema,
  serverStream,
  unary,
} from "../../src/index.ts";
import { createHarness } from "../support/harness.ts";
import { collect } from "./fixture.ts";

const define = (options: { response?: StandardSchema }) =>
  defineService("users", {
    unary: unary(options),
    clientStream: clientStream(options),
    serverStream: serverStream(options),
    bidiStream: bidiStream(options),
  });

/** Serves one row in each kind of method, and calls them from a client that has no schema. */
async function callEachKind(response: StandardSchema) {
  const { server, client, time, log } = createHarness();
  const get = () => ({ id: 1, passwordHash: "secret" });
  async function* list() {
    yield get();
  }
  const handlers = { unary: get, clientStream: get, serverStream: list, bidiStream: list };
  registerService(server.router, define({ response }), handlers);
  const users = createServiceClient(client, define({}));
  const first = async (all: AsyncIterable<unknown>) => (await collect(all))[0];
  const calls = [
    users.unary(),
    users.clientStream([]),
    first(users.serverStream()),
    first(users.bidiStream([])),
  ];
  const results = Promise.all(calls.map((call) => call.catch((error: unknown) => error)));
  await time.settle();
  return { results: await results, logged: log.map(({ fields }) => String(fields.err)) };
}

const four = (value: unknown): unknown[] => Array.from({ length: 4 }, () => value);

it("sends only the schema's output", async () => {
  const { results } = await callEachKind(z.object({ id: z.number().transform((id) => id + 1) }));
  expect(results).toEqual(four({ id: 2 }));
});

it.each([
  [z.strictObject({ id: z.number() }), /does not match its schema/, /passwordHash/],
  [z.unknown().transform(() => new URL("http://a/")), /must be plain data/, /instance of URL/],
])("logs a response that fails, and sends no details (%#)", async (schema, summary, cause) => {
  const { results, logged } = await callEachKind(schema);
  const message = expect.stringMatching(summary);
  expect(results).toMatchObject(four({ status: "INTERNAL", outcome: "unknown", message }));
  expect(`${results.join()} ${JSON.stringify(results)}`).not.toMatch(cause);
  expect(logged).toEqual(four(expect.stringMatching(cause)));
});
