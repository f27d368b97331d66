import {
  jointCommittedIndex,
  jointVoteResult,
  majorityCommittedIndex,
  majorityVoteResult,
  unboundedIndex,
  type VoteResult,
} from "../../../packages/raft/src/quorum.ts";
import type { Directive } from "../data-driven.ts";
import { parseNatural } from "./interaction/arguments.ts";

/** The parsed arguments of a quorum directive. */
interface QuorumCase {
  readonly voters: readonly number[];
  /** Null for a simple majority. Empty for a joint quorum with an empty outgoing half. */
  readonly votersOutgoing: readonly number[] | null;
  /**
   * All voters in the order of `values`: the incoming half, then those only in the outgoing half.
   */
  readonly allVoters: readonly number[];
  readonly values: readonly string[];
}

const voteWords: Readonly<Record<VoteResult, string>> = {
  won: "VoteWon",
  lost: "VoteLost",
  pending: "VotePending",
};

/** Replays a `committed` or `vote` directive. */
export function replayQuorum(directive: Directive): string {
  if (directive.command === "committed") return describeCommitted(parseCase(directive, "idx"));
  if (directive.command === "vote") return describeVote(parseCase(directive, "votes"));
  throw new Error(`unknown command ${directive.command}`);
}

function parseCase({ args, input }: Directive, valuesKey: string): QuorumCase {
  if (input.length > 0) throw new Error("quorum directives take no input");
  let voters: number[] = [];
  let votersOutgoing: number[] | null = null;
  let values: readonly string[] = [];
  for (const argument of args) {
    if (argument.key === "cfg") voters = argument.values.map(parseNatural);
    else if (argument.key === "cfgj")
      votersOutgoing = argument.values.join() === "zero" ? [] : argument.values.map(parseNatural);
    else if (argument.key === valuesKey) values = argument.values;
    else throw new Error(`unknown argument ${argument.key}`);
  }
  const allVoters = [...new Set([...voters, ...(votersOutgoing ?? [])])];
  if (values.length !== allVoters.length)
    throw new Error(`${values.length} values for ${allVoters.length} voters`);
  return { voters, votersOutgoing, allVoters, values };
}

function describeCommitted(quorumCase: QuorumCase): string {
  const { allVoters, values } = quorumCase;
  const known = new Map<number, number>();
  for (const [position, id] of allVoters.entries()) {
    const value = values[position];
    if (value !== undefined && value !== "_") known.set(id, parseNatural(value));
  }
  const committed = committedIndex(quorumCase, known);
  checkCommitted(quorumCase, known, committed);
  const text = committed === unboundedIndex ? "∞" : String(committed);
  return allVoters.length === 0
    ? `<empty majority quorum>${text}`
    : `${drawIndexes(allVoters, known)}\n${text}`;
}

function committedIndex(
  { voters, votersOutgoing }: QuorumCase,
  known: ReadonlyMap<number, number>,
): number {
  const getMatchIndex = (id: number): number => known.get(id) ?? 0;
  return votersOutgoing === null
    ? majorityCommittedIndex(voters, getMatchIndex)
    : jointCommittedIndex(voters, votersOutgoing, getMatchIndex);
}

/** Draws a bar for each voter. Its length is the number of voters with a lower index. */
function drawIndexes(allVoters: readonly number[], known: ReadonlyMap<number, number>): string {
  const width = allVoters.length;
  const indexes = allVoters.map((id) => known.get(id) ?? 0);
  const rows = [...allVoters]
    .sort((a, b) => a - b)
    .map((id) => {
      const index = known.get(id) ?? 0;
      const behind = indexes.filter((other) => other < index).length;
      const bar = known.has(id) ? `${"x".repeat(behind)}>` : "?";
      return `${bar.padEnd(width + 1)} ${String(index).padStart(5)}    (id=${id})`;
    });
  return [`${" ".repeat(width)}    idx`, ...rows].join("\n");
}

/** Checks properties of the committed index that the printed output does not cover. */
function checkCommitted(
  quorumCase: QuorumCase,
  known: ReadonlyMap<number, number>,
  committed: number,
): void {
  const { voters, votersOutgoing, allVoters } = quorumCase;
  const expectSame = (what: string, other: QuorumCase, indexes = known): void => {
    const index = committedIndex(other, indexes);
    if (index !== committed) throw new Error(`${what} commits ${index}, not ${committed}`);
  };
  if (votersOutgoing === null) {
    expectSame("joint with an empty half", { ...quorumCase, votersOutgoing: [] });
    expectSame("joint with itself", { ...quorumCase, votersOutgoing: voters });
  } else {
    expectSame("the halves swapped", {
      ...quorumCase,
      voters: votersOutgoing,
      votersOutgoing: voters,
    });
  }
  for (const id of allVoters) {
    const index = known.get(id) ?? 0;
    // Lowering the index of a voter that is behind the committed index must not change the result.
    if (index > 0 && index < committed) {
      expectSame(`voter ${id} at ${index - 1}`, quorumCase, new Map(known).set(id, index - 1));
      expectSame(`voter ${id} at 0`, quorumCase, new Map(known).set(id, 0));
    }
  }
}

function describeVote({ voters, votersOutgoing, allVoters, values }: QuorumCase): string {
  const votes = new Map<number, boolean>();
  for (const [position, id] of allVoters.entries()) {
    const value = values[position] ?? "";
    if (!["y", "n", "_"].includes(value)) throw new Error(`invalid vote ${value}`);
    if (value !== "_") votes.set(id, value === "y");
  }
  const getVote = (id: number): boolean | undefined => votes.get(id);
  const result =
    votersOutgoing === null
      ? majorityVoteResult(voters, getVote)
      : jointVoteResult(voters, votersOutgoing, getVote);
  const others =
    votersOutgoing === null
      ? [
          jointVoteResult(voters, [], getVote),
          jointVoteResult([], voters, getVote),
          jointVoteResult(voters, voters, getVote),
        ]
      : [jointVoteResult(votersOutgoing, voters, getVote)];
  if (others.some((other) => other !== result))
    throw new Error(
      `the result is ${result}, but equivalent joint quorums give ${others.join(", ")}`,
    );
  return voteWords[result];
}
