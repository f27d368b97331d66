import type { Scheduler } from "@octopii/interfaces";
import {
  type ConformanceCase,
  createMemoryLogStorage,
  createMemorySnapshotStorage,
  type LogStorageFixture,
  type SnapshotStorageFixture,
} from "../../src/conformance/index.ts";
import type { LogStorage, SnapshotStorage } from "../../src/index.ts";

/** The number of microtasks that a simulated write takes. */
const microtasksPerWrite = 4;

/** A scheduler driven by microtasks. Timers ignore their delay. */
export const microtaskScheduler: Scheduler = {
  setTimer: (_delayMs, callback) => {
    let isCancelled = false;
    void waitMicrotasks(microtasksPerWrite).then(() => (isCancelled ? undefined : callback()));
    return {
      cancel: () => {
        isCancelled = true;
      },
    };
  },
  nextTurn: (callback) => void waitMicrotasks(1).then(callback),
};

/** Waits for `count` microtasks. */
export async function waitMicrotasks(count: number): Promise<void> {
  for (let job = 0; job < count; job++) await Promise.resolve();
}

/** Wraps a storage, usually to inject a bug. */
export type Wrap<Storage> = (storage: Storage) => Storage;

/** Creates an in-memory log fixture. `wrap` is applied on every open, also after a crash. */
export function logFixture(
  scheduler: Scheduler | null,
  wrap: Wrap<LogStorage> = (storage) => storage,
): LogStorageFixture {
  let storage = createMemoryLogStorage(scheduler === null ? {} : { scheduler });
  return {
    storage: wrap(storage),
    crash: async () => {
      storage = storage.crash();
      return wrap(storage);
    },
    failWrites: () => storage.fail(new Error("EIO")),
    corrupt: async () => storage.corrupt(0),
  };
}

/** Throws if a group is used before `load`. Storage may rely on the node loading it first. */
export function requireLoadFirst(storage: LogStorage): LogStorage {
  const loaded = new Set<number>();
  const known = (group: number): LogStorage => {
    if (!loaded.has(group)) throw new Error(`Group ${group} was not loaded.`);
    return storage;
  };
  return {
    load: async (group) => {
      const log = await storage.load(group);
      loaded.add(group);
      return log;
    },
    append: (group, ...rest) => known(group).append(group, ...rest),
    read: async (group, ...rest) => known(group).read(group, ...rest),
    compact: async (group, index) => known(group).compact(group, index),
    install: (group, ...rest) => known(group).install(group, ...rest),
  };
}

export function snapshotFixture(
  wrap: Wrap<SnapshotStorage> = (storage) => storage,
): SnapshotStorageFixture {
  let storage = createMemorySnapshotStorage();
  return {
    storage: wrap(storage),
    crash: async () => {
      storage = storage.crash();
      return wrap(storage);
    },
    corrupt: async (group, index) => storage.corrupt(group, index),
  };
}

const getTitle = ({ name }: ConformanceCase): string => name.slice(name.indexOf(": ") + 2);

/** Runs all cases and returns the titles of those that fail. */
export async function listFailures(cases: readonly ConformanceCase[]): Promise<string[]> {
  const failed: string[] = [];
  for (const one of cases) await one.run().catch(() => failed.push(getTitle(one)));
  return failed;
}

/** Runs the case with this title. Returns its error, or null if it passes. */
export async function runCase(
  cases: readonly ConformanceCase[],
  title: string,
): Promise<Error | null> {
  const [found] = cases.filter((one) => getTitle(one) === title);
  if (found === undefined) throw new RangeError(`there is no case "${title}"`);
  return found.run().then(
    () => null,
    (error: Error) => error,
  );
}
