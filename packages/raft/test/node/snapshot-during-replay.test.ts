import { expect, it, vi } from "vitest";
import { Group } from "./group.ts";

it("abandons a replay when the leader's snapshot replaces the log", async () => {
  let readsMayEnd: Promise<void> | null = null;
  let endReads = (): void => undefined;
  let heldReads = 0;
  const group = await Group.open({
    options: { trailingEntries: 0 },
    dependencies: (_, { storage }) => {
      if (readsMayEnd === null) return {};
      const read = storage.read.bind(storage);
      const held = readsMayEnd;
      vi.spyOn(storage, "read").mockImplementation(async (...range) => {
        heldReads++;
        await held;
        return read(...range);
      });
      return {};
    },
  });
  const leader = await group.elect(1);
  await group.write(leader, 5);
  await group.advance(500);
  const follower = group.member(2);
  await follower.crash();
  await group.write(leader, 5, "later");
  const { index } = await group.waitFor(leader.node.snapshot({ compact: "all" }));

  readsMayEnd = new Promise((resolve) => {
    endReads = resolve;
  });
  await group.start(follower.id);
  await group.until(() => follower.node.status().compactedIndex === index);
  await group.advance(100);
  expect(heldReads).toBeGreaterThan(0);
  endReads();
  await group.advance(1_000);
  expect(follower.node.stoppedBy).toBeNull();
  expect(follower.node.status().appliedIndex).toBe(index);
  await group.close();
});
