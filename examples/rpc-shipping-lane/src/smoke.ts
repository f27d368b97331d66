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
      env: { ...process.env, HOME: directory, USERPROFILE: directory },
      timeout: 60_000,
    },
  );
  process.stdout.write(stdout);

  if (stdout !== expected) throw new Error(`The output differs from the README:\n${expected}`);
  const downloads = readdirSync(join(directory, "downloads"));
  if (downloads.join() !== "image.bin")
    throw new Error(`Unexpected downloads: ${downloads.join()}.`);
  console.log("exactly the expected files arrived");
} finally {
  rmSync(directory, { recursive: true, force: true });
}
