import { expect, it } from "vitest";
import { LeaderSearch } from "../../src/client/leader-search.js";

it.each([undefined, {}, { members: [null] }])(
  "finds no leader and retries later if a member's status is %j",
  async (status) => {
    let now = 0;
    const search = new LeaderSearch(
      ["a:1", "b:1"],
      { now: () => now, wallTime: () => now },
      async () => status as never,
    );
    expect(await search.findLeader("a:1")).toBeNull();
    now += 1_000;
    expect(search.isDue).toBe(true);
  },
);
