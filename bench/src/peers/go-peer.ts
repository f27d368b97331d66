import { execFileSync } from "node:child_process";
import { join } from "node:path";

/** Builds the Go package `source` in `bench/peers/FOLDER`. Returns the program's path. */
export function buildGoProgram(folder: string, name: string, source = "."): string {
  const program = join(import.meta.dirname, "../../.cache/peers", name);
  execFileSync("go", ["build", "-o", program, source], {
    cwd: join(import.meta.dirname, "../../peers", folder),
    stdio: ["ignore", process.stderr, process.stderr],
  });
  return program;
}
