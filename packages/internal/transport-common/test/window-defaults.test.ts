import { expect, it } from "vitest";
import { resolveTransportOptions, sharedTable } from "../src/options.ts";

it.each([
  ["connectionWindowBytes", 100_000],
  ["streamWindowBytes", 100_000_000],
])("adapts the other window if only %s is set, to %i", (name, bytes) => {
  const credentials = { certificate: "c", privateKey: "k", authorities: "a" };
  const options = { credentials, identify: () => expect.unreachable(), [name]: bytes };
  expect(resolveTransportOptions("TCP", sharedTable, options)).toMatchObject({
    connectionWindowBytes: bytes,
    streamWindowBytes: bytes,
  });
});
