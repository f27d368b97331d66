import type { NodeId } from "@octopii/interfaces";
import type { Index } from "../types.ts";
import type { ConfigChangeError } from "./change-error.ts";
import type { Configuration } from "./configuration.ts";

/** The leader's initial replication state for a member. */
export interface MemberProgress {
  readonly id: NodeId;
  /** 0 for a new member, whose log is unknown. */
  readonly matchIndex: Index;
  /**
   * Where the first probe begins: the leader's last index when the member was added, and at least
   * 1.
   */
  readonly nextIndex: Index;
  /** The member votes in neither half. */
  readonly isLearner: boolean;
}

/** A configuration and the initial progress of each member. */
export interface Membership {
  readonly configuration: Configuration;
  /** One for each member, ascending by id. */
  readonly progress: readonly MemberProgress[];
}

/** The result of a change. A rejected change modifies nothing. */
export type MembershipOutcome =
  | {
      readonly accepted: true;
      readonly membership: Membership;
      /** Members that get fresh progress, ascending, even if the change has first removed them. */
      readonly added: readonly NodeId[];
    }
  | { readonly accepted: false; readonly rejection: ConfigChangeError };
