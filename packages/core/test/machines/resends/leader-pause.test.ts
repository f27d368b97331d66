import { setImmediate as nextTurn } from "node:timers/promises";
import { systemClock, systemScheduler } from "@octopii/system";
import { expect, it, vi } from "vitest";
import { LeaderPause } from "../../../src/cluster/leadership/leader-pause.ts";

/** Creates the pauses of node 1, the only voter. `announce` passes it another node's message. */
function create() {
  const raft = {
    status: () => ({ role: "leader", currentTerm: 1, configuration: { voters: [1] } }),
    readIndex: async () => 0,
    expectLeaderPause: vi.fn(() => true),
  };
  const handle = vi.fn();
  const pauses = new LeaderPause({
    config: { id: 1, requestTimeoutMs: 10_000, electionTimeoutMs: 1_000 },
    clock: systemClock,
    scheduler: systemScheduler,
    group: { raft },
    rpc: { router: { handle } },
  } as never);
  const announce = (nodeId: number, pause: object) =>
    handle.mock.lastCall?.[1](pause, { peer: { nodeId } });
  return { raft, pauses, announce };
}

it("runs resent commands only after a migration's pause has ended", async () => {
  const { pauses } = create();
  const steps: string[] = [];
  await Promise.all([
    pauses.run(100, async () => {
      await nextTurn();
      steps.push("migration");
    }),
    pauses.runResent(["7:1"], () => void steps.push("commands")),
  ]);
  expect(steps).toEqual(["migration", "commands"]);
});

it("lists no suspects after a deposed leader has ended its pause", () => {
  const { raft, announce } = create();
  const start = { sequence: 1, durationMs: 6_000, commandIds: ["7:1"] };
  const end = { term: 2, sequence: 2, commandIds: [] };
  announce(2, { ...start, term: 2 });
  raft.expectLeaderPause.mockReturnValueOnce(false);
  announce(2, { ...end, durationMs: 0 });
  expect(announce(3, { ...start, term: 3 })).toEqual([end]);
});
