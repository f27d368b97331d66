import { basename, join } from "node:path";
import { createTestDirectory } from "@octopii/test-helpers/temporary-directory";
import { expect, it } from "vitest";
import { findUnnamedTypes } from "../find-unnamed-types.ts";

const files = {
  "index.d.ts": `export { type Client, define, open } from "./private.js";`,
  "client.d.ts": `export { create } from "./private.js";`,
  "private.d.ts": `
    export interface Options { id: number }
    export interface Status { id: number }
    export type Frozen<Value> = { readonly [Key in keyof Value]: Value[Key] };
    interface Row { id: number }
    type Page = { rows: Row[] };
    export interface Client { status(): Promise<Status | null> }
    export function open(options: Options): { client: Client; list(): Page };
    export function create(): NoInfer<Client>;
    type Handlers<Context> = Record<string, (context: Context) => void>;
    export function define<State, All>(options: { queries: All & Handlers<Frozen<State>> }): All;
    export {};`,
};

it("finds the types of results that no loaded entry point exports", () => {
  const directory = createTestDirectory(files);
  const found = findUnnamedTypes([join(directory, "index.d.ts"), join(directory, "client.d.ts")]);
  expect(found.map(({ entry, path, name }) => `${basename(entry)} ${path} ${name}`)).toEqual([
    "index.d.ts define(handler) Frozen",
    "index.d.ts open() Row",
    "index.d.ts open().client.status() Status",
    "client.d.ts create() Client",
    "client.d.ts create().status() Status",
  ]);
});
