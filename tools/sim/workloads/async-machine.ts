import { keyValueStore, type StateMachine } from "../../../packages/core/src/index.ts";
import type { Scheduler } from "../../../packages/interfaces/src/index.ts";
import { sleep } from "../../../packages/internal/common/src/index.ts";

/**
 * Wraps the key-value store as a database whose calls take simulated time. Its snapshot reads the
 * live state. A call that overlaps a transaction fails the run with an unhandled rejection.
 */
export function createAsyncMachine(scheduler: Scheduler): StateMachine {
  const store = keyValueStore();
  let isInTransaction = false;
  let hasSavepoint = false;
  let calls = 0;
  const check = (method: string, expected: boolean): void => {
    if (isInTransaction !== expected)
      void Promise.reject(new Error(`${method}() ran ${expected ? "outside" : "in"} a batch`));
  };
  const wait = async (method: string, expected: boolean): Promise<void> => {
    check(method, expected);
    await sleep(scheduler, calls++ % 3);
    check(method, expected);
  };
  const toggle = (method: string, from: boolean) => async () => {
    await wait(method, from);
    isInTransaction = !from;
    hasSavepoint = false;
  };
  const toggleSavepoint = (method: string, from: boolean) => (): void => {
    check(method, true);
    if (hasSavepoint !== from) throw new Error(`${method}() ran twice in a row`);
    hasSavepoint = !from;
  };
  return {
    ...store,
    apply: (command, context) => wait("apply", true).then(() => store.apply(command, context)),
    query: (request) => wait("query", false).then(() => store.query(request)),
    restore: (chunks) => wait("restore", false).then(() => store.restore(chunks)),
    batch: {
      begin: toggle("begin", false),
      commit: toggle("commit", true),
      rollback: toggle("rollback", true),
      savepoint: toggleSavepoint("savepoint", false),
      // The key-value store rejects a command before it writes, so there is nothing to undo.
      rollbackToSavepoint: () => wait("rollbackToSavepoint", true),
      releaseSavepoint: toggleSavepoint("releaseSavepoint", true),
    },
    digest() {
      check("digest", false);
      return store.digest?.() ?? "";
    },
    async *snapshot() {
      check("snapshot", false);
      await sleep(scheduler, 5);
      yield* store.snapshot().chunks;
    },
  };
}
