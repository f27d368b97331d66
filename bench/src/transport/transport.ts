import { spawnSync } from "node:child_process";
import { fileURLToPath } from "node:url";
import { createRow, median, type Row } from "../row.js";
import { createIdentities, type Identities } from "./credentials.js";
import { openNodeTls } from "./wires/node-tls.js";
import { openOctopii } from "./wires/octopii.js";
import type { Wire } from "./wires/wire.js";

const mebibyte = 1024 * 1024;
const rounds = 9;

type BenchmarkedWire = Omit<Wire, "calls"> & Partial<Pick<Wire, "calls">>;

/** The work per round, sized to take a few tenths of a second. */
interface Load {
  readonly bulkBytes: number;
  readonly echoes: number;
  readonly calls: number;
}

interface Contender extends Load {
  readonly open: (identities: Identities) => Promise<BenchmarkedWire>;
}

const contenders = {
  quic: {
    open: (identities) => openOctopii("quic", identities),
    bulkBytes: 64 * mebibyte,
    echoes: 4_000,
    calls: 10_000,
  },
  tcp: {
    open: (identities) => openOctopii("tcp", identities),
    bulkBytes: 256 * mebibyte,
    echoes: 4_000,
    calls: 10_000,
  },
  "node:tls": { open: openNodeTls, bulkBytes: 256 * mebibyte, echoes: 4_000, calls: 0 },
} satisfies Record<string, Contender>;

type Name = keyof typeof contenders;

/** The samples of one wire: bulk in MB/s, echo in milliseconds, and calls per second. */
interface Samples {
  readonly bulk: number[];
  readonly echo: number[];
  readonly calls: number[];
}

const tls = "node:tls";
const quic = "quic";
const tcp = "tcp";
const inFlight = 32;

/** Measures QUIC, and compares TCP with node:tls. Both ends run in this process. */
export async function benchTransport(progress: (line: string) => void): Promise<Row[]> {
  const identities = await createIdentities();
  const samples = new Map<Name, Samples>();
  // Measure one transport at a time, as a real program uses only one. Code that has seen both is
  // optimised for neither.
  for (const names of [[tcp, tls], [quic]] as const)
    await compare(names, identities, samples, progress);
  const of = (name: Name): Samples => samples.get(name) ?? { bulk: [], echo: [], calls: [] };
  return [
    ...describeQuic(of(quic)),
    ...compareTcpWithTls(of(tcp), of(tls)),
    openStreams("quic", progress),
    openStreams("tcp", progress),
  ];
}

/** Measures the given wires in interleaved rounds. */
async function compare(
  names: readonly Name[],
  identities: Identities,
  samples: Map<Name, Samples>,
  progress: (line: string) => void,
): Promise<void> {
  const wires = new Map<Name, BenchmarkedWire>();
  for (const name of names) {
    wires.set(name, await contenders[name].open(identities));
    samples.set(name, { bulk: [], echo: [], calls: [] });
  }
  // Finish all rounds of one measure first. Otherwise collecting its garbage would count against
  // the first wire of the next measure.
  for (const measure of measures) {
    // Round 0 warms up the JIT compiler.
    for (let round = 0; round <= rounds; round += 1) {
      for (const [name, wire] of wires)
        await runMeasure(measure, name, wire, round === 0 ? null : samples.get(name), progress);
    }
  }
  for (const wire of wires.values()) await wire.close();
}

type Measure = keyof Samples;
const measures: readonly Measure[] = ["bulk", "echo", "calls"];

const run: Readonly<
  Record<Measure, (wire: BenchmarkedWire, load: Load) => Promise<number | null>>
> = {
  bulk: async (wire, { bulkBytes }) =>
    bulkBytes / 1e6 / (await seconds(() => wire.bulk(bulkBytes))),
  echo: async (wire, { echoes }) => median(await wire.echo(echoes)),
  calls: async (wire, { calls }) =>
    wire.calls === undefined ? null : calls / (await seconds(() => wire.calls?.(calls, inFlight))),
};

const shown: Readonly<Record<Measure, (value: number) => string>> = {
  bulk: (value) => `${value.toFixed(1)} MB/s`,
  echo: (value) => `echo p50 ${value.toFixed(3)} ms`,
  calls: (value) => `${Math.round(value).toLocaleString("en")} calls/s`,
};

async function runMeasure(
  measure: Measure,
  name: Name,
  wire: BenchmarkedWire,
  samples: Samples | null | undefined,
  progress: (line: string) => void,
): Promise<void> {
  const value = await run[measure](wire, contenders[name]);
  if (value === null || samples === null || samples === undefined) return;
  samples[measure].push(value);
  progress(`transport, ${name}: ${shown[measure](value)}`);
}

async function seconds(run: () => Promise<void> | undefined): Promise<number> {
  const startedAt = performance.now();
  await run();
  return (performance.now() - startedAt) / 1000;
}

/** Creates a row whose goal is a multiple of the peer's result in the same run. */
function createComparisonRow(
  name: string,
  unit: string,
  ours: number[],
  peer: string,
  peers: number[],
  goalRatio: number,
): Row {
  const better = unit === "ms" ? "less" : "more";
  return createRow({
    name: `transport/${name}`,
    unit,
    better,
    samples: ours,
    goalRatio,
    peer: { name: peer, samples: peers },
  });
}

function describeQuic({ bulk, calls, echo }: Samples): Row[] {
  return [
    createRow({ name: "transport/quic-bulk", unit: "MB/s", better: "more", samples: bulk }),
    createRow({
      name: "transport/quic-stream-per-call",
      unit: "1/s",
      better: "more",
      samples: calls,
    }),
    createRow({ name: "transport/quic-echo-p50", unit: "ms", better: "less", samples: echo }),
  ];
}

function compareTcpWithTls(tcp: Samples, peer: Samples): Row[] {
  return [
    createComparisonRow("tcp-bulk-vs-tls", "MB/s", tcp.bulk, tls, peer.bulk, 0.8),
    createComparisonRow("tcp-echo-p50-vs-tls", "ms", tcp.echo, tls, peer.echo, 1.3),
  ];
}

function openStreams(kind: "quic" | "tcp", progress: (line: string) => void): Row {
  const script = fileURLToPath(new URL("./open-streams.ts", import.meta.url));
  const { stdout } = spawnSync(process.execPath, ["--expose-gc", "--import", "tsx", script, kind], {
    encoding: "utf8",
    stdio: ["ignore", "pipe", "inherit"],
  });
  const memory = Number.parseFloat(stdout);
  progress(`transport, ${kind}: 10,000 open streams take ${memory.toFixed(1)} MiB`);
  return createRow({
    name: `transport/${kind}-10000-open-streams`,
    unit: "MiB",
    better: "less",
    samples: [memory],
    goal: 100,
  });
}
