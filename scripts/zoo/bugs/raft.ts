import { mutations } from "../../../tools/mutation/mutations.js";
import type { Bug } from "../bug.js";

/**
 * A choice among those of `pnpm mutation`. Many of the others no whole cluster can show: they weaken what only a liar would use, or what a second
 * safeguard holds, or are slow rather than wrong. Not all of them were tried.
 */
const shown: readonly string[] = [
  "vote twice in a term",
  "forget whom the vote went to",
  "vote for a shorter log",
  "vote for a log that ends in an older term",
  "send a vote before it is written",
  "write a new term without a flush",
  "count the last campaign's votes",
  "keep the vote of the last term",
  "half of the voters are a majority",
  "commit an earlier term's entry by count",
  "acknowledge entries before they are written",
  "count the own entries before they are written",
  "append after an entry that does not match",
  "cut entries that match",
  "tell a follower of commits beyond its match",
  "keep the durable index when the log is cut",
  "apply what is not on the own disk",
  "acknowledge a snapshot before it is installed",
  "never free the window",
  "commit by the incoming half alone",
  "elect by the incoming half alone",
  "count learners towards the commit",
  "enter a joint configuration without its old half",
  "never leave a joint configuration",
  "campaign while a committed change is not applied",
  "a snapshot's configuration is not taken over",
  "read before the own term has committed",
  "confirm a read by an earlier round",
  "confirm a read without anybody",
  "a lease as long as the shield and more",
  "a lease ignores how clocks differ",
  "shield nobody",
  "trust the lease though somebody was told to campaign",
  "serve a read before its index is applied",
  "ask for votes before the own one is written",
];

/** Where some show that need a moment which is rare elsewhere, such as the one after a leader was deposed. */
const profileOf: Readonly<Record<string, string>> = {
  "elect by the incoming half alone": "aimed",
  "confirm a read by an earlier round": "leaders",
  "confirm a read without anybody": "leaders",
  "a lease as long as the shield and more": "leases",
  "a lease ignores how clocks differ": "leases",
  "shield nobody": "leases",
  "trust the lease though somebody was told to campaign": "handovers",
};

/** Those that `pnpm mutation` does not have. */
const own: readonly Bug[] = [
  {
    name: "a lease that counts ticks, and so outlasts a pause",
    home: "raft",
    profile: "leases",
    patches: [
      {
        file: "raft/src/core/raft-core.ts",
        find: "raft.now = input.now ?? null;",
        replace: "raft.now = (raft.now ?? 0) + (input.ticks ?? 0);",
      },
    ],
  },
  {
    // It shows where both safeguards against it are gone.
    name: "lead by an own vote that is not written",
    home: "raft",
    patches: [
      {
        file: "raft/src/core/election.ts",
        find: 'raft.promise({ type: "RequestVoteResponse", group: raft.group, from: raft.id, to: raft.id, term, granted: true });',
        replace: `raft.votes.set(raft.id, true);
          raft.promise({ type: "RequestVoteResponse", group: raft.group, from: raft.id, to: raft.id, term, granted: true });`,
      },
      {
        file: "raft/src/core/election.ts",
        find: 'raft.promise({ type: "RequestVote",',
        replace: 'raft.send({ type: "RequestVote",',
      },
    ],
  },
];

const single = shown.map((name): Bug => {
  const mutation = mutations.find((one) => one.name === name);
  if (mutation === undefined)
    throw new Error(
      `pnpm mutation has no mistake called "${name}" any more; bring the zoo up to date.`,
    );
  const file = `raft/src/${mutation.file}`;
  const { find, replace, also } = mutation;
  const patches = [{ file, find, replace }, ...(also === undefined ? [] : [{ file, ...also }])];
  return {
    name,
    home: "raft",
    patches,
    ...(profileOf[name] !== undefined && { profile: profileOf[name] }),
  };
});

/** Mistakes in @octopii/raft. */
export const raftBugs: readonly Bug[] = [...single, ...own];
