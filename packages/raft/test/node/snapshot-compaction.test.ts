import { expect, it, vi } from "vitest";
import { catchError, Group } from "./group.ts";

it.each([
  [{}, 0],
  [{ compact: "previous" }, 11],
  [{ compact: "unretained" }, 15],
  [{ compact: "all" }, 21],
] as const)("with %j, a second snapshot compacts the log up to %i", async (options, expected) => {
  const group = await Group.open({ voters: [1], options: { trailingEntries: 100 } });
  const leader = await group.elect();
  leader.node.retainLog(15);
  await group.write(leader, 10);
  expect(await group.waitFor(leader.node.snapshot())).toMatchObject({ index: 11 });
  await group.write(leader, 10);
  expect(await group.waitFor(leader.node.snapshot(options))).toMatchObject({ index: 21 });
  // The node compacts in a later turn, which this write waits for.
  await group.write(leader, 1);
  expect(leader.node.status().compactedIndex).toBe(expected);
  await group.close();
});

it.each(["an empty log", "a full disk"])(
  "obeys retainLog after %s failed a call",
  async (cause) => {
    const group = await Group.open({ options: { trailingEntries: 0 } });
    const member = group.member(1);
    if (cause === "a full disk") {
      await group.write(await group.elect(1), 1);
      vi.spyOn(member.snapshots, "create").mockRejectedValueOnce(new Error("ENOSPC"));
    }
    const error = await group.waitFor(catchError(member.node.snapshot({ compact: "all" })));
    expect(error).toMatchObject({ code: "OCTOPII_RAFT_SNAPSHOT_FAILED" });
    if (cause === "an empty log") await group.elect(1);
    member.node.retainLog(5);
    await group.write(member, 10);
    await group.waitFor(member.node.snapshot());
    await group.write(member, 1);
    expect(member.node.status().compactedIndex).toBe(5);
    await group.close();
  },
);

it("rejects an unknown kind of compaction", async () => {
  const group = await Group.open({ voters: [1] });
  const { node } = await group.elect();
  await expect(node.snapshot({ compact: true as never })).rejects.toThrow("compact must be one of");
  await group.close();
});
