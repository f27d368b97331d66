import { type ChildProcess, fork } from "node:child_process";
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { createRow, median, type Row } from "../row.js";
import { readSize } from "../store/cluster.js";
import type { BenchClient } from "./contender.js";
import { type ContenderName, contenders } from "./contenders.js";

const rounds = readSize("OCTOPII_BENCH_ROUNDS", 5);
const sampleMs = readSize("OCTOPII_BENCH_ROUND_MS", 1_200);
const small = Buffer.alloc(64, 1);
const large = Buffer.alloc(1024 * 1024, 1);

interface Workload extends Pick<Row, "name" | "unit" | "better"> {
  /** The goals for the ratio to grpc-js. */
  readonly goals: { readonly tcp: number; readonly quic?: number };
  measure(client: BenchClient): Promise<number>;
}

const workloads: readonly Workload[] = [
  {
    name: "unary-64B-64-in-flight",
    unit: "calls/s",
    better: "more",
    goals: { tcp: 30, quic: 20 },
    measure: (client) => measureCalls(client, small, 64),
  },
  {
    name: "unary-64B-p50",
    unit: "µs",
    better: "less",
    goals: { tcp: 0.35, quic: 0.5 },
    measure: measureLatency,
  },
  {
    name: "unary-1MiB",
    unit: "calls/s",
    better: "more",
    goals: { tcp: 1.5 },
    measure: (client) => measureCalls(client, large, 1),
  },
  {
    name: "server-stream-64B",
    unit: "messages/s",
    better: "more",
    goals: { tcp: 5, quic: 3 },
    measure: measureStream,
  },
];

/** Compares the typed API on TCP and QUIC with @grpc/grpc-js. Each server has its own process. */
export async function benchRpc(progress: (line: string) => void): Promise<Row[]> {
  const certificates = mkdtempSync(join(tmpdir(), "octopii-bench-"));
  const servers: ChildProcess[] = [];
  const clients = new Map<ContenderName, BenchClient>();
  try {
    for (const name of ["tcp", "grpc", "quic"] as const) {
      const server = fork(new URL("./server.ts", import.meta.url), [name, certificates]);
      servers.push(server);
      const address = await new Promise<string>((resolve, reject) => {
        server.once("message", resolve);
        server.once("exit", (code) => reject(new Error(`The ${name} server exited with ${code}.`)));
      });
      clients.set(name, await contenders[name].connect(address, certificates));
    }
    const rows: Row[] = [];
    for (const workload of workloads) {
      progress(`rpc: ${workload.name}`);
      rows.push(...(await runWorkload(workload, clients)));
    }
    return rows;
  } finally {
    for (const client of clients.values()) await client.close();
    for (const server of servers) server.kill();
    rmSync(certificates, { recursive: true });
  }
}

async function runWorkload(
  { name, unit, better, goals, measure }: Workload,
  clients: ReadonlyMap<ContenderName, BenchClient>,
): Promise<Row[]> {
  const samples: Record<ContenderName, number[]> = { tcp: [], quic: [], grpc: [] };
  // Round 0 warms up the compiler and the connections.
  for (let round = 0; round <= rounds; round++) {
    for (const [contender, client] of clients) {
      const sample = await measure(client);
      if (round > 0) samples[contender].push(sample);
    }
  }
  return (["tcp", "quic"] as const).map((transport) => {
    const goalRatio = goals[transport];
    return createRow({
      name: `rpc/${transport}/${name}`,
      unit,
      better,
      samples: samples[transport],
      peer: { name: "@grpc/grpc-js, in this run", samples: samples.grpc },
      ...(goalRatio !== undefined && { goalRatio }),
    });
  });
}

async function measureCalls(
  client: BenchClient,
  payload: Buffer,
  inFlight: number,
): Promise<number> {
  const start = performance.now();
  let calls = 0;
  const loop = async (): Promise<void> => {
    for (; performance.now() - start < sampleMs; calls++) {
      const { length } = await client.echo(payload);
      if (length !== payload.length) throw new Error(`The echo has ${length} bytes.`);
    }
  };
  await Promise.all(Array.from({ length: inFlight }, loop));
  return (calls * 1_000) / (performance.now() - start);
}

async function measureLatency(client: BenchClient): Promise<number> {
  const micros: number[] = [];
  for (const end = performance.now() + sampleMs; performance.now() < end; ) {
    const start = performance.now();
    await client.echo(small);
    micros.push((performance.now() - start) * 1_000);
  }
  return median(micros);
}

async function measureStream(client: BenchClient): Promise<number> {
  const start = performance.now();
  let messages = 0;
  await client.watch(small, () => ++messages % 256 !== 0 || performance.now() - start < sampleMs);
  const rate = (messages * 1_000) / (performance.now() - start);
  // Waits for the messages in transit, which would slow down the next contender.
  await client.echo(small);
  return rate;
}
