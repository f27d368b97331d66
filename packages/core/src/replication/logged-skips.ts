import type { Entry, Index } from "@octopii/raft";
import { decodeEnvelope } from "../protocol/envelope.js";

/** Finds the decisions to skip an entry in a log that is being read back. */
export class LoggedSkips {
  readonly #decisions: { readonly at: Index; readonly skipped: Index }[] = [];

  read({ kind, index, data }: Entry): void {
    if (kind !== "command") return;
    const envelope = decodeEnvelope(data);
    if (envelope.kind === "skip") this.#decisions.push({ at: index, skipped: envelope.index });
  }

  /** What is skipped for certain; what comes later in the log may still be taken back. */
  committedBy(commitIndex: Index): Index[] {
    return this.#decisions.filter(({ at }) => at <= commitIndex).map(({ skipped }) => skipped);
  }
}
