import { toDataView } from "@octopii/common";
import type { NodeId } from "@octopii/interfaces";
import {
  decodeConfiguration,
  decodeConfigurationChange,
  type Entry,
  listMembers,
  maxChangeContextBytes,
} from "@octopii/raft";
import type { ChunkReader } from "../storage/snapshots/chunk-reader.js";
import type { Member } from "../types/node-options.js";

/** Far more than any address needs. */
const maxAddressBytes = 1_024;
const maxMembers = 65_536;
const formatVersion = 1;
const headerBytes = 5;
const memberHeaderBytes = 10;
const twoTo32 = 2 ** 32;
/** Set in the length field of a secondhand address. */
const secondhandFlag = 0x8000;

/**
 * The address of each member: the one recorded by membership changes, or else the configured one.
 * The recorded addresses are part of the replicated state, so every member knows all the others,
 * whenever it joined.
 */
export class AddressBook {
  readonly #configured: ReadonlyMap<NodeId, string>;
  /** Addresses reserved by membership changes in progress. */
  readonly claims: Set<Member> = new Set();
  readonly removed: RemovedNodes = new RemovedNodes();
  readonly #replicated = new Map<NodeId, string>();
  /**
   * Members whose recorded address is only a copy of a leader's configuration, made for a joining
   * node. The local configuration overrides these. Otherwise initial members that move together
   * could never reconnect.
   */
  readonly #secondhand = new Set<NodeId>();

  /** @param configured - The `members` option of this node. */
  constructor(configured: readonly Member[]) {
    this.#configured = new Map(configured.map(({ id, address }) => [id, address]));
  }

