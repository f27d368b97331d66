import { mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { noopLogger } from "@octopii/common";
import { afterAll, beforeAll, expect, it } from "vitest";
import { defineStore, openStore, type Store } from "../../src/index.ts";
import { testStore } from "../../src/testing.ts";

class PaymentError extends Error {
  override readonly name = "PaymentError";
  readonly code = "DECLINED";
  readonly card = "4242";
}

const kept = { at: new Date(5), tags: ["a"] };
const fail = (): never => {
  throw new PaymentError("Declined");
};
const app = defineStore({
  name: "same",
  commands: {
    hidden: { access: "internal", run: () => "hidden" },
    kept: () => kept,
    refuse: ({ reject }) => reject("NO", kept),
    fail,
  },
  queries: { kept: () => kept, refuse: ({ reject }) => reject("NO", kept), fail },
});
type App = Store<typeof app>;

const stores = new Map<string, App>();
let directory: string;
beforeAll(async () => {
  directory = await mkdtemp(join(tmpdir(), "octopii-same-"));
  // Another spelling of the directory selects another store, as if in a second process.
  for (const [place, path] of Object.entries({ owner: directory, attached: `${directory}/.` })) {
    const store = openStore(app, { directory: path, revealErrors: true }, { logger: noopLogger });
    stores.set(place, store);
    await store.start();
  }
  stores.set("testStore", await testStore(app, { logger: noopLogger }));
});
afterAll(async () => {
  for (const store of [...stores.values()].reverse()) await store.close();
  await rm(directory, { recursive: true, force: true });
});

/** Describes what a caller can observe, including the classes and identities of objects. */
function observe(value: unknown): unknown {
  if (value === kept) return "the handler's own object";
  if (!(value instanceof Error)) return value;
  const { code, data, card, cause } = Object(value);
  const isOwnClass = value instanceof PaymentError;
  return { name: value.name, code, card, isOwnClass, data: observe(data), cause: observe(cause) };
}

const rejection = { name: "StoreRejection", code: "NO", isOwnClass: false, data: kept };
const cause = { name: "PaymentError", code: "DECLINED", isOwnClass: false };
const failure = { ...cause, name: "StoreError", code: "OCTOPII_HANDLER_FAILED", cause };
const first = async (results: AsyncIterable<{ result: unknown }>) => {
  for await (const { result } of results) return result;
  return undefined;
};
const calls: [string, (store: App) => Promise<unknown>, unknown][] = [
  ["an internal command", (store) => store.commands.hidden(), "hidden"],
  ["a command's result", (store) => store.commands.kept(), kept],
  ["a query's result", (store) => store.queries.kept(), kept],
  ["a live query's result", (store) => first(store.live.kept()), kept],
  ["a command's rejection", (store) => store.commands.refuse(), rejection],
  ["a query's rejection", (store) => store.queries.refuse(), rejection],
  ["a live query's rejection", (store) => first(store.live.refuse()), rejection],
  ["a command's error", (store) => store.commands.fail(), failure],
  ["a query's error", (store) => store.queries.fail(), failure],
  ["a live query's error", (store) => first(store.live.fail()), failure],
];

it.for(calls)("returns %s alike in every process", async ([, call, expected]) => {
  const observed: Record<string, unknown> = {};
  for (const [place, store] of stores) observed[place] = await call(store).then(observe, observe);
  expect(observed).toEqual({ owner: expected, attached: expected, testStore: expected });
});
