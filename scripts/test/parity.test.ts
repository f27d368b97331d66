import { readFileSync } from "node:fs";
import { join } from "node:path";
import { describe, expect, it } from "vitest";
import { repositoryRoot } from "../lib/root.js";
import { checkLink, findLinks, type Link, linkPattern } from "../lib/test-citations.js";

const page = "docs/PARITY.md";
const text = readFileSync(join(repositoryRoot, page), "utf8");

/** Returns the cells of each row of the table under a heading. */
function readRows(heading: string): string[][] {
  const section = text.split(/^## /m).find((part) => part.startsWith(`${heading}\n`)) ?? "";
  const rows = section.split("\n").filter((line) => line.startsWith("| "));
  return rows.slice(2).map((line) =>
    line
      .split("|")
      .slice(1, -1)
      .map((cell) => cell.trim()),
  );
}

/** The public types and methods of Octopii for Rust. */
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

const getEvidence = (cells: readonly string[]): string => cells.at(-1) ?? "";
const isTest = ({ file }: Link): boolean => file.endsWith(".test.ts");

describe("docs/PARITY.md", () => {
  it("links to existing files and quotes existing test titles", () => {
    expect(findLinks(page, text).flatMap(checkLink)).toEqual([]);
  });

  it("lists every public name of Octopii for Rust", () => {
    const first = new Set(
      text
        .split("\n")
        .flatMap((line) =>
          line.startsWith("| ") ? (line.split("|")[1]?.match(/\w+/g) ?? []) : [],
        ),
    );
    expect(publicNames.filter((name) => !first.has(name))).toEqual([]);
  });

  it("links to the file of every quoted test", () => {
    const removeLinks = (cell: string): string => cell.replace(linkPattern, "");
    const rows = text.split("\n").filter((line) => line.startsWith("| "));
    expect(
      rows
        .map((row) => removeLinks(row.split("|").at(-2) ?? ""))
        .filter((rest) => rest.includes('"')),
    ).toEqual([]);
  });

  it("maps each of the 24 Rust test files to a test", () => {
    const rows = readRows("Test files");
    const files = rows.flatMap(([names = ""]) =>
      [...names.matchAll(/`(\w+)`/g)].map(([, name]) => name),
    );
    expect(new Set(files).size).toBe(24);
    expect(rows.filter((cells) => !findLinks(page, getEvidence(cells)).some(isTest))).toEqual([]);
  });

  it.each([
    ["Defects fixed", 34],
    ["Test gaps closed", 10],
  ])("has a test for each row of: %s", (heading, count) => {
    const rows = readRows(heading);
    expect(rows.map(([number]) => Number(number))).toEqual(
      Array.from({ length: count }, (_, i) => i + 1),
    );
    expect(
      rows
        .filter((cells) => !findLinks(page, getEvidence(cells)).some(isTest))
        .map(([number]) => number),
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
  ])("has a test for each implemented feature under %s", (heading) => {
    const rows = readRows(heading);
    expect(rows.length).toBeGreaterThan(0);
    const bare = rows.filter((cells) => !findLinks(page, getEvidence(cells)).some(isTest));
    expect(bare.filter(([, ours = ""]) => !ours.includes("not here yet"))).toEqual([]);
  });
});