  getAddress(id: NodeId): string | null {
    const configured = this.#configured.get(id);
    if (configured !== undefined && this.#secondhand.has(id)) return configured;
    return this.#replicated.get(id) ?? configured ?? null;
  }

  /**
   * Returns all known members, sorted by ID. Omits a removed node whose address now belongs to a
   * member, because each dial would cost that member a TLS handshake.
   */
  members(): Member[] {
    const known = sorted(new Map([...this.#configured, ...this.#replicated])).map(
      ({ id, address }) => ({ id, address: this.getAddress(id) ?? address }),
    );
    const taken = new Set(
      known.filter(({ id }) => !this.removed.has(id)).map(({ address }) => address),
    );
    return known.filter(({ id, address }) => !(this.removed.has(id) && taken.has(address)));
  }

  /**
   * Encodes the change context for a new member: its address, then one line per existing member,
   * which it may not know yet. Lines that exceed the size limit are dropped from the end.
   */
  encodeChangeContext(address: string): Uint8Array {
    const lines = [address, ...this.members().map((member) => `${member.id} ${member.address}`)];
    const encode = (): Uint8Array => new TextEncoder().encode(lines.join("\n"));
    while (encode().length > maxChangeContextBytes) lines.pop();
    return encode();
  }

  /**
   * Records the addresses and removals in applied membership changes.
   * @returns Whether any address changed.
   */
  applyChanges(entries: readonly Entry[]): boolean {
    const before = this.members();
    for (const entry of entries) {
      const { kind, data } = entry;
      this.removed.apply(entry);
      if (kind !== "configuration") continue;
      const change = decodeConfigurationChange(data);
      if (!change.accepted) continue;
      for (const { nodeId, context } of change.value.changes)
        if (context !== undefined) this.#applyContext(nodeId, context);
    }
    const after = this.members();
    return (
      after.length !== before.length ||
      after.some(({ id, address }, at) => id !== before[at]?.id || address !== before[at]?.address)
    );
  }

  #applyContext(nodeId: NodeId, context: Uint8Array): void {
    const [address = "", ...others] = new TextDecoder().decode(context).split("\n");
    if (address !== "" && address.length <= maxAddressBytes) {
      this.#replicated.set(nodeId, address);
      this.#secondhand.delete(nodeId);
    }
    for (const line of others) {
      const [word, known] = line.split(" ");
      const id = Number(word);
      // An address recorded by the member's own change is newer than a secondhand one.
      if (known === undefined || (this.#replicated.has(id) && !this.#secondhand.has(id))) continue;
      this.#replicated.set(id, known);
      this.#secondhand.add(id);
    }
  }

  /**
   * Encodes the replicated addresses, little-endian: `version u8, count u32`, then for each member
   * `id u64, length u15, secondhand u1, address`, then the removed nodes.
   */
  encode(): Uint8Array {
    const members = sorted(this.#replicated).map(({ id, address }) => ({
      id,
      bytes: new TextEncoder().encode(address),
    }));
    const length = members.reduce(
      (sum, { bytes }) => sum + memberHeaderBytes + bytes.length,
      headerBytes,
    );
    const removed = this.removed.encode();
    const encoded = new Uint8Array(length + removed.length);
    const view = new DataView(encoded.buffer);
    view.setUint8(0, formatVersion);
    view.setUint32(1, members.length, true);
    let at = headerBytes;
    for (const { id, bytes } of members) {
      view.setUint32(at, id % twoTo32, true);
      view.setUint32(at + 4, id / twoTo32, true);
      view.setUint16(at + 8, bytes.length | (this.#secondhand.has(id) ? secondhandFlag : 0), true);
      encoded.set(bytes, at + memberHeaderBytes);
      at += memberHeaderBytes + bytes.length;
    }
    encoded.set(removed, at);
    return encoded;
  }

  /**
   * Replaces the replicated addresses with the output of {@link encode}. Configured addresses are
   * kept.
   */
  async restore(reader: ChunkReader): Promise<void> {
    const header = toDataView(await reader.expect(headerBytes));
    const version = header.getUint8(0);
    if (version !== formatVersion)
      throw new Error(
        `The snapshot has format ${version}, but this release reads format ${formatVersion}. Run the release that wrote it, or a newer one.`,
      );
    const count = header.getUint32(1, true);
    if (count > maxMembers)
      throw new Error(
        `The snapshot is corrupt: it declares ${count} members, but the limit is ${maxMembers}.`,
      );
    this.#replicated.clear();
    this.#secondhand.clear();
    for (let i = 0; i < count; i++) {
      const member = toDataView(await reader.expect(memberHeaderBytes));
      const id = member.getUint32(4, true) * twoTo32 + member.getUint32(0, true);
      const length = member.getUint16(8, true);
      this.#replicated.set(
        id,
        new TextDecoder().decode(await reader.expect(length & ~secondhandFlag)),
      );
      if ((length & secondhandFlag) !== 0) this.#secondhand.add(id);
    }
    await this.removed.restore(reader);
  }
}

const sorted = (addresses: ReadonlyMap<NodeId, string>): Member[] =>
  [...addresses].map(([id, address]) => ({ id, address })).sort((a, b) => a.id - b.id);

const countBytes = 4;
const recordBytes = 9;

/**
 * The nodes that were removed and not added again. This is replicated state, so a removal survives
 * restarts and log compaction, and is known to members that join later.
 */
export class RemovedNodes {
  /** Has every node that a membership entry has named. */
  readonly #isRemoved = new Map<NodeId, boolean>();

  has(id: NodeId): boolean {
    return this.#isRemoved.get(id) === true;
  }

  /** Records an applied membership entry. */
  apply({ kind, data }: Entry): void {
    if (kind === "bootstrap") {
      const configuration = decodeConfiguration(data);
      if (!configuration.accepted) return;
      // `recoverCluster` appends a second bootstrap entry, which removes all other members.
      for (const id of this.#isRemoved.keys()) this.#isRemoved.set(id, true);
      for (const id of listMembers(configuration.value)) this.#isRemoved.set(id, false);
      return;
    }
    const change = decodeConfigurationChange(data);
    if (!change.accepted) return;
    for (const { type, nodeId } of change.value.changes)
      if (type !== "updateNode") this.#isRemoved.set(nodeId, type === "removeNode");
  }

  /** Encodes `count u32`, then `id u64, isRemoved u8` for each node, little-endian. */
  encode(): Uint8Array {
    const bytes = new Uint8Array(countBytes + this.#isRemoved.size * recordBytes);
    const view = toDataView(bytes);
    view.setUint32(0, this.#isRemoved.size, true);
    let at = countBytes;
    for (const [id, isRemoved] of this.#isRemoved) {
      view.setBigUint64(at, BigInt(id), true);
      view.setUint8(at + 8, Number(isRemoved));
      at += recordBytes;
    }
    return bytes;
  }

  /**
   * Reads the output of {@link encode}. A snapshot names every node of the state that it replaces,
   * so nothing is cleared, and a removed node stays removed during the restore.
   */
  async restore(reader: ChunkReader): Promise<void> {
    const count = toDataView(await reader.expect(countBytes)).getUint32(0, true);
    for (let i = 0; i < count; i++) {
      const record = toDataView(await reader.expect(recordBytes));
      this.#isRemoved.set(Number(record.getBigUint64(0, true)), record.getUint8(8) === 1);
    }
  }
}
