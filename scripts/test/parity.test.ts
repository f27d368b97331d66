import { existsSync, readFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { describe, expect, it } from "vitest";
import { repositoryRoot } from "../lib/root.js";

const page = "docs/PARITY.md";
const text = readFileSync(join(repositoryRoot, page), "utf8");

interface Pointer {
  readonly file: string;
  /** Titles of tests that must be in the file, as they stand there. */
  readonly titles: readonly string[];
}

/** A link, and the titles that are quoted behind it. */
const pointer = /\[[^\]]*\]\(([^)]+)\)((?:,? "[^"]+")*)/g;

/** Every link of a line to a file of this repository, with what is quoted behind it. */
function pointersOf(line: string): Pointer[] {
  return [...line.matchAll(pointer)].map(([, target = "", quoted = ""]) => ({
    file: join(dirname(page), target.replace(/#.*$/, "")),
    titles: [...quoted.matchAll(/"([^"]+)"/g)].map(([, title = ""]) => title),
  }));
}

/** The rows of the table under a heading, each as its cells. */
function rowsUnder(heading: string): string[][] {
  const section = text.split(/^## /m).find((part) => part.startsWith(`${heading}\n`)) ?? "";
  const rows = section.split("\n").filter((line) => line.startsWith("| "));
  return rows.slice(2).map((line) =>
    line
      .split("|")
      .slice(1, -1)
      .map((cell) => cell.trim()),
  );
}

/** What a program can name of Octopii: types, and methods of nodes, runtimes, transports, lanes and logs. */
const publicNames = `
  Config node_id bind_addr peers wal_dir worker_threads wal_batch_size wal_flush_interval_ms is_initial_leader snapshot_lag_threshold
  OctopiiNode new new_blocking new_with_state_machine start propose query campaign set_election_enabled is_leader has_leader raft_metrics
  add_learner promote_learner is_learner_caught_up peer_progress read_index transfer_leader force_snapshot_to_peer conf_state
  update_peer_addr peer_addr_for shipping_lane shutdown OctopiiRuntime from_handle spawn OctopiiError Transport Peer QuicTransport
  PeerConnection connect accept send recv local_addr has_active_peer RpcHandler request send_one_way set_request_handler notify_message
  RequestPayload ResponsePayload OneWayMessage ShippingLane send_file send_memory receive_file receive_memory ChunkSource TransferResult
  StateMachineTrait KvStateMachine WalBackedStateMachine apply snapshot restore compact WriteAheadLog append flush read_all SimRouter
`
  .trim()
  .split(/\s+/);

const evidenceOf = (cells: readonly string[]): string => cells.at(-1) ?? "";
const isTest = ({ file }: Pointer): boolean => file.endsWith(".test.ts");

describe("the page on parity", () => {
  it("points to files that are there, and quotes tests by the names that they have", () => {
    const problems = text.split("\n").flatMap((line) =>
      pointersOf(line).flatMap(({ file, titles }) => {
        const path = join(repositoryRoot, file);
        if (!existsSync(path)) return [`${file} is not there`];
        if (titles.length === 0) return [];
        // As the source writes them: with escapes, in whatever quotes.
        const source = readFileSync(path, "utf8").replaceAll("\\", "");
        return titles
          .filter((title) => !source.includes(title))
          .map((title) => `${file} has no test "${title}"`);
      }),
    );
    expect(problems).toEqual([]);
  });

  it("is found by every public name of Octopii", () => {
    const first = new Set(
      text
        .split("\n")
        .flatMap((line) =>
          line.startsWith("| ") ? (line.split("|")[1]?.match(/\w+/g) ?? []) : [],
        ),
    );
    expect(publicNames.filter((name) => !first.has(name))).toEqual([]);
  });

  it("quotes no test without saying where it is", () => {
    const withoutPointers = (cell: string): string => cell.replace(pointer, "");
    const rows = text.split("\n").filter((line) => line.startsWith("| "));
    expect(
      rows
        .map((row) => withoutPointers(row.split("|").at(-2) ?? ""))
        .filter((rest) => rest.includes('"')),
    ).toEqual([]);
  });

  it("has each of Octopii's 24 test files, with a test for every row", () => {
    const rows = rowsUnder("Its tests");
    const files = rows.flatMap(([names = ""]) =>
      [...names.matchAll(/`(\w+)`/g)].map(([, name]) => name),
    );
    expect(new Set(files).size).toBe(24);
    expect(rows.filter((cells) => !pointersOf(evidenceOf(cells)).some(isTest))).toEqual([]);
  });

  it.each([
    ["Defects that we do not have", 34],
    ["Holes in its tests that ours do not have", 10],
  ])("has a test for each row of: %s", (heading, count) => {
    const rows = rowsUnder(heading);
    expect(rows.map(([number]) => Number(number))).toEqual(
      Array.from({ length: count }, (_, i) => i + 1),
    );
    expect(
      rows.filter((cells) => !pointersOf(evidenceOf(cells)).some(isTest)).map(([number]) => number),
    ).toEqual([]);
  });

  it.each([
    "Configuration",
    "Node",
    "Runtime",
    "Raft",
    "Transport and RPC",
    "Shipping lane",
    "State machines",
    "Write-ahead log",
    "Simulation",
    "Examples",
  ])("has a test for what is offered under %s, or says that it is not here yet", (heading) => {
    const rows = rowsUnder(heading);
    expect(rows.length).toBeGreaterThan(0);
    const bare = rows.filter((cells) => !pointersOf(evidenceOf(cells)).some(isTest));
    expect(bare.filter(([, ours = ""]) => !ours.includes("not here yet"))).toEqual([]);
  });
});
