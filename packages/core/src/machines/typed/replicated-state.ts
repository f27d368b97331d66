import { decodeRejection } from "../../protocol/encode-rejection.js";
import { Rejection } from "../../types/state-machine.js";
import { PendingEntries, type Step } from "./pending-entries.js";
import { applyDelta } from "./state-delta.js";
import {
  checkEntryFormat,
  decodeEntry,
  decodeSnapshot,
  emptyRoot,
  encodeSnapshot,
  type Root,
  readPosition,
} from "./stored-format.js";

/**
 * The state of a typed machine as a function of its log. It has no access to the definition, so no
 * handler, migration or initial value can affect it (invariant: a deploy cannot change the past).
 *
 * An entry's changes fit only the state on which the leader computed them. Each entry therefore
 * carries its position among all entries. If an earlier one is dropped, the position does not
 * match, and every replica refuses the entry as an orphan.
 */
export class ReplicatedState {
  root: Root = emptyRoot;
  /** The number of entries applied, and so the position of the next one. */
  position = 0;
  readonly pending: PendingEntries = new PendingEntries();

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
    const { root, result } = this.pending.take(entry) ?? this.#decode(entry);
    this.root = root;
    return result;
  }

  snapshot(): Uint8Array {
    return encodeSnapshot(this.position, this.root);
  }

  restore(snapshot: Uint8Array): void {
    const { root, position } = decodeSnapshot(snapshot);
    this.root = root;
    this.position = position;
    this.pending.clear();
  }

  #decode(entry: Uint8Array): Step {
    const effect = decodeEntry(entry);
    if (!Array.isArray(effect)) throw decodeRejection(effect);
    const [changes, result, schema] = effect;
    const state = applyDelta(this.root.state, changes) as Root["state"];
    return { root: { state, schema: schema ?? this.root.schema }, result };
  }
}
