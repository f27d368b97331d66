import { defineStore, isStoreError } from "../../../packages/extensions/store/src/index.ts";
import { sometimes } from "../../../packages/testkit/simulator/src/io/current-run.ts";
import { OracleViolation } from "../../../packages/testkit/simulator/src/oracles/violation.ts";
import type { SimulatedService } from "../../../packages/testkit/simulator/src/service/service.ts";
import { createStoreService } from "../../../packages/testkit/simulator/src/store/store-service.ts";
import type { SeededRandom } from "../../../packages/testkit/testing/src/index.ts";

const retries = { maxAttempts: 3, retryDelayMs: 20 };

/** How many processes one piece of work may end. The guard stops an `exit`, but not an `abort`. */
const maxDeaths: Readonly<Record<Kind, number>> = {
  "command exit": 1,
  "command abort": 2,
  "query exit": 1,
  "query abort": 2,
  // Ten attempts have a claim. The first has none, and each of three leaders may make it before it
  // is replaced.
  "timer abort": 10 + 3,
  "job abort": retries.maxAttempts,
};

type Kind = `${"command" | "query"} ${"exit" | "abort"}` | "timer abort" | "job abort";
const kinds = Object.keys(maxDeaths) as Kind[];

/** Work without a `kind` is harmless. */
interface Work {
  readonly number: number;
  readonly kind: Kind | null;
}

/** A job needs several leases to reach its bound, so some runs begin with one. */
function drawKind(random: SeededRandom, number: number): Kind | null {
  if (number === 10 && random.chance(1, 2)) return "job abort";
  return random.chance(1, 12) ? random.pick(kinds) : null;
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
    jobs: { run: { ...retries, leaseMs: 1_000, run } },
  });

/** Creates the service of the `store-crashes` profile, whose handlers and jobs end processes. */
export function crashService(): SimulatedService<Work, null> {
  const deaths = new Map<number, number>();
  let violation: OracleViolation | null = null;
  let isArmed = true;
  let isJobCrashing = false;
  const check = (): void => {
    if (violation !== null) throw violation;
  };
  const count = (number: number, kind: Kind): void => {
    const total = (deaths.get(number) ?? 0) + 1;
    deaths.set(number, total);
    if (kind === "job abort") isJobCrashing = total < maxDeaths[kind];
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
      return { definition: defineCrashes(run), timers: retries, runContained };
    },
    // The checks of a healed cluster need its members to stay up.
    endDeploy: () => {
      isArmed = false;
    },
    workload: {
      next: ({ random, number }) => ({
        number,
        kind: drawKind(random, number),
      }),
    },
    call: async ({ commands, queries, time }, work) => {
      const { kind } = work;
      // A job runs again only after a lease without an election, so the other work slows down.
      if (isJobCrashing && isArmed)
        await new Promise<void>((done) => time.scheduler.setTimer(1_000, done));
      try {
        if (kind?.startsWith("query")) await queries.run(work);
        else await (kind?.startsWith("command") ? commands.run(work) : commands.start(work));
      } catch (error) {
        if (!kind?.endsWith("exit") || !isStoreError(error, "OCTOPII_HANDLER_FAILED")) throw error;
        sometimes("exit contained");
      }
      return null;
    },
    checkState: check,
    checkFinalState: check,
  });
}
