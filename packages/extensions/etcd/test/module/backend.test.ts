import { setImmediate as nextTurn } from "node:timers/promises";
import { expect, it } from "vitest";
import { Backend } from "../../src/module/backend.js";

it("limits the linearizable reads in progress, but delays no stale read or health check", async () => {
  const started: (() => void)[] = [];
  const wait = () => new Promise<void>((resolve) => started.push(resolve));
  const queries = { "etcd.readTxn": wait, "etcd.revisions": wait };
  const backend = new Backend({ commands: {}, queries, live: {} });
  const { signal } = new AbortController();
  const read = (serializable: boolean) =>
    void backend.txn({ success: [{ requestRange: { key: "a", serializable } }] }, { signal });
  for (let count = 0; count < 1_000; count++) read(false);
  await nextTurn();
  expect(started).toHaveLength(128);
  read(true);
  void backend.readRevisions({ signal });
  expect(started).toHaveLength(130);
  started[0]?.();
  await nextTurn();
  expect(started).toHaveLength(131);
});
