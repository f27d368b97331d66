import { text } from "node:stream/consumers";
import { maxTimerMs } from "@octopii/common";
import { byteValues } from "@octopii/test-helpers/node-values";
import { startCluster } from "@octopii/test-helpers/simulated-cluster";
import {
  completeRestores,
  earlyRestores,
  type RestoreStyle,
  settleWithIo,
  snapshotCases,
  stateSizes,
} from "@octopii/test-helpers/snapshot-values";
import { describe, expect, it } from "vitest";
import type { StateMachine } from "../../src/index.ts";

const empty = new Uint8Array(0);

/** Starts one node. The given `snapshot()` gets only the calls after the first command. */
async function startSingle(methods: Pick<StateMachine, "snapshot" | "restore">) {
  let isStarted = false;
  const snapshot = () => (isStarted ? (methods.snapshot?.() ?? []) : []);
  const machine = {
    ...methods,
    apply: () => empty,
    query: () => empty,
    snapshot,
    reset: () => undefined,
  };
  const options = { tuning: { snapshotStallMs: maxTimerMs } };
  const cluster = await startCluster(() => ({ ...machine }), { size: 1, options });
  await cluster.world.runUntilSettled(cluster.leader().propose(empty));
  isStarted = true;
  return cluster;
}

const someCases = snapshotCases.filter(({ name }) => /file|web stream$|string|its end/.test(name));

it.each(someCases)("stores $name like pipeline(), or keeps the log", async ({ prepare }) => {
  const { snapshot, expected } = await prepare();
  let restored: string | null = null;
  const restore: StateMachine["restore"] = async (chunks) => {
    restored = await text(chunks);
  };
  const { world, leader, restart } = await startSingle({ snapshot, restore });
  const error = await settleWithIo(leader().snapshot({ timeoutMs: maxTimerMs }), () =>
    world.runFor(1),
  );
  expect(error instanceof Error).toBe(expected === null);
  await restart(1);
  // After a failure, the restart restores the empty first snapshot.
  expect(restored).toBe(expected ?? "");
});

describe.each(Object.entries(stateSizes))("restore() of a %s state", (_size, state) => {
  async function restoreWith(style: RestoreStyle): Promise<string> {
    let restored = "";
    const add = (content: string): void => {
      restored += content;
    };
    const { world, leader, crash, create } = await startSingle({
      snapshot: () => [state],
      restore: (chunks) => style(chunks, add, state.length),
    });
    await world.runUntilSettled(leader().snapshot());
    crash(1);
    const started = create(1).start();
    await settleWithIo(started, () => world.runFor(1));
    await started;
    return restored;
  }

  it.each(Object.entries(completeRestores))("works if it %s", async (_what, style) => {
    expect(await restoreWith(style)).toBe(String(state));
  });

  it.each(Object.entries(earlyRestores))("fails the start if it %s", async (_what, style) => {
    await expect(restoreWith(style)).rejects.toThrow("read the snapshot to the end");
  });
});

it.each(Object.entries(byteValues))("passes on %s as a plain Uint8Array", async (_what, create) => {
  const seen: Uint8Array[] = [];
  const respond = (request: Uint8Array): Uint8Array => {
    seen.push(request);
    return create();
  };
  const { world, nodes } = await startCluster(() => ({ apply: respond, query: respond }));
  for (const node of nodes) {
    seen.push(await world.runUntilSettled(node.propose(create())));
    seen.push(await world.runUntilSettled(node.query(create())));
  }
  expect(new Set(seen.map(String))).toEqual(new Set(["1,2,3"]));
  expect(seen.every((bytes) => bytes.constructor === Uint8Array)).toBe(true);
});
