import type { NodeId } from "@octopii/interfaces";
import { describe, expect, it } from "vitest";
import type { Configuration, Entry } from "../../src/index.ts";
import { jointVoteResult } from "../../src/quorum.ts";
import { SimulatedCluster } from "./cluster.ts";
import { createSchedule, effort } from "./explore.ts";
import { membershipProfile } from "./profiles.ts";
import { act } from "./schedule.ts";

interface ConfirmedChange {
  readonly index: number;
  readonly configuration: Configuration;
}

/** Returns whether a later change is in progress, which may need a different quorum. */
function isChanging(
  { oracle, packets, replicas }: SimulatedCluster,
  { index }: ConfirmedChange,
): boolean {
  const isLater = (entry: Entry): boolean => entry.kind === "configuration" && entry.index > index;
  return (
    oracle.latest.index > index ||
    replicas.some(({ inbox }) => inbox.change !== undefined) ||
    packets.some(
      ({ message }) => message.type === "AppendEntries" && message.entries.some(isLater),
    ) ||
    replicas.some(({ disk: { view } }) =>
      view.slice(Math.max(index, view.compactedIndex) + 1, view.lastIndex).some(isLater),
    )
  );
}

/**
 * Returns a maximal set of nodes whose loss leaves a quorum. The search starts at position `first`.
 */
function findDispensable(
  nodes: readonly NodeId[],
  { voters, votersOutgoing }: Configuration,
  first: number,
): Set<NodeId> {
  const gone = new Set<NodeId>();
  for (let at = 0; at < nodes.length; at++) {
    const id = nodes[(first + at) % nodes.length] as NodeId;
    gone.add(id);
    if (jointVoteResult(voters, votersOutgoing, (voter) => !gone.has(voter)) !== "won")
      gone.delete(id);
  }
  return gone;
}

/**
 * Runs a random schedule, then permanently removes all nodes but a quorum and checks liveness.
 * @returns The number of nodes lost, or 0 if the last change was not confirmed.
 */
function loseAllButQuorum(seed: number): number {
  const { setup, actions } = createSchedule(seed, membershipProfile);
  const known = new Map<number, Configuration>();
  let confirmed: ConfirmedChange = {
    index: 0,
    configuration: {
      voters: [],
      votersOutgoing: [],
      learners: [],
      learnersNext: [],
      autoLeave: false,
    },
  };
  const cluster = new SimulatedCluster(setup, {
    onEvent: (_, event) => {
      if (event.type === "configuration") known.set(event.index, event.configuration);
      if (event.type !== "changeConfirmed" || event.index <= confirmed.index) return;
      confirmed = { index: event.index, configuration: known.get(event.index) as Configuration };
    },
  });
  for (const action of actions) act(cluster, action);
  if (confirmed.index === 0 || isChanging(cluster, confirmed)) return 0;
  const ids = cluster.replicas.map(({ id }) => id);
  const gone = findDispensable(ids, confirmed.configuration, seed);
  cluster.recover(150 * (setup.options.electionTicks ?? 10), gone);
  return gone.size;
}

describe("after random schedules with membership changes", () => {
  it("any quorum of voters makes progress when all other nodes are permanently lost", {
    timeout: 60_000 * effort,
  }, () => {
    let lost = 0;
    for (let seed = 1; seed <= 500 * effort; seed++) lost += loseAllButQuorum(seed);
    expect(lost).toBeGreaterThan(300);
  });
});
