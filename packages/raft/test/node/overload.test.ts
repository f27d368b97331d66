import { describe, expect, it } from "vitest";
import { catchError, Group, type Member, set } from "./group.js";

/** Opens a group whose leader has capacity for 30 uncommitted commands. */
const open = (): Promise<Group> =>
  Group.open({ writeMs: 5, options: { maxUncommittedBytes: 8_400, maxEntryBytes: 2_000 } });

/**
 * Runs `callers` loops on each member that propose continuously and wait 2 ms after a rejection.
 */
async function overload(
  group: Group,
  members: readonly Member[],
  milliseconds: number,
  callers = 40,
): Promise<{ done: number[]; rejected: number }> {
  const end = group.time.clock.now() + milliseconds;
  let rejected = 0;
  const call = async ({ node }: Member): Promise<number> => {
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
  const all = members.map((member) =>
    Promise.all(Array.from({ length: callers }, () => call(member))),
  );
  return { done: (await group.waitFor(Promise.all(all))).map(sum), rejected };
}

const sum = (numbers: readonly number[]): number => numbers.reduce((a, b) => a + b, 0);

describe("an overloaded leader", () => {
  it("serves all members fairly and reports every rejection", async () => {
    const group = await open();
    const leader = await group.elect();
    const { done, rejected } = await overload(group, [...group.members.values()], 300);
    for (const count of done) expect(count / sum(done)).toBeGreaterThan(0.25);
    expect(
      sum(leader.events.map((event) => (event.type === "proposalsDropped" ? event.count : 0))),
    ).toBe(rejected);
    await group.close();
  });

  it("gives one member the full capacity again after the others stop", async () => {
    const group = await open();
    const leader = await group.elect();
    const before = await overload(group, [leader], 100);
    await overload(group, [...group.members.values()], 50);
    await overload(group, [leader], 120);
    expect(sum((await overload(group, [leader], 100)).done)).toBeGreaterThan(
      0.9 * sum(before.done),
    );
    await group.close();
  });

  it("keeps capacity for a member that rarely proposes", async () => {
    const group = await open();
    const load = overload(group, [await group.elect()], 400);
    for (let time = 0; time < 3; time++) {
      await new Promise<void>((resolve) => void group.time.scheduler.setTimer(123, resolve));
      await group.member(2).node.propose(set("b"));
    }
    await load;
    await group.close();
  });

  it("stops rejecting once the load fits, however uneven it is", async () => {
    const group = await open();
    const leader = await group.elect();
    await overload(group, [...group.members.values()], 50);
    await overload(group, [leader], 20, 20);
    expect((await overload(group, [leader], 50, 20)).rejected).toBe(0);
    await group.close();
  });

  it("frees capacity for a large command that it rejected", async () => {
    const group = await open();
    const load = overload(group, [await group.elect()], 150);
    const later = async (): Promise<unknown> => {
      await new Promise<void>((resolve) => void group.time.scheduler.setTimer(50, resolve));
      return catchError(group.member(2).node.propose(set("b", "b".repeat(1_500))));
    };
    expect([await later(), await later()]).toMatchObject([{ code: "OCTOPII_RAFT_BUSY" }, null]);
    await load;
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
