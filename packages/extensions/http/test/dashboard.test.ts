import type { DashboardState } from "@octopii/dashboard";
import { describe, expect, it, vi } from "vitest";
import { Monitor } from "../src/dashboard/monitor.ts";
import { createHosts } from "./hosts.ts";

const createIdleHosts = () =>
  createHosts(() => ({ apply: () => new Uint8Array(), query: () => new Uint8Array() }));
const read = async ({ get }: { get(path: string): Promise<string> }): Promise<DashboardState> =>
  JSON.parse((await get("/dashboard.json")).slice("200 ".length));

describe("/dashboard.json", () => {
  it("shows the whole cluster's roles, throughput, latency and disks on a follower", async () => {
    const { start, run } = createIdleHosts();
    const [leader, follower] = await start();
    await follower.sleep(1_000);
    await read(follower);
    for (let i = 0; i < 20; i++) await run(leader.node.propose(new Uint8Array(1)));
    await follower.sleep(1_000);
    const { leaderId, members, samples } = await read(follower);
    expect(leaderId).toBe(leader.node.id);
    expect(members.map(({ role }) => role).sort()).toEqual(["follower", "follower", "leader"]);
    expect(members.map(({ lag }) => lag)).toEqual([0, 0, 0]);
    for (const { disk } of members) expect(disk?.directoryBytes).toBeGreaterThan(0);
    const elapsedMs = (samples[1]?.time ?? 0) - (samples[0]?.time ?? 0);
    // One more entry has opened the leader's session.
    expect(samples[1]?.entriesPerSecond).toBeCloseTo(21_000 / elapsedMs, 1);
    expect(samples[1]?.commitLatencyMs).toBeGreaterThan(0);
    expect(samples[1]?.commitLatencyMs).toBeLessThanOrEqual((elapsedMs - 1_000) / 20);
    expect(follower.node.status().commitLatency.count).toBe(0);
  });

  it("keeps the figures of a member that is down, and shows its growing lag", async () => {
    const { start, run } = createIdleHosts();
    const [leader, follower] = await start();
    await follower.sleep(1_000);
    await read(follower);
    const { id, appliedIndex } = leader.node.status();
    await run(leader.node.close());
    for (let i = 0; i < 5; i++) await run(follower.node.propose(new Uint8Array(1)));
    await follower.sleep(1_000);
    const { members, events } = await read(follower);
    // The member lacks the new leader's first entry, a session's opening and the five commands.
    expect(members[id - 1]).toMatchObject({ role: "down", appliedIndex, lag: 7 });
    expect(events.map(({ kind }) => kind)).toEqual(["down", "election", "election"]);
  });

  it("lists an alarm that was raised and cleared while no page was open", async () => {
    const [leader] = await createIdleHosts().start();
    const alarm = { type: "logDiverged", index: 1, message: "Why." } as const;
    for (const name of ["alarm", "alarm", "alarm:cleared"] as const)
      leader.node.events.emit(name, alarm);
    const { events } = await read(leader);
    expect(events.filter(({ kind }) => kind !== "election").map(({ text }) => text)).toEqual([
      `Node ${leader.node.id} cleared logDiverged`,
      `Node ${leader.node.id} raised logDiverged: Why.`,
    ]);
  });

  it("shows the last backup of each member that has its own", async () => {
    const [{ node }] = await createIdleHosts().start();
    const reports = [7_000, null, 9_000].map((lastBackupAt, at) => {
      const own = at < 2 && { isBackupPerNode: true as const };
      const status = { ...node.status(), id: at + 1, lastBackupAt, ...own };
      return { id: status.id, address: null, status };
    });
    const { members } = await new Monitor(() => reports, {
      now: () => 0,
      wallTime: () => 0,
    }).read();
    expect(members.map(({ lastBackupAt }) => lastBackupAt)).toEqual([7_000, null, undefined]);
  });

  it("shows a member that checks its files without a problem, and one that lacks some with one", async () => {
    const [{ node }] = await createIdleHosts().start();
    const reports = [0, 2].map((missingCount) => {
      const files = { count: 2, bytes: 2, missingCount, missingBytes: 0, lostCount: 0 };
      const status = { ...node.status(), files: { ...files, isComplete: false } };
      return { id: node.id, address: null, status };
    });
    const { members } = await new Monitor(() => reports, {
      now: () => 0,
      wallTime: () => 0,
    }).read();
    expect(members).toMatchObject([
      { isCheckingFiles: true, problems: [] },
      { isCheckingFiles: false, problems: [{ message: "Missing files: 2. Lost files: 0." }] },
    ]);
  });

  it("dates only the events that happened between two close polls", async () => {
    const [{ node }] = await createIdleHosts().start();
    const alarm = { type: "logDiverged", index: 1, message: "Why." } as const;
    let status = node.status();
    let time = 0;
    const clock = { now: () => time, wallTime: () => time };
    const monitor = new Monitor(() => [{ id: node.id, address: null, status }], clock);
    const readTimesAfter = async (ms: number, alarms: (typeof alarm)[]) => {
      time += ms;
      status = { ...status, term: status.term + 1, alarms };
      const { events } = await monitor.read();
      return Object.fromEntries(events.slice(0, 2).map((event) => [event.kind, event.time]));
    };
    expect(await readTimesAfter(0, [alarm])).toEqual({ election: null, alarm: null });
    expect(await readTimesAfter(1_000, [])).toEqual({ election: 1_000, cleared: 1_000 });
    expect(await readTimesAfter(60_000, [alarm])).toEqual({ election: null, alarm: null });
  });

  it("shows what a member's vote waits for", async () => {
    const [{ node, get }, follower] = await createIdleHosts().start();
    const pendingVote = { waitsFor: "address", message: "Why." } as const;
    const memberStatus = node.memberStatus.bind(node);
    vi.spyOn(node, "memberStatus").mockImplementation(async (...args) => {
      const status = await memberStatus(...args);
      if (status.role !== "leader") return status;
      const members = status.members.map((one) =>
        one.id === follower.node.id ? { ...one, pendingVote } : one,
      );
      return { ...status, members };
    });
    const { members } = await read({ get });
    expect(members.filter(({ problems }) => problems.length > 0)).toMatchObject([
      { id: follower.node.id, problems: [{ message: "Why." }] },
    ]);
  });

  it("polls once for many viewers", async () => {
    const [leader] = await createIdleHosts().start();
    const requests = vi.spyOn(leader.node, "memberStatus");
    for (let i = 0; i < 5; i++) await read(leader);
    expect(requests).toHaveBeenCalledTimes(3);
  });
});
