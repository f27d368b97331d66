// Usage: second-copy.ts DIRECTORY before|after
import { createRequire } from "node:module";
import { RowFile } from "../src/io/row-file.ts";

const [directory, moment] = process.argv.slice(2) as [string, string];
const file = new RowFile(directory, () => undefined);
const write = (value: number) => file.commit([["key", Uint8Array.of(value)]], new Uint8Array(1));
await write(1);
if (moment === "after") file.reader.get("key");

// A second copy of the package initializes the same addon again. The addon then writes to a buffer
// in the new exports, so they must stay reachable, as they would in the module cache.
const secondCopy = { exports: {} };
Object.assign(globalThis, { secondCopy });
const loaded = Object.keys(createRequire(import.meta.url).cache);
process.dlopen(secondCopy, loaded.find((path) => /@lmdb.*\.node$/.test(path)) as string);

await write(2);
try {
  console.log(file.reader.get("key"));
} catch (error) {
  console.log(String(error));
}
await file.close();
