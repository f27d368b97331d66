import { describe, expect, it, vi } from "vitest";
import { createRecordingLogger, Group } from "./group.ts";

describe.each([
  ["nothing", () => undefined, "not undefined"],
  ["a promise", () => Promise.reject(new Error("EIO")), "must be synchronous"],
])("a callback that returns %s", (_, decide, problem) => {
  it("rejects a membership change as findChangeError", async () => {
    const group = await Group.open({ dependencies: () => ({ findChangeError: decide as never }) });
    const { node } = await group.elect();
    await expect(group.waitFor(node.addLearner(4))).rejects.toThrow(problem);
    expect(node.status().configuration.learners).toEqual([]);
  });

  it("moves no vote as mayReplace, and is logged once", async () => {
    const error = vi.fn();
    const logger = { ...createRecordingLogger().logger, error };
    let starts = 0;
    const group = await Group.open({
      identity: () => ({ storageId: ++starts, mayReplace: decide as never }),
      dependencies: () => ({ logger }),
    });
    const { id, node } = await group.elect();
    await group.advance(100);
    const follower = (id % 3) + 1;
    await group.member(follower).crash();
    group.member(follower).wipeDisk();
    await group.start(follower);
    await group.advance(500);
    expect(node.stoppedBy).toBeNull();
    expect(node.status().configuration.storageIds?.[follower]).toBe(follower);
    const logged = error.mock.calls.filter(([, message]) => message === "mayReplace() failed");
    expect(logged.map(([fields]) => fields.error.message)).toEqual([
      expect.stringContaining(problem),
    ]);
  });
});
