import { ChunkReader } from "@octopii/common";
import type { NodeId } from "@octopii/interfaces";
import {
  type Configuration,
  type ConfigurationChange,
  type Entry,
  type Index,
  listMembers,
} from "@octopii/raft";
import { changeRejected, replayMembership } from "@octopii/raft/internal";
import { RaftServerError } from "../errors.ts";
import { AddressBook } from "../membership/address-book.ts";
import type { BootstrapConfig, MemberDiscovery } from "./bootstrapper.ts";

/** What a data directory shows about the members of its cluster. */
interface StoredMembership {
  /** The members with which the directory created its cluster; undefined if it created none. */
  readonly bootstrapIds: readonly NodeId[] | undefined;
  /** The configuration of the snapshot, or else the initial one. */
  readonly configuration: Configuration;
  /** The membership entries after the snapshot, committed or not. */
  readonly entries: readonly Entry[];
  readonly commitIndex: Index;
  /** The snapshot's chunks, which start with the address book. */
  readonly snapshot: AsyncIterable<Uint8Array> | null;
}

/**
 * Keeps a node that has lost its disk from creating a second cluster.
 *
 * A node that lists only itself and has no data cannot know whether it is new or wiped. It listens
 * for other members (see `FounderGuard`), but a partition can outlast any wait. It then creates a
 * cluster, so those options must never belong to a member of a larger cluster:
 *
 * 1. Such a node accepts no second member.
 * 2. It refuses to run if its cluster has other members.
 * 3. A joining node lists other members too. If `join` is forgotten, it then waits for them.
 * 4. A joining node refuses a directory that created a cluster alone and never had another member.
 *    Otherwise it would keep serving that cluster, while its operator believes that it has joined.
 */
export class SingleNodeRules {
  readonly #config: BootstrapConfig;
  readonly #discovery: MemberDiscovery | undefined;
  /** Whether this node would create a cluster by itself if its directory were empty. */
  readonly #isAlone: boolean;

  /** @throws {RangeError} if a joining node lists only itself. */
  constructor(config: BootstrapConfig, discovery: MemberDiscovery | undefined) {
    const { id, members, join } = config;
    this.#config = config;
    this.#discovery = discovery;
    this.#isAlone = members.length === 1 && !join;
    // With discovery, `join` is derived, so it cannot be forgotten.
    if (join && members.length === 1 && discovery === undefined)
      throw new RangeError(
        `Node ${id} has the join option, but members lists only itself, so a start without join would create a second cluster. List the cluster's current members too.`,
      );
  }

  /** Returns an error if the change would give a single node a second member, or else null. */
  findChangeError({ changes }: ConfigurationChange): Error | null {
    if (!this.#isAlone) return null;
    const { id } = this.#config;
    const added = changes.find(
      ({ type, nodeId }) => nodeId !== id && (type === "addVoter" || type === "addLearner"),
    );
    if (added === undefined) return null;
    const message = `Cannot add node ${added.nodeId}: node ${id} is configured as the only member, so it would create a second cluster if it lost its disk. ${this.#describeRemedy([`node ${added.nodeId}`])}`;
    return changeRejected("singleNode", message);
  }

  /**
   * Returns an error if a single node follows another leader. A quarantined directory no longer
   * shows the members, so the node learns of them only when their leader starts to repair it.
   */
  findLeaderError(leaderId: NodeId): Error | null {
    if (!this.#isAlone || leaderId === 0 || leaderId === this.#config.id) return null;
    return this.#createGrownError([`node ${leaderId}`, "the other members"]);
  }

  /**
   * Refuses a list of one in a larger cluster, and `join` in a cluster that this node created
   * alone.
   * @throws {RaftServerError} `MEMBERS_MISMATCH`
   */
  async checkDirectory(stored: StoredMembership): Promise<void> {
    const { id, join, directory } = this.#config;
    const others = listPossibleMembers(stored).filter((member) => member !== id);
    if (this.#isAlone && others.length > 0) {
      const book = await readAddressBook(stored);
      throw this.#createGrownError(others.map((other) => describeMember(other, book)));
    }
    if (!join || stored.bootstrapIds?.length !== 1 || others.length > 0) return;
    const { standings } = await readAddressBook(stored);
    // A cluster that has removed members has shrunk to this node. It was not created by mistake.
    if (standings.hasRemovals) return;
    throw new RaftServerError(
      "OCTOPII_RAFT_SERVER_MEMBERS_MISMATCH",
      `Node ${id} has the join option, but ${directory} holds a separate cluster that this node created alone. To keep using that data, remove the join option. To join, move the directory away; any writes that this node acknowledged are only there.`,
    );
  }

  #createGrownError(others: readonly string[]): RaftServerError {
    const message = `Node ${this.#config.id} is configured as the only member, but its cluster has others, so it would create a second cluster if it lost its disk. ${this.#describeRemedy(others)}`;
    return new RaftServerError("OCTOPII_RAFT_SERVER_MEMBERS_MISMATCH", message);
  }

  #describeRemedy(others: readonly string[]): string {
    const { id } = this.#config;
    const change = this.#discovery?.growthRemedy ?? `List ${others.join(" and ")} in members too`;
    return `${change}, and restart node ${id}.`;
  }
}

/**
 * Returns the members of the committed configuration and of each later one. An uncommitted entry
 * may still be committed or overwritten, so any of those configurations may be the real one.
 */
function listPossibleMembers({ configuration, entries, commitIndex }: StoredMembership): NodeId[] {
  let current = configuration;
  const members = new Set(listMembers(current));
  for (const entry of entries) {
    current = replayMembership(current, [entry]);
    if (entry.index <= commitIndex) members.clear();
    for (const id of listMembers(current)) members.add(id);
  }
  return [...members];
}

async function readAddressBook({ snapshot, entries }: StoredMembership): Promise<AddressBook> {
  const book = new AddressBook([]);
  if (snapshot !== null) {
    const reader = new ChunkReader(snapshot);
    try {
      await book.restore(reader);
    } finally {
      await reader.end();
    }
  }
  book.applyChanges(entries);
  return book;
}

function describeMember(id: NodeId, book: AddressBook): string {
  const address = book.getAddress(id);
  return address === null ? `node ${id}` : `node ${id} (${address})`;
}
