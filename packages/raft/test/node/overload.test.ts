import { describe, expect, it } from "vitest";
import { Group, type Member, set } from "./group.ts";

/** Opens a group whose leader has capacity for 30 uncommitted commands. */
const open = (): Promise<Group> =>
  Group.open({ writeMs: 5, options: { maxUncommittedBytes: 8_400, maxEntryBytes: 2_000 } });

/**
 * Runs `callers` loops that propose continuously and wait 2 ms after a rejection.
 */
async function overload(
  group: Group,
  { node }: Member,
  milliseconds: number,
  callers = 40,
): Promise<{ done: number; rejected: number }> {
  const end = group.time.clock.now() + milliseconds;
  let rejected = 0;
  const call = async (): Promise<number> => {
    let done = 0;
    while (group.time.clock.now() < end) {
      try {
        await node.propose(set("a"));
        done++;
      } catch {
        rejected++;
        await new Promise<void>((resolve) => void group.time.scheduler.setTimer(2, resolve));
      }
    }
    return done;
  };
  const all = Promise.all(Array.from({ length: callers }, call));
  return { done: sum(await group.waitFor(all)), rejected };
}

const sum = (numbers: readonly number[]): number => numbers.reduce((a, b) => a + b, 0);

describe("an overloaded leader", () => {
  it("makes progress and reports every rejection", async () => {
    const group = await open();
    const leader = await group.elect();
    const { done, rejected } = await overload(group, leader, 100);
    expect(Math.min(done, rejected)).toBeGreaterThan(0);
    expect(
      sum(leader.events.map((event) => (event.type === "proposalsDropped" ? event.count : 0))),
    ).toBe(rejected);
    await group.close();
  });

  it("stops rejecting once the load fits", async () => {
    const group = await open();
    const leader = await group.elect();
    await overload(group, leader, 50);
    await overload(group, leader, 20, 20);
    expect((await overload(group, leader, 50, 20)).rejected).toBe(0);
    await group.close();
  });

  it("also reports proposals rejected before they reach the core", async () => {
    const group = await Group.open({ options: { maxQueuedProposals: 1, maxEntryBytes: 100 } });
    const { node, events } = await group.elect();
    await group.waitFor(
      Promise.allSettled(
        [set("a"), set("b"), new Uint8Array(101)].map((command) => node.propose(command)),
      ),
    );
    expect(events.filter(({ type }) => type === "proposalsDropped")).toMatchObject([
      { rejection: "busy" },
      { rejection: "entryTooLarge" },
    ]);
    await group.close();
  });
});
