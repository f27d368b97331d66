/** `pnpm -C tools conformance:fetch`: downloads the pinned test data of etcd and Porcupine. */
import { execFileSync } from "node:child_process";
import { createHash } from "node:crypto";
import { readdirSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { parseCommandLine } from "../shared/command-line.ts";
import { createScratch, writeFiles } from "../shared/files.ts";
import { conformanceDirectory as directory } from "../suite/parts.ts";

/** A pinned release of another project. */
interface Upstream {
  /** The name of the suite, and of its folder in the data directory. */
  readonly suite: string;
  readonly repository: string;
  readonly tag: string;
  /** The digest of the extracted data. It detects a tag that was moved. */
  readonly sha256: string;
  /** Maps each folder in the data directory to its source in the checkout. */
  readonly folders: Readonly<Record<string, string>>;
  /** Derives additional files from the checkout and the paths of its data files. */
  readonly generate?: (checkout: string, paths: readonly string[]) => Record<string, string>;
}

const upstreams: readonly Upstream[] = [
  {
    suite: "etcd-raft",
    repository: "https://github.com/etcd-io/raft.git",
    tag: "v3.7.0",
    sha256: "e01a01174bdf8c9fac9bd1c58c62debba04f2072ac1b6d1754a6724f933ed730",
    folders: {
      quorum: "quorum/testdata",
      confchange: "confchange/testdata",
      interaction: "testdata",
    },
  },
  {
    suite: "porcupine",
    repository: "https://github.com/anishathalye/porcupine.git",
    tag: "v1.3.1",
    sha256: "8a77ba1ee4b5b6eaa6e6da1418a284447fdc8cb9061dafb156333ec72e8301f7",
    folders: { "jepsen-etcd": "test_data/jepsen", kv: "test_data/kv" },
    generate: extractVerdicts,
  },
];

/** Porcupine records whether each Jepsen history is linearizable only in its Go tests. */
function extractVerdicts(checkout: string, paths: readonly string[]): Record<string, string> {
  const source = readFileSync(join(checkout, "porcupine_test.go"), "utf8");
  const linearizable: Record<string, boolean> = {};
  for (const [, number = "", verdict] of source.matchAll(
    /checkJepsen\(t, (\d+), (true|false)\)/g,
  )) {
    const name = `etcd_${number.padStart(3, "0")}.log`;
    if (paths.includes(`jepsen-etcd/${name}`)) linearizable[name] = verdict === "true";
  }
  return { "jepsen-etcd/expected.json": `${JSON.stringify({ linearizable }, null, 2)}\n` };
}

/** Returns the data files of a checkout, keyed by their path in the suite's folder. */
function extractData(upstream: Upstream, checkout: string): Record<string, string> {
  const files: Record<string, string> = {};
  for (const [folder, source] of Object.entries(upstream.folders))
    for (const name of readdirSync(join(checkout, source)).sort())
      files[`${folder}/${name}`] = readFileSync(join(checkout, source, name), "utf8");
  return { ...files, ...upstream.generate?.(checkout, Object.keys(files)) };
}

function fetchSuite(upstream: Upstream, checkout: string, target: string): void {
  const { repository, tag } = upstream;
  const config = ["-c", "advice.detachedHead=false", "-c", "core.autocrlf=false"];
  const clone = ["clone", "--quiet", "--depth=1", `--branch=${tag}`, repository, checkout];
  execFileSync("git", [...config, ...clone], { stdio: "inherit" });

  const files = extractData(upstream, checkout);
  const sha256 = createHash("sha256").update(JSON.stringify(files)).digest("hex");
  if (sha256 !== upstream.sha256)
    throw new Error(
      `The data of ${repository} at ${tag} has the digest ${sha256}, not ${upstream.sha256}. ` +
        "If you changed the tag, update sha256 in tools/conformance/fetch.ts.",
    );
  writeFiles(target, Object.entries(files));
  console.log(`${upstream.suite} ${tag}: ${Object.keys(files).length} files in ${target}`);
}

parseCommandLine(
  `Usage: pnpm -C tools conformance:fetch

Clones pinned releases of etcd-io/raft and Porcupine, verifies their test data, and copies it to
$OCTOPII_CONFORMANCE_DIR (default: .cache/conformance), where "pnpm test" looks for it.`,
  {},
);

const checkouts = createScratch("upstream");
for (const upstream of upstreams)
  fetchSuite(upstream, join(checkouts, upstream.suite), join(directory, upstream.suite));
