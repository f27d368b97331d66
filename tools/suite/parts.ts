import { existsSync } from "node:fs";
import { availableParallelism } from "node:os";
import { join, resolve } from "node:path";
import { repositoryRoot } from "../shared/root.ts";
import { readJson } from "../shared/workspace.ts";
import type { Part } from "./run-part.ts";

/** The directory that holds the etcd and Porcupine test data. */
export const conformanceDirectory = resolve(
  repositoryRoot,
  process.env.OCTOPII_CONFORMANCE_DIR || ".cache/conformance",
);

/** The static checks of `pnpm test`. `pnpm test:full` runs the other `check:` scripts. */
const fastChecks = ["check:types", "check:conventions", "check:manifests"];

/** The tests that `pnpm test:long` repeats with the QUIC binary hidden. */
const testsWithoutQuic = [
  "transport-quic/",
  "core/test/network/",
  "simultaneous-dial-real",
  "real-transports",
  "integration/dev",
];

/**
 * The parts that run the `*.long.test.ts` files, with their filters. Vitest runs every file whose
 * path contains a filter. A part's files run together, so a file that measures time has its own.
 */
const longFiles: Readonly<Record<string, readonly string[]>> = {
  frameworks: ["frameworks.long", "runtimes.long"],
  nextjs: ["nextjs.long"],
  // These need neither root nor containers.
  deployments: [
    "alerts.long",
    "chart.long",
    "core-template.long",
    "prometheus.long",
    "reload.long",
    "rolling-update.long",
    "starter-deploy.long",
  ],
  upgrade: ["tools/compatibility/"],
  model: ["tools/model/"],
  "slow-links": ["slow-links.long"],
  "slow-puts": ["files/slow-link.long"],
  bursts: ["bursts.long"],
  "small-disk": ["small-disk.long"],
  files: ["backup/test/files.long"],
  "million-files": ["files/million.long"],
  "million-uploads": ["scan-million.long"],
  "million-rows": ["million-rows.long"],
  transfers: ["transfers.long"],
  windows: ["tools/windows/"],
  containers: ["containers.long"],
  // Together, these two would build one base image in OCTOPII_TEST_IMAGES.
  kubernetes: ["test/kubernetes.long"],
  migrations: ["migrations-kubernetes.long"],
};

const build: Part = { name: "build", command: ["pnpm", "build"] };

/** Lists the parts of each tier, in order. They write their counts to `directory`. */
export const tiers: Readonly<Record<string, (directory: string) => Part[]>> = {
  check: () => [build, createCheckPart(listChecks())],
  fast: listFastParts,
  full: listFullParts,
  long: listLongParts,
};

function listChecks(): string[] {
  const { scripts } = readJson<{ scripts: object }>(join(repositoryRoot, "tools/package.json"));
  return Object.keys(scripts).filter((name) => name.startsWith("check:"));
}

function listFastParts(directory: string): Part[] {
  return [
    build,
    createCheckPart(fastChecks),
    createVitestPart(directory, "tests", ["--project=fast*"]),
    ...["etcd-raft", "porcupine"].map((suite) => createConformancePart(directory, suite)),
    createSimulationPart(directory, { seeds: 15, repeat: 1 }),
  ];
}

/** Returns the parts of `pnpm test:full`, which does not repeat those of `pnpm test`. */
function listFullParts(directory: string): Part[] {
  // Many slow tests wait for processes and real timeouts. More workers keep the cores busy.
  const slowWorkers = `--maxWorkers=${availableParallelism() + 2}`;
  return [
    build,
    createCheckPart(listChecks().filter((name) => !fastChecks.includes(name))),
    createVitestPart(directory, "medium", ["--project=medium"]),
    createVitestPart(directory, "slow", ["--project=slow*", slowWorkers]),
    createVitestPart(directory, "root", ["--project=root"]),
    // Its six processes need more than one core. Beside other tests, their calls time out.
    createVitestPart(directory, "chaos", ["--project=chaos"]),
    // Five consecutive seeds include one of the store, so its determinism is checked too.
    createSimulationPart(directory, { seeds: 60, repeat: 5 }),
    createScriptPart(directory, "docs", "docs:build"),
  ];
}

/** Returns the parts of `pnpm test:long`. Each is sized for 30 minutes on two 2 GHz cores. */
function listLongParts(directory: string): Part[] {
  const simulation = ["--profile", "nightly-mix", "--seeds", "100000", "--minutes", "25"];
  // The folders of these tests also have long files, which belong to other parts.
  const shortProjects = ["fast*", "medium", "slow*", "root"].map((name) => `--project=${name}`);
  const withoutQuic = {
    OCTOPII_TEST_REQUIRE_QUIC: "",
    NODE_OPTIONS: `--require ${JSON.stringify(join(import.meta.dirname, "hide-quic.cjs"))}`,
  };
  // A hosted runner lacks the disk space for the full size.
  const smallerFiles = { FILES_LARGE_MIB: "512", FILES_SMALL_COUNT: "10000" };
  const mutation = ["pnpm", "-C", "tools", "mutation", "--by", "simulator", "--min-score", "95"];
  return [
    build,
    ...listLongModeParts(directory),
    {
      ...createVitestPart(directory, "without-quic", [...shortProjects, ...testsWithoutQuic]),
      env: withoutQuic,
    },
    ...Object.entries(longFiles).map(([name, filters]) => ({
      ...createVitestPart(directory, name, ["--project=long", ...filters]),
      ...(name === "files" && { env: smallerFiles }),
    })),
    ...createShards("mutation", 4, (name) => ({ name, command: mutation })),
    createScriptPart(directory, "sim", "sim", ...simulation, "--report", ".cache/sim-failures"),
  ];
}

