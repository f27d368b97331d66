import { Readable } from "node:stream";
import { text } from "node:stream/consumers";
import { maxTimerMs } from "@octopii/common";
import type { Payload, WriteAheadLog } from "@octopii/interfaces";
import type { StateMachine } from "@octopii/raft";
import { byteValues } from "@octopii/test-helpers/node-values";
import {
  completeRestores,
  earlyRestores,
  type RestoreStyle,
  settleWithIo,
  snapshotCases,
  stateSizes,
} from "@octopii/test-helpers/snapshot-values";
import { openWalrus } from "@octopii/walrus";
import { describe, expect, it } from "vitest";
import type { OpenLog } from "../../src/index.ts";
import { createCluster, createCounter, toMembers } from "./cluster.ts";

type Methods = Partial<StateMachine<number>>;

/** Starts a cluster of one server, which has applied a command. */
async function startSingle(methods: Methods, changeLog?: (wal: WriteAheadLog) => object) {
  const cluster = createCluster();
  const openLog: OpenLog = async (given) => {
    const wal = await openWalrus(given, cluster.world.process("n1"));
    return {
      appendBatch: (operations) => wal.appendBatch(operations),
      read: (...all) => wal.read(...all),
      bounds: (topic) => wal.bounds(topic),
      status: () => wal.status(),
      close: () => wal.close(),
      ...changeLog?.(wal),
    };
  };
  const options = { members: toMembers(1), snapshotStallMs: maxTimerMs };
  const run = async (work: Promise<unknown>): Promise<void> => {
    await settleWithIo(work, () => cluster.world.runFor(1));
    await work;
  };
  const start = () =>
    run(
      cluster.open(1, { ...(changeLog && { openLog }) }, options, {
        ...createCounter(),
        // Avoids the snapshot before the first command, which would use up a test's stream.
        resume: () => null,
        ...methods,
      }),
    );
  await start();
  const { node } = cluster.getServer(1);
  await cluster.world.runUntilSettled(node.waitForLeader());
  await cluster.world.runUntilSettled(node.propose(Buffer.from("first")));
  return { ...cluster, node, run, restart: start };
}

it("reports no other call's outcome after an abort", async () => {
  const { world, node } = await startSingle({});
  const cause = Object.assign(new Error("Another call has failed."), { outcome: "failed" });
  const controller = new AbortController();
  const { signal } = controller;
  const call = () =>
    node.propose(Buffer.from("second"), { signal }).catch((error: unknown) => error);
  const pending = call();
  controller.abort(cause);
  for (const one of [pending, call()])
    expect(await world.runUntilSettled(one)).toMatchObject({ name: "AbortError", cause });
});

it.each(snapshotCases)("stores $name like pipeline(), or keeps the log", async ({ prepare }) => {
  const { snapshot, expected } = await prepare();
  let restored: string | null = null;
  const restore: Methods["restore"] = async (chunks) => {
    restored = await text(chunks);
  };
  const { world, node, restart, increment } = await startSingle({ snapshot, restore });
  const error = await settleWithIo(node.snapshot({ compact: "all", timeoutMs: maxTimerMs }), () =>
    world.runFor(1),
  );
  if (expected !== null) expect(error).toBeNull();
  else expect(error).toMatchObject({ code: "OCTOPII_RAFT_SNAPSHOT_FAILED" });
  await restart();
  expect(restored).toBe(expected);
  if (expected === null) expect(await increment()).toBe(2);
});

describe.each(Object.entries(stateSizes))("restore() of a %s state", (_size, state) => {
  async function restoreWith(style: RestoreStyle): Promise<string> {
    let restored = "";
    const add = (content: string): void => {
      restored += content;
    };
    const { node, run, restart } = await startSingle({
      snapshot: () => Readable.from(state),
      restore: (chunks) => style(chunks, add, state.length),
    });
    await run(node.snapshot());
    await restart();
    return restored;
  }

  it.each(Object.entries(completeRestores))("works if it %s", async (_what, style) => {
    expect(await restoreWith(style)).toBe(String(state));
  });

  it.each(Object.entries(earlyRestores))("fails the start if it %s", async (_what, style) => {
    await expect(restoreWith(style)).rejects.toThrow("read the snapshot to the end");
  });
});

/** Returns an `apply` that keeps each command, and the commands. */
function recordCommands() {
  const applied: Uint8Array[] = [];
  const apply: Methods["apply"] = (commands) => commands.map(({ data }) => applied.push(data));
  return { applied, apply };
}

it.each(Object.entries(byteValues))("applies %s as a plain Uint8Array", async (_what, create) => {
  const { applied, apply } = recordCommands();
  const { world, node, restart, findLeader } = await startSingle({ apply });
  await world.runUntilSettled(node.propose(create()));
  await restart();
  await findLeader();
  expect([applied[1], applied[3]].map(String)).toEqual(["1,2,3", "1,2,3"]);
});

describe("a custom log", () => {
  type Change = (wal: WriteAheadLog) => object;
  const changePayloads =
    (convert: (payload: Uint8Array, at: number) => unknown): Change =>
    (wal) => ({
      read: async (...all: Parameters<WriteAheadLog["read"]>) =>
        (await wal.read(...all)).map(({ index, payload }, at) => ({
          index,
          payload: convert(payload, at),
        })),
    });
  const pool = Buffer.alloc(4_096);
  const copyToPool = (payload: Uint8Array, at: number): Buffer =>
    pool.subarray(at * 100, at * 100 + Buffer.from(payload).copy(pool, at * 100));
  const toBuffer = (payload: Payload): Buffer => Buffer.from(payload as Uint8Array);
  const appendBuffers = (wal: WriteAheadLog): Partial<WriteAheadLog> => ({
    appendBatch: (operations) =>
      wal.appendBatch(
        operations.map((one) =>
          "append" in one ? { ...one, append: one.append.map(toBuffer) } : one,
        ),
      ),
  });

  async function replay(change: Change): Promise<Uint8Array[]> {
    const { applied, apply } = recordCommands();
    const { restart, findLeader } = await startSingle({ apply }, change);
    await restart();
    await findLeader();
    pool.fill(0);
    return applied;
  }

  it.each<[string, Change]>([
    ["reads into a Buffer that it reuses", changePayloads(copyToPool)],
    ["converts each payload with Buffer.from()", appendBuffers],
  ])("works if it %s", async (_what, change) => {
    const first = new TextEncoder().encode("first");
    expect(await replay(change)).toStrictEqual([first, first]);
  });

  it.each<[string, Change]>([
    ["payload must be a Uint8Array", changePayloads((payload) => Buffer.from(payload).toString())],
    ["next must be", () => ({ bounds: () => ({ first: 1, next: "1" }) })],
    ["its result must be a Promise", () => ({ appendBatch: () => undefined })],
  ])("fails with: %s", async (message, change) => {
    await expect(replay(change)).rejects.toThrow(message);
  });
});
