import { expect, it } from "vitest";
import { describeCause, getErrorMessage, getMessageWithCause } from "../src/index.ts";

const full = Object.assign(new Error("ENOSPC: no space left, write"), { code: "ENOSPC" });
const cyclic = new Error("Loop.");
cyclic.cause = cyclic;

it.each<[unknown, string]>([
  [full, "ENOSPC: no space left, write"],
  [Object.assign(new Error("open failed"), { code: "EMFILE" }), "EMFILE: open failed"],
  [new Error("Export failed.", { cause: full }), "Export failed: ENOSPC: no space left, write"],
  [new Error(`Failed (${full.message})`, { cause: full }), "Failed (ENOSPC: no space left, write)"],
  [cyclic, "Loop"],
  ["text", "text"],
  [Object.create(null), "unknown error"],
  [{ code: "EIO" }, "EIO"],
  [new Error("Charge failed.", { cause: { status: 503 } }), "Charge failed: { status: 503 }"],
])("describes error %# with its code and causes", (error, expected) => {
  expect(describeCause(error)).toBe(expected);
});

const loop: Record<string, unknown> = {};
loop.self = loop;

it.each<[unknown, string]>([
  [{ status: 503, body: { retry: true } }, "{ status: 503, body: { retry: true } }"],
  [{ message: "Declined", headers: { authorization: "secret" } }, "Declined"],
  [{ request: { headers: { authorization: "secret" } } }, "{ request: { headers: [Object] } }"],
  [{ headers: { Authorization: "Bearer x" } }, "{ headers: { Authorization: [hidden] } }"],
  [{ "x-api-key": "it's", status: 401 }, "{ 'x-api-key': [hidden], status: 401 }"],
  [{ auth: { user: "a }", pw: "b" }, id: "7" }, "{ auth: [hidden], id: '7' }"],
  [new Map([["cookie", ["a", "b"]]]), "Map(1) { 'cookie' => [hidden] }"],
  [{ url: "https://me:pw@example.com/a?sig=1" }, "{ url: 'https://example.com/a' }"],
  [[{ path: "email" }], "[ { path: 'email' } ]"],
  [{ error: new Error("Inner") }, "{ error: Error: Inner }"],
  [Object.assign(Object.create(null), { id: 1n }), "[Object: null prototype] { id: 1n }"],
  [loop, "<ref *1> { self: [Circular *1] }"],
  [new URL("https://example.com/"), "https://example.com/"],
  [null, "null"],
])("getErrorMessage describes thrown value %#", (thrown, expected) => {
  expect(getErrorMessage(thrown)).toBe(expected);
});

it("describes a value that throws when it is read", () => {
  const { proxy, revoke } = Proxy.revocable({}, {});
  revoke();
  const fail = () => {
    throw new Error("Unreadable");
  };
  const withGetter = Object.defineProperty({}, "message", { get: fail });
  for (const thrown of [proxy, withGetter, { toString: fail }])
    for (const describe of [getErrorMessage, describeCause])
      expect(describe(thrown)).toContain("cannot be converted to a string");
});

it("getErrorMessage hides a secret that the limit cuts", () => {
  const fields = Array.from({ length: 4 }, (_, at) => [`field${at}`, "x".repeat(200)]);
  const thrown = { ...Object.fromEntries(fields), token: "s".repeat(200) };
  expect(getErrorMessage(thrown)).toMatch(/x', token: \[hidden\]…$/);
});

it("getErrorMessage shortens a large object", () => {
  const fields = Array.from({ length: 1_000 }, (_, at) => [`field${at}`, at]);
  expect(getErrorMessage(Object.fromEntries(fields))).toHaveLength(1_001);
});

it.each([
  ["appends the root cause", "Write failed.", "Write failed. Cause: ENOSPC: no space left, write."],
  ["does not repeat a cause that the message names", "Disk: ENOSPC.", "Disk: ENOSPC."],
])("getMessageWithCause %s", (_, message, expected) => {
  const error = new Error(message, { cause: new Error("wrapper", { cause: full }) });
  expect(getMessageWithCause(error)).toBe(expected);
});
