import type { Profile } from "./explore.ts";
import { baseWeights } from "./schedule.ts";

/** Elections and replication only, with message limits low enough to be reached. */
export const logProfile: Profile = {
  weights: baseWeights,
  voters: [1, 2, 3, 4, 5],
  others: 0,
  actions: 250,
};

/** Frequent snapshots and compaction, so that restarted nodes are behind the compacted log. */
export const snapshotProfile: Profile = {
  weights: { ...baseWeights, snapshot: 5, store: 4, crash: 2.5, restart: 5, partition: 2 },
  voters: [3, 4, 5],
  others: 0,
  actions: 300,
};

/** Simple and joint changes of voters and learners, during leader changes. */
export const membershipProfile: Profile = {
  weights: {
    ...baseWeights,
    change: 6,
    snapshot: 2,
    store: 2,
    transfer: 1,
    crash: 1.5,
    restart: 3,
  },
  voters: [1, 2, 3, 5],
  others: 2,
  actions: 300,
};

/** Lease and quorum reads on all nodes, with maximal clock drift and frequent leader changes. */
export const readProfile: Profile = {
  weights: {
    ...{
      ...baseWeights,
      read: 14,
      transfer: 1.5,
      campaign: 2,
      bounce: 1.5,
      crash: 0.7,
      restart: 3,
    },
    ...{ partition: 0.5, isolate: 2, heal: 3, depose: 0.6, time: 16, settle: 6, tickAll: 1.5 },
  },
  voters: [3, 4, 5],
  others: 0,
  actions: 300,
  options: { checkQuorum: true, leaseReads: true, maxPendingReads: 100 },
};

/** All features and faults combined. */
export const everythingProfile: Profile = {
  weights: {
    ...baseWeights,
    ...{
      change: 4,
      snapshot: 3,
      store: 3,
      read: 6,
      transfer: 1.5,
      crash: 2,
      restart: 4,
      partition: 2,
      heal: 2,
      lose: 6,
      duplicate: 5,
    },
  },
  voters: [1, 2, 3, 4, 5],
  others: 2,
  actions: 350,
};
