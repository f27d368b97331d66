import { TRPCError } from "@trpc/server";
import { expect, it } from "vitest";
import { decodeInput, decodeValue, encodeValue } from "../src/protocol.ts";
import { advance, createServer, post, url } from "./support.ts";

it.each([
  ["a GET", new Request(url)],
  ["a form", new Request(url, { method: "POST", body: "[]" })],
  ["an object", post({})],
  ["a query without input", post([["value"]])],
  ["a long path", post([["x".repeat(1_000), "0"]])],
  ["a large body", post([["x".repeat(2 ** 20), "0"]])],
  ["a large input", post([["value", `"${"x".repeat(20_000)}"`]])],
  ["an input that is not JSON", post([["value", "{"]])],
  ["a regular expression, which can take seconds to compile", post([["value", '["RegExp","a"]']])],
  ["one within another type", post([["value", '["Set",{"a":["RegExp","a"]}]']])],
  ["a date of nested arrays", post([["value", '["Date",[[[0]]]]']])],
  ["bytes of nested arrays", post([["value", '["Uint8Array",[[[0]]]]']])],
  ["the key __proto__", post([["value", '{"__proto__":{"isAdmin":true}}']])],
])("refuses %s before it authenticates", async (_, request) => {
  const { handler, createContext } = createServer();
  expect((await handler(request)).status).toBe(400);
  expect(createContext).not.toHaveBeenCalled();
});

it.each(["missing", "constructor", "__proto__"])(
  "ends a subscription to the path %s",
  async (path) => {
    const response = await createServer().handler(post([[path, "0"]]));
    expect(await response.text()).toMatch(/"NOT_FOUND".*"isFinal":true/);
  },
);

it("needs memory in proportion to an input with integer keys", () => {
  const text = `["Array"${',{"1023":1}'.repeat(1_400)}]`;
  const before = process.memoryUsage().heapUsed;
  const inputs = Array.from({ length: 20 }, () => decodeInput(text));
  // Assigning these keys to empty objects takes 12 kB for each, and over 300 MB in total.
  expect(process.memoryUsage().heapUsed - before).toBeLessThan(50e6);
  expect(inputs[0]).toHaveLength(1_400);
});

it("shortens the message of a validator", async () => {
  const { handler, authorize } = createServer();
  authorize.mockRejectedValue(new TRPCError({ code: "BAD_REQUEST", message: "x".repeat(1e6) }));
  const response = await handler(post([["value", "0"]]));
  expect(await response.text()).toMatch(/"x{2048}"/);
});

it.each([
  ["arrays", `["Array"${",0".repeat(8_000)}]`],
  ["bytes", `["Uint8Array"${",0".repeat(8_000)}]`],
  ["nested arrays", `["Set",["Array"${",0".repeat(8_000)}]]`],
])("limits the values that one request passes to validators in %s", async (_, items) => {
  const { handler, authorize } = createServer();
  authorize.mockRejectedValue(new TRPCError({ code: "BAD_REQUEST" }));
  const queries = Array.from({ length: 60 }, (_, id) => ["value", `{"id":${id},"items":${items}}`]);
  const text = await (await handler(post(queries))).text();
  expect(authorize).toHaveBeenCalledTimes(2);
  expect(text).toMatch(/"from":2,.*TOO_MANY_REQUESTS.*20000 values/);
});

it("calls no mutation", async () => {
  const response = await createServer().handler(post([["write", "0"]]));
  expect(await response.text()).toMatch(/"NOT_FOUND".*"isFinal":true/);
});

it("reports an unexpected error only to onError", async () => {
  const { handler, onError } = createServer();
  const response = await handler(post([["value", '["Set"]']]));
  expect(await response.text()).not.toContain("secret");
  expect(onError).toHaveBeenCalledExactlyOnceWith(new Error("a secret path"));
});

it.each([
  ["OCTOPII_STORE_INVALID_VALUE", true],
  ["OCTOPII_TOO_LARGE", true],
  ["OCTOPII_INVALID_ARGUMENT", false],
])("reports the message of %s only to onError", async (code, isFinal) => {
  const server = createServer();
  const error = Object.assign(new Error("a secret key"), { code });
  server.set(error);
  const response = await server.handler(post([["value", "0"]]));
  const [text] = await Promise.all([response.text(), advance()]);
  expect(text).not.toContain("secret");
  expect(text).toContain(`"isFinal":${isFinal}`);
  expect(server.onError).toHaveBeenCalledExactlyOnceWith(error);
});

it("queues nothing for a browser that does not read, and ends at its time limit", async () => {
  const server = createServer();
  const response = await server.handler(post([["value", "0"]]));
  expect(response.headers.get("x-accel-buffering")).toBe("no");
  for (let count = 0; count < 10; count++) {
    await advance(6_000);
    server.set(count);
  }
  expect(server.countSubscriptions()).toBe(0);
  expect(await response.text()).toBe(":\n");
});

it("limits the results that wait for a caller that does not read", async () => {
  const server = createServer({ maxBytes: 10_000 });
  server.set("x".repeat(9_000));
  const stalled = await Promise.all([1, 2, 3].map(() => server.handler(post([["value", "0"]]))));
  await advance();
  const { seen } = server.watch();
  await advance();
  for (const { body } of stalled) await body?.cancel();
  await advance(2_000);
  expect(seen).toEqual(["TOO_MANY_REQUESTS", "x".repeat(9_000)]);
});

it("ends its subscriptions when the response is cancelled", async () => {
  const server = createServer();
  const response = await server.handler(post([["value", "0"]]));
  await advance();
  await response.body?.cancel();
  await advance();
  expect(server.countSubscriptions()).toBe(0);
});

it("sends no bytes of a buffer's pool", () => {
  const text = encodeValue(Buffer.from("secret, public").subarray(8));
  expect(text.length).toBeLessThan(100);
  expect(decodeValue(text)).toEqual(new TextEncoder().encode("public"));
});
