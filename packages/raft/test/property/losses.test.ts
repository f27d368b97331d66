import type { NodeId } from "@octopii/interfaces";
import { describe, expect, it } from "vitest";
import { type Configuration, type Entry, jointVoteResult } from "../../src/index.js";
import { SimulatedCluster } from "./cluster.js";
import { effort, scheduleOf } from "./explore.js";
import { membershipProfile } from "./profiles.js";
import { act } from "./schedule.js";

interface Settled {
  readonly index: number;
  readonly configuration: Configuration;
}

/** Whether another change is under way already: then it takes more to go on. */
function isChanging({ oracle, parcels, replicas }: SimulatedCluster, { index }: Settled): boolean {
  const isLater = (entry: Entry): boolean => entry.kind === "configuration" && entry.index > index;
  return (
    oracle.latest.index > index ||
    parcels.some(
      ({ message }) => message.type === "AppendEntries" && message.entries.some(isLater),
    ) ||
    replicas.some(({ disk: { view } }) =>
      view.slice(Math.max(index, view.compactedIndex) + 1, view.lastIndex).some(isLater),
    )
  );
}

/** Everybody without whom there is still a quorum, beginning anywhere. */
function dispensable(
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

/** @returns how many nodes were lost for good after a random schedule; 0 if no change had settled last. */
function loseForGood(seed: number): number {
  const { setup, actions } = scheduleOf(seed, membershipProfile);
  const known = new Map<number, Configuration>();
  let settled: Settled = {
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
      if (event.type !== "changeConfirmed" || event.index <= settled.index) return;
      settled = { index: event.index, configuration: known.get(event.index) as Configuration };
    },
  });
  for (const action of actions) act(cluster, action);
  if (settled.index === 0 || isChanging(cluster, settled)) return 0;
  const ids = cluster.replicas.map(({ id }) => id);
  const gone = dispensable(ids, settled.configuration, seed);
  cluster.recover(150 * (setup.options.electionTicks ?? 10), gone);
  return gone.size;
}

describe("after random schedules with changes of the membership", () => {
  it("any quorum of the voters goes on, though all others, whoever the last change left out among them, never come back", {
    timeout: 60_000 * effort,
  }, () => {
    let lost = 0;
    for (let seed = 1; seed <= 500 * effort; seed++) lost += loseForGood(seed);
    expect(lost).toBeGreaterThan(300);
  });
});
