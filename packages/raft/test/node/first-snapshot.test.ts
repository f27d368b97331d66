import { expect, it } from "vitest";
import type { StateMachine } from "../../src/index.ts";
import { Group, set } from "./group.ts";

it("resets once, and applies no command until the first snapshot is stored", async () => {
  const calls: string[] = [];
  const { promise: canFinish, resolve: finish } = withResolver();
  async function* chunks() {
    await canFinish;
    yield Uint8Array.of(0);
  }
  const stateMachine: StateMachine<null> = {
    apply(commands) {
      calls.push("apply");
      return commands.map(() => null);
    },
    // A view does not hold back commands by itself.
    snapshot: () => ({ chunks: chunks() }),
    async restore(source) {
      for await (const _ of source) calls.push("restore");
    },
    reset: () => void calls.push("reset"),
  };
  const dependencies = () => ({ stateMachine });
  const group = await Group.open({ voters: [1], options: { trailingEntries: 0 }, dependencies });
  const { node } = await group.elect(1);
  const proposal = node.propose(set("key"));
  await group.advance(100);
  expect(calls).toEqual(["reset"]);
  finish();
  await group.waitFor(proposal);
  await group.advance(100);
  expect(node.status()).toMatchObject({ snapshotIndex: 1, compactedIndex: 0 });
  await group.waitFor(node.close());
  await group.start(1, {}, dependencies);
  await group.elect(1);
  await group.advance(100);
  expect(calls).toEqual(["reset", "apply", "restore", "apply"]);
});

/** Adds to a balance that outlives the node, as a database does. Its `reset` changes nothing. */
function wrap(database: { balance: number; beforeSnapshot?: () => unknown }): StateMachine<null> {
  return {
    apply: (commands) =>
      commands.map(({ data }) => {
        database.balance += data[0] as number;
        return null;
      }),
    async *snapshot() {
      await database.beforeSnapshot?.();
      yield Uint8Array.of(database.balance);
    },
    async restore(chunks) {
      for await (const chunk of chunks) database.balance = chunk[0] ?? database.balance;
    },
    reset: () => undefined,
  };
}

async function openBank(options = {}) {
  const databases = [1, 2, 3, 4].map((): Parameters<typeof wrap>[0] => ({ balance: 0 }));
  const getDatabase = (id: number) => databases[id - 1] as Parameters<typeof wrap>[0];
  const group = await Group.open({
    options,
    dependencies: (id) => ({ stateMachine: wrap(getDatabase(id)) }),
  });
  return { group, getDatabase };
}

const failSnapshot = () => Promise.reject(new Error("ENOSPC"));

it.each(["stored", "slow"])(
  "replaces the surviving state of a wiped member if the leader's first snapshot is %s",
  async (kind) => {
    const { group, getDatabase } = await openBank();
    const { promise, resolve: finish } = withResolver();
    if (kind === "slow") getDatabase(1).beforeSnapshot = () => promise;
    const { node } = await group.elect(1);
    const proposal = node.propose(Uint8Array.of(10));
    await group.advance(50);
    expect(getDatabase(3).balance).toBe(10);
    await group.member(3).crash();
    group.member(3).wipeDisk();
    await group.start(3);
    await group.advance(200);
    finish();
    await group.waitFor(proposal);
    await group.advance(500);
    expect(node.status().compactedIndex).toBe(0);
    expect(group.member(3).node.status().appliedIndex).toBe(node.status().appliedIndex);
    expect([1, 2, 3].map((id) => getDatabase(id).balance)).toEqual([10, 10, 10]);
  },
);

it("sends the first entry to a late member, which the first command needs", async () => {
  const { group, getDatabase } = await openBank();
  await group.member(3).crash();
  const { node } = await group.elect(1);
  await group.advance(50);
  await group.member(2).crash();
  await group.start(3);
  await group.waitFor(node.propose(Uint8Array.of(10)));
  expect(getDatabase(1).balance).toBe(10);
});

it("retries a failed first snapshot, and applies no command until it succeeds", async () => {
  const { group, getDatabase } = await openBank();
  for (const id of [2, 3]) getDatabase(id).beforeSnapshot = failSnapshot;
  const { node } = await group.elect(1);
  await group.waitFor(node.propose(Uint8Array.of(10)));
  await group.advance(500);
  expect(group.member(2).count("snapshotFailed")).toBe(3);
  expect(getDatabase(2).balance).toBe(0);
  // Closing does not wait for the next attempt.
  await group.member(3).node.close();
  expect(getDatabase(3).balance).toBe(0);
  delete getDatabase(2).beforeSnapshot;
  await group.advance(500);
  expect(getDatabase(2).balance).toBe(10);
});

it("takes the leader's snapshot in place of a first one that keeps failing", async () => {
  const { group, getDatabase } = await openBank({ trailingEntries: 0 });
  getDatabase(3).beforeSnapshot = failSnapshot;
  const { node } = await group.elect(1);
  await group.waitFor(node.propose(Uint8Array.of(10)));
  await group.advance(50);
  group.member(1).sendFilter = ({ to }) => to !== 3;
  await group.waitFor(node.propose(Uint8Array.of(5)));
  await group.waitFor(node.snapshot());
  group.member(1).sendFilter = () => true;
  await group.advance(300);
  expect(getDatabase(3).balance).toBe(15);
});

function withResolver() {
  let resolve = (): void => undefined;
  const promise = new Promise<void>((given) => {
    resolve = given;
  });
  return { promise, resolve };
}

it("names a failed first snapshot in the timeouts that it causes", async () => {
  const { group, getDatabase } = await openBank();
  getDatabase(1).beforeSnapshot = failSnapshot;
  const { node } = await group.elect(1);
  const options = { timeoutMs: 100 };
  const getError = (call: Promise<unknown>) => group.waitFor(call.catch((error) => error));
  const expected = {
    code: "OCTOPII_RAFT_TIMEOUT",
    message: expect.stringMatching(/first snapshot.*ENOSPC/),
  };
  expect(await getError(node.propose(Uint8Array.of(10), options))).toMatchObject(expected);
  expect(await getError(node.readIndex(options))).toMatchObject(expected);

  delete getDatabase(1).beforeSnapshot;
  await group.waitFor(node.propose(Uint8Array.of(1)));
  for (const id of [2, 3]) await group.member(id).crash();
  expect(await getError(node.propose(Uint8Array.of(1), { timeoutMs: 20 }))).toMatchObject({
    code: "OCTOPII_RAFT_TIMEOUT",
    message: expect.not.stringContaining("snapshot"),
  });
});
