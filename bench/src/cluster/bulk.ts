import { fork, spawn } from "node:child_process";
import { randomBytes } from "node:crypto";
import { once } from "node:events";
import { mkdirSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { setImmediate as nextTurn } from "node:timers/promises";
import { type coordinationStore, createCoordinator, type KeyValue } from "@octopii/coordination";
import { connect } from "@octopii/store";
import { createRow, type Row } from "../row.js";
import { readSize, withDirectory } from "../store/cluster.js";
import { cli, getProfileFlags, startOctopiiCluster } from "./octopii-cluster.js";

type TransportName = "auto" | "tcp";

interface Target {
  readonly addresses: string[];
  readonly certificates: string;
  readonly transport: TransportName;
}

const prefix = "keys/";
const valueBytes = 2_300_000;
const maxPauseMs = 200;
const patient = { timeoutMs: 600_000 };

/** Times bulk reads from the leader, and the slowest write of another client during each. */
export async function benchClusterBulk(progress: (line: string) => void): Promise<Row[]> {
  const selected = new RegExp(process.env.OCTOPII_BENCH_WORKLOADS ?? "");
  const keys = readSize("OCTOPII_BENCH_KEYS", 1_000_000);
  const reads = readSize("OCTOPII_BENCH_READS", 600);
  const rows: Row[] = [];
  for (const transport of ["auto", "tcp"] as const) {
    const chosen = Object.entries(createWorkloads(keys, reads))
      .map(([name, run]) => ({ name: `cluster/${transport}/bulk-${name}`, run }))
      .filter(({ name }) => selected.test(name));
    if (chosen.length === 0) continue;
    await withCluster(transport, async (kv, target) => {
      await kv.put("large", randomBytes(valueBytes));
      if (chosen.some(({ name }) => name.includes("list"))) await putKeys(kv, keys);
      const writer = fork(join(import.meta.dirname, "bulk-writer.ts"), [JSON.stringify(target)]);
      await once(writer, "message");
      const takePauseMs = async (): Promise<number> => {
        writer.send("");
        return (await once(writer, "message"))[0];
      };
      try {
        for (const { name, run } of chosen) {
          progress(name);
          await takePauseMs();
          const startedAt = performance.now();
          await run(kv, target);
          const seconds = (performance.now() - startedAt) / 1_000;
          const pause = { name: `${name}-pause`, samples: [await takePauseMs()], goal: maxPauseMs };
          rows.push(
            createRow({ name, unit: "s", better: "less", samples: [seconds] }),
            createRow({ ...pause, unit: "ms", better: "less" }),
          );
        }
      } finally {
        writer.kill();
      }
    });
  }
  return rows;
}

function createWorkloads(
  keys: number,
  reads: number,
): Record<string, (kv: KeyValue, target: Target) => Promise<unknown>> {
  const get = async (kv: KeyValue): Promise<void> =>
    expectCount("bytes", (await kv.get("large", patient))?.value.length ?? 0, valueBytes);
  return {
    async "list-range"(kv) {
      let count = 0;
      let cursor: string | undefined;
      do {
        const page = await kv.range({ prefix, limit: 1_000, cursor });
        count += page.entries.length;
        cursor = page.cursor;
      } while (cursor !== undefined);
      expectCount("keys", count, keys);
    },
    "list-cli": async (_, target) => expectCount("lines", await listWithCli(target), keys),
    async "get-in-sequence"(kv) {
      for (let read = 0; read < reads; read++) await get(kv);
    },
    "get-in-one-turn": (kv) => Promise.all(Array.from({ length: reads }, () => get(kv))),
    // Each call is a batch of its own, as when a server makes one for each of its requests.
    async "get-in-many-turns"(kv) {
      const calls: Promise<void>[] = [];
      while (calls.push(get(kv)) < reads) await nextTurn();
      await Promise.all(calls);
    },
  };
}

function withCluster(
  transport: TransportName,
  run: (kv: KeyValue, target: Target) => Promise<void>,
): Promise<void> {
  return withDirectory(async (parent) => {
    const directory = join(parent, transport);
    mkdirSync(directory);
    const cluster = await startOctopiiCluster({ directory, transport });
    const leader = await cluster.findLeader();
    const addresses = [...new Set([leader, ...cluster.members])].map(({ address }) => address);
    const target = { addresses, certificates: cluster.clientCertificates, transport };
    const client = connect<typeof coordinationStore>(target);
    try {
      await run(createCoordinator(client).kv, target);
    } finally {
      await client.close();
      await cluster.close();
    }
  });
}

async function putKeys(kv: KeyValue, count: number): Promise<void> {
  const value = "v".repeat(64);
  let next = 0;
  const createPut = () => ({ put: prefix + String(next++).padStart(10, "0"), value });
  const putMore = async (): Promise<void> => {
    while (next < count) {
      const success = Array.from({ length: Math.min(100, count - next) }, createPut);
      await kv.transaction({ success }, patient);
    }
  };
  await Promise.all(Array.from({ length: 16 }, putMore));
}

/** Returns the number of lines that `octopii kv keys` prints. */
async function listWithCli({ certificates, ...rest }: Target): Promise<number> {
  const files = { certificate: "tls.crt", privateKey: "tls.key", authorities: "ca.crt" };
  const config = join(certificates, "client.json");
  writeFileSync(config, JSON.stringify({ cluster: "bench", ...rest, ...files }));
  const flags = getProfileFlags(`${rest.transport}-cli`);
  const command = [...flags, cli, "kv", "keys", prefix, "--config", config];
  const child = spawn(process.execPath, command, {
    stdio: ["ignore", "pipe", "inherit"],
  });
  let lines = 0;
  for await (const text of child.stdout.setEncoding("latin1")) lines += text.split("\n").length - 1;
  return lines;
}

function expectCount(unit: string, count: number, expected: number): void {
  if (count !== expected) throw new Error(`A read returned ${count} ${unit}, not ${expected}.`);
}
