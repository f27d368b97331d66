import { expect } from "vitest";
import { type KeyValueStore, keyValueClient } from "../../../packages/core/src/index.ts";
import { bytes, text } from "../../../packages/core/test/support/nodes.ts";
import type { TestCluster } from "./simulated-cluster.ts";

/** The timeout of one write attempt, including elections, in simulated time. */
const attemptTimeoutMs = 2_000;

const describeKey = (key: string): string => `value of ${key}`;

/** Adds a workload to a cluster of key-value stores. It records every acknowledged write. */
export function withWrites(cluster: TestCluster) {
  const { world, nodes, run, sleep } = cluster;
  const acknowledged = new Map<string, string>();

  async function tryPut(key: string, value: string, attempt: number): Promise<boolean> {
    const members = nodes.filter((node) => node.membership().some(({ id }) => id === node.id));
    const node = members[(acknowledged.size + attempt) % members.length];
    if (node === undefined) return false;
    const call = keyValueClient(node).put(key, bytes(value), { timeoutMs: attemptTimeoutMs });
    const isDone = call.then(
      () => true,
      () => false,
    );
    // A crashed node neither responds nor fires its timers, so time out here as well.
    return Promise.race([isDone, sleep(attemptTimeoutMs + 10).then(() => false)]);
  }

  async function putWithRetries(key: string, getValue = describeKey): Promise<void> {
    const value = getValue(key);
    for (let attempt = 0; !(await tryPut(key, value, attempt)); attempt++) await sleep(10);
    acknowledged.set(key, value);
  }

  return {
    ...cluster,
    acknowledged,
    /** Writes `count` new keys on the leader, one at a time. Each first attempt must succeed. */
    async write(count: number): Promise<void> {
      const { put } = keyValueClient(await cluster.elect());
      for (let i = 0; i < count; i++) {
        const key = `key ${acknowledged.size}`;
        await run(put(key, bytes(key)));
        acknowledged.set(key, key);
      }
    },
    /** Writes `count` new keys, one at a time, and tries the members in turn until one succeeds. */
    async writeWithRetries(count: number): Promise<void> {
      for (let i = 0; i < count; i++)
        await world.runUntilSettled(putWithRetries(`key ${acknowledged.size}`));
    },
    /** Like `writeWithRetries()`, but writes all keys at once. */
    async writeConcurrently(count: number, getValue = describeKey): Promise<void> {
      const keys = Array.from({ length: count }, (_, i) => `key ${acknowledged.size + i}`);
      await run(Promise.all(keys.map((key) => putWithRetries(key, getValue))));
    },
    /** Expects a node to return every acknowledged write. */
    async expectAllWrites(id: number): Promise<void> {
      const { get } = keyValueClient(cluster.node(id));
      const values = await run(Promise.all([...acknowledged.keys()].map((key) => get(key))));
      expect(values.map(text)).toEqual([...acknowledged.values()]);
    },
    /** Waits, with a linearizable read, until every node has applied all acknowledged writes. */
    async waitForApplied(): Promise<void> {
      await cluster.agreeOnLeader();
      await run(
        Promise.all(nodes.map((node) => keyValueClient(node).get("any", { timeoutMs: 60_000 }))),
      );
    },
    /** Returns the contents of a node's local store. */
    contents(id: number): ReadonlyMap<string, string | null> {
      const entries = (cluster.machine(id) as KeyValueStore).entries();
      return new Map(entries.map(([key, value]) => [key, text(value)]));
    },
  };
}
