import type { StateTraceEvent } from "../../src/index.js";

/**
 * Checks a trace against some of the rules of etcd's `Traceetcdraft.tla`, as a substitute for
 * running TLC:
 *
 * - A message is received as it was sent, after a `Ready` of its sender.
 * - A receive line shows the receiver in the state of its previous line.
 * - Terms and commit indexes never decrease, and a vote never changes within a term.
 * - Elections and commits need responses from a majority.
 * - A leader's log grows one entry at a time.
 *
 * @returns One description per violation, with its line number.
 */
export function findViolations(events: readonly StateTraceEvent[]): string[] {
  const violations: string[] = [];
  const nodes = new Map<string, StateTraceEvent>();
  /** Sent messages stay in `pending` until the sender's next `Ready`, then move to `inFlight`. */
  const pending = new Map<string, string[]>();
  const inFlight = new Map<string, number>();
  const votes = new Map<string, Set<string>>();
  const acknowledged = new Map<string, Map<string, number>>();

  events.forEach((event, at) => {
    const { name, nid, state, msg } = event;
    const report = (what: string): void =>
      void violations.push(`line ${at + 1}, ${name} of ${nid}: ${what}`);
    const before = nodes.get(nid);
    if (before !== undefined && name !== "InitState") {
      if (state.term < before.state.term || state.commit < before.state.commit)
        report("decreased its term or commit index");
      if (
        state.term === before.state.term &&
        before.state.vote !== "0" &&
        state.vote !== before.state.vote
      )
        report("changed its vote");
    }
    if (before?.role === "StateLeader" && event.role === "StateLeader") {
      const grown = before.name === "Replicate" || before.name === "ChangeConf" ? 1 : 0;
      if (event.log !== before.log + grown) report(`has a log of ${event.log} after ${before.log}`);
    }
    if (name.startsWith("Send") && msg !== undefined) {
      if (msg.from !== nid) report("sent a message with another node's id");
      pending.set(nid, [...(pending.get(nid) ?? []), JSON.stringify(msg)]);
    }
    if (name === "Ready") {
      for (const sent of pending.get(nid) ?? []) inFlight.set(sent, (inFlight.get(sent) ?? 0) + 1);
      pending.set(nid, []);
    }
    if (name.startsWith("Receive") && msg !== undefined) {
      const sent = JSON.stringify(msg);
      const left = inFlight.get(sent) ?? 0;
      if (left === 0) report(`was never sent: ${sent}`);
      inFlight.set(sent, left - 1);
      const same = (one: StateTraceEvent | undefined): string =>
        JSON.stringify([one?.state.term, one?.role, one?.state.commit, one?.log]);
      if (same(event) !== same(before))
        report(`is ${same(event)}, but its previous line was ${same(before)}`);
      if (msg.type === "MsgVoteResp" && !msg.reject) getVotes(votes, nid, msg.term).add(msg.from);
      if (msg.type === "MsgAppResp" && !msg.reject && msg.term === state.term)
        getMatches(acknowledged, nid, msg.term).set(msg.from, msg.index);
    }
    const majority = Math.floor(event.conf[0].length / 2) + 1;
    const counts = (ids: Iterable<string>): number =>
      [...ids].filter((id) => event.conf[0].includes(id)).length;
    if (
      name === "BecomeCandidate" &&
      (state.vote !== nid || state.term !== (before?.state.term ?? 0) + 1)
    )
      report("did not start a new term with its own vote");
    if (name === "BecomeLeader" && counts(getVotes(votes, nid, state.term)) < majority)
      report("has no majority of votes");
    if (name === "Commit") {
      const holders = [...getMatches(acknowledged, nid, state.term)]
        .filter(([, match]) => match >= state.commit)
        .map(([id]) => id);
      if (event.role !== "StateLeader" || counts(holders) < majority)
        report("committed without a majority");
    }
    nodes.set(nid, event);
  });
  return violations;
}

function getVotes(votes: Map<string, Set<string>>, nid: string, term: number): Set<string> {
  const key = `${nid} ${term}`;
  const known = votes.get(key) ?? new Set<string>();
  votes.set(key, known);
  return known;
}

function getMatches(
  all: Map<string, Map<string, number>>,
  nid: string,
  term: number,
): Map<string, number> {
  const key = `${nid} ${term}`;
  const known = all.get(key) ?? new Map<string, number>();
  all.set(key, known);
  return known;
}
