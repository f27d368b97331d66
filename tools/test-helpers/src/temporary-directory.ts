import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, onTestFinished } from "vitest";
import { writeFiles } from "../../shared/files.ts";

/** A directory may hold an installed project or a container's files. */
const removalTimeoutMs = 600_000;

function createUntil(hook: (remove: () => void, timeoutMs: number) => void): string {
  const directory = mkdtempSync(join(tmpdir(), "octopii-"));
  hook(() => rmSync(directory, { recursive: true, force: true, maxRetries: 5 }), removalTimeoutMs);
  return directory;
}

/**
 * Creates a directory with these files, until the end of the current test. Vitest runs its hooks in
 * reverse order, so those that the test adds later can still use the directory.
 */
export function createTestDirectory(files: Readonly<Record<string, string>> = {}): string {
  const directory = createUntil(onTestFinished);
  writeFiles(directory, Object.entries(files));
  return directory;
}

/** Creates a directory until the end of the current suite. Call it outside of tests and hooks. */
export const createSuiteDirectory = (): string => createUntil(afterAll);
