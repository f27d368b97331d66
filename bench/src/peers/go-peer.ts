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

/** Like {@link buildGoProgram}, but returns null if Go is missing or the build fails. */
export function findGoPeer(folder: string, name: string, source?: string): string | null {
  console.error(`${name}: building with Go, which takes a minute the first time`);
  try {
    return buildGoProgram(folder, name, source);
  } catch (error) {
    const { message } = error as Error;
    console.error(`${name}: missing (${message}). It needs Go; see bench/README.md.`);
    return null;
  }
}
