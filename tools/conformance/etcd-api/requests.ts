import type { SeededRandom } from "../../../packages/testkit/testing/src/random/seeded-random.js";
import type { Message } from "./client.js";

export type Call = readonly [method: string, request: Message];

export const toBytes = (text: string): Buffer => Buffer.from(text, "latin1");
export const allKeys: Message = { key: toBytes("\0"), range_end: toBytes("\0") };

/** With more than 12 keys, etcd's sort is not stable, so the order of ties would be arbitrary. */
const keys = "\0 \0\0 \x01 a a\0 a/b a\xff b \x7f \xc3\xa9 \xff \xff\xff".split(" ").map(toBytes);
const bounds = [...keys, ...["a/", "a0", "c", "\x80", "\xff\xff\xff"].map(toBytes)];
const values = ["", "\0", "x", "xy", "y", "\x80", "\xff\xfe"].map(toBytes);
const leaseIds = ["1", "2", "10", "9007199254740993", "9223372036854775807", "-5"];
const maxInt64 = "9223372036854775807";
const operands = { Version: "version", Create: "create_revision", Mod: "mod_revision" };

/**
 * Generates requests over few keys, so that they collide. Some are invalid. The known differences
 * that it avoids are marked "Difference".
 */
export class Requests {
  /** The revisions of the servers, which the caller keeps current. */
  revision = 1;
  compactRevision = 0;
  readonly #random: SeededRandom;

  constructor(random: SeededRandom) {
    this.#random = random;
  }

  createCall(): Call {
    const roll = this.#random.below(100);
    if (roll < 22) return ["KV/Put", this.#createPut(true)];
    if (roll < 48) return ["KV/Range", this.createRange()];
    if (roll < 53) return ["KV/DeleteRange", this.#createDelete()];
    if (roll < 86) return ["KV/Txn", this.#createTxn(2, this.#chance(25))];
    const id = this.#random.pick(leaseIds);
    // No lease may expire, because the servers would not agree on when.
    const ttl = this.#random.pick([3_600, 86_400, 9_000_000_000, 9_000_000_001]);
    if (roll < 92) return ["Lease/LeaseGrant", { ID: id, TTL: ttl }];
    if (roll < 94) return ["Lease/LeaseRevoke", { ID: id }];
    if (roll < 96) return ["Lease/LeaseKeepAlive", { ID: id }];
    if (roll < 99) return ["Lease/LeaseTimeToLive", { ID: id, keys: this.#chance(70) }];
    return ["Lease/LeaseLeases", {}];
  }

  /** Returns a watch that starts in the remaining history, now, or a little later. */
  createWatch(): Message {
    const random = this.#random;
    const first = Math.max(this.compactRevision, 1);
    return {
      ...this.#createSpan(),
      ...this.#maybe(60, {
        start_revision: this.#chance(25) ? first : random.between(first, this.revision + 3),
      }),
      ...this.#maybe(30, { watch_id: random.between(1, 8) }),
      filters: ["Noput", "Nodelete"].filter(() => this.#chance(15)),
      prev_kv: this.#chance(50),
      fragment: this.#chance(20),
    };
  }

  /** Returns a revision near the remaining history, and sometimes outside it. */
  pickRevision(): number {
    const { revision, compactRevision } = this;
    const first = this.#chance(50) ? compactRevision - 2 : revision - 10;
    const edge = this.#random.pick([compactRevision - 1, compactRevision, revision, revision + 1]);
    return Math.max(0, this.#chance(20) ? edge : this.#random.between(first, revision));
  }

  createRange(): Message {
    const random = this.#random;
    const request: Message = {
      ...this.#createSpan(),
      ...this.#maybe(40, { limit: random.pick([1, 1, 2, 3, 5, 12, -1, maxInt64]) }),
      ...this.#maybe(40, { revision: this.pickRevision() }),
      ...this.#maybe(40, { sort_order: random.below(3) }),
      ...this.#maybe(40, { sort_target: random.below(5) }),
      serializable: this.#chance(20),
      keys_only: this.#chance(15),
      count_only: this.#chance(10),
    };
    for (const field of ["min_mod", "max_mod", "min_create", "max_create"])
      if (this.#chance(8)) request[`${field}_revision`] = this.pickRevision();
    // Difference: with a target but no order, etcd applies the limit before it sorts.
    if (request.limit && request.sort_target) request.sort_order ||= 1;
    return request;
  }

  #createSpan(): Message {
    const random = this.#random;
    const roll = random.below(100);
    if (roll < 1) return { range_end: random.pick(bounds) };
    if (roll < 35) return { key: random.pick(keys) };
    if (roll < 50) return allKeys;
    if (roll < 60) return { key: random.pick(bounds), range_end: allKeys.range_end };
    const [key, range_end] = [random.pick(bounds), random.pick(bounds)].sort(Buffer.compare);
    return roll < 95 ? { key, range_end } : { key: range_end, range_end: key };
  }

  #createPut(mayIgnore: boolean): Message {
    const random = this.#random;
    const ignore_value = mayIgnore && this.#chance(10);
    const ignore_lease = mayIgnore && this.#chance(10);
    return {
      ...this.#maybe(99, { key: random.pick(keys) }),
      ...this.#maybe(ignore_value ? 10 : 100, { value: random.pick(values) }),
      ...this.#maybe(ignore_lease ? 10 : 25, { lease: random.pick(leaseIds) }),
      prev_kv: this.#chance(50),
      ignore_value,
      ignore_lease,
    };
  }

  #createDelete(): Message {
    const span = this.#chance(60) ? { key: this.#random.pick(keys) } : this.#createSpan();
    return { ...span, prev_kv: this.#chance(50) };
  }

  #createCompare(): Message {
    const random = this.#random;
    const target = random.pick(["Version", "Create", "Mod", "Value", "Lease"] as const);
    // Sometimes the operand is not that of the target.
    const kind = this.#chance(5) ? "Version" : target;
    const number = kind === "Version" || this.#chance(30) ? random.below(3) : this.pickRevision();
    const compare = { ...this.#createSpan(), target, result: random.below(4) };
    if (kind === "Value") return { ...compare, value: random.pick(values) };
    if (kind === "Lease") return { ...compare, lease: random.pick(["0", ...leaseIds]) };
    return { ...compare, [operands[kind]]: number };
  }

  /**
   * Difference: etcd crashes if a put keeps the value or lease of a key that its transaction has
   * deleted. A transaction therefore has either such puts or deletions.
   */
  #createTxn(depth: number, mayIgnore: boolean): Message {
    const createOperation = (): Message => {
      const roll = this.#random.below(200);
      if (roll < 1) return {};
      if (roll < 80) return { request_put: this.#createPut(mayIgnore) };
      if (roll < 115 && !mayIgnore) return { request_delete_range: this.#createDelete() };
      if (roll < 165 || depth === 0) return { request_range: this.createRange() };
      return { request_txn: this.#createTxn(depth - 1, mayIgnore) };
    };
    const createList = (max: number, create: () => Message) =>
      Array.from({ length: this.#random.between(0, max) }, create);
    return {
      compare: createList(2, () => this.#createCompare()),
      success: createList(4, createOperation),
      failure: createList(2, createOperation),
    };
  }

  #chance(percent: number): boolean {
    return this.#random.chance(percent, 100);
  }

  #maybe(percent: number, fields: Message): Message {
    return this.#chance(percent) ? fields : {};
  }
}
