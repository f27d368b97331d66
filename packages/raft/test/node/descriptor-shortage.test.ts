import { expect, it, vi } from "vitest";
import { Group, set } from "./group.ts";

/** Restarts a follower, whose reads of the entries to replay fail `times` times. */
async function replayWithFailures(code: string, times: number) {
  const error = new Error("Could not read", { cause: Object.assign(new Error(code), { code }) });
  let left = 0;
  const group = await Group.open({
    dependencies: (_, { storage }) => {
      const read = storage.read.bind(storage);
      if (left > 0)
        vi.spyOn(storage, "read").mockImplementation((...range) =>
          left-- > 0 ? Promise.reject(error) : read(...range),
        );
      return {};
    },
  });
  const leader = await group.elect();
  await group.waitFor(leader.node.propose(set("a")));
  await group.advance(500);
  const follower = group.member((leader.id % 3) + 1);
  await follower.crash();
  left = times;
  await group.start(follower.id);
  await group.advance(1000);
  return { group, leader, node: follower.node };
}

it.each(["EMFILE", "ENFILE"])("applies stored entries once %s has passed", async (code) => {
  const { leader, node } = await replayWithFailures(code, 3);
  expect(node.stoppedBy).toBeNull();
  expect(node.status().appliedIndex).toBe(leader.node.status().appliedIndex);
});

it("stops after 30 seconds without file descriptors", async () => {
  const { group, node } = await replayWithFailures("EMFILE", 1000);
  await group.advance(28_000);
  expect(node.stoppedBy).toBeNull();
  await group.advance(3000);
  expect(node.stoppedBy).not.toBeNull();
});

it("closes while it waits for file descriptors", async () => {
  const { group, node } = await replayWithFailures("EMFILE", 1000);
  const closed = vi.fn();
  void node.close().then(closed);
  await group.advance(1000);
  expect(closed).toHaveBeenCalled();
});

it("stops at once if the read fails for another reason", async () => {
  const { node } = await replayWithFailures("EIO", 1);
  expect(node.stoppedBy).not.toBeNull();
});
