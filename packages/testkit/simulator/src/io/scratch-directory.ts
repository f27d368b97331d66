import { createHook } from "node:async_hooks";
import { mkdirSync, mkdtempSync, readdirSync, readFileSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { dirname, join, relative } from "node:path";
import { setImmediate } from "node:timers/promises";
import { isDeepStrictEqual } from "node:util";
import { getErrorCode } from "@octopii/common";
import { rmSync } from "@octopii/system";

/** The contents of a directory by relative path. Null stands for a subdirectory. */
export type Files = ReadonlyMap<string, Uint8Array | null>;

const maxCrashPoints = 16;

/** Runs `use` with a temporary directory that holds `files`, and deletes it afterwards. */
export async function withScratchDirectory(
  files: Files | undefined,
  use: (directory: string) => Promise<void>,
): Promise<void> {
  const directory = mkdtempSync(join(tmpdir(), "octopii-machine-"));
  try {
    for (const [name, bytes] of files ?? []) {
      mkdirSync(join(directory, bytes === null ? name : dirname(name)), { recursive: true });
      if (bytes !== null) writeFileSync(join(directory, name), bytes);
    }
    await use(directory);
  } finally {
    rmSync(directory, { recursive: true, force: true });
  }
}

/** Returns the files that killing the process now would leave. */
export function readFiles(directory: string): Files {
  // Other threads may be writing, so only two equal readings show one point in time.
  for (let previous: Files | undefined; ;) {
    const files = new Map<string, Uint8Array | null>();
    try {
      for (const entry of readdirSync(directory, { recursive: true, withFileTypes: true })) {
        const path = join(entry.parentPath, entry.name);
        files.set(relative(directory, path), entry.isFile() ? readFileSync(path) : null);
      }
    } catch (error) {
      if (getErrorCode(error) !== "ENOENT") throw error;
    }
    if (isDeepStrictEqual(files, previous)) return files;
    previous = files;
  }
}

/** Runs `work`, and returns the distinct contents of `directory` before it and in each turn. */
export async function watchFiles(
  directory: string,
  work: () => Promise<unknown>,
): Promise<Files[]> {
  const seen = [readFiles(directory)];
  const record = (): void => {
    if (seen.length === maxCrashPoints) return;
    const files = readFiles(directory);
    if (!isDeepStrictEqual(files, seen.at(-1))) seen.push(files);
  };
  const requests = process.platform === "win32" ? watchFileRequests(record) : null;
  try {
    const done = work().then(() => true);
    do {
      if (requests === null || requests.pending.size === 0) record();
    } while (seen.length < maxCrashPoints && !(await Promise.race([done, setImmediate(false)])));
    await done;
  } finally {
    requests?.hook.disable();
  }
  return seen;
}

/**
 * Windows refuses to rename over an open file, so reading beside a state machine's `rename` would
 * fail a correct state machine. This tracks the pending requests of `node:fs`. One often follows
 * another in the same turn, so it also calls `onIdle` in the gap between them.
 */
function watchFileRequests(onIdle: () => void) {
  const pending = new Set<number>();
  const hook = createHook({
    init(id, type) {
      if (!type.startsWith("FSREQ")) return;
      pending.add(id);
      try {
        if (pending.size === 1) onIdle();
      } catch {
        // An error in a hook would end the process. The next reading reports it if it lasts.
      }
    },
    before: (id) => void pending.delete(id),
  });
  hook.enable();
  return { pending, hook };
}
