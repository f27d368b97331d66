import { execFileSync, spawn, spawnSync } from "node:child_process";
import { once } from "node:events";
import { createInterface } from "node:readline";
import { fileURLToPath } from "node:url";

/** A program of `bench/peers`, running. */
export interface RustPeer {
  /** Has it do one round, told in its own words. @returns what it did per second. */
  round(words: string): Promise<number>;
  /** Ends it, and resolves when it is gone. */
  close(): Promise<void>;
}

/** Starts a peer that was built. */
export type StartRustPeer = (...args: readonly string[]) => RustPeer;

const pathOf = (relative: string): string =>
  fileURLToPath(new URL(`../../${relative}`, import.meta.url));

/**
 * Builds `bench/peers/NAME` with the crates that its lock file names. @returns null where cargo is missing or fails, having said so: published
 * figures have to stand in.
 */
export function buildRustPeer(
  name: string,
  progress: (line: string) => void,
): StartRustPeer | null {
  const standIn = "its published figures stand in";
  if (spawnSync("cargo", ["--version"]).status !== 0) {
    progress(
      `${name}: there is no cargo to build it with (https://rustup.rs installs it), so ${standIn}`,
    );
    return null;
  }
  progress(`${name}: building it with cargo, which takes some minutes the first time`);
  const built = pathOf(".cache/peers");
  try {
    execFileSync("cargo", ["build", "--release", "--locked", "--quiet", "--target-dir", built], {
      cwd: pathOf(`peers/${name}`),
      stdio: ["ignore", process.stderr, process.stderr],
    });
  } catch {
    progress(`${name}: cargo could not build it, for the reason above, so ${standIn}`);
    return null;
  }
  return (...args) => start(`${built}/release/${name}-peer`, args);
}

function start(program: string, args: readonly string[]): RustPeer {
  const child = spawn(program, args, { stdio: ["pipe", "pipe", "inherit"] });
  const gone = once(child, "close");
  // A program that cannot start, or ends, has no answer to the next round: that is where it is told.
  gone.catch(() => undefined);
  child.stdin.on("error", () => undefined);
  const answers = createInterface({ input: child.stdout })[Symbol.asyncIterator]();
  return {
    round: async (words) => {
      child.stdin.write(`${words}\n`);
      const answer = await answers.next();
      if (answer.done === true)
        throw new Error(`${program} ended without an answer to "${words}".`);
      return (JSON.parse(answer.value) as { readonly perSecond: number }).perSecond;
    },
    close: async () => {
      child.stdin.end();
      await gone;
    },
  };
}
