import type { Executor } from "../../replication/executor/executor.ts";
import { CoreError, isCoreError } from "../../types/errors.ts";
import type { Rollout } from "../../types/rollout.ts";

/**
 * The rollout of a typed machine, whose migrations all run in one step. A new cluster logs its
 * initial state in the same way, as a migration from version 0.
 */
export function createTypedRollout(executor: Executor): Rollout {
  const { hooks } = executor;
  return {
    release: { version: hooks.release.version, number: hooks.release.number },
    // A missing migration fails the trial, so this need not exclude any version.
    migratesFrom: 0,
    isAtomic: true,
    get stored() {
      return { version: hooks.stateVersion };
    },
    attach(controller) {
      executor.onCallerWaits = () => controller.requestPoll();
    },
    // This also finds code that declares another kind of state without a new version.
    tryStep: (limitMs) => hooks.tryMigration(limitMs),
    async step({ measure, confirm }) {
      try {
        await measure((limitMs) => executor.proposeMigration(limitMs, confirm));
        if (hooks.stateVersion === hooks.release.version) return null;
        throw new CoreError("OCTOPII_UNAVAILABLE", "The migration's result was dropped.");
      } catch (error) {
        if (isCoreError(error, "OCTOPII_HANDLER_FAILED")) return error;
        throw error;
      }
    },
    takeNewerCaller: () => hooks.takeNewerCaller(),
  };
}
