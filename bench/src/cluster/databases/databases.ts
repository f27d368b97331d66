import { createRow, type Row } from "../../row.js";
import { withContenders } from "../contenders.js";
import { readSettings } from "../settings.js";
import { createSmallPuts, sampleWorkload, type Workload } from "../workload.js";
import { findPostgresProgram, findVersion } from "./programs.js";

const contenders = ["tcp", "redis", "quic", "postgres"] as const;
const transfers = { operation: "transfer", keys: 10_000 } as const;

const workloads = (["put-256B", "transfer"] as const).flatMap((work) =>
  [1, 64, 1_000].map(
    (inFlight): Workload => ({
      name: inFlight === 1 ? `${work}-p50` : `${work}-${inFlight}-in-flight`,
      load: { ...createSmallPuts(inFlight), ...(work === "transfer" && transfers) },
      figure: inFlight === 1 ? "p50Ms" : "perSecond",
      contenders,
    }),
  ),
);

/** Compares a put, and a transfer between two rows, with replicated Redis and PostgreSQL. */
export async function benchClusterDatabases(progress: (line: string) => void): Promise<Row[]> {
  const settings = readSettings(progress);
  const peers = [
    { key: "redis", title: "Redis", version: findVersion(() => "redis-server") },
    { key: "postgres", title: "PostgreSQL", version: findVersion(() => findPostgresProgram()) },
  ] as const;
  const missing = peers.filter(({ version }) => version === null);
  for (const { title } of missing) progress(`${title}: missing; see bench/README.md.`);
  const names = settings.select(contenders).filter((name) => !missing.some((p) => p.key === name));
  return withContenders(names, { etcd: null, hasAccounts: true }, async (running) => {
    const rows: Row[] = [];
    for (const workload of workloads.filter(({ name }) => settings.isRowSelected(name))) {
      const samples = await sampleWorkload(workload, running, settings);
      const isLatency = workload.figure === "p50Ms";
      for (const ours of settings.select(["tcp", "quic"])) {
        for (const { key, title, version } of peers) {
          if (settings.select([key]).length === 0) continue;
          const name = version === null ? title : `${title} ${version}, in this run`;
          rows.push(
            createRow({
              name: `databases/${ours}/${workload.name}-vs-${key}`,
              unit: isLatency ? "ms" : "calls/s",
              better: isLatency ? "less" : "more",
              samples: samples.get(ours) ?? [],
              peer: { name, samples: samples.get(key) ?? [] },
            }),
          );
        }
      }
    }
    return rows;
  });
}
