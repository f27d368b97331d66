import { AsyncLocalStorage } from "node:async_hooks";
import type { FileLock } from "@octopii/interfaces";
import { expect, test, vi } from "vitest";

// Simulates processes that compete for one in-memory directory. A seed decides how their file
// operations interleave and where they are killed.

interface Claimant {
  readonly pid: number;
  alive: boolean;
}

const sandbox = vi.hoisted(() => ({ current: null as Sandbox | null }));
const self = new AsyncLocalStorage<Claimant>();

function failure(code: string): Error {
  return Object.assign(new Error(code), { code });
}

class Sandbox {
  readonly files = new Map<string, string>();
  readonly living = new Set<number>();
  readonly #waiting: { readonly claimant: Claimant; readonly run: () => void }[] = [];
  #state: number;

  constructor(seed: number) {
    this.#state = seed;
  }

  below(bound: number): number {
    this.#state = (this.#state + 0x6d2b79f5) >>> 0;
    let mixed = Math.imul(this.#state ^ (this.#state >>> 15), this.#state | 1);
    mixed ^= mixed + Math.imul(mixed ^ (mixed >>> 7), mixed | 61);
    return ((mixed ^ (mixed >>> 14)) >>> 0) % bound;
  }

  /** Runs `run` when the scheduler picks this operation, unless its process has been killed. */
  step<T>(run: () => T): Promise<T> {
    const claimant = self.getStore();
    if (claimant === undefined) throw new Error("file operation outside a simulated process");
    return new Promise<T>((resolve, reject) => {
      const settle = (): void => {
        try {
          resolve(run());
        } catch (error) {
          reject(error);
        }
      };
      this.#waiting.push({ claimant, run: settle });
    });
  }

  /**
   * Runs operations until none is pending. `onStep` receives the process of each operation before
   * it runs.
   */
  async run(onStep: (next: Claimant) => void): Promise<void> {
    for (;;) {
      await new Promise((resolve) => setImmediate(resolve));
      const [next] = this.#waiting.splice(this.below(this.#waiting.length || 1), 1);
      if (next === undefined) return;
      onStep(next.claimant);
      if (next.claimant.alive) next.run();
    }
  }
}

vi.mock("node:fs/promises", () => {
  const box = (): Sandbox => sandbox.current as Sandbox;
  const name = (path: string): string => path.slice(path.lastIndexOf("/") + 1);
  const get = (path: string): string => {
    const text = box().files.get(name(path));
    if (text === undefined) throw failure("ENOENT");
    return text;
  };
  const put = (path: string, text: string): void => {
    if (box().files.has(name(path))) throw failure("EEXIST");
    box().files.set(name(path), text);
  };
  return {
    // Each simulated process sees a different path, because they all share the module's set of held
    // directories.
    realpath: async () => `/directory/${self.getStore()?.pid}`,
    readdir: () => box().step(() => [...box().files.keys()]),
    readFile: (path: string) => box().step(() => get(path)),
    link: (from: string, to: string) => box().step(() => put(to, get(from))),
    copyFile: () => Promise.reject(failure("ENOSYS")),
    unlink: (path: string) =>
      box().step(() => {
        if (!box().files.delete(name(path))) throw failure("ENOENT");
      }),
    rename: (from: string, to: string) =>
      box().step(() => {
        const text = get(from);
        box().files.delete(name(from));
        box().files.set(name(to), text);
      }),
    open: (path: string) =>
      box().step(() => {
        put(path, "");
        const writeFile = (text: string): Promise<void> =>
          box().step(() => void box().files.set(name(path), text));
        const ignore = async () => undefined;
        return { writeFile, chmod: ignore, stat: ignore, close: ignore };
      }),
  };
});

vi.mock("../src/file-system/sync-handle.ts", () => ({ syncHandle: async () => undefined }));
vi.mock("../src/file-system/owner-state.ts", () => ({
  ownLocation: async () => ({ pid: self.getStore()?.pid }),
  getFileId: () => "",
  getOwnerState: async (_: string, _path: string, { pid }: { pid: number }) =>
    sandbox.current?.living.has(pid) === true ? "alive" : "dead",
}));
vi.mock("../src/file-system/lock-beacon.ts", () => ({
  beaconPrefix: "lock.beacon.",
  holdBeacon: async () => ({ hasFile: false, close: () => undefined }),
  removeBeacon: async () => undefined,
}));
vi.mock("../src/file-system/ownership-check.ts", () => ({
  OwnershipCheck: class {
    findLockPath = (): null => null;
    close(): void {
      // The simulated directory has no file descriptors.
    }
  },
}));

const { lockDirectory } = await import("../src/file-system/directory-lock.ts");

interface Outcome {
  heldDirectories: number;
  rejected: number;
  killed: number;
  restored: number;
}

/**
 * Locks, sometimes confirms, and releases three times. `holders` contains the processes that
 * currently hold the lock.
 */
async function runClaimant(
  box: Sandbox,
  claimant: Claimant,
  holders: Set<Claimant>,
  outcome: Outcome,
): Promise<void> {
  for (let round = 0; round < 3; round++) {
    let lock: FileLock;
    try {
      lock = await lockDirectory("directory");
    } catch (error) {
      expect(error).toMatchObject({
        code: "ELOCKED",
        message: expect.stringMatching(/process \d+/),
      });
      outcome.rejected++;
      continue;
    }
    holders.add(claimant);
    outcome.heldDirectories++;
    if (box.below(2) === 0) {
      await lock.confirm();
      expect(JSON.parse(box.files.get("lock") ?? "null")).toMatchObject({ pid: claimant.pid });
    }
    await box.step(() => undefined);
    holders.delete(claimant);
    await lock.release();
  }
}

async function race(seed: number, outcome: Outcome): Promise<void> {
  const box = new Sandbox(seed);
  sandbox.current = box;
  const holders = new Set<Claimant>();
  const runs: Promise<void>[] = [];
  const begin = (pid: number): void => {
    const claimant = { pid, alive: true };
    box.living.add(pid);
    runs.push(self.run(claimant, () => runClaimant(box, claimant, holders, outcome)));
  };
  const dead = { version: 1, hasBeaconFile: false };
  if (seed % 3 > 0) box.files.set("lock", JSON.stringify({ ...dead, pid: 1, nonce: "a" }));
  if (seed % 3 > 1)
    box.files.set("lock.takeover.a", JSON.stringify({ ...dead, pid: 2, nonce: "b" }));
  // Pids are unique across seeds, because a killed process stays in the set of held directories.
  const pids = [1, 2, 3].map((at) => 100 * seed + at);
  for (const pid of pids) begin(pid);
  const failures: unknown[] = [];
  for (const one of runs) one.catch((error: unknown) => failures.push(error));
  let kills = seed % 4;
  await box.run((next) => {
    if (kills > 0 && box.below(25) === 0) {
      kills--;
      outcome.killed++;
      next.alive = false;
      box.living.delete(next.pid);
      holders.delete(next);
    }
    expect(holders.size, "holders at the same time").toBeLessThan(2);
  });
  expect(failures).toEqual([]);
  // Surviving processes leave no files.
  for (const pid of box.living)
    expect([...box.files.values()].join()).not.toContain(`"pid":${pid},`);
  // The next process can always lock the directory, and leaves it either unchanged or clean.
  box.living.clear();
  for (const isConfirmed of [false, true]) {
    const before = new Map(box.files);
    const next = { pid: 100 * seed + (isConfirmed ? 11 : 10), alive: true };
    box.living.add(next.pid);
    const done = self.run(next, async () => {
      const lock = await lockDirectory("directory");
      if (isConfirmed) await lock.confirm();
      await lock.release();
    });
    await Promise.all([box.run(() => undefined), done]);
    // An empty claim file, from a process killed while writing it, blocks no one and may remain.
    if (isConfirmed) expect([...box.files.values()].filter((text) => text !== "")).toEqual([]);
    else expect(new Map(box.files)).toEqual(before);
    outcome.restored++;
  }
}

test("never grants the lock to two processes under any interleaving or kill", {
  timeout: 300_000,
}, async () => {
  const outcome: Outcome = { heldDirectories: 0, rejected: 0, killed: 0, restored: 0 };
  for (let seed = 1; seed <= 400; seed++) {
    await race(seed, outcome).catch((error: unknown) => {
      throw new Error(`seed ${seed}: ${error instanceof Error ? error.message : String(error)}`, {
        cause: error,
      });
    });
  }
  expect(outcome.heldDirectories).toBeGreaterThan(500);
  expect(outcome.rejected).toBeGreaterThan(500);
  expect(outcome.killed).toBeGreaterThan(200);
});
