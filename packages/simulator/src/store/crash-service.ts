import { defineStore, isStoreError } from "@octopii/store";
import { sometimes } from "../adapters/current-run.js";
import { OracleViolation } from "../oracles/violation.js";
import type { SimulatedService } from "../service/service.js";
import { createStoreService } from "./store-service.js";

const tasks = { maxAttempts: 3, retryDelayMs: 20 };

/** How many processes one piece of work may end. The guard stops an `exit`, but not an `abort`. */
const maxDeaths: Readonly<Record<Kind, number>> = {
  "command exit": 1,
  "command abort": 2,
  "query exit": 1,
  "query abort": 2,
  // Ten attempts have a claim. The first has none, and each of three leaders may make it before it
  // is replaced.
  "timer abort": 10 + 3,
  "effect abort": tasks.maxAttempts,
};

type Kind = `${"command" | "query"} ${"exit" | "abort"}` | "timer abort" | "effect abort";
const kinds = Object.keys(maxDeaths) as Kind[];

/** Work without a `kind` is harmless. */
interface Work {
  readonly number: number;
  readonly kind: Kind | null;
}

const defineCrashes = (run: (work: Work) => void) =>
  defineStore({
    name: "crashes",
    commands: {
      run: (_, work: Work) => run(work),
      start: ({ schedule, enqueue }, work: Work) => {
        if (work.kind !== "timer abort") enqueue("run", work);
        else schedule({ key: `${work.number}`, afterMs: 5 }, "run", work);
      },
    },
    queries: { run: (_, work: Work) => run(work) },
    effects: { run },
  });

/** Creates the service of the `store-crashes` profile, whose handlers and effects end processes. */
export function crashService(): SimulatedService<Work, null> {
  const deaths = new Map<number, number>();
  let violation: OracleViolation | null = null;
  let isArmed = true;
  const check = (): void => {
    if (violation !== null) throw violation;
  };
  const count = (number: number, kind: Kind): void => {
    const total = (deaths.get(number) ?? 0) + 1;
    deaths.set(number, total);
    if (total === maxDeaths[kind]) sometimes(`${kind} reached its bound`);
    if (total > maxDeaths[kind])
      violation ??= new OracleViolation(
        "crash bound",
        `${kind} ${number} ended ${total} processes`,
      );
  };
  return createStoreService<ReturnType<typeof defineCrashes>, Work, null>({
    definition: defineCrashes(() => undefined),
    createNodeParts: (endProcess) => {
      let isContained = false;
      const run = ({ number, kind }: Work): void => {
        if (kind === null || !isArmed) return;
        if (isContained && kind.endsWith("exit")) throw new Error("The guard stopped an exit.");
        if (endProcess()) count(number, kind);
      };
      const runContained = (work: () => unknown): unknown => {
        isContained = true;
        try {
          return work();
        } finally {
          isContained = false;
        }
      };
      return { definition: defineCrashes(run), tasks, runContained };
    },
    // The checks of a healed cluster need its members to stay up.
    endDeploy: () => {
      isArmed = false;
    },
    workload: {
      next: ({ random, number }) => ({
        number,
        kind: random.chance(1, 12) ? random.pick(kinds) : null,
      }),
    },
    call: async ({ commands, queries }, work) => {
      const { kind } = work;
      try {
        if (kind?.startsWith("query")) await queries.run(work);
        else await (kind?.startsWith("command") ? commands.run(work) : commands.start(work));
      } catch (error) {
        if (!kind?.endsWith("exit") || !isStoreError(error, "OCTOPII_STORE_HANDLER_FAILED"))
          throw error;
        sometimes("exit contained");
      }
      return null;
    },
    checkState: check,
    checkFinalState: check,
  });
}
