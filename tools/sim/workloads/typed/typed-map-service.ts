import { defineStateMachine, type Replicated } from "../../../../packages/core/src/index.ts";
import { canRetry } from "../../../../packages/testkit/simulator/src/cluster/session-client.ts";
import { sometimes } from "../../../../packages/testkit/simulator/src/io/current-run.ts";
import {
  type StoreInput,
  type StoreOutput,
  storeModel,
} from "../../../../packages/testkit/simulator/src/linearizability/index.ts";
import type { ClusterPlan } from "../../../../packages/testkit/simulator/src/plan/plan.ts";
import type { SimulatedService } from "../../../../packages/testkit/simulator/src/service/service.ts";
import { keyValueService } from "../key-value-service.ts";
import { HarmfulWrites } from "./harmful-writes.ts";
import { readState } from "./read-state.ts";

interface State {
  values: Record<string, string>;
  /** The numbers of all writes. A string, because each replica's state is read after each entry. */
  journal: string;
}

interface Write {
  readonly number: number;
  readonly key: string;
  /** Null deletes the key. */
  readonly value: string | null;
}

const maxHarmIntervalMs = 500;
/** Short enough that a deadline often passes while its command is in flight. */
const maxShortTimeoutMs = 20;

const defineMap = (onWrite?: (number: number) => void) =>
  defineStateMachine({
    name: "map",
    state: { values: {}, journal: "" } as State,
    commands: {
      write(state, { number, key, value }: Write): boolean {
        onWrite?.(number);
        const existed = key in state.values;
        if (value === null) delete state.values[key];
        else state.values[key] = value;
        state.journal += ` ${number}`;
        return existed;
      },
    },
    queries: { read: ({ values }, key: string) => values[key] ?? null },
  });

const { client } = defineMap();

/** Every third write has a short deadline and one retry. */
async function write(cluster: Replicated, input: Write): Promise<boolean> {
  const map = client(cluster);
  if (input.number % 3 !== 0) return map.write(input);
  try {
    return await map.write(input, { timeoutMs: 1 + (input.number % maxShortTimeoutMs) });
  } catch (error) {
    if (!canRetry(error)) throw error;
    const existed = await map.write(input, { again: error });
    sometimes("typed: unknown outcome resolved");
    return existed;
  }
}

/** Creates the service of the profile `typed`: the key-value workload on a small typed machine. */
export function typedMapService(
  { keys }: ClusterPlan,
  seed: number,
): SimulatedService<StoreInput, StoreOutput> {
  const { workload } = keyValueService({ keys, valueBytes: 0 });
  const harmful = new HarmfulWrites(
    seed,
    maxHarmIntervalMs,
    (cluster, number) => (options) =>
      client(cluster).write({ number, key: "harmful", value: null }, options),
  );
  let number = 0;
  return {
    isGuarded: true,
    hasPureHandlers: true,
    sideTasks: [harmful],
    source: (_scheduler, id) => defineMap((written) => harmful.onWrite(id, written)).create(),
    workload: {
      next: (context) => workload.next(context),
      finalReads: () => workload.finalReads?.() ?? [],
      model: storeModel(),
      async call(cluster, input, consistency) {
        const { kind, key } = input;
        if (kind === "get")
          return { kind, value: await client(cluster).read(key, { consistency }) };
        number++;
        const value = kind === "put" ? input.value : null;
        const existed = await harmful.checker.watch(number, write(cluster, { number, key, value }));
        return kind === "put" ? { kind } : { kind: "delete", existed };
      },
    },
    digest: (machine) => JSON.stringify(readState(machine)),
    checkFinalState(machine) {
      const { journal } = readState(machine) as State;
      harmful.checker.checkApplied(journal.split(" ").slice(1).map(Number));
    },
  };
}