/** Returns the parts whose tests do much more work if `OCTOPII_TEST_LONG` is set. */
function listLongModeParts(directory: string): Part[] {
  const createPart = (name: string, ...filters: string[]): Part => ({
    ...createVitestPart(directory, name, filters),
    env: { OCTOPII_TEST_LONG: "1" },
  });
  const splitSeeds = (prefix: string, count: number, filter: string): Part[] =>
    createShards(prefix, count, (name) => createPart(name, filter));
  const scenarios = "packages/testkit/simulator/test/octopii";
  return [
    createPart("raft-fuzz", "packages/raft/test/fuzz"),
    createPart("large-map", "tools/docs/test/convert-large-map.slow.test.ts"),
    createPart("slow-migrations", "packages/core/test/machines/slow-migration/real-processes"),
    createPart("resends", "packages/core/test/machines/resends/real-processes"),
    createPart("raft-property", "packages/raft/test/property"),
    createPart(
      "wal",
      "packages/walrus/test/fuzz",
      "packages/walrus/test/octopii-scenarios.slow.test.ts",
      "packages/walrus/test/real-processes.slow.test.ts",
    ),
    createPart(
      "transports",
      "packages/transport-quic/test/abuse.slow.test.ts",
      "packages/transport-quic/test/streams.slow.test.ts",
      "packages/transport-tcp/test/simulation",
    ),
    createPart(
      "faults",
      "packages/raft-server/test/server/random-faults.slow.test.ts",
      "packages/testkit/simulator/test/nemesis",
    ),
    // Vitest's own shards divide the files. Each of the four has about 200,000 operations.
    createPart("scenarios-1", scenarios, "--shard=1/2"),
    createPart("scenarios-2", scenarios, "--shard=2/2"),
    ...splitSeeds("disk-errors", 8, "packages/core/test/storage/disk-errors.slow.test.ts"),
    ...splitSeeds("sequences", 2, "packages/extensions/store/test/open/sequences"),
    ...splitSeeds("backup", 2, "packages/extensions/backup/test/operators"),
    createPart("tutorial", "tools/docs/test/deploy-tutorial", "integration/per-node-backup"),
  ];
}

/** Returns the parts `PREFIX-1` to `PREFIX-COUNT`, whose command must call `selectShard`. */
function createShards(prefix: string, count: number, createPart: (name: string) => Part): Part[] {
  return Array.from({ length: count }, (_, index) => {
    const part = createPart(`${prefix}-${index + 1}`);
    return { ...part, env: { ...part.env, OCTOPII_TEST_SHARD: `${index + 1}/${count}` } };
  });
}

/** Returns the command line that runs Vitest and writes its counts to `countsFile`. */
export function createVitestCommand(countsFile: string, ...args: string[]): string[] {
  const reporter = join(import.meta.dirname, "tally-reporter.ts");
  const options = ["--reporter=dot", `--reporter=${reporter}`, `--outputFile.tally=${countsFile}`];
  return ["vitest", "run", "--silent=passed-only", ...options, ...args];
}

function createCheckPart(tasks: readonly string[]): Part {
  const options = ["--continue", "--filter=@octopii/tools"];
  return { name: "check", command: ["turbo", "run", ...tasks, ...options] };
}

function createVitestPart(directory: string, name: string, args: readonly string[]): Part {
  const countsFile = join(directory, name);
  return { name, command: createVitestCommand(countsFile, ...args), countsFile };
}

function createScriptPart(directory: string, name: string, ...script: string[]): Part {
  const countsFile = join(directory, name);
  return { name, command: ["pnpm", ...script, "--json", countsFile], countsFile };
}

/** Runs `seeds` seeds, and reruns the first `repeat` in another process to compare the hashes. */
function createSimulationPart(
  directory: string,
  { seeds, repeat }: { seeds: number; repeat: number },
): Part {
  // `pnpm sim` derives the seeds from the commit, and each seed selects its profile.
  const range = ["--seeds", String(seeds), "--repeat", String(repeat)];
  return createScriptPart(directory, "sim", "sim", ...range, "--report", ".cache/sim-failures");
}

function createConformancePart(directory: string, suite: string): Part {
  const data = join(conformanceDirectory, suite);
  const part = createScriptPart(directory, suite, "conformance", suite, data);
  const remedy = 'Run "pnpm -C tools conformance:fetch", or set OCTOPII_CONFORMANCE_DIR.';
  return existsSync(data) ? part : { ...part, skipReason: `${data} does not exist. ${remedy}` };
}
