import { describe, expect, it } from "vitest";
import { createMemoryLogStorage, createMemoryNetwork } from "../../src/conformance/index.ts";
import { openRaftNode } from "../../src/index.ts";
import { RecordedMetrics } from "../observability/recorded-metrics.ts";
import { drain, Group, set, withVoters } from "./group.ts";
import { createMemoryKeyValue } from "./memory-key-value.ts";

describe("optional dependencies", () => {
  it("defaults to the system clock, scheduler and random source", async () => {
    const scheduler = {
      setTimer: () => ({ cancel: () => undefined }),
      nextTurn: (callback: () => void) => void setImmediate(callback),
    };
    const stateMachine = createMemoryKeyValue();
    const node = await openRaftNode(
      { id: 1, initialConfiguration: withVoters(1) },
      {
        storage: createMemoryLogStorage(),
        network: createMemoryNetwork({ scheduler }).connect(1),
        stateMachine,
      },
    );
    node.campaign();
    while (node.leaderId !== 1) await drain();
    await node.propose(set("a"));
    expect(stateMachine.get("a")).toBe("a");
    await node.close();
  });

  it("updates metrics without any call to status()", async () => {
    const metrics = new RecordedMetrics();
    const group = await Group.open({ dependencies: (id) => (id === 1 ? { metrics } : {}) });
    const leader = await group.elect(1);
    const read = (name: string): number => metrics.get(`octopii_raft_${name}{group="0",node="1"}`);
    expect(read("term")).toBe(leader.node.status().currentTerm);
    await group.waitFor(leader.node.propose(set("a")));
    expect(read("commit_index")).toBe(leader.node.status().commitIndex);
    expect(read("applied_index")).toBe(leader.node.status().appliedIndex);
    group.hub.isolate(3);
    await group.write(leader, 20);
    // No event reports follower lag. The node samples it on every tick.
    await group.advance(20);
    expect(read("follower_lag_entries_max")).toBeGreaterThanOrEqual(20);
    group.hub.heal();
    await group.close();
  });
});
