import { existsSync } from "node:fs";
import { delimiter, join } from "node:path";
import { repositoryRoot } from "./root.ts";

/** Returns the path of a program on PATH or among those of `.ci/install-tools`, or null. */
export function findProgram(name: string): string | null {
  const directories = (process.env.PATH ?? "").split(delimiter);
  const paths = [...directories, join(repositoryRoot, ".cache/tools/bin")].map((directory) =>
    join(directory, process.platform === "win32" ? `${name}.exe` : name),
  );
  return paths.find((path) => existsSync(path)) ?? null;
}
