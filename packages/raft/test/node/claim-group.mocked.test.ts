import { expect, it, onTestFinished, vi } from "vitest";
import {
  createMemoryLogStorage,
  createMemoryNetwork,
  createMemorySnapshotStorage,
} from "../../src/conformance/index.ts";
import {
  inspectGroup,
  openRaftNode,
  type RaftNodeDependencies,
  recoverGroup,
} from "../../src/index.ts";
import { withVoters } from "./group.ts";
import { createMemoryKeyValue } from "./memory-key-value.ts";

const inUse = "another node is using group 0";

async function open(given: Partial<RaftNodeDependencies<unknown>>, group = 0, run = openRaftNode) {
  const node = await run<unknown>(
    { id: 1, group, initialConfiguration: withVoters(1) },
    {
      storage: createMemoryLogStorage(),
      network: createMemoryNetwork().connect(1),
      stateMachine: createMemoryKeyValue(),
      ...given,
    },
    { tickMs: 10 },
  );
  onTestFinished(() => node.close());
  return node;
}

it.each([
  ["log", () => ({ storage: createMemoryLogStorage() })],
  ["snapshots", () => ({ snapshots: createMemorySnapshotStorage() })],
])("refuses a second node of a group on the same %s until the first closes", async (_, create) => {
  const shared = create();
  const first = await open(shared);
  await open(shared, 1);
  await expect(open(shared)).rejects.toThrow(inUse);
  // A refused call must not end the first node's claim.
  await expect(open(shared)).rejects.toThrow(inUse);
  await first.close();
  await open(shared);
  await first.close();
  await expect(open(shared)).rejects.toThrow(inUse);
});

it("opens only one of two concurrent nodes", async () => {
  const storage = createMemoryLogStorage();
  const results = await Promise.allSettled([open({ storage }), open({ storage })]);
  expect(results.map(({ status }) => status)).toEqual(["fulfilled", "rejected"]);
});

it("frees the group after a failed open and after a fatal error", async () => {
  const storage = createMemoryLogStorage();
  vi.spyOn(storage, "load").mockRejectedValueOnce(new Error("EIO"));
  await expect(open({ storage })).rejects.toThrow("EIO");
  (await open({ storage })).fail(new Error("fatal"));
  await open({ storage });
});

it("refuses a node of another copy of the package", async () => {
  const storage = createMemoryLogStorage();
  await open({ storage });
  vi.resetModules();
  const copy = await import("../../src/index.ts");
  expect(copy.openRaftNode).not.toBe(openRaftNode);
  await expect(open({ storage }, 0, copy.openRaftNode)).rejects.toThrow(inUse);
});

it("does not recover a group under a running node", async () => {
  const storage = createMemoryLogStorage();
  const node = await open({ storage });
  await node.waitForLeader();
  await node.readIndex();
  const found = await inspectGroup({ storage }, 0);
  await expect(recoverGroup({ storage }, 1, found)).rejects.toThrow(inUse);
});
