import { toDataView } from "@octopii/common";
import type { NodeId } from "@octopii/interfaces";
import { decodeConfigurationChange, type Entry, maxChangeContextBytes } from "@octopii/raft";
import type { ChunkReader } from "../storage/snapshots/chunk-reader.js";
import type { Member } from "../types/node-options.js";

/** Far more than any address needs. */
const maxAddressBytes = 1_024;
const maxMembers = 65_536;
const formatVersion = 1;
const headerBytes = 5;
const memberHeaderBytes = 10;
const twoTo32 = 2 ** 32;
/** Beside the length of an address: it was only repeated. */
const repeatedFlag = 0x8000;

/**
 * Where each member can be reached: what changes of the membership say of it, and until they do, what this node was configured with. What they say
 * is part of the replicated state, the same on every replica, so every member knows the address of every other, whenever it joined.
 */
export class AddressBook {
  readonly #configured: ReadonlyMap<NodeId, string>;
  /** Where a change that is under way puts somebody: nobody else may come to live there. */
  readonly claims: Set<Member> = new Set();
  readonly #replicated = new Map<NodeId, string>();
  /**
   * Those of whom a newcomer was told, and no more. It says what a leader was configured with: founders that have moved together, and were given
   * their new addresses, would never meet again if that held.
   */
  readonly #repeated = new Set<NodeId>();

  /** @param configured - those whom this node was told of when it was set up. */
  constructor(configured: readonly Member[]) {
    this.#configured = new Map(configured.map(({ id, address }) => [id, address]));
  }

  addressOf(id: NodeId): string | null {
    const configured = this.#configured.get(id);
    if (configured !== undefined && this.#repeated.has(id)) return configured;
    return this.#replicated.get(id) ?? configured ?? null;
  }

  /** Everybody, ascending by id. */
  members(): Member[] {
    return sorted(new Map([...this.#configured, ...this.#replicated])).map(({ id, address }) => ({
      id,
      address: this.addressOf(id) ?? address,
    }));
  }

  /**
   * What the log is to say of a newcomer: its address, and then, a line for each, the members that there are, for they may be new to it. Of so many
   * that their addresses find no room, the last ones are left out.
   */
  introduce(address: string): Uint8Array {
    const lines = [address, ...this.members().map((member) => `${member.id} ${member.address}`)];
    const encode = (): Uint8Array => new TextEncoder().encode(lines.join("\n"));
    while (encode().length > maxChangeContextBytes) lines.pop();
    return encode();
  }

  /** Takes the addresses that stand in changes of the membership. @returns whether any is news. */
  learn(entries: readonly Entry[]): boolean {
    const before = this.members();
    for (const { kind, data } of entries) {
      if (kind !== "configuration") continue;
      const change = decodeConfigurationChange(data);
      if (!change.accepted) continue;
      for (const { nodeId, context } of change.value.changes)
        if (context !== undefined) this.#take(nodeId, context);
    }
    const after = this.members();
    return (
      after.length !== before.length ||
      after.some(({ address }, at) => address !== before[at]?.address)
    );
  }

  #take(nodeId: NodeId, context: Uint8Array): void {
    const [address = "", ...others] = new TextDecoder().decode(context).split("\n");
    if (address !== "" && address.length <= maxAddressBytes) {
      this.#replicated.set(nodeId, address);
      this.#repeated.delete(nodeId);
    }
    for (const line of others) {
      const [word, known] = line.split(" ");
      const id = Number(word);
      // What the log says of a member itself is newer.
      if (known === undefined || (this.#replicated.has(id) && !this.#repeated.has(id))) continue;
      this.#replicated.set(id, known);
      this.#repeated.add(id);
    }
  }

  /** What is replicated: `version u8, count u32`, then for each member `id u64, length u15, repeated u1, address`; little-endian. */
  encode(): Uint8Array {
    const members = sorted(this.#replicated).map(({ id, address }) => ({
      id,
      bytes: new TextEncoder().encode(address),
    }));
    const length = members.reduce(
      (sum, { bytes }) => sum + memberHeaderBytes + bytes.length,
      headerBytes,
    );
    const encoded = new Uint8Array(length);
    const view = new DataView(encoded.buffer);
    view.setUint8(0, formatVersion);
    view.setUint32(1, members.length, true);
    let at = headerBytes;
    for (const { id, bytes } of members) {
      view.setUint32(at, id % twoTo32, true);
      view.setUint32(at + 4, id / twoTo32, true);
      view.setUint16(at + 8, bytes.length | (this.#repeated.has(id) ? repeatedFlag : 0), true);
      encoded.set(bytes, at + memberHeaderBytes);
      at += memberHeaderBytes + bytes.length;
    }
    return encoded;
  }

  /** Becomes what {@link encode} wrote; what was configured stays. */
  async restore(reader: ChunkReader): Promise<void> {
    const header = toDataView(await reader.expect(headerBytes));
    const version = header.getUint8(0);
    if (version !== formatVersion)
      throw new Error(
        `The snapshot has format ${version}; this release reads format ${formatVersion}: run the release that wrote it, or a newer one.`,
      );
    const count = header.getUint32(1, true);
    if (count > maxMembers)
      throw new Error(`The snapshot tells of ${count} members; that cannot be.`);
    this.#replicated.clear();
    this.#repeated.clear();
    for (let i = 0; i < count; i++) {
      const member = toDataView(await reader.expect(memberHeaderBytes));
      const id = member.getUint32(4, true) * twoTo32 + member.getUint32(0, true);
      const length = member.getUint16(8, true);
      this.#replicated.set(
        id,
        new TextDecoder().decode(await reader.expect(length & ~repeatedFlag)),
      );
      if ((length & repeatedFlag) !== 0) this.#repeated.add(id);
    }
  }
}

const sorted = (addresses: ReadonlyMap<NodeId, string>): Member[] =>
  [...addresses].map(([id, address]) => ({ id, address })).sort((a, b) => a.id - b.id);
