import { describe, expect, it } from "vitest";
import type { RaftNodeOptions, SnapshotStorage, SnapshotView } from "../../src/index.ts";
import { catchError, drain, Group, type Member, set } from "./group.ts";

/** Opens a single voter with 20 keys. Automatic snapshots are off unless `options` enables them. */
async function openSingleVoter(
  options: RaftNodeOptions = {},
): Promise<{ group: Group; member: Member }> {
  const group = await Group.open({
    voters: [1],
    options: { snapshotThreshold: 0, snapshotBytes: 0, trailingEntries: 5, ...options },
  });
  const member = await group.elect(1);
  for (let at = 0; at < 20; at++) await group.waitFor(member.node.propose(set(`key ${at}`)));
  return { group, member };
}

const indexes = async (member: Member): Promise<number[]> =>
  (await member.snapshots.list(0)).map(({ index }) => index);

describe("a snapshot that fails", () => {
  const broken = new Error("ENOSPC");
  const failures: Readonly<Record<string, (member: Member) => () => void>> = {
    "in create()": ({ snapshots }) => replaced(snapshots, "create", () => Promise.reject(broken)),
    "in write()": ({ snapshots }) => writing(snapshots, "write"),
    "in commit()": ({ snapshots }) => writing(snapshots, "commit"),
    "in the state machine's snapshot()": ({ machine }) =>
      replaced(machine, "snapshot", () => {
        throw broken;
      }),
    "in the state machine's iterator": ({ machine }) =>
      replaced(machine, "snapshot", async function* () {
        yield Uint8Array.of(1);
        throw broken;
      }),
  };

  function replaced<Of, Name extends keyof Of>(of: Of, name: Name, by: Of[Name]): () => void {
    const before = of[name];
    of[name] = by;
    return () => {
      of[name] = before;
    };
  }

  function writing(snapshots: SnapshotStorage, what: "write" | "commit"): () => void {
    const create = snapshots.create;
    return replaced(snapshots, "create", async (...args) => ({
      ...(await create.apply(snapshots, args)),
      [what]: () => Promise.reject(broken),
    }));
  }

  it.each(Object.entries(failures))(
    "rejects all callers, changes nothing and allows a retry after an error %s",
    async (_when, fail) => {
      const { group, member } = await openSingleVoter();
      const repair = fail(member);
      const both = [catchError(member.node.snapshot())];
      await drain();
      both.push(catchError(member.node.snapshot()));
      for (const outcome of await group.waitFor(Promise.all(both))) {
        expect(outcome).toMatchObject({
          code: "OCTOPII_RAFT_SNAPSHOT_FAILED",
          outcome: "failed",
          message: expect.stringContaining("ENOSPC") as unknown,
          cause: broken,
        });
      }
      expect(await indexes(member)).toEqual([]);
      expect(member.node.status()).toMatchObject({ snapshotIndex: 0, compactedIndex: 0 });
      expect(member.node.stoppedBy).toBeNull();
      expect(member.events.filter(({ type }) => type === "snapshotFailed")).toEqual([
        { type: "snapshotFailed", error: expect.objectContaining({ cause: broken }) as unknown },
      ]);
      repair();
      expect((await group.waitFor(member.node.snapshot())).index).toBe(21);
      await group.close();
    },
  );

  it("releases the state machine's iterator, whether or not it was read", async () => {
    for (const fault of ["create", "write", "commit"] as const) {
      const { group, member } = await openSingleVoter();
      let held = 0;
      const { chunks } = member.machine.snapshot() as SnapshotView;
      member.machine.snapshot = () => {
        held++;
        const iterator = chunks[Symbol.asyncIterator]();
        const release = async (): Promise<IteratorResult<Uint8Array>> => {
          held = 0;
          return { done: true, value: undefined };
        };
        const next = async (): Promise<IteratorResult<Uint8Array>> => {
          const result = await iterator.next();
          return result.done === true ? release() : result;
        };
        return { [Symbol.asyncIterator]: () => ({ next, return: release }) };
      };
      if (fault === "create") member.snapshots.create = () => Promise.reject(broken);
      else writing(member.snapshots, fault);
      await group.waitFor(catchError(member.node.snapshot()));
      expect(held).toBe(0);
      await group.close();
    }
  });

  it("does not abort while a view yields only empty chunks", async () => {
    const { group, member } = await openSingleVoter({ snapshotStallMs: 100 });
    async function* chunks(): AsyncGenerator<Uint8Array> {
      for (let step = 0; step < 10; step++) {
        await new Promise<void>((resolve) => group.time.scheduler.setTimer(50, resolve));
        yield new Uint8Array(0);
      }
    }
    replaced(member.machine, "snapshot", () => ({ chunks: chunks() }));
    expect((await group.waitFor(member.node.snapshot())).index).toBe(21);
    await group.close();
  });

  it("aborts when the state machine stalls, and allows the next snapshot", async () => {
    const { group, member } = await openSingleVoter({ snapshotStallMs: 100 });
    const snapshot = member.machine.snapshot;
    member.machine.snapshot = async function* () {
      yield Uint8Array.of(1);
      await new Promise(() => undefined);
    };
    const before = group.time.clock.now();
    const failed = await group.waitFor(catchError(member.node.snapshot()));
    expect(failed).toMatchObject({
      code: "OCTOPII_RAFT_SNAPSHOT_FAILED",
      cause: { message: "No progress for 100 ms." },
    });
    expect(group.time.clock.now() - before).toBeLessThanOrEqual(110);
    member.machine.snapshot = snapshot;
    expect((await group.waitFor(member.node.snapshot())).index).toBe(21);
    await group.close();
  });

  it("cleans up on close, even if the state machine hangs", async () => {
    const { group, member } = await openSingleVoter();
    let isReleased = false;
    member.machine.snapshot = () => ({
      [Symbol.asyncIterator]: () => ({
        next: () => new Promise(() => undefined),
        return: async () => {
          isReleased = true;
          return { done: true, value: undefined };
        },
      }),
    });
    const pending = catchError(member.node.snapshot());
    await group.advance(3);
    await group.waitFor(member.node.close(), 3);
    expect(await pending).toMatchObject({ code: "OCTOPII_RAFT_STOPPED", outcome: "unknown" });
    expect(isReleased).toBe(true);
    expect(await indexes(member)).toEqual([]);
    await group.close();
  });

  it("is aborted when the node stops on an error", async () => {
    const { group, member } = await openSingleVoter({ snapshotBytesPerSecond: 100 });
    const pending = catchError(member.node.snapshot());
    await group.advance(3);
    member.log.fail(broken);
    void catchError(member.node.propose(set("a")));
    expect(await group.waitFor(pending, 5)).toMatchObject({
      code: "OCTOPII_RAFT_STOPPED",
      cause: broken,
    });
    await group.advance(3);
    expect(group.time.pending).toBe(0);
    expect(await indexes(member)).toEqual([]);
    await group.close();
  });
});

