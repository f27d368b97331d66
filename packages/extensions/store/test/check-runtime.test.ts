import { afterEach, expect, it, vi } from "vitest";
import { connect, defineStore, openStore, startNode } from "../src/index.ts";

afterEach(() => void vi.unstubAllGlobals());

const withVersions = (value: object) => Object.create(process, { versions: { value } });

it.each([
  ["Deno", "Deno", {}],
  ["An edge runtime", "EdgeRuntime", "edge-runtime"],
  ["An edge runtime", "WebSocketPair", {}],
  ["Bun 1.3.11", "process", withVersions({ node: "26.3.0", bun: "1.3.11" })],
])("reports that %s is not supported, by the global %s", async (name, key, value) => {
  const definition = defineStore({ name: "app" });
  const message = `${name} is not supported. Run the store on Node.js 26, Bun 1.4 or newer.`;
  vi.stubGlobal(key, value);
  expect(() => openStore(definition)).toThrow(message);
  expect(() => connect({ directory: "data" })).toThrow(message);
  const starting = startNode(definition);
  // The test runner needs the real globals while the test waits.
  vi.unstubAllGlobals();
  await expect(starting).rejects.toMatchObject({ code: "OCTOPII_STORE_UNSUPPORTED_RUNTIME" });
});
