import type { NodeEvent } from "../../../packages/core/src/index.ts";
import {
  type Configuration,
  type Entry,
  emptyConfiguration,
  type Message,
} from "../../../packages/raft/src/index.ts";
import { chainHash } from "../../../packages/testkit/simulator/src/oracles/entry-hash.ts";
import { isQuorum } from "../../../packages/testkit/simulator/src/oracles/quorum.ts";
import { StorageIdHistory } from "../../../packages/testkit/simulator/src/oracles/storage-id-history.ts";
import { OracleViolation } from "../../../packages/testkit/simulator/src/oracles/violation.ts";
import type { SimulatedDirectory } from "./simulated-directory.ts";

/** What the events and messages of one directory have shown, across its restarts. */
class Observed {
  readonly directory: SimulatedDirectory;
  storageId = 0;
  configuration: Configuration = emptyConfiguration;
  /** When it became leader, or null if it is not the leader. */
  electedAt: number | null = null;
  hasRecovered = false;
  lastAppendedIndex = 0;
  /** The highest index that it has acknowledged, by term. */
  readonly acknowledged = new Map<number, number>();
  /** The votes that it has sent, as `ballot/term/candidate's storage ID`. */
  readonly grants = new Set<string>();
  /** When it last received a response, by the sender's storage ID. */
  readonly respondedAt = new Map<number | undefined, number>();

  constructor(directory: SimulatedDirectory) {
    this.directory = directory;
  }
}

/**
 * Checks Raft's safety when a node ID has several directories. A wrongly counted directory loses a
 * write only after further faults, so the oracle does not wait for that loss. It recounts each
 * quorum from the messages that the recorded directories have sent.
 */
export class DirectoryOracle {
  readonly storageIds: StorageIdHistory = new StorageIdHistory();
  /** The highest index that any node has committed. */
  committedIndex = 0;
  readonly #now: () => number;
  readonly #observed = new Map<SimulatedDirectory, Observed>();
  readonly #leaders = new Map<number, Observed>();
  /** The configuration changes that any node has appended, by `index/term`. */
  readonly #changes = new Map<string, Entry>();
  readonly #appliedHashes = new Map<number, number>();

  constructor(now: () => number) {
    this.#now = now;
  }

  /** Whether the latest configuration gives the directory its member's vote. */
  hasVote(directory: SimulatedDirectory): boolean {
    const { storageId } = this.#get(directory);
    return storageId !== 0 && this.storageIds.latest[directory.id] === storageId;
  }

  observe(directory: SimulatedDirectory, event: NodeEvent): void {
    const node = this.#get(directory);
    switch (event.type) {
      case "restore":
        node.configuration = event.configuration;
        node.electedAt = null;
        return this.#checkRestart(node, event);
      case "append":
        for (const entry of event.entries) {
          node.lastAppendedIndex = entry.index;
          if (entry.kind === "configuration")
            this.#changes.set(`${entry.index}/${entry.term}`, entry);
        }
        return;
      case "transfer":
        if (event.phase === "timeoutNow") this.#checkTransfer(node, event.target, event.term);
        return;
      case "configuration":
        return this.#configure(node, event.index, event.configuration);
      case "role":
        node.electedAt = event.role === "leader" ? this.#now() : null;
        if (event.role !== "follower" && !counts(node.configuration, node))
          fail("campaign", node, "campaigned without its member's vote");
        if (event.role === "leader") this.#checkElection(node, event.term);
        return;
      case "voteCounted":
        if (event.granted && event.voter !== directory.id) this.#checkVote(node, event);
        return;
      case "commit":
        return this.#checkCommit(node, event.index, event.term);
      case "applied":
        for (const entry of event.entries) this.#checkApplied(node, entry);
        return;
      case "recovered":
        node.hasRecovered = true;
        return;
      case "entriesLost":
      case "logDiverged":
        return fail("recovery", node, `reported ${event.type}, but its disk is intact`);
      case "stopped":
      case "halted":
        return fail("stop", node, `stopped: ${String(event.error)}`);
      default:
        return;
    }
  }

  sent(directory: SimulatedDirectory, message: Message): void {
    const node = this.#get(directory);
    const { type, term } = message;
    if (node.storageId === 0) this.#identify(node);
    if (type === "AppendEntriesResponse" && !message.rejected)
      node.acknowledged.set(term, Math.max(node.acknowledged.get(term) ?? 0, message.index));
    if ((type !== "RequestVoteResponse" && type !== "PreVoteResponse") || !message.granted) return;
    // A candidate that has not applied the storage IDs yet would count this vote by node ID.
    if (!directory.isInitial && !node.hasRecovered)
      fail("recovery", node, "started empty, and voted before it had recovered");
    const ballot = type === "PreVoteResponse" ? "preVote" : "vote";
    const grant = `${ballot}/${term}/${message.candidateStorageId}`;
    const isRival = (other: string): boolean =>
      other !== grant && other.startsWith(`vote/${term}/`);
    if (ballot === "vote" && [...node.grants].some(isRival))
      fail("vote", node, `voted for two directories in term ${term}`);
    node.grants.add(grant);
  }

  received(directory: SimulatedDirectory, message: Message): void {
    if (
      message.type === "HeartbeatResponse" ||
      message.type === "AppendEntriesResponse" ||
      message.type === "Recover"
    )
      this.#get(directory).respondedAt.set(message.storageId, this.#now());
  }

