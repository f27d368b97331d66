import { AddressBook } from "@octopii/raft-server/internal";
import { expect, it } from "vitest";
import type { StateMachine } from "../../src/index.ts";
import { encodeSkip } from "../../src/protocol/envelope.ts";
import { ResultHashes } from "../../src/replication/divergence/result-hashes.ts";
import { adaptForRaft } from "../../src/replication/raft-adapter.ts";
import { ReplicatedStateMachine } from "../../src/replication/replicated-state-machine.ts";
import { SessionTable } from "../../src/replication/session-table.ts";
import { SkippedEntries } from "../../src/replication/skipped-entries.ts";

/**
 * Creates a snapshot with three application chunks, and counts how often its iterator is closed.
 */
function snapshot(book: AddressBook): {
  chunks: AsyncGenerator<Uint8Array>;
  released: () => number;
} {
  let released = 0;
  async function* chunks(): AsyncGenerator<Uint8Array> {
    try {
      yield book.encode();
      yield new SkippedEntries().encode();
      yield* new SessionTable().encode();
      yield new ResultHashes().encode();
      for (const byte of [1, 2, 3]) yield new Uint8Array([byte]);
    } finally {
      released++;
    }
  }
  return { chunks: chunks(), released: () => released };
}

const machine = (restore: StateMachine["restore"]): StateMachine => ({
  apply: () => new Uint8Array(),
  query: () => new Uint8Array(),
  snapshot: () => [],
  ...(restore !== undefined && { restore }),
});

it.each([
  ["reads nothing", async () => undefined],
  [
    "reads one chunk",
    async (chunks: AsyncIterable<Uint8Array>) => {
      await chunks[Symbol.asyncIterator]().next();
    },
  ],
  [
    "reads all chunks",
    async (chunks: AsyncIterable<Uint8Array>) => {
      for await (const chunk of chunks) expect(chunk.length).toBe(1);
    },
  ],
  ["fails", () => Promise.reject(new Error("no"))],
])("closes the snapshot iterator if restore() %s", async (_name, restore) => {
  const book = new AddressBook([{ id: 1, address: "one:1" }]);
  const { chunks, released } = snapshot(book);
  const history = {
    snapshotIndex: 0,
    appliedIndex: 0,
    snapshot: () => chunks,
    read: async () => [],
  };
  const events = {
    addressesChanged: () => undefined,
    halted: () => undefined,
    resumed: () => undefined,
    damaged: () => undefined,
    repaired: () => undefined,
  };
  await adaptForRaft(new ReplicatedStateMachine(machine(restore), book, history, events))
    .restore?.(chunks)
    .catch(() => undefined);
  expect(released()).toBe(1);
});

it("fails to skip an applied entry if there is no earlier state to roll back to", async () => {
  const history = {
    snapshotIndex: 7,
    appliedIndex: 0,
    snapshot: () => snapshot(new AddressBook([])).chunks,
    read: async () => [],
  };
  const events = {
    addressesChanged: () => undefined,
    halted: () => undefined,
    resumed: () => undefined,
    damaged: () => undefined,
    repaired: () => undefined,
  };
  const replica = adaptForRaft(
    new ReplicatedStateMachine(
      machine(async () => undefined),
      new AddressBook([]),
      history,
      events,
    ),
  );
  const decision = { index: 9, term: 1, kind: "command", data: encodeSkip(5) } as const;
  await expect(replica.apply([decision])).rejects.toThrow(
    "Cannot skip entry 5: this node has applied it",
  );
});
