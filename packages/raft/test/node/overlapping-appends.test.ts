import { describe, expect, it } from "vitest";
import { catchError, Group, set } from "./group.ts";

describe("appends while storage is busy", () => {
  it("keeps up with five turns per fsync", async () => {
    const group = await Group.open({ writeMs: 5 });
    const { node } = await group.elect();
    const all: Promise<unknown>[] = [];
    for (let turn = 0; turn < 200; turn++) {
      all.push(node.propose(set("a")));
      await group.advance(1);
    }
    await group.waitFor(Promise.all(all), 60);
    await group.close();
  });

  it("does not read entries for a follower before storage has them", async () => {
    const group = await Group.open({ writeMs: 5, options: { maxCacheBytes: 1 } });
    const { node, log } = await group.elect();
    const beyond: number[] = [];
    const read = log.read.bind(log);
    log.read = (id, from, to, maxBytes) => {
      beyond.push(to - node.status().durableIndex);
      return read(id, from, to, maxBytes);
    };
    group.hub.isolate(3);
    for (let turn = 0; turn < 150; turn++) {
      if (turn === 60) group.hub.heal();
      void catchError(node.propose(set("a")));
      await group.advance(1);
    }
    expect(Math.max(...beyond)).toBe(0);
    await group.close();
  });
});
