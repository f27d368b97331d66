import { expect, it } from "vitest";
import { getFingerprint } from "../src/execution/requests/idempotency.ts";

const identify = (json: string) => getFingerprint("save", JSON.parse(json));

it.each(["a", "10", "__proto__", "toString"])("covers a field %s, in any position", (name) => {
  const fingerprint = identify(`[{"${name}":{"x":1,"y":2},"z":0}]`);
  expect(identify(`[{"z":0,"${name}":{"y":2,"x":1}}]`)).toBe(fingerprint);
  expect(identify(`[{"${name}":{"x":1,"y":3},"z":0}]`)).not.toBe(fingerprint);
});
