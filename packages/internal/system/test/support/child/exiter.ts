/** Locks a directory, and exits without releasing it. Usage: exiter.ts DIRECTORY SCENARIO */
import { writeFileSync } from "node:fs";
import { blockingFileSystem, nodeFileSystem } from "../../../src/index.ts";

const [directory, scenario] = process.argv.slice(2);
const path = `${directory}/data`;
const lock = await nodeFileSystem.lock(`${directory}`);
await lock.confirm();
const file = await nodeFileSystem.open(path, { mode: "create" });
const blockingFile = await blockingFileSystem.open(path, { mode: "readWrite" });
await file.write([Buffer.from("early")], 0);

if (scenario === "a write is pending") void file.write([Buffer.from("early")], 0);
if (scenario === "a removal is pending") void nodeFileSystem.remove(path);
if (scenario === "it has another owner") writeFileSync(`${directory}/lock`, '{"nonce":"1"}');
process.on("exit", () => {
  for (const one of [file, blockingFile]) {
    void one.write([Buffer.from("late")], 0);
    void one.truncate(1);
  }
  void nodeFileSystem.rename(path, `${path}.moved`);
});
if (scenario === "an uncaught error") throw new Error("Uncaught");
if (scenario !== "the end of its work") process.exit();
