import { expect, test } from "vitest";
import { openWalrus } from "../src/index.ts";
import { dumpWalrus, inspectWalrus, repairWalrus, verifyWalrus } from "../src/tools/index.ts";
import { CrashDisk } from "./support/crash-disk.ts";

const bytes = new Uint8Array(1);
const open = () => openWalrus({ directory: "/log" }, { fileSystem: new CrashDisk() });

/** Passes a value that the types forbid. */
const wrong = (value: unknown): never => value as never;

test.each<[string, () => unknown]>([
  [
    "syncIntervalMs must be an integer",
    () => openWalrus({ directory: "/log", syncIntervalMs: wrong("2") }),
  ],
  [
    "dependencies.clock must be a clock",
    () => openWalrus({ directory: "/log" }, { clock: wrong(Date) }),
  ],
  [
    "options.sync must be true or false",
    async () => (await open()).append("a", bytes, { sync: wrong("never") }),
  ],
  [
    "options.fsync is unknown",
    async () => (await open()).truncateFront("a", 1, wrong({ fsync: true })),
  ],
  ["operations must be an array", async () => (await open()).appendBatch(wrong({ topic: "a" }))],
  ["topic must be a string", async () => (await open()).read(wrong(1), wrong("a"))],
  ["index must be a number, not string", async () => (await open()).get("a", wrong("1"))],
  ["options must be an object, not 10", async () => (await open()).read("a", 1, wrong(10))],
  [
    "options.limit is unknown",
    async () => (await open()).cursor("a", "c").consume(wrong({ limit: 1 })),
  ],
  ["options must be an object", async () => (await open()).cursor("a", "c", wrong("at-most-once"))],
  ["directory must be a path", () => inspectWalrus(wrong({ directory: "/log" }))],
  ["options.force is unknown", () => repairWalrus("/log", wrong({ force: true }))],
  [
    "options.fileSystem is unknown",
    () => verifyWalrus("/log", wrong({ fileSystem: new CrashDisk() })),
  ],
  ["onRecord must be a function", () => dumpWalrus("/log", wrong({}))],
])("rejects a wrong argument with: %s", async (message, call) => {
  await expect(async () => call()).rejects.toThrow(message);
});
