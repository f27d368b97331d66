import type { Entry, Index } from "@octopii/raft";
import { decodeEnvelope } from "../protocol/envelope.js";

/** Collects the skip entries and revocations in a log while it is loaded. */
export class LoggedSkips {
  readonly revoked: string[] = [];
  readonly #decisions: { readonly at: Index; readonly skipped: Index }[] = [];

  /** @returns Whether it is a skip entry. */
  read({ kind, index, data }: Entry): boolean {
    if (kind !== "command") return false;
    const envelope = decodeEnvelope(data);
    if (envelope.kind === "skip") this.#decisions.push({ at: index, skipped: envelope.index });
    if (envelope.kind === "revoke") this.revoked.push(envelope.serialNumber);
    return envelope.kind === "skip";
  }

  /**
   * Returns the indexes skipped by committed entries. Uncommitted ones may still be overwritten.
   */
  committedBy(commitIndex: Index): Index[] {
    return this.#decisions.filter(({ at }) => at <= commitIndex).map(({ skipped }) => skipped);
  }
}
