import { getEventListeners } from "node:events";
import { describe, expect, it } from "vitest";
import type { WaitOptions } from "../../src/node/calls/waiter.ts";
import { catchError, Group, type Member, set } from "./group.ts";

/** A call that waits, and its expected outcome when it is ended early. */
interface Call {
  readonly start: (member: Member, options: WaitOptions) => Promise<unknown>;
  /** The node that gets the call. It is isolated from the others. */
  readonly on: "leader" | "follower";
  /** The outcome once the node has started to process the call. */
  readonly started: "failed" | "unknown";
  /** The outcome while the call is still queued. */
  readonly queued: "failed" | "unknown";
  /** A fragment of the timeout message. */
  readonly stage: string;
}

const calls: Readonly<Record<string, Call>> = {
  "propose on the leader": {
    on: "leader",
    start: ({ node }, options) => node.propose(set("a"), options),
    started: "unknown",
    queued: "failed",
    stage: "committed",
  },
  "readIndex on the leader": {
    on: "leader",
    start: ({ node }, options) => node.readIndex(options),
    started: "failed",
    queued: "failed",
    stage: "confirm the read",
  },
  "readIndex on a follower": {
    on: "follower",
    start: ({ node }, options) => node.readIndex(options),
    started: "failed",
    queued: "failed",
    stage: "confirm the read",
  },
  changeMembership: {
    on: "leader",
    start: ({ node }, options) =>
      node.changeMembership(
        { transition: "explicit", changes: [{ type: "addLearner", nodeId: 9 }] },
        { ...options, force: true },
      ),
    started: "unknown",
    queued: "failed",
    stage: "committed",
  },
  addLearner: {
    on: "leader",
    start: ({ node }, options) => node.addLearner(9, { ...options, force: true }),
    started: "unknown",
    queued: "failed",
    stage: "committed",
  },
  "addVoter, while the learner is added": {
    on: "leader",
    start: ({ node }, options) => node.addVoter(9, { ...options, force: true }),
    started: "unknown",
    queued: "failed",
    stage: "committed",
  },
  "addVoter, while the learner catches up": {
    on: "leader",
    start: ({ node }, options) => node.addVoter(4, options),
    started: "failed",
    queued: "failed",
    stage: "learner to catch up",
  },
  replaceMember: {
    on: "leader",
    start: ({ node }, options) => node.replaceMember(3, 4, options),
    started: "failed",
    queued: "failed",
    stage: "learner to catch up",
  },
  removeMember: {
    on: "leader",
    start: ({ node }, options) => node.removeMember(3, { ...options, force: true }),
    started: "unknown",
    queued: "failed",
    stage: "committed",
  },
  transferLeadership: {
    on: "leader",
    start: ({ node }, options) => node.transferLeadership(2, options),
    started: "unknown",
    queued: "unknown",
    stage: "leadership transfer",
  },
  snapshot: {
    on: "leader",
    start: ({ node }, options) => node.snapshot(options),
    started: "unknown",
    queued: "failed",
    stage: "snapshot",
  },
};

/**
 * Opens a group and isolates its leader or a follower. Node 4 is a learner that never starts, and
 * snapshots never finish.
 */
async function openIsolated(on: "leader" | "follower"): Promise<{ group: Group; member: Member }> {
  const group = await Group.open({
    options: { checkQuorum: false, electionTicks: 1_000 },
    dependencies: (_id, { stateMachine }) => ({
      stateMachine: {
        apply: (commands) => stateMachine.apply(commands),
        snapshot: async function* () {
          await new Promise(() => undefined);
        },
        restore: () => Promise.resolve(),
      },
    }),
  });
  const leader = await group.elect(1);
  await group.waitFor(leader.node.addLearner(4));
  await group.advance(20);
  const member = on === "leader" ? leader : group.member(2);
  group.hub.isolate(member.id);
  return { group, member };
}

