import { execFileSync, spawn, spawnSync } from "node:child_process";
import { once } from "node:events";
import { createInterface } from "node:readline";
import { fileURLToPath } from "node:url";

/** A running program from `bench/peers`. */
export interface RustPeer {
  /**
   * Runs one round, described by one line of the program's input format. @returns Operations per
   * second.
   */
  round(words: string): Promise<number>;
  /** Closes the program's input and waits for it to exit. */
  close(): Promise<void>;
}

/** Starts a peer that has been built. */
export type StartRustPeer = (...args: readonly string[]) => RustPeer;

const resolvePath = (relative: string): string =>
  fileURLToPath(new URL(`../../${relative}`, import.meta.url));

/**
 * Builds `bench/peers/NAME` from its lock file.
 * @returns Null if cargo is missing or fails.
 */
export function buildRustPeer(
  name: string,
  progress: (line: string) => void,
): StartRustPeer | null {
  if (spawnSync("cargo", ["--version"]).status !== 0) {
    progress(`${name}: cargo not found (see https://rustup.rs)`);
    return null;
  }
  progress(`${name}: building with cargo, which takes a few minutes the first time`);
  const built = resolvePath(".cache/peers");
  try {
    execFileSync("cargo", ["build", "--release", "--locked", "--quiet", "--target-dir", built], {
      cwd: resolvePath(`peers/${name}`),
      stdio: ["ignore", process.stderr, process.stderr],
    });
  } catch {
    progress(`${name}: the cargo build failed`);
    return null;
  }
  return (...args) => start(`${built}/release/${name}-peer`, args);
}

function start(program: string, args: readonly string[]): RustPeer {
  const child = spawn(program, args, { stdio: ["pipe", "pipe", "inherit"] });
  const gone = once(child, "close");
  // A failed start or early exit is reported by the next round, which gets no response.
  gone.catch(() => undefined);
  child.stdin.on("error", () => undefined);
  const responses = createInterface({ input: child.stdout })[Symbol.asyncIterator]();
  return {
    round: async (words) => {
      child.stdin.write(`${words}\n`);
      const response = await responses.next();
      if (response.done === true)
        throw new Error(`${program} exited without responding to "${words}".`);
      return (JSON.parse(response.value) as { readonly perSecond: number }).perSecond;
    },
    close: async () => {
      child.stdin.end();
      await gone;
    },
  };
}
