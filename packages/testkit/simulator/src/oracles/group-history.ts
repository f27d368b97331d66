import type { NodeId } from "@octopii/interfaces";
import type { Configuration, Entry, Index, SnapshotMetadata, Term } from "@octopii/raft";
import { ConfigurationHistory, isSame, show } from "./configuration-history.ts";
import { chainHash } from "./entry-hash.ts";
import type { LogBase } from "./observed-log.ts";
import { OracleViolation } from "./violation.ts";

/** A commit by a leader. */
export interface CountedCommit {
  readonly index: Index;
  /** The configuration whose quorum committed it. */
  readonly configuration: Configuration;
}

/** The entries, commits and configurations that a group's nodes have reported so far. */
export class GroupHistory {
  readonly configurations: ConfigurationHistory;
  /** Chain hash by `index/term`. By the log matching property there is only one. */
  readonly #hashes = new Map<string, number>([["0/0", 0]]);
  /** Maps each entry's chain hash to that of its predecessor. */
  readonly #before = new Map<number, number>();
  /** Chain hash of every committed entry, by index. */
  readonly #committed: number[] = [0];
  /** The term in which each entry was first committed, by index. Never decreases. */
  readonly #committedInTerm: Term[] = [0];
  #newestCommit: CountedCommit | null = null;

  constructor(initial: Configuration) {
    this.configurations = new ConfigurationHistory(initial);
  }

  /** The highest index that any node has committed. */
  get committedIndex(): Index {
    return this.#committed.length - 1;
  }

  /** Undefined where nothing is committed. */
  committedHash(index: Index): number | undefined {
    return this.#committed[index];
  }

  /** The latest commit, which must survive on a quorum of disks. Null before the first commit. */
  get newestCommit(): CountedCommit | null {
    return this.#newestCommit;
  }

  /** The highest index that was committed by a leader of a term before `term`. */
  committedBefore(term: Term): Index {
    let index = this.committedIndex;
    while ((this.#committedInTerm[index] as Term) >= term) index--;
    return index;
  }

  /** Returns undefined if no node ever held such an entry. */
  getHash(index: Index, term: Term): number | undefined {
    return this.#hashes.get(`${index}/${term}`);
  }

  /** Whether the entry with chain hash `hash` was appended directly after `previousHash`. */
  follows(hash: number, previousHash: number): boolean {
    return this.#before.get(hash) === previousHash;
  }

  /**
   * Records an append.
   * @returns the entry's chain hash, and whether it is new to the group.
   */
  append(node: NodeId, previousHash: number, entry: Entry): { hash: number; isNew: boolean } {
    const { index, term } = entry;
    const hash = chainHash(previousHash, entry);
    const known = this.getHash(index, term);
    if (known === undefined) {
      this.#hashes.set(`${index}/${term}`, hash);
      this.#before.set(hash, previousHash);
    } else if (known !== hash)
      throw new OracleViolation(
        "log matching",
        `two logs hold different entries up to ${index} of term ${term}; node ${node} has one of them`,
      );
    return { hash, isNew: known === undefined };
  }

  /**
   * Records a leader's commit.
   * @param hashAt - returns the chain hashes of the leader's log.
   */
  commit(count: CountedCommit, term: Term, hashAt: (index: Index) => number): void {
    for (let index = this.committedIndex + 1; index <= count.index; index++) {
      this.#committed[index] = hashAt(index);
      this.#committedInTerm[index] = term;
    }
    if (count.index >= (this.#newestCommit?.index ?? 0)) this.#newestCommit = count;
  }

  /** Checks that `entry` is the one that was committed at its index. */
  checkApplied(node: NodeId, entry: Entry): void {
    const { index } = entry;
    if (this.#committed[index] === undefined)
      throw new OracleViolation(
        "apply",
        `node ${node} applied entry ${index} before it was committed`,
      );
    if (chainHash(this.#committed[index - 1] as number, entry) !== this.#committed[index])
      throw new OracleViolation(
        "state-machine safety",
        `node ${node} applied an entry at index ${index} that differs from the committed one`,
      );
  }

  /** Checks that the log of `node` begins after a committed entry, and returns that base. */
  baseAt(node: NodeId, index: Index, term: Term): LogBase {
    const hash = this.getHash(index, term);
    if (hash === undefined || hash !== this.#committed[index])
      throw new OracleViolation(
        "compaction",
        `the log of node ${node} begins after entry ${index} of term ${term}, which was never committed`,
      );
    return { index, term, hash };
  }

  /** Checks that a snapshot ends at a committed entry and has the configuration of that index. */
  checkSnapshot(node: NodeId, { index, term, configuration }: SnapshotMetadata): LogBase {
    const hash = this.getHash(index, term);
    if (hash === undefined || hash !== this.#committed[index])
      throw new OracleViolation(
        "snapshot",
        `node ${node} has a snapshot of entry ${index} of term ${term}, which was never committed`,
      );
    const expected = this.configurations.at(index).configuration;
    if (!isSame(configuration, expected))
      throw new OracleViolation(
        "snapshot",
        `node ${node} has a snapshot of index ${index} with ${show(configuration)}, but other nodes had ${show(expected)}`,
      );
    return { index, term, hash };
  }
}
