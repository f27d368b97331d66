import { describe, expect, it } from "vitest";
import type { RaftNodeOptions } from "../../src/index.js";
import { Group, outcomeOf } from "./group.js";

interface Circumstances extends RaftNodeOptions {
  readonly isDamaged?: boolean;
  /** The sender hears of a break at once, and the receiver never. */
  readonly isHalfOpen?: boolean;
  /** What happens after the first break. */
  readonly meanwhile?: (group: Group) => Promise<unknown>;
}

/** Node 4 joins by a snapshot, whose first `breaks` transfers break after 100 bytes each. @returns how much each transfer left out. */
async function catchUp(
  breaks: number,
  { isDamaged = false, isHalfOpen = false, meanwhile, ...options }: Circumstances,
): Promise<number[]> {
  const omitted: number[] = [];
  async function* broken(chunks: AsyncIterable<Uint8Array>): AsyncGenerator<Uint8Array> {
    let left = 100;
    for await (const chunk of chunks) {
      yield chunk.subarray(0, left).map((byte) => byte ^ Number(isDamaged));
      left -= chunk.length;
      if (left <= 0 && isHalfOpen) await new Promise(() => undefined);
      if (left <= 0) throw new Error("The link broke.");
    }
  }
  const group: Group = await Group.open({
    options: { trailingEntries: 0, ...options },
    ports: (_id, { network }) => ({
      network: {
        ...network,
        sendSnapshot: (to, message, chunks, signal) => {
          omitted.push(message.omitted?.bytes ?? 0);
          if (isHalfOpen && omitted.length === 1) {
            void network
              .sendSnapshot(to, message, broken(chunks), new AbortController().signal)
              .catch(() => undefined);
            return new Promise(
              (_, reject) =>
                void group.time.scheduler.setTimer(5, () => reject(new Error("The link broke."))),
            );
          }
          return network.sendSnapshot(
            to,
            message,
            omitted.length > breaks ? chunks : broken(chunks),
            signal,
          );
        },
      },
    }),
  });
  const leader = await group.elect();
  await group.write(leader, 50);
  await group.settled(leader.node.snapshot());
  await group.pass(5);
  const { machine } = await group.start(4);
  const added = leader.node.addVoter(4);
  added.catch(() => undefined);
  await group.until(() => omitted.length > 0);
  await group.pass(20);
  await meanwhile?.(group);
  await group.settled(added);
  for (let at = 0; at < 50; at++) expect(machine.get(`key ${at}`)).toBe(`key ${at}`);
  await group.close();
  return omitted;
}

describe("a snapshot that breaks off", () => {
  it("goes on where it was, for longer than any limit on tries that bring nothing", async () => {
    expect(await catchUp(6, { catchUpRounds: 2, snapshotResumeMs: 50 })).toEqual([
      0, 100, 200, 300, 400, 500, 600,
    ]);
  });

  it("begins anew if what came was damaged", async () => {
    expect(await catchUp(1, { isDamaged: true })).toEqual([0, 0]);
  });

  it("begins anew if the follower has thrown its part away since it told of it", async () => {
    const meanwhile = async (group: Group): Promise<void> => {
      group.hub.isolate(4);
      await group.pass(60);
      group.hub.heal();
    };
    expect(await catchUp(1, { snapshotResumeMs: 50, meanwhile })).toEqual([0, 100, 0]);
  });

  it("is not kept where that is switched off", async () => {
    expect(await catchUp(1, { snapshotResumeMs: 0 })).toEqual([0, 0]);
  });

  it("goes on though the leader has a newer one by now, and though the follower notices late", async () => {
    const meanwhile = async (group: Group): Promise<void> => {
      await group.write(group.member(1), 5, "later");
      await group.settled(group.member(1).node.snapshot());
    };
    expect(await catchUp(2, { meanwhile })).toEqual([0, 100, 200]);
    expect(await catchUp(1, { meanwhile, isHalfOpen: true, snapshotStallMs: 200 })).toEqual([
      0, 0, 100,
    ]);
  });

  it("ends the call that waits for it if the log outruns it again and again", async () => {
    const meanwhile = async (group: Group): Promise<void> => {
      for (let time = 0; time < 8; time++) {
        await group.pass(400);
        await group.write(group.member(1), 5, "later");
        await group.settled(group.member(1).node.snapshot());
      }
    };
    await expect(
      catchUp(100, { meanwhile, maxCatchUpBytes: 0, catchUpRounds: 4 }),
    ).rejects.toMatchObject({
      code: "OCTOPII_RAFT_CATCH_UP_FAILED",
    });
  });

  it("ends it as well if whole ones arrive, each too late", async () => {
    const group: Group = await Group.open({
      options: { trailingEntries: 0, snapshotThreshold: 2, maxCatchUpBytes: 0, catchUpRounds: 3 },
      ports: (_id, { network, scheduler }) => ({
        network: {
          ...network,
          sendSnapshot: (...all) =>
            network
              .sendSnapshot(...all)
              .then(() => new Promise<void>((resolve) => void scheduler.setTimer(100, resolve))),
        },
      }),
    });
    const leader = await group.elect();
    const added = outcomeOf(leader.node.addVoter(4));
    for (let time = 0; time < 80; time++) {
      if (time === 10) await group.start(4);
      await group.write(leader, 1);
      await group.pass(10);
    }
    expect(await group.settled(added, 1)).toMatchObject({
      message: expect.stringContaining("maxCatchUpBytes"),
    });
  });
});
