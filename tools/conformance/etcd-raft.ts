/**
 * Replays etcd's own files, and compares every line, including log lines.
 *
 * Our core differs from etcd's in three ways, in which the replay emulates etcd:
 * - A candidate sends vote requests only after its own vote is durable.
 * - Vote requests and responses carry the sender's commit index, which is not printed.
 * - With leases, a node neither campaigns nor votes for an election timeout after it starts.
 *
 * Some of etcd's output has no equivalent in our core. The replay synthesizes it from the core's
 * output and trace, so these parts test the replay rather than the core:
 * - Messages between a node and its storage threads, a leader's acknowledgement to itself, and the
 *   related log lines.
 * - The timing and batching of applied entries.
 * - Proposal forwarding, which `@octopii/raft` leaves to its caller.
 * - The empty entry that etcd appends in place of a rejected membership change.
 */
import { readFile } from "node:fs/promises";
import { basename } from "node:path";
import type { Directive } from "./data-driven.ts";
import { createMembershipReplay } from "./etcd-raft/confchange.ts";
import { createScenarioReplay } from "./etcd-raft/interaction/replay.ts";
import { replayQuorum } from "./etcd-raft/quorum.ts";
import { findTextFiles, type Replay, replayFile } from "./replay-file.ts";
import type { Report } from "./report.ts";

interface Part {
  readonly name: string;
  /** Candidate folders within the data directory. The first one that has files is used. */
  readonly folders: readonly string[];
  /** Creates the replay for one file. State is kept between the directives of a file. */
  readonly createReplay: (directives: readonly Directive[]) => Replay;
}

const parts: readonly Part[] = [
  { name: "quorum", folders: ["quorum/testdata", "quorum"], createReplay: () => replayQuorum },
  {
    name: "confchange",
    folders: ["confchange/testdata", "confchange"],
    createReplay: createMembershipReplay,
  },
  { name: "interaction", folders: ["testdata", "interaction"], createReplay: createScenarioReplay },
];

/** Replays the test data of etcd-io/raft. Every case must print exactly the expected text. */
export async function run(dir: string, report: Report): Promise<void> {
  for (const part of parts) {
    const files = await findTextFiles(dir, part.folders);
    if (files.length === 0)
      report.failed(part.name, `no .txt files in ${part.folders.join(" or ")} below ${dir}`);
    for (const file of files)
      replayFile(
        `${part.name}/${basename(file)}`,
        await readFile(file, "utf8"),
        part.createReplay,
        report,
      );
  }
}
