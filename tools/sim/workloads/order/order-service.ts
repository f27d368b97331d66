import { isCoreError, type StateMachine } from "../../../../packages/core/src/index.ts";
import { hashKey } from "../../../../packages/core/src/machines/typed/key-record.ts";
import type { KeyTable } from "../../../../packages/core/src/machines/typed/key-table.ts";
import { getExecutorHooks } from "../../../../packages/core/src/types/executor-hooks.ts";
import { Rollout } from "../../../../packages/testkit/simulator/src/cluster/rollout.ts";
import { sometimes } from "../../../../packages/testkit/simulator/src/io/current-run.ts";
import { OracleViolation } from "../../../../packages/testkit/simulator/src/oracles/violation.ts";
import type { ClusterPlan } from "../../../../packages/testkit/simulator/src/plan/plan.ts";
import type { Service } from "../with-backup.ts";
import { handWrittenJournal, typedJournal } from "./journal.ts";
import { OrderChecker } from "./order-checker.ts";
import { keys, OrderedCallers } from "./ordered-callers.ts";

/** Returns the keys that a replica would recognize. It may have been restored from a backup. */
function listKnownKeys(machine: StateMachine): string[] {
  const table = getExecutorHooks(machine)?.keys as KeyTable | undefined;
  return keys.filter((key) => table?.get(hashKey(key)) !== undefined);
}

/**
 * Creates the service of the profile `order`. Even seeds run a typed machine with idempotency keys
 * and a migration, and odd ones a hand-written machine.
 */
export function orderService(_plan: ClusterPlan, seed: number): Service<number, null> {
  const isTyped = seed % 2 === 0;
  const journal = isTyped ? typedJournal : handWrittenJournal;
  const rollout = isTyped ? new Rollout(1, [{ code: 2, nodes: "all" }]) : undefined;
  const checker = new OrderChecker();
  const callers = new OrderedCallers(journal, checker, isTyped);
  let checkedLength = 0;
  return {
    rollout,
    sideTasks: [callers],
    source: (_scheduler, id) => journal.create(rollout?.getCode(id) ?? 1),
    workload: {
      next: ({ number }) => number,
      async call(cluster, number) {
        const word = `operation${number}`;
        checker.recordResult(word, await journal.append(cluster, { word }, {}));
        return null;
      },
    },
    digest: (machine) => `${journal.read(machine).join()}\n${listKnownKeys(machine).join()}`,
    checkState(machine) {
      const words = journal.read(machine);
      if (words.length > checkedLength) checker.checkOrder(words);
      checkedLength = Math.max(checkedLength, words.length);
    },
    async checkRestored(start) {
      if (!isTyped) return;
      const machine = journal.create(2);
      const node = await start(machine);
      await journal.append(node, { word: "restored" }, {});
      for (const word of journal.read(machine).filter((one) => keys.includes(one))) {
        const input = { word, isRejected: false, padding: "" };
        try {
          checker.recordResult(word, await journal.append(node, input, { idempotencyKey: word }));
          sometimes("order: key repeated after a restore");
        } catch (error) {
          // A purge drops the results, and keeps the keys.
          if (!isCoreError(error, "OCTOPII_CORE_SESSION_EXPIRED")) throw error;
        }
      }
      checker.checkOrder(journal.read(machine));
    },
    findUnfinished: () => (callers.isIdle ? null : "calls are in flight"),
    checkFinalState(machine) {
      const words = journal.read(machine);
      checker.checkOrder(words);
      checker.checkOutcomes(words);
      const known = listKnownKeys(machine).join();
      if (known !== keys.filter((key) => words.includes(key)).join())
        throw new OracleViolation("exactly once", `a replica knows the wrong keys: ${known}`);
      if (getExecutorHooks(machine)?.stateVersion === 2) sometimes("order: migrated");
    },
  };
}