describe.each(Object.entries(calls))("%s", (_name, { on, start, started, queued, stage }) => {
  it("times out at its deadline and names the unfinished stage", async () => {
    const { group, member } = await openIsolated(on);
    const before = group.time.clock.now();
    const outcome = await group.waitFor(catchError(start(member, { timeoutMs: 55 })));
    expect(outcome).toMatchObject({
      code: "OCTOPII_RAFT_TIMEOUT",
      outcome: started,
      message: expect.stringContaining(stage),
    });
    expect(group.time.clock.now() - before).toBeGreaterThanOrEqual(55);
    expect(group.time.clock.now() - before).toBeLessThanOrEqual(70);
    await group.close();
  });

  it("rejects with the signal's reason on abort and removes its listener", async () => {
    const { group, member } = await openIsolated(on);
    const abort = new AbortController();
    const call = catchError(start(member, { signal: abort.signal }));
    await group.advance(5);
    expect(getEventListeners(abort.signal, "abort")).toHaveLength(1);
    const reason = new Error("no longer wanted");
    abort.abort(reason);
    expect(await group.waitFor(call, 1)).toBe(reason);
    expect(getEventListeners(abort.signal, "abort")).toHaveLength(0);
    await group.close();
  });

  it("reports no other call's outcome after an abort", async () => {
    const { group, member } = await openIsolated(on);
    const cause = Object.assign(new Error("Another call has failed."), { outcome: "failed" });
    const controller = new AbortController();
    const { signal } = controller;
    const call = () => start(member, { signal }).catch((error: unknown) => error);
    const pending = call();
    await group.advance(5);
    controller.abort(cause);
    for (const one of [pending, call()])
      expect(await group.waitFor(one, 1)).toMatchObject({ name: "AbortError", cause });
    await group.close();
  });

  it("does not start if the signal is already aborted", async () => {
    const { group, member } = await openIsolated(on);
    const { lastIndex } = member.node.status();
    expect(await catchError(start(member, { signal: AbortSignal.abort("never wanted") }))).toBe(
      "never wanted",
    );
    await group.advance(5);
    expect(member.node.status()).toMatchObject({ lastIndex, transferTarget: 0 });
    await group.close();
  });

  it("fails on close with the right outcome and removes its listener", async () => {
    const { group, member } = await openIsolated(on);
    const { signal } = new AbortController();
    const call = catchError(start(member, { signal }));
    await group.advance(5);
    await member.node.close();
    expect(await call).toMatchObject({ code: "OCTOPII_RAFT_STOPPED", outcome: started });
    expect(getEventListeners(signal, "abort")).toHaveLength(0);
    await group.close();
  });

  it("fails when the node is closed while the call is queued", async () => {
    const { group, member } = await openIsolated(on);
    const call = catchError(start(member, {}));
    await member.node.close();
    expect(await call).toMatchObject({ code: "OCTOPII_RAFT_STOPPED", outcome: queued });
    await group.close();
  });

  it("fails on a closed node", async () => {
    const { group, member } = await openIsolated(on);
    await member.node.close();
    expect(await catchError(start(member, {}))).toMatchObject({
      code: "OCTOPII_RAFT_STOPPED",
      outcome: "failed",
    });
    await group.close();
  });

  it("fails with the cause when the node stops on an error", async () => {
    const { group, member } = await openIsolated(on);
    const call = catchError(start(member, {}));
    await group.advance(5);
    const failure = new Error("EIO");
    member.log.append = () => {
      throw failure;
    };
    group.hub.heal();
    const higherTerm = {
      type: "HeartbeatResponse",
      group: 0,
      from: 3,
      to: 1,
      term: 99,
      readRound: 0,
    } as const;
    // Trigger a write: the leader persists a higher term, the follower an entry.
    if (on === "leader") group.hub.connect(3).send(1, [higherTerm]);
    else void catchError(group.member(1).node.propose(set("x")));
    expect(await group.waitFor(call)).toMatchObject({
      code: "OCTOPII_RAFT_STOPPED",
      outcome: started,
      cause: failure,
    });
    await group.close();
  });
});

describe("pending calls", () => {
  it("limits each kind to maxQueuedProposals and frees capacity when calls settle", async () => {
    const group = await Group.open({ options: { checkQuorum: false, maxQueuedProposals: 5 } });
    const { node } = await group.elect(1);
    group.hub.isolate(1);
    const kinds: ((options: WaitOptions) => Promise<unknown>)[] = [
      (options) => node.readIndex(options),
      (options) => node.transferLeadership(2, options),
    ];
    for (const kind of kinds) {
      for (let round = 0; round < 3; round++) {
        const waiting = Promise.all([1, 2, 3, 4, 5].map(() => catchError(kind({ timeoutMs: 20 }))));
        expect(await catchError(kind({}))).toMatchObject({
          code: "OCTOPII_RAFT_BUSY",
          outcome: "failed",
        });
        for (const outcome of await group.waitFor(waiting))
          expect(outcome).toMatchObject({ code: "OCTOPII_RAFT_TIMEOUT" });
        await group.advance(20);
      }
    }
    await group.close();
  });

  it("shares one listener per signal and removes it after the last call", async () => {
    const { group, member } = await openIsolated("leader");
    const abort = new AbortController();
    const { signal } = abort;
    const short = Array.from({ length: 20 }, () =>
      catchError(member.node.propose(set("a"), { signal, timeoutMs: 20 })),
    );
    expect(getEventListeners(signal, "abort")).toHaveLength(1);
    await group.waitFor(Promise.all(short));
    expect(getEventListeners(signal, "abort")).toHaveLength(0);
    const long = Array.from({ length: 20 }, () =>
      catchError(member.node.propose(set("a"), { signal })),
    );
    await group.advance(5);
    expect(getEventListeners(signal, "abort")).toHaveLength(1);
    abort.abort("no longer wanted");
    expect(new Set(await group.waitFor(Promise.all(long), 1))).toEqual(
      new Set(["no longer wanted"]),
    );
    expect(getEventListeners(signal, "abort")).toHaveLength(0);
    await group.close();
  });

  it("uses requestTimeoutMs as the default timeout", async () => {
    const group = await Group.open({ options: { checkQuorum: false, requestTimeoutMs: 70 } });
    const { node } = await group.elect(1);
    group.hub.isolate(1);
    const before = group.time.clock.now();
    expect(await group.waitFor(catchError(node.propose(set("a"))))).toMatchObject({
      code: "OCTOPII_RAFT_TIMEOUT",
    });
    expect(group.time.clock.now() - before).toBeGreaterThanOrEqual(70);
    expect(group.time.clock.now() - before).toBeLessThanOrEqual(80);
    await group.close();
  });
});
