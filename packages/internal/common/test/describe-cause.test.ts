import { inspect } from "node:util";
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
loop.error = loop;

it.each<[unknown, string]>([
  [{ body: { retry: true }, status: 503 }, "{ status: 503, body: … }"],
  [{ message: "Declined", headers: { authorization: "secret" } }, "Declined"],
  [{ error: { code: 7, message: "a\nb" } }, "{ error: { code: 7, message: 'a\\nb' } }"],
  [[{ path: "email", message: "Invalid" }], "[ { message: 'Invalid', path: … } ]"],
  [new Response("", { status: 503 }), "{ status: 503, statusText: '', type: 'default' }"],
  [{ reason: "No postgres://me:pw@db/a?key=1 today" }, "{ reason: 'No postgres://db/a today' }"],
  [{ errors: ["Too long"] }, "{ errors: [ 'Too long' ] }"],
  [{ error: new Error("Inner") }, "{ error: 'Inner' }"],
  [Object.assign(Object.create(null), { code: 1n }), "{ code: 1n }"],
  [loop, "{ error: { error: { error: … } } }"],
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

const secret = "4815162342";

it.each<unknown>([
  { headers: { Authorization: `Bearer ${secret}` } },
  { dsn: secret, status: 401 },
  { pin: Number(secret) },
  { url: `https://example.com/hooks/${secret}` },
  { error: `${"x ".repeat(85)}postgres://me:${secret}${"0".repeat(20)}@db` },
  { error: [["authorization", secret]] },
  { error: { body: secret } },
  { errors: [{ input: secret }] },
  { error: Object.assign(new Error("Inner"), { config: secret }) },
  { error: Object.assign(() => 1, { defaults: secret }) },
  { [`sk_${secret}`]: true },
  { [Symbol("request")]: secret },
  { [inspect.custom]: () => secret, status: 401 },
  new Map([["value", secret]]),
  new Set([secret]),
])("omits the credential in thrown value %#, whatever its field is called", (thrown) => {
  expect(getErrorMessage(thrown)).not.toContain(secret);
  expect(describeCause(new Error("Failed.", { cause: thrown }))).not.toContain(secret);
});

it("getErrorMessage shortens a large object, and keeps its status", () => {
  const fields = Array.from({ length: 1_000 }, (_, at) => [`field${at}`, at]);
  const thrown = { ...Object.fromEntries(fields), status: 503 };
  expect(getErrorMessage(thrown)).toMatch(/^\{ status: 503, .*, 989 more \}$/);
  expect(getErrorMessage({ errors: Array(20).fill("x ".repeat(150)) })).toHaveLength(1_001);
});

it.each([
  ["appends the root cause", "Write failed.", "Write failed. Cause: ENOSPC: no space left, write."],
  ["does not repeat a cause that the message names", "Disk: ENOSPC.", "Disk: ENOSPC."],
])("getMessageWithCause %s", (_, message, expected) => {
  const error = new Error(message, { cause: new Error("wrapper", { cause: full }) });
  expect(getMessageWithCause(error)).toBe(expected);
});

it("lists the first errors inside an AggregateError, also of a cause or a cycle", () => {
  const all = new AggregateError([new Error("a", { cause: full }), "b"], "All failed.");
  const list = "All failed: [a: ENOSPC: no space left, write; b]";
  expect(getMessageWithCause(all)).toBe(list);
  expect(getMessageWithCause(new Error("No.", { cause: all }))).toBe(`No. Cause: ${list}.`);
  expect(describeCause(new AggregateError([1, 2, 3, 4, 5, 6, 7]))).toBe(
    "[1; 2; 3; 4; 5; and 2 more]",
  );
  const cycle = new AggregateError([], "x");
  cycle.errors.push(cycle);
  expect(describeCause(cycle)).toBe("x: [x: [x]]");
});
