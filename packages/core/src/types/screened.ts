import type { Logger } from "@octopii/interfaces";

/** Registered, because a definition and its node may come from different copies of the package. */
export const screenKey: unique symbol = Symbol.for("octopii.screen");
export const chainKey: unique symbol = Symbol.for("octopii.chain");

/**
 * The internal hooks of the state machines that `defineStateMachine` creates.
 *
 * `CommandScreen` explains how they work together.
 */
export interface Screened {
  /**
   * Keeps a command that would halt the replicas out of the log. The leader calls it for each new
   * command, in log order, and also while another command is applied. It must not modify the state.
   * `simulate` and `testStateMachine` do not call it, so that they report such commands.
   * @param isIdle - Whether every earlier return value has been applied or never will be.
   * @returns What to log: `command` or a rejection, with its position among the commands.
   */
  [screenKey](command: Uint8Array, isIdle: boolean, logger: Logger): Uint8Array;
  readonly [chainKey]: {
    /** Whether the leader ran `command` after one that was not applied. Replicas then refuse it. */
    isOrphan(command: Uint8Array): boolean;
    /** Counts a skipped command as applied, because later ones may have been acknowledged. */
    skip(command: Uint8Array): void;
  };
}
