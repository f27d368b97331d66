import { describe, expect, it } from "vitest";
import { Group, type Member, outcomeOf, set } from "./group.js";

/** Room for thirty commands. */
const open = (): Promise<Group> =>
  Group.open({ writeMs: 5, options: { maxUncommittedBytes: 8_400, maxEntryBytes: 2_000 } });

/** Has so many callers on each member propose one command after the other, or two milliseconds after a rejection. */
async function overload(
  group: Group,
  members: readonly Member[],
  milliseconds: number,
  callers = 40,
): Promise<{ done: number[]; refused: number }> {
  const end = group.time.clock.now() + milliseconds;
  let refused = 0;
  const call = async ({ node }: Member): Promise<number> => {
    let done = 0;
    while (group.time.clock.now() < end) {
      try {
        await node.propose(set("a"));
        done++;
      } catch {
        refused++;
        await new Promise<void>((resolve) => void group.time.scheduler.setTimer(2, resolve));
      }
    }
    return done;
  };
  const all = members.map((member) =>
    Promise.all(Array.from({ length: callers }, () => call(member))),
  );
  return { done: (await group.settled(Promise.all(all))).map(sum), refused };
}

const sum = (numbers: readonly number[]): number => numbers.reduce((a, b) => a + b, 0);

describe("a leader that is asked for more than it has room for", () => {
  it("serves the callers of all members alike, and tells of each that it refuses", async () => {
    const group = await open();
    const leader = await group.elect();
    const { done, refused } = await overload(group, [...group.members.values()], 300);
    for (const count of done) expect(count / sum(done)).toBeGreaterThan(0.25);
    expect(
      sum(leader.events.map((event) => (event.type === "proposalsDropped" ? event.count : 0))),
    ).toBe(refused);
    await group.close();
  });

  it("gives one member all of the room again when the others have stopped", async () => {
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

  it("has room for a member that proposes seldom", async () => {
    const group = await open();
    const load = overload(group, [await group.elect()], 400);
    for (let time = 0; time < 3; time++) {
      await new Promise<void>((resolve) => void group.time.scheduler.setTimer(123, resolve));
      await group.member(2).node.propose(set("b"));
    }
    await load;
    await group.close();
  });

  it("refuses nobody once all fit in again, however uneven they are", async () => {
    const group = await open();
    const leader = await group.elect();
    await overload(group, [...group.members.values()], 50);
    await overload(group, [leader], 20, 20);
    expect((await overload(group, [leader], 50, 20)).refused).toBe(0);
    await group.close();
  });

  it("makes room for a large command that it had to refuse", async () => {
    const group = await open();
    const load = overload(group, [await group.elect()], 150);
    const later = async (): Promise<unknown> => {
      await new Promise<void>((resolve) => void group.time.scheduler.setTimer(50, resolve));
      return outcomeOf(group.member(2).node.propose(set("b", "b".repeat(1_500))));
    };
    expect([await later(), await later()]).toMatchObject([{ code: "OCTOPII_RAFT_BUSY" }, null]);
    await load;
    await group.close();
  });

  it("tells of what it refuses before its turn, too", async () => {
    const group = await Group.open({ options: { maxQueuedProposals: 1, maxEntryBytes: 100 } });
    const { node, events } = await group.elect();
    await group.settled(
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
