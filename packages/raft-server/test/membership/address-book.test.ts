import { ChunkReader } from "@octopii/common";
import { encodeConfigurationChange } from "@octopii/raft/internal";
import { expect, it } from "vitest";
import { AddressBook } from "../../src/membership/address-book.ts";

const initialMembers = [
  { id: 1, address: "one:1" },
  { id: 2, address: "two:1" },
];

const createAddVoterEntry = (nodeId: number, context: Uint8Array) => ({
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

it("replicates the same addresses regardless of each node's configured members", async () => {
  const initialMember = new AddressBook(initialMembers);
  const joiningNode = new AddressBook([{ id: 3, address: "three:1" }]);
  expect(joiningNode.encode()).toEqual(initialMember.encode());
  const entry = createAddVoterEntry(3, initialMember.encodeChangeContext("three:1"));
  expect([initialMember.applyChanges([entry]), joiningNode.applyChanges([entry])]).toEqual([
    true,
    true,
  ]);
  expect(joiningNode.encode()).toEqual(initialMember.encode());
  expect(joiningNode.members()).toEqual([...initialMembers, { id: 3, address: "three:1" }]);

  const wiped = new AddressBook([{ id: 4, address: "four:1" }]);
  await wiped.restore(new ChunkReader(once(initialMember.encode())));
  expect(wiped.members()).toEqual([...joiningNode.members(), { id: 4, address: "four:1" }]);
  expect(wiped.encode()).toEqual(initialMember.encode());
});

it("prefers an address from the log over the configured one", () => {
  const book = new AddressBook(initialMembers);
  expect(book.applyChanges([createAddVoterEntry(2, new TextEncoder().encode("elsewhere:1"))])).toBe(
    true,
  );
  expect([book.getAddress(1), book.getAddress(2), book.getAddress(3)]).toEqual([
    "one:1",
    "elsewhere:1",
    null,
  ]);
  expect(book.applyChanges([createAddVoterEntry(2, new TextEncoder().encode("elsewhere:1"))])).toBe(
    false,
  );
});

it("keeps a configured address until a membership change names that member", async () => {
  const entryWithHints = createAddVoterEntry(
    3,
    new TextEncoder().encode("three:1\n1 old:1\n2 old:2"),
  );
  const book = new AddressBook(initialMembers);
  book.applyChanges([entryWithHints]);
  const restored = new AddressBook(initialMembers);
  await restored.restore(new ChunkReader(once(book.encode())));
  for (const one of [book, restored]) {
    expect(one.members()).toEqual([...initialMembers, { id: 3, address: "three:1" }]);
    expect(one.applyChanges([createAddVoterEntry(1, new TextEncoder().encode("old:1"))])).toBe(
      true,
    );
    expect(one.applyChanges([entryWithHints])).toBe(false);
    expect([one.getAddress(1), one.getAddress(2)]).toEqual(["old:1", "two:1"]);
  }
  expect(restored.encode()).toEqual(book.encode());
});

it("omits a removed node once a member has its address", () => {
  const book = new AddressBook(initialMembers);
  const added = createAddVoterEntry(3, new TextEncoder().encode("two:1"));
  const data = encodeConfigurationChange({
    transition: "auto",
    changes: [{ type: "removeNode", nodeId: 2 }],
  });
  expect(book.applyChanges([{ ...added, data }])).toBe(false);
  expect(book.applyChanges([added])).toBe(true);
  expect(book.members().map(({ id }) => id)).toEqual([1, 3]);
});
