/**
 * Runs the example in a temporary directory. Exits with 0 if its output matches the README and it
 * leaves the expected files.
 */
import { execFile } from "node:child_process";
import { mkdtempSync, readdirSync, readFileSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import { promisify } from "node:util";

const source = (name: string) => fileURLToPath(new URL(name, import.meta.url));
const readme = readFileSync(source("../README.md"), "utf8");
const expected = /```text\n(.*?)```/s.exec(readme)?.[1] ?? "";
const directory = mkdtempSync(join(tmpdir(), "octopii-example-"));
try {
  const { stdout } = await promisify(execFile)(
    process.execPath,
    ["--import", import.meta.resolve("tsx"), source("./main.ts")],
    {
      cwd: directory,
      timeout: 60_000,
    },
  );
  process.stdout.write(stdout);
  const output = stdout.replace(/SHA-256 [0-9a-f]{16}…/, "SHA-256 …");
  if (output !== expected) throw new Error(`The output differs from the README:\n${expected}`);
  const inbox = readdirSync(join(directory, "inbox"));
  if (inbox.join() !== "cargo.bin")
    throw new Error(`Unexpected files in the inbox: ${inbox.join()}.`);
  const read = (path: string) => readFileSync(join(directory, path));
  if (!read("cargo.bin").equals(read("inbox/cargo.bin")))
    throw new Error("The received file differs from the original.");
  console.log("exactly the expected files arrived");
} finally {
  rmSync(directory, { recursive: true, force: true });
}