  /**
   * Returns a check that a quorum has responded to a leader from `windowMs` before this call until
   * the check runs. A vote may move meanwhile, so the configuration at either time will do. The
   * check passes for a node that was not the leader throughout.
   */
  expectQuorum(directory: SimulatedDirectory, oracle: string, windowMs: number): () => void {
    const node = this.#get(directory);
    const { configuration, electedAt } = node;
    const since = this.#now() - windowMs;
    const hasResponded = (other: Observed): boolean =>
      other === node || (node.respondedAt.get(other.storageId) ?? -1) >= since;
    return () => {
      if (electedAt === null || electedAt > since || electedAt !== node.electedAt) return;
      if (![configuration, node.configuration].some((one) => this.#isQuorum(one, hasResponded)))
        fail(oracle, node, `acted as leader, but no quorum has responded since ${since} ms`);
    };
  }

  /** Checks that a running node does not report itself ready if it knows that it has no vote. */
  checkStatus(directory: SimulatedDirectory): void {
    const node = this.#get(directory);
    if (!counts(node.configuration, node) && directory.node?.status().isRecovering === false)
      fail("readiness", node, "has no vote, but does not report isRecovering");
  }

  /** A node with two changes beyond its commit index could campaign two configurations behind. */
  #checkRestart(
    node: Observed,
    { commitIndex, lastIndex, terms }: NodeEvent & { type: "restore" },
  ): void {
    const open = [...this.#changes.values()].filter(
      ({ index, term }) =>
        index > commitIndex &&
        index <= lastIndex &&
        terms.findLast(({ firstIndex }) => firstIndex <= index)?.term === term,
    );
    if (open.length > 1)
      fail("configuration", node, `restarted with ${open.length} changes after its commit index`);
  }

  #checkTransfer(node: Observed, target: number, term: number): void {
    const isCurrent = (one: Observed): boolean =>
      (one.acknowledged.get(term) ?? 0) >= node.lastAppendedIndex;
    if (!this.#hasVoter(node.configuration, target, isCurrent))
      fail("transfer", node, `handed over to node ${target}, whose recorded directory is behind`);
  }

  #identify(node: Observed): void {
    const storageId = node.directory.readStorageId();
    for (const other of this.#observed.values())
      if (other !== node && other.storageId === storageId)
        fail("storage ID", node, `has the storage ID of ${other.directory.host}`);
    node.storageId = storageId;
  }

  #configure(node: Observed, index: number, configuration: Configuration): void {
    node.configuration = configuration;
    if (index === 0) return;
    if (node.storageId === 0) this.#identify(node);
    this.storageIds.activate(node.directory.id, index, configuration);
    for (const id of configuration.voters) {
      const storageId = configuration.storageIds?.[id];
      if (storageId === undefined) fail("storage ID", node, `has none for the initial voter ${id}`);
      if (
        storageId !== 0 &&
        !this.#hasVoter(configuration, id, (one) => one.directory.wasAtAddress)
      )
        fail("address", node, `gave vote ${id} to a directory that was never at its address`);
    }
  }

  #checkVote(node: Observed, { ballot, term, voter }: NodeEvent & { type: "voteCounted" }): void {
    const grant = `${ballot}/${ballot === "preVote" ? term + 1 : term}/${node.storageId}`;
    if (!this.#hasVoter(node.configuration, voter, ({ grants }) => grants.has(grant)))
      fail("vote", node, `counted a ${ballot} that voter ${voter} did not give it in term ${term}`);
  }

  #checkElection(node: Observed, term: number): void {
    const leader = this.#leaders.get(term) ?? node;
    if (leader !== node)
      fail("election safety", node, `and ${leader.directory.host} both lead term ${term}`);
    this.#leaders.set(term, node);
    const grant = `vote/${term}/${node.storageId}`;
    if (!this.#isQuorum(node.configuration, (one) => one === node || one.grants.has(grant)))
      fail("election quorum", node, `leads term ${term} without a quorum of recorded directories`);
  }

  #checkCommit(node: Observed, index: number, term: number): void {
    if (index <= this.committedIndex) return;
    const holds = (one: Observed): boolean =>
      one === node || (one.acknowledged.get(term) ?? 0) >= index;
    if (node.electedAt === null || !this.#isQuorum(node.configuration, holds))
      fail("commit quorum", node, `committed ${index} without a quorum of recorded directories`);
    this.committedIndex = index;
  }

  #checkApplied(node: Observed, entry: Entry): void {
    const hash = chainHash(0, entry);
    if ((this.#appliedHashes.get(entry.index) ?? hash) !== hash)
      fail("state-machine safety", node, `applied another entry ${entry.index} than its peers`);
    this.#appliedHashes.set(entry.index, hash);
  }

  #isQuorum(configuration: Configuration, has: (node: Observed) => boolean): boolean {
    return isQuorum(configuration, (id) => this.#hasVoter(configuration, id, has));
  }

  /** Whether a directory that counts for member `id` satisfies `has`. */
  #hasVoter(configuration: Configuration, id: number, has: (node: Observed) => boolean): boolean {
    return [...this.#observed.values()].some(
      (node) => node.directory.id === id && counts(configuration, node) && has(node),
    );
  }

  #get(directory: SimulatedDirectory): Observed {
    const node = this.#observed.get(directory) ?? new Observed(directory);
    this.#observed.set(directory, node);
    return node;
  }
}

function counts({ storageIds }: Configuration, { directory, storageId }: Observed): boolean {
  const recorded = storageIds?.[directory.id];
  return recorded === undefined || (recorded !== 0 && recorded === storageId);
}

function fail(oracle: string, { directory }: Observed, what: string): never {
  throw new OracleViolation(oracle, `node ${directory.id} on ${directory.host} ${what}`);
}
