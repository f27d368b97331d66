import { strictEqual } from "node:assert";
import { importCore } from "../cluster/checkouts.ts";
import { planCluster } from "../store/cluster.ts";
import {
  callForAll,
  callRows,
  createUser,
  type JobContext,
  measureCpuMs,
  type Times,
  type User,
} from "./job.ts";

interface State {
  readonly rows: Map<number, User & { plan?: string }>;
}

const createState = (): State => ({ rows: new Map() });

function fill({ rows }: State, from: number): void {
  for (let id = from; id < from + callRows; id++) rows.set(id, createUser(id));
}

const addPlan = ({ rows }: State): State => ({
  rows: new Map([...rows].map(([id, row]) => [id, { ...row, plan: "free" }])),
});

/** Release 0.1.0 takes a function as a migration, and later ones `{ from, run }`. */
const migrations = [{ from: createState(), run: addPlan }, addPlan];

/** Returns a function that starts a single node on the same directory each time. */
async function prepareNode({ checkout, directory }: JobContext) {
  const { createNode, defineStateMachine } = await importCore(checkout);
  const [plan] = (await planCluster({ directory, size: 1 })).nodes;
  if (plan === undefined) throw new Error("The cluster has no node.");
  const define = (changes: object) =>
    defineStateMachine({
      name: "users",
      state: createState(),
      commands: { fill },
      queries: { getPlan: ({ rows }, id: number) => rows.get(id)?.plan },
      ...changes,
    });
  const defineNext = () => {
    try {
      return define({ version: 2, migrations: { 2: migrations[0] } });
    } catch {
      return define({ version: 2, migrations: { 2: migrations[1] } });
    }
  };
  return async (version: 1 | 2) => {
    const machine = version === 1 ? define({}) : defineNext();
    const options = { ...plan, requestTimeoutMs: 120_000 };
    const node = createNode(options, { stateMachine: machine.create() });
    await node.start();
    return { node, client: machine.client(node), [Symbol.asyncDispose]: () => node.close() };
  };
}

/** Adds all rows in commands of 1,000, beside the same function on a plain Map. */
export async function setTypedRows(context: JobContext): Promise<Times> {
  const { rowCount } = context;
  await using running = await (await prepareNode(context))(1);
  await running.client.getPlan(0);
  const plain = createState();
  return [
    await measureCpuMs(() => callForAll(rowCount, (from) => running.client.fill(from))),
    await measureCpuMs(() => callForAll(rowCount, (from) => fill(plain, from))),
  ];
}

/** Measures what a migration adds to a restart, beside the same function on a plain Map. */
export async function migrateTypedRows(context: JobContext): Promise<Times> {
  const { rowCount } = context;
  const start = await prepareNode(context);
  {
    await using running = await start(1);
    await callForAll(rowCount, (from) => running.client.fill(from));
    await running.node.snapshot();
  }
  const restart = (version: 1 | 2, plan: string | undefined) =>
    measureCpuMs(async () => {
      await using running = await start(version);
      strictEqual(await running.client.getPlan(rowCount - 1), plan);
    });
  const restartMs = await restart(1, undefined);
  const migrationMs = (await restart(2, "free")) - restartMs;
  const plain = createState();
  await callForAll(rowCount, (from) => fill(plain, from));
  return [migrationMs, await measureCpuMs(() => addPlan(plain))];
}
