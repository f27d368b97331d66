import { existsSync, mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { delimiter, join } from "node:path";
import { onTestFinished, type TestContext } from "vitest";

export const root: string = join(import.meta.dirname, "../../../../..");
export const rulesFile: string = join(root, "deploy/prometheus/alerts.yml");

/** Returns the path of a program, or skips the test. */
export function requireProgram(name: string, { skip }: TestContext): string {
  const directories = [
    ...(process.env.PATH ?? "").split(delimiter),
    join(root, ".cache/tools/bin"),
  ];
  const path = directories.map((directory) => join(directory, name)).find(existsSync);
  return path ?? skip(`${name} is not installed. Run .ci/install-tools.`);
}

/** Creates a directory that is removed when the test ends. */
export function createDirectory(): string {
  const directory = mkdtempSync(join(tmpdir(), "octopii-prometheus-"));
  onTestFinished(() => rmSync(directory, { recursive: true }));
  return directory;
}
