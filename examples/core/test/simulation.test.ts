import { type Model, partitionBy, simulate, type Workload } from "@octopii/simulator";
import { expect, test } from "vitest";
import { licences } from "../src/licences.ts";

interface Operation {
  kind: "issue" | "activate" | "deactivate";
  key: string;
  device: string;
}

/** The specification of a licence with one seat. Its state is "missing", "free" or a device. */
function predict(state: string, { kind, device }: Operation): { next: string; result: string } {
  if (kind === "issue") return { next: state === "missing" ? "free" : state, result: "OK" };
  if (state === "missing") return { next: state, result: "NO_LICENCE" };
  if (kind === "deactivate") return { next: state === device ? "free" : state, result: "OK" };
  if (state === "free" || state === device) return { next: device, result: "OK" };
  return { next: state, result: "NO_SEATS" };
}

const model: Model<string, Operation, string> = {
  name: "licence",
  partition: (history) => partitionBy(history, ({ key }) => key),
  init: () => "missing",
  step(state, operation, observed) {
    const { next, result } = predict(state, operation);
    // A call that timed out has no observed result. Null marks a result as impossible.
    return observed === undefined || observed === result ? next : null;
  },
};

const workload: Workload<Operation, string> = {
  next: ({ random }) => ({
    kind: random.pick(["issue", "activate", "activate", "deactivate"] as const),
    key: random.pick(["a", "b", "c"]),
    device: random.pick(["laptop", "phone"]),
  }),
  async call(cluster, { kind, key, device }) {
    const client = licences.client(cluster);
    if (kind === "issue") await client.issue({ customer: key, seats: 1, newKey: key });
    else await client[kind]({ key, device });
    return "OK";
  },
  rejectionToOutput: (_, rejection) => rejection.code,
  model,
};

test.each([1, 2])(
  "never shares a seat under crashes, partitions and disk faults (seed %i)",
  async (seed) => {
    const stateMachine = licences.create;
    const result = await simulate({ seed, stateMachine, workload, nodes: 3, operations: 100 });
    expect(result.failure).toBeNull();
    expect(result.acknowledged).toBeGreaterThan(0);
  },
  120_000,
);