describe("a corrupt snapshot on the leader", () => {
  it("is replaced as soon as a follower needs it, without new proposals", async () => {
    const group = await Group.open({ options: { trailingEntries: 1 } });
    const leader = await group.elect(1);
    group.hub.isolate(3);
    await group.write(leader, 20);
    const { index } = await group.waitFor(leader.node.snapshot());
    leader.snapshots.corrupt(0, index);
    group.hub.heal();
    const before = leader.count("progress");
    await group.until(
      () => group.member(3).node.status().appliedIndex === leader.node.status().appliedIndex,
      3_000,
    );
    expect(leader.count("progress") - before).toBeLessThan(20);
    await group.close();
  });

  it("is retried with backoff while no new snapshot can be taken", async () => {
    const group = await Group.open({ options: { trailingEntries: 1 } });
    const leader = await group.elect(1);
    group.hub.isolate(3);
    await group.write(leader, 20);
    const { index } = await group.waitFor(leader.node.snapshot());
    leader.snapshots.corrupt(0, index);
    leader.snapshots.create = () => Promise.reject(new Error("ENOSPC"));
    group.hub.heal();
    const failures = (): number =>
      leader.events.filter((event) => event.type === "progress" && event.cause === "snapshotFailed")
        .length;
    await group.advance(5_000);
    expect(failures()).toBeLessThan(10);
    expect(await group.waitFor(catchError(leader.node.snapshot()))).toMatchObject({
      code: "OCTOPII_RAFT_SNAPSHOT_FAILED",
    });
    await group.waitFor(leader.node.close(), 1_000);
  });
});

describe("a snapshot that is being read for a follower", () => {
  it("is released before close resolves, even if aborted during a read", async () => {
    let letRead = (): void => undefined;
    let isOpen = false;
    const slow = new Promise<void>((resolve) => {
      letRead = resolve;
    });
    const group = await Group.open({
      options: { trailingEntries: 1 },
      dependencies: (id, { snapshots }) => {
        if (id !== 1 || snapshots === undefined) return {};
        const read: SnapshotStorage["read"] = async function* (of, index) {
          isOpen = true;
          try {
            await slow;
            yield* snapshots.read(of, index);
          } finally {
            isOpen = false;
          }
        };
        const { list, create, removeBelow } = snapshots;
        return {
          snapshots: {
            list: list.bind(snapshots),
            create: create.bind(snapshots),
            removeBelow: removeBelow.bind(snapshots),
            read,
          },
        };
      },
    });
    const leader = await group.elect(1);
    group.hub.isolate(3);
    await group.write(leader, 20);
    await group.waitFor(leader.node.snapshot());
    group.hub.heal();
    await group.until(() => isOpen);
    const closing = leader.node.close();
    await group.advance(5);
    letRead();
    await group.waitFor(closing, 1_000);
    expect(isOpen).toBe(false);
  });
});
