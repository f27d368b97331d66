import { readFile } from "node:fs/promises";
import { describe, expect, it } from "vitest";
import {
  createRaftMetrics,
  type Message,
  type RaftMetrics,
  type RaftStatus,
  type TraceEvent,
} from "../../src/index.ts";
import { Group } from "../node/group.ts";
import { SimulatedCluster } from "../property/cluster.ts";
import { createSchedule } from "../property/explore.ts";
import { everythingProfile } from "../property/profiles.ts";
import { act } from "../property/schedule.ts";
import { RecordedMetrics } from "./recorded-metrics.ts";

const configuration = {
  voters: [1, 2, 3],
  votersOutgoing: [4],
  learners: [5],
  learnersNext: [],
  autoLeave: false,
};
const drop = (type: string): TraceEvent => {
  return {
    type: "drop",
    reason: "malformed",
    message: { type, group: 0, from: 2, to: 1, term: 1 } as unknown as Message,
  };
};

function recorded(): {
  metrics: RecordedMetrics;
  raft: RaftMetrics;
  read: (name: string) => number;
} {
  const metrics = new RecordedMetrics();
  const raft = createRaftMetrics(metrics, { node: "n1" });
  return {
    metrics,
    raft,
    read: (name) =>
      metrics.get(name.replace("{", `{node="n1",`).replace(/^([^{]+)$/, '$1{node="n1"}')),
  };
}

/** One node's metrics, and an independent tally of its events. */
class Measured {
  readonly metrics: RecordedMetrics = new RecordedMetrics();
  readonly tally = new Map<string, number>();
  readonly #raft = createRaftMetrics(this.metrics);

  take(event: TraceEvent): void {
    this.#raft.observe(event);
    const count = (name: string, amount = 1): void =>
      void this.tally.set(name, (this.tally.get(name) ?? 0) + amount);
    if (event.type === "drop") count(`octopii_raft_drops_total{reason="${event.reason}"}`);
    if (event.type === "campaign")
      count(`octopii_raft_campaigns_total{ballot="${event.ballot}",kind="${event.kind}"}`);
    if (event.type === "role" && event.role === "leader")
      count("octopii_raft_elections_won_total{}");
    if (event.type === "proposalsDropped")
      count(`octopii_raft_proposals_dropped_total{reason="${event.rejection}"}`, event.count);
    if (event.type === "append") count("octopii_raft_append_batch_entries{}");
    if (event.type === "append")
      for (const { kind } of event.entries)
        count(`octopii_raft_entries_appended_total{kind="${kind}"}`);
    if (event.type === "truncate")
      count("octopii_raft_entries_truncated_total{}", event.lastIndex - event.index + 1);
    if (event.type === "snapshot") count(`octopii_raft_snapshots_total{phase="${event.phase}"}`);
    if (event.type === "configuration") count('octopii_raft_changes_total{step="applied"}');
    if (event.type === "changeRejected") count('octopii_raft_changes_total{step="rejected"}');
  }
}

describe("raft metrics", () => {
  it("matches replica status and an independent tally over random schedules", () => {
    let compared = 0;
    for (let seed = 1; seed <= 15; seed++) {
      const { setup, actions } = createSchedule(seed, everythingProfile);
      const measured = new Map<number, Measured>();
      const onEvent = (id: number, event: TraceEvent): void => {
        const one = measured.get(id) ?? new Measured();
        measured.set(id, one);
        one.take(event);
      };
      const cluster = new SimulatedCluster(setup, { onEvent });
      for (const action of actions) act(cluster, action);
      cluster.recover(900);
      for (const { id, status } of cluster.replicas) {
        const { metrics, tally } = measured.get(id) ?? new Measured();
        for (const [key, times] of tally) expect(metrics.get(key), key).toBe(times);
        compared += tally.size;
        const gauges = {
          term: metrics.get("octopii_raft_term{}"),
          leader: metrics.get("octopii_raft_leader_id{}"),
          last: metrics.get("octopii_raft_last_index{}"),
          compacted: metrics.get("octopii_raft_compacted_index{}"),
          role: metrics.get(`octopii_raft_role{role="${status.role}"}`),
        };
        const {
          currentTerm: term,
          leaderId: leader,
          lastIndex: last,
          compactedIndex: compacted,
        } = status;
        expect(gauges, `seed ${seed}, node ${id}`).toEqual({
          term,
          leader,
          last,
          compacted,
          role: 1,
        });
      }
    }
    expect(compared).toBeGreaterThan(400);
  });

  it("registers all series up front with Prometheus names, whatever peers send", () => {
    const { metrics, raft } = recorded();
    const made = metrics.kinds.size;
    for (const type of ["Nonsense", "__proto__", "constructor", "Heartbeat"])
      raft.observe(drop(type));
    expect(metrics.kinds.size).toBe(made);
    for (const [key, kind] of metrics.kinds) {
      expect(key).toMatch(/^octopii_raft_[a-z_]+\{.*node="n1".*\}$/);
      const name = key.slice(0, key.indexOf("{"));
      expect(name.endsWith("_total"), key).toBe(kind === "counter");
    }
    expect(metrics.get('octopii_raft_drops_total{node="n1",reason="malformed"}')).toBe(4);
  });

  it("lists exactly the registered metrics in the reference", async () => {
    const { metrics } = recorded();
    const made = [...metrics.kinds.keys()].map((key) =>
      key.slice("octopii_raft_".length, key.indexOf("{")),
    );
    const path = new URL("../../../../docs/parts/raft.md", import.meta.url);
    const page = await readFile(path, "utf8");
    const table = page.slice(page.indexOf("## Metrics"));
    const named = table
      .split("\n")
      .flatMap((line) =>
        [...(line.split("|")[1] ?? "").matchAll(/`(\w+)`/g)].map(([, name]) => name),
      );
    expect(named.sort()).toEqual([...new Set(made)].sort());
  });

  it("records the driver's applied, restored and stopped events", () => {
    const { raft, read } = recorded();
    const entry = { term: 1, kind: "command", data: new Uint8Array(1) } as const;
    raft.observe({
      type: "applied",
      entries: [
        { ...entry, index: 4 },
        { ...entry, index: 5 },
      ],
    });
    expect([
      read("octopii_raft_entries_applied_total"),
      read("octopii_raft_applied_index"),
    ]).toEqual([2, 5]);
    raft.observe({ type: "restored", snapshot: { index: 90, term: 2, configuration } });
    expect(read("octopii_raft_applied_index")).toBe(90);
    raft.observe({ type: "stopped", error: new Error("EIO") });
    expect(read("octopii_raft_stopped")).toBe(1);
  });

  it("counts a leader change once and ignores periods without a leader", () => {
    const { raft, read } = recorded();
    for (const leaderId of [2, 0, 2, 0, 3, 3]) raft.observe({ type: "leader", term: 4, leaderId });
    expect(read("octopii_raft_leader_changes_total")).toBe(2);
    expect(read("octopii_raft_leader_id")).toBe(3);
  });

  it("resets gauges when a node reopens in the same process", async () => {
    const values = new Map<string, number>();
    const group = await Group.open({
      dependencies: (id) => (id === 1 ? { metrics: new RecordedMetrics(values) } : {}),
    });
    const leader = await group.elect();
    await group.write(leader, 3);
    const { index } = await group.waitFor(leader.node.snapshot());
    await leader.crash();
    const { node } = await group.start(1);
    expect(node.status().role).toBe("follower");
    const read = (name: string, label = ""): number | undefined =>
      values.get(`octopii_raft_${name}{group="0",node="1"${label}}`);
    const role = (name: string): number | undefined => read("role", `,role="${name}"`);
    expect(["follower", "preCandidate", "candidate", "leader"].map(role)).toEqual([1, 0, 0, 0]);
    expect([read("leader_id"), read("applied_index"), read("snapshot_index")]).toEqual([
      0,
      index,
      index,
    ]);
    expect(read("configuration_index"), "the snapshot's configuration is in effect").toBe(index);
    await group.close();
  });

  it("samples values that no event reports from the status", () => {
    const { raft, read } = recorded();
    const peer = {
      isLearner: false,
      nextIndex: 9,
      recentlyActive: true,
      paused: false,
      pendingSnapshot: 0,
      inflight: 0,
      isInflightFull: false,
    };
    const indexes = {
      compactedIndex: 2,
      lastIndex: 30,
      durableIndex: 29,
      commitIndex: 28,
      appliedIndex: 27,
      snapshotIndex: 20,
    };
    const status: RaftStatus = {
      ...{
        id: 1,
        role: "leader",
        currentTerm: 6,
        votedFor: 1,
        leaderId: 1,
        configuration,
        configurationIndex: 9,
        transferTarget: 0,
        isRecovering: false,
        isDiverged: false,
        stalledPart: null,
        ...indexes,
      },
      progress: [
        { ...peer, id: 1, matchIndex: 29, state: "replicate" },
        { ...peer, id: 2, matchIndex: 30, state: "replicate" },
        { ...peer, id: 3, matchIndex: 4, state: "snapshot" },
        { ...peer, id: 5, matchIndex: 25, state: "probe" },
      ],
    };
    raft.sample(status);
    const part = (name: string): number => read(`octopii_raft_members{part="${name}"}`);
    expect(["voter", "outgoingVoter", "learner", "nextLearner"].map(part)).toEqual([3, 1, 1, 0]);
    const state = (name: string): number => read(`octopii_raft_followers{state="${name}"}`);
    expect(["probe", "replicate", "snapshot"].map(state)).toEqual([1, 1, 1]);
    expect(read("octopii_raft_follower_lag_entries_max")).toBe(26);
    expect([
      read("octopii_raft_durable_index"),
      read("octopii_raft_snapshot_index"),
      read("octopii_raft_term"),
    ]).toEqual([29, 20, 6]);
  });
});

it("counts a dropped message whose type cannot be converted to a string", () => {
  const { raft, read } = recorded();
  raft.observe(drop(JSON.parse('{"toString":0}')));
  expect(read('octopii_raft_drops_total{reason="malformed"}')).toBe(1);
});
