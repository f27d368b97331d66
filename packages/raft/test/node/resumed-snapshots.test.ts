import { describe, expect, it } from "vitest";
import type { RaftNodeConfig } from "../../src/node/node-options.ts";
import { catchError, Group } from "./group.ts";

interface Scenario extends Partial<RaftNodeConfig> {
  readonly isCorrupt?: boolean;
  /** Only the sender notices the interruption. */
  readonly isHalfOpen?: boolean;
  /** Runs after the first interruption. */
  readonly meanwhile?: (group: Group) => Promise<unknown>;
}

/**
 * Adds node 4 through a snapshot whose first `breaks` transfers fail after 100 bytes each. Returns
 * the resume offset of each transfer.
 */
async function catchUp(
  breaks: number,
  { isCorrupt = false, isHalfOpen = false, meanwhile, ...options }: Scenario,
): Promise<number[]> {
  const omitted: number[] = [];
  async function* broken(chunks: AsyncIterable<Uint8Array>): AsyncGenerator<Uint8Array> {
    let left = 100;
    for await (const chunk of chunks) {
      yield chunk.subarray(0, left).map((byte) => byte ^ Number(isCorrupt));
      left -= chunk.length;
      if (left <= 0 && isHalfOpen) await new Promise(() => undefined);
      if (left <= 0) throw new Error("The link broke.");
    }
  }
  const group: Group = await Group.open({
    options: { trailingEntries: 0, ...options },
    dependencies: (_id, { network }) => ({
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
  await group.waitFor(leader.node.snapshot());
  await group.advance(5);
  const { machine } = await group.start(4);
  const added = leader.node.addVoter(4);
  added.catch(() => undefined);
  await group.until(() => omitted.length > 0);
  await group.advance(20);
  await meanwhile?.(group);
  await group.waitFor(added);
  for (let at = 0; at < 50; at++) expect(machine.get(`key ${at}`)).toBe(`key ${at}`);
  await group.close();
  return omitted;
}

describe("an interrupted snapshot transfer", () => {
  it("resumes, and attempts that make progress do not count towards the limit", async () => {
    expect(await catchUp(6, { catchUpRounds: 2, snapshotResumeMs: 50 })).toEqual([
      0, 100, 200, 300, 400, 500, 600,
    ]);
  });

  it("restarts if the received data is corrupt", async () => {
    expect(await catchUp(1, { isCorrupt: true })).toEqual([0, 0]);
  });

  it("restarts if the follower discarded its partial data after reporting it", async () => {
    const meanwhile = async (group: Group): Promise<void> => {
      group.hub.isolate(4);
      await group.advance(60);
      group.hub.heal();
    };
    expect(await catchUp(1, { snapshotResumeMs: 50, meanwhile })).toEqual([0, 100, 0]);
  });

  it("resumes even if the leader has a newer snapshot or the follower notices late", async () => {
    const meanwhile = async (group: Group): Promise<void> => {
      await group.write(group.member(1), 5, "later");
      await group.waitFor(group.member(1).node.snapshot());
    };
    expect(await catchUp(2, { meanwhile })).toEqual([0, 100, 200]);
    expect(await catchUp(1, { meanwhile, isHalfOpen: true, snapshotStallMs: 200 })).toEqual([
      0, 0, 100,
    ]);
  });

  it("fails addVoter if compaction keeps overtaking the transfer", async () => {
    const meanwhile = async (group: Group): Promise<void> => {
      for (let time = 0; time < 8; time++) {
        await group.advance(400);
        await group.write(group.member(1), 5, "later");
        await group.waitFor(group.member(1).node.snapshot());
      }
    };
    await expect(
      catchUp(100, { meanwhile, maxCatchUpBytes: 0, catchUpRounds: 4 }),
    ).rejects.toMatchObject({
      code: "OCTOPII_RAFT_CHANGE_REJECTED",
      details: { rejection: "catchUpFailed" },
    });
  });

  it("fails addVoter if every complete snapshot arrives too late", async () => {
    const group: Group = await Group.open({
      options: { trailingEntries: 0, snapshotThreshold: 2, maxCatchUpBytes: 0, catchUpRounds: 3 },
      dependencies: (_id, { network, scheduler }) => ({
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
    const added = catchError(leader.node.addVoter(4));
    for (let time = 0; time < 80; time++) {
      if (time === 10) await group.start(4);
      await group.write(leader, 1);
      await group.advance(10);
    }
    expect(await group.waitFor(added, 1)).toMatchObject({
      message: expect.stringContaining("Raise trailingEntries"),
    });
  });
});
