import { ChunkReader } from "@octopii/common";
import { expect, it } from "vitest";
import { decodeEnvelope, encodeRandomOpen, isOldBase } from "../../src/protocol/envelope.ts";
import { maxResultBytes, SessionTable } from "../../src/replication/session-table.ts";

/** Returns "applied", or the reason why the command was not applied. */
function send(table: SessionTable, session: number, sequence: number, bytes = 0, lowest = 1) {
  const command = { session, sequence, lowestPendingSequence: lowest, command: new Uint8Array() };
  const outcome = table.apply({ kind: "command", position: 0, previous: 0, ...command }, () => ({
    result: new Uint8Array(bytes),
  }));
  return typeof outcome === "string" ? outcome : "applied";
}

function openOld(...ids: number[]): SessionTable {
  const table = new SessionTable();
  for (const id of ids) table.open(id, true);
  return table;
}

async function copy(table: SessionTable): Promise<SessionTable> {
  const restored = new SessionTable();
  async function* read() {
    yield* table.encode();
  }
  await restored.restore(new ChunkReader(read()));
  return restored;
}

it("has a window of 1,024 commands, also after a snapshot", async () => {
  for (const table of [openOld(1), await copy(openOld(1))])
    expect([send(table, 1, 1_024), send(table, 1, 1_025)]).toEqual(["applied", "limitExceeded"]);
});

it("admits only the lowest pending command of a full session", () => {
  const table = openOld(1);
  expect(send(table, 1, 2, maxResultBytes)).toBe("applied");
  expect([send(table, 1, 3), send(table, 1, 1)]).toEqual(["limitExceeded", "applied"]);
});

it("evicts the oldest sessions from a full table, and drops no result", () => {
  const table = openOld(1, 2, 3);
  for (const id of [1, 2, 3]) send(table, id, 1, maxResultBytes / 3);
  expect([1, 2, 3].map((id) => send(table, id, 1))).toEqual(["expired", "applied", "applied"]);
});

it.each([
  ["a newer session", (table: SessionTable) => table.open(2)],
  ["a purge", (table: SessionTable) => table.dropResults()],
])("ends for good at %s", async (_, end) => {
  const table = openOld(1);
  end(table);
  table.open(3, true);
  expect([send(table, 1, 1_025), send(await copy(table), 3, 1_025)]).toEqual([
    "applied",
    "applied",
  ]);
});

it("never takes a new session for an old one", () => {
  const draws = [7, 0];
  const { base } = decodeEnvelope(encodeRandomOpen({ uint32: () => draws.shift() } as never)) as {
    base: number;
  };
  expect([base, 7 * 2 ** 20, 0].map(isOldBase)).toEqual([false, true, false]);
});
