import { alternate } from "../cluster/take-turns.ts";
import { runIsolated } from "../load/isolated.ts";
import { median, type Row } from "../row.ts";
import { createIdentities } from "./credentials.ts";
import { openNodeTls } from "./wires/node-tls.ts";
import { openOctopii } from "./wires/octopii.ts";
import type { Wire } from "./wires/wire.ts";

const bulkBytes = 32 * 2 ** 20;

const workloads = [
  { name: "bulk", unit: "MB/s", better: "more", measure: measureBulk },
  { name: "echo", unit: "µs", better: "less", measure: measureEcho },
] as const;

/** Compares QUIC and TCP with node:tls. Both ends run in this process. */
export async function benchTransport(): Promise<Row[]> {
  const identities = await createIdentities();
  const rows: Row[] = [];
  // Code that has seen both transports is optimized for neither, so they do not alternate.
  for (const kind of ["tcp", "quic"] as const) {
    const [wire, tls] = [await openOctopii(kind, identities), await openNodeTls(identities)];
    for (const { measure, ...figure } of workloads) {
      const name = `transport/${kind}-${figure.name}`;
      const peer = { name: "node:tls", measure: (ms: number) => measure(tls, ms) };
      rows.push(await alternate({ ...figure, name }, (ms) => measure(wire, ms), peer));
    }
    await Promise.all([wire.close(), tls.close()]);
  }
  return [...rows, ...(await runIsolated("../transport/mtu"))];
}

/** Repeats the transfer for the whole round, because one takes only tens of milliseconds. */
export async function measureBulk(wire: Wire, durationMs: number): Promise<number> {
  const startedAt = performance.now();
  let bytes = 0;
  do {
    await wire.bulk(bulkBytes);
    bytes += bulkBytes;
  } while (performance.now() - startedAt < durationMs);
  return bytes / 1_000 / (performance.now() - startedAt);
}

async function measureEcho(wire: Wire, durationMs: number): Promise<number> {
  const endAt = performance.now() + durationMs;
  const times: number[] = [];
  do times.push(...(await wire.echo(4_000)));
  while (performance.now() < endAt);
  return 1_000 * median(times);
}
