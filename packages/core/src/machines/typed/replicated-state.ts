import { decodeRejection } from "../../protocol/encode-rejection.js";
import { Rejection } from "../../types/state-machine.js";
import { PendingEntries } from "./pending-entries.js";
import { applyDeltas, type Delta } from "./state-delta.js";
import {
  checkEntryFormat,
  decodeEntry,
  decodeSnapshot,
  emptyRoot,
  encodeSnapshot,
  type Root,
  readPosition,
} from "./stored-format.js";

/** These bound the memory of the deferred changes, and the work that they leave to a read. */
const maxDeferredEntries = 64;
const maxDeferredEntryBytes = 16 * 1024;

/**
 * The state of a typed machine as a function of its log. It has no access to the definition, so no
 * handler, migration or initial value can affect it (invariant: a deploy cannot change the past).
 *
 * An entry's changes fit only the state on which the leader computed them. Each entry therefore
 * carries its position among all entries. If an earlier one is dropped, the position does not
 * match, and every replica refuses the entry as an orphan.
 */
export class ReplicatedState {
  /** The number of entries applied, and so the position of the next one. */
  position = 0;
  readonly pending: PendingEntries = new PendingEntries();

  /** Its schema is current, but its state lacks `#deferred`. */
  #root: Root = emptyRoot;
  /** A change copies its collection. The changes wait for the next read, to share that copy. */
  #deferred: Delta[] = [];

  get root(): Root {
    this.#applyDeferred();
    return this.#root;
  }

  get version(): number {
    return this.#root.schema.version;
  }

  isOrphan(entry: Uint8Array): boolean {
    const position = readPosition(entry);
    return position !== null && position !== this.position;
  }

  apply(entry: Uint8Array): Uint8Array {
    checkEntryFormat(entry);
    if (readPosition(entry) !== this.position)
      throw new Rejection(
        "No leader has run this command on the current state. Pass the result of create() to the node without a wrapper. In a unit test, use testClient().",
      );
    this.position++;
    const step = this.pending.take(entry);
    if (step === undefined) return this.#applyEncoded(entry);
    this.#setRoot(step.root);
    return step.result;
  }

  snapshot(): Uint8Array {
    return encodeSnapshot(this.position, this.root);
  }

  restore(snapshot: Uint8Array): void {
    const { root, position } = decodeSnapshot(snapshot);
    this.#setRoot(root);
    this.position = position;
    this.pending.clear();
  }

  #applyEncoded(entry: Uint8Array): Uint8Array {
    const effect = decodeEntry(entry);
    if (!Array.isArray(effect)) throw decodeRejection(effect);
    const [changes, result, schema] = effect;
    if (schema !== null) this.#root = { ...this.#root, schema };
    this.#deferred.push(changes);
    if (this.#deferred.length >= maxDeferredEntries || entry.length > maxDeferredEntryBytes)
      this.#applyDeferred();
    return result;
  }

  #applyDeferred(): void {
    if (this.#deferred.length === 0) return;
    const state = applyDeltas(this.#root.state, this.#deferred) as Root["state"];
    this.#setRoot({ state, schema: this.#root.schema });
  }

  #setRoot(root: Root): void {
    this.#root = root;
    this.#deferred = [];
  }
}
