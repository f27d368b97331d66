import { type ChildProcess, fork } from "node:child_process";
import { nextMessage } from "../cluster/cluster.ts";
import { readSettings } from "../cluster/settings.ts";
import { alternate } from "../cluster/take-turns.ts";
import { median, type Row } from "../row.ts";
import { withDirectory } from "../store/cluster.ts";
import type { BenchClient } from "./contender.ts";
import { grpc } from "./grpc.ts";
import { octopii } from "./octopii.ts";

const small = Buffer.alloc(64, 1);
const large = Buffer.alloc(1024 * 1024, 1);

interface Workload extends Pick<Row, "name" | "unit" | "better"> {
  readonly goalRatio?: number;
  measure(client: BenchClient, durationMs: number): Promise<number>;
}

const workloads: readonly Workload[] = [
  {
    name: "unary-64B-64-in-flight",
    unit: "calls/s",
    better: "more",
    measure: (client, durationMs) => measureCalls(client, durationMs, small, 64),
  },
  {
    name: "unary-64B-p50",
    unit: "µs",
    better: "less",
    measure: measureLatency,
  },
  {
    name: "unary-1MiB",
    unit: "calls/s",
    better: "more",
    measure: (client, durationMs) => measureCalls(client, durationMs, large, 1),
  },
  {
    name: "server-stream-64B",
    unit: "messages/s",
    better: "more",
    goalRatio: 5,
    measure: measureStream,
  },
];

/** Compares the typed API with @grpc/grpc-js. Each server has its own process. */
export const benchRpc = (): Promise<Row[]> => withDirectory(compare);

async function compare(certificates: string): Promise<Row[]> {
  const servers: ChildProcess[] = [];
  const clients = [] as BenchClient[];
  try {
    for (const [name, contender] of Object.entries({ octopii, grpc })) {
      const server = fork(new URL("./server.ts", import.meta.url), [name, certificates]);
      servers.push(server);
      const address = await nextMessage<string>(server);
      clients.push(await contender.connect(address, certificates));
    }
    const rows: Row[] = [];
    const [ours, theirs] = clients as [BenchClient, BenchClient];
    for (const { measure, name, ...figure } of workloads)
      rows.push(
        await alternate(
          { ...figure, name: `rpc/${name}` },
          (ms) => measure(ours, ms),
          { name: "@grpc/grpc-js", measure: (ms) => measure(theirs, ms) },
          readSettings({ roundMs: 600 }),
        ),
      );
    return rows;
  } finally {
    for (const client of clients) await client.close();
    for (const server of servers) server.kill();
  }
}

async function measureCalls(
  client: BenchClient,
  durationMs: number,
  payload: Buffer,
  inFlight: number,
): Promise<number> {
  const start = performance.now();
  let calls = 0;
  const loop = async (): Promise<void> => {
    for (; performance.now() - start < durationMs; calls++) {
      const { length } = await client.echo(payload);
      if (length !== payload.length) throw new Error(`The echo has ${length} bytes.`);
    }
  };
  await Promise.all(Array.from({ length: inFlight }, loop));
  return (calls * 1_000) / (performance.now() - start);
}

async function measureLatency(client: BenchClient, durationMs: number): Promise<number> {
  const micros: number[] = [];
  for (const end = performance.now() + durationMs; performance.now() < end;) {
    const start = performance.now();
    await client.echo(small);
    micros.push((performance.now() - start) * 1_000);
  }
  return median(micros);
}

async function measureStream(client: BenchClient, durationMs: number): Promise<number> {
  const start = performance.now();
  let messages = 0;
  await client.watch(small, () => ++messages % 256 !== 0 || performance.now() - start < durationMs);
  const rate = (messages * 1_000) / (performance.now() - start);
  // Waits for the messages in transit, which would slow down the next contender.
  await client.echo(small);
  return rate;
}
