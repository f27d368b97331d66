import { createHash } from "node:crypto";
import { mkdirSync, mkdtempSync, readdirSync, readFileSync, writeFileSync } from "node:fs";
import { rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll } from "vitest";

/** Creates a directory that is removed after the tests of the calling file. */
export function temporaryDirectory(): string {
  const directory = mkdtempSync(join(tmpdir(), "octopii-cli-test-"));
  // Windows refuses while a stream or a killed process has not closed its files yet.
  afterAll(() => rm(directory, { recursive: true, force: true, maxRetries: 5 }));
  return directory;
}

/**
 * Creates the directory of a development cluster, with a long connect timeout in `client.json`.
 * The generated 500 ms also has to cover loading the QUIC binding in a new client process, so on a
 * busy machine a running node would count as down.
 */
export function createDevDirectory(directory: string): string {
  mkdirSync(directory, { mode: 0o700 });
  writeFileSync(join(directory, "client.json"), JSON.stringify({ connectTimeoutMs: 5_000 }));
  return directory;
}

/** Hashes the names and contents of all files below a directory. */
export function hashDirectory(directory: string): string {
  const hash = createHash("sha256");
  const entries = readdirSync(directory, { recursive: true, withFileTypes: true });
  for (const entry of entries
    .map((one) => ({ path: join(one.parentPath, one.name), isFile: one.isFile() }))
    .sort((a, b) => (a.path < b.path ? -1 : 1))) {
    hash.update(`${entry.path}\0`);
    if (entry.isFile) hash.update(readFileSync(entry.path));
  }
  return hash.digest("hex");
}
