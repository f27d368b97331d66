import { join } from "node:path";
import { createTestDirectory } from "@octopii/test-helpers/temporary-directory";
import { expect, it } from "vitest";
import { findUndisposableTypes } from "../find-undisposable-types.ts";

const files = {
  "index.d.ts": `export { type Client, Server, createDisk, createGoodDisk, open } from "./private.js";`,
  "private.d.ts": `
    interface Session { close(options?: object): Promise<void> }
    interface Optional { close(): void; [Symbol.dispose]?(): void }
    type Literal = { readonly close: () => void };
    interface Lock extends Disposable { close(): void }
    interface Connection { close(code: number): void }
    interface Disk { close(): Promise<void>; list(): AsyncIterable<string> }
    interface Unreachable { close(): void }
    export interface Client {
      openSession(): Promise<Session>;
      readonly others: [Optional, Literal, Lock, Connection];
      getDisk(): Disk;
      live(): AsyncIterableIterator<number>;
      stream: <Many>(many: Many) => Many extends true ? AsyncIterable<number> : Promise<number>;
      rows(): IterableIterator<number>;
      watch(): AsyncIterableIterator<number> & AsyncDisposable;
      scan(): Generator<number>;
      serve(handler: () => AsyncIterable<number>): void;
    }
    export class Server { close(): Promise<void> }
    export function open(): Promise<{ close(): void } | null>;
    export function createDisk(): Disk;
    export function createGoodDisk(): Disk & AsyncDisposable;
    export {};`,
};

it("finds what must be closed and has no disposer, unless programs implement it", () => {
  const entry = join(createTestDirectory(files), "index.d.ts");
  const found = findUndisposableTypes([entry], ["Disk", "Lock"]);
  expect(found.map((one) => one.replace(/ in .*private.*/, "")).toSorted()).toEqual([
    "Literal",
    "Lock needs no exemption. Remove it from implementedByUsers.",
    "Optional",
    "Server",
    "Session",
    "The result of Client.live()",
    "The result of Client.rows()",
    "The result of Client.stream()",
    "The result of createDisk()",
    "The result of open()",
  ]);
});
