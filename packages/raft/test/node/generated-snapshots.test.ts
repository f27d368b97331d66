import { createManualTime, createRandom } from "@octopii/testing";
import { expect, it } from "vitest";
import {
  createMemoryLogStorage,
  createMemoryNetwork,
  createMemorySnapshotStorage,
} from "../../src/conformance/index.js";
import { type Entry, openRaftNode, type RaftNode, type StateMachine } from "../../src/index.js";
import { drain, votersOf } from "./group.js";

/** Counts commands, and writes its snapshot as most people would. */
function counter(): StateMachine<number> & { count: number } {
  return {
    count: 0,
    apply(commands: readonly Entry[]) {
      return commands.map(() => ++this.count);
    },
    async *snapshot() {
      yield Uint8Array.of(this.count);
    },
    async restore(chunks) {
      for await (const [count] of chunks) this.count = count ?? 0;
    },
  };
}

it("a snapshot method that is an async generator tells of the moment of the call, whenever it is read", async () => {
  const time = createManualTime();
  const { clock, scheduler } = time;
  let storage = createMemoryLogStorage();
  let snapshots = createMemorySnapshotStorage();
  const network = createMemoryNetwork({ scheduler });
  const open = (stateMachine: StateMachine<number>): Promise<RaftNode<number>> => {
    // Storage takes a while before the first chunk is wanted.
    const create: typeof snapshots.create = (...args) =>
      new Promise(
        (resolve) => void scheduler.setTimer(5, () => resolve(snapshots.create(...args))),
      );
    const slow = {
      list: snapshots.list.bind(snapshots),
      read: snapshots.read.bind(snapshots),
      removeBelow: snapshots.removeBelow.bind(snapshots),
      create,
    };
    const ports = {
      storage,
      snapshots: slow,
      network: network.connect(1),
      stateMachine,
      clock,
      scheduler,
      random: createRandom(1),
    };
    return openRaftNode({ id: 1, configuration: votersOf(1) }, ports, { tickMs: 10 });
  };
  const pass = async (milliseconds: number): Promise<void> => {
    for (let passed = 0; passed < milliseconds; passed++) {
      time.advance(1);
      await drain();
    }
  };
  const node = await open(counter());
  await pass(300);
  const propose = (): void => void node.propose(Uint8Array.of(1));
  for (let at = 0; at < 10; at++) propose();
  await pass(1);
  const taken = node.snapshot();
  await pass(2);
  for (let at = 0; at < 5; at++) propose();
  await pass(20);
  expect((await taken).index).toBe(11);
  await node.close();
  storage = storage.crash();
  snapshots = snapshots.crash();
  const restarted = counter();
  const again = await open(restarted);
  await pass(300);
  expect(restarted.count).toBe(15);
  await again.close();
});
