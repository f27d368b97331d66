import type { NodeId } from "@octopii/interfaces";
import { listMembers } from "../configuration/index.ts";
import type { RaftStatus } from "../core/input-output.ts";
import type { RaftCore } from "../core/raft-core.ts";
import type { Entry, Index } from "../types.ts";
import { replayMembership } from "./replay-membership.ts";

/** What the {@link AppliedStatus} reads from its node. */
export interface AppliedStatusOwner {
  getCore(): RaftCore;
  /** The last entry that the state machine has applied. */
  getAppliedIndex(): Index;
}

/**
 * The status that a node reports. The core learns what was applied only in the step after a whole
 * range, so the applier can be ahead of it. The status then takes both the index and the
 * configuration from the applier. Callers trust the member list of the node with the highest
 * applied index, so a new index with an old list would make a member that was just added appear to
 * be removed.
 */
export class AppliedStatus {
  readonly #owner: AppliedStatusOwner;
  /** The configuration after the applied entries, while it is newer than the core's. */
  #membership: Pick<RaftStatus, "configuration" | "configurationIndex"> | null = null;

  constructor(owner: AppliedStatusOwner) {
    this.#owner = owner;
  }

  get(): RaftStatus {
    const status = this.#owner.getCore().status();
    const appliedIndex = Math.max(status.appliedIndex, this.#owner.getAppliedIndex());
    if (appliedIndex === status.appliedIndex && this.#membership === null) return status;
    return { ...status, ...this.#membership, appliedIndex };
  }

  /** Whether `id` is in the configuration that `get()` reports. */
  isMember(id: NodeId): boolean {
    if (this.#membership === null) return this.#owner.getCore().isKnownMember(id);
    return listMembers(this.#membership.configuration).includes(id);
  }

  /** The state machine has applied these membership entries. */
  applied(entries: readonly Entry[]): void {
    for (const entry of entries) {
      const before = this.get();
      // A snapshot that arrived while the entry was being applied has a newer configuration.
      if (entry.index <= before.configurationIndex) continue;
      const configuration = replayMembership(before.configuration, [entry]);
      if (configuration !== before.configuration)
        this.#membership = { configuration, configurationIndex: entry.index };
    }
  }

  /** The core has adopted the configuration at `index`. */
  adopted(index: Index): void {
    if (index >= (this.#membership?.configurationIndex ?? 0)) this.#membership = null;
  }
}
