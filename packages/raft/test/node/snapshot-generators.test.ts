import { createManualTime, createRandom } from "@octopii/testing";
import { expect, it } from "vitest";
import {
  createMemoryLogStorage,
  createMemoryNetwork,
  createMemorySnapshotStorage,
} from "../../src/conformance/index.ts";
import { type Entry, openRaftNode, type RaftNode, type StateMachine } from "../../src/index.ts";
import { drain, withVoters } from "./group.ts";

/** Creates a state machine that counts commands. Its `snapshot` is a plain async generator. */
function counter(): StateMachine<number> & { count: number } {
  return {
    count: 0,
    apply(commands: readonly Entry[]) {
      return commands.map(() => ++this.count);
    },
    async *snapshot() {
      yield new Uint8Array();
      yield Uint8Array.of(this.count);
    },
    async restore(chunks) {
      for await (const [count] of chunks) this.count = count ?? 0;
    },
  };
}

it("applies nothing until a generator has read the live state", async () => {
  const time = createManualTime();
  const { clock, scheduler } = time;
  let storage = createMemoryLogStorage();
  let snapshots = createMemorySnapshotStorage();
  const network = createMemoryNetwork({ scheduler });
  const open = (stateMachine: StateMachine<number>): Promise<RaftNode<number>> => {
    // Storage is slow, so the first chunk is read only after a delay.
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
    const dependencies = {
      storage,
      snapshots: slow,
      network: network.connect(1),
      stateMachine,
      clock,
      scheduler,
      random: createRandom(1),
    };
    return openRaftNode({ id: 1, initialConfiguration: withVoters(1) }, dependencies, {
      tickMs: 10,
    });
  };
  const advance = async (milliseconds: number): Promise<void> => {
    for (let passed = 0; passed < milliseconds; passed++) {
      time.advance(1);
      await drain();
    }
  };
  const node = await open(counter());
  await advance(300);
  const propose = (): void => void node.propose(Uint8Array.of(1));
  for (let at = 0; at < 10; at++) propose();
  await advance(1);
  const taken = node.snapshot();
  await advance(2);
  for (let at = 0; at < 5; at++) propose();
  await advance(20);
  expect((await taken).index).toBe(11);
  await node.close();
  storage = storage.crash();
  snapshots = snapshots.crash();
  const restarted = counter();
  const again = await open(restarted);
  await advance(300);
  expect(restarted.count).toBe(15);
  await again.close();
});
