import { encodeConfigurationChange } from "@octopii/raft";
import { expect, it } from "vitest";
import { AddressBook } from "../src/replication/address-book.js";
import { ChunkReader } from "../src/storage/snapshots/chunk-reader.js";

const founders = [
  { id: 1, address: "one:1" },
  { id: 2, address: "two:1" },
];

const added = (nodeId: number, context: Uint8Array) => ({
  kind: "configuration" as const,
  index: 1,
  term: 1,
  data: encodeConfigurationChange({
    transition: "auto",
    changes: [{ type: "addVoter", nodeId, context }],
  }),
});

async function* once(chunk: Uint8Array): AsyncGenerator<Uint8Array> {
  yield chunk;
}

it("what the log says of addresses is the same on every replica, whatever each was configured with", async () => {
  const founder = new AddressBook(founders);
  const newcomer = new AddressBook([{ id: 3, address: "three:1" }]);
  expect(newcomer.encode()).toEqual(founder.encode());
  const entry = added(3, founder.encodeChangeContext("three:1"));
  expect([founder.applyChanges([entry]), newcomer.applyChanges([entry])]).toEqual([true, true]);
  expect(newcomer.encode()).toEqual(founder.encode());
  expect(newcomer.members()).toEqual([...founders, { id: 3, address: "three:1" }]);

  const wiped = new AddressBook([{ id: 4, address: "four:1" }]);
  await wiped.restore(new ChunkReader(once(founder.encode())));
  expect(wiped.members()).toEqual([...newcomer.members(), { id: 4, address: "four:1" }]);
  expect(wiped.encode()).toEqual(founder.encode());
});

it("an address that the log names takes the place of the one that was configured", () => {
  const book = new AddressBook(founders);
  expect(book.applyChanges([added(2, new TextEncoder().encode("elsewhere:1"))])).toBe(true);
  expect([book.getAddress(1), book.getAddress(2), book.getAddress(3)]).toEqual([
    "one:1",
    "elsewhere:1",
    null,
  ]);
  expect(book.applyChanges([added(2, new TextEncoder().encode("elsewhere:1"))])).toBe(false);
});

it("what a newcomer is told of the others does not, until the log names it for that member itself", async () => {
  const told = added(3, new TextEncoder().encode("three:1\n1 old:1\n2 old:2"));
  const book = new AddressBook(founders);
  book.applyChanges([told]);
  const restored = new AddressBook(founders);
  await restored.restore(new ChunkReader(once(book.encode())));
  for (const one of [book, restored]) {
    expect(one.members()).toEqual([...founders, { id: 3, address: "three:1" }]);
    expect(one.applyChanges([added(1, new TextEncoder().encode("old:1"))])).toBe(true);
    expect(one.applyChanges([told])).toBe(false);
    expect([one.getAddress(1), one.getAddress(2)]).toEqual(["old:1", "two:1"]);
  }
  expect(restored.encode()).toEqual(book.encode());
});
