import { readFile, writeFile } from "node:fs/promises";
import { basename } from "node:path";
import { type Directive, parseDirectives } from "./data-driven.ts";
import { createOwnCommands } from "./etcd-raft/interaction/own/own-commands.ts";
import { createScenarioReplay } from "./etcd-raft/interaction/replay.ts";
import { findTextFiles, type Replay, replayFile } from "./replay-file.ts";
import type { Report } from "./report.ts";

/**
 * Creates the replay for one of our own scenarios. The format is that of etcd's interaction tests:
 * a directive, optional input lines, a `----` line, and the expected output up to an empty line. A
 * node accumulates work until `process-ready`, and messages stay in flight until `deliver-msgs`.
 * `stabilize` repeats both until the nodes are idle. These directives add to etcd's:
 * - `add-nodes N bootstrap=(1,2,3)`: Adds initial members with empty logs
 * - `add-nodes … append-bytes= inflight-bytes= uncommitted-bytes= entry-bytes= cache-bytes=
 *   eager-appends=`: Sets limits; the default is unlimited
 * - `tick ID… [ticks=1]`: Ticks the given nodes
 * - `read-index ID [lease=true]`: Requests a read index; reads are numbered from 1 within a file
 * - `crash ID [lose-unsynced=false]`: Stops a node; its pending writes are lost, or completed with
 *   `lose-unsynced=false`
 * - `restart ID`: Restarts a node from its last snapshot and stored log
 * - `dup [from=] [to=] [type=]`: Duplicates the matching messages
 * - `reorder to=ID [order=(2,1)]`: Reorders a node's incoming messages; the default is reverse
 *   order
 * - `partition ID…`, `heal`: Drops messages between these nodes and the others; removes the
 *   partition
 * - `fail-snapshot from= to=`: Drops an in-flight snapshot and reports the failure to the sender
 * - `report-snapshot from= to= delivered=`: Reports the result of a snapshot transfer to the sender
 * - `assert leader=ID`: Checks the only leader of the highest term of any node; 0 for none
 * - `assert commit id= index=`, `assert applied id= index=`, `assert content id= text=`: Checks one
 *   node's state
 * - `assert same-log ID…`, `assert same-state ID…`: Checks that nodes have the same entries or the
 *   same state
 *
 * The core runs with `eagerCommits` and without limits. `confirmChanges` and `stepDownOnRemoval`
 * are off, unless `add-nodes` sets `confirm-changes=true` or `step-down-on-removal=true`.
 */
export function createOwnReplay(directives: readonly Directive[]): Replay {
  return createScenarioReplay(directives, createOwnCommands());
}

/** Replays our own Raft scenarios. Every directive must print exactly the expected text. */
export async function run(dir: string, report: Report): Promise<void> {
  const files = await findTextFiles(dir, ["."]);
  if (files.length === 0) report.failed("octopii", `no .txt files in ${dir}`);
  for (const file of files)
    replayFile(basename(file), await readFile(file, "utf8"), createOwnReplay, report);
}

/** Updates the expected output in the scenario files. Review every changed line afterwards. */
export async function rewrite(dir: string): Promise<void> {
  for (const file of await findTextFiles(dir, ["."]))
    await writeFile(file, rewriteScenario(await readFile(file, "utf8")));
}

/** Returns a scenario with each expected output replaced by the current output. */
export function rewriteScenario(text: string): string {
  const directives = parseDirectives(text);
  const replay = createOwnReplay(directives);
  const lines = text.split("\n");
  const parts: string[] = [];
  let position = 0;
  for (const directive of directives) {
    parts.push(...lines.slice(position, directive.outputLine - 1), replay(directive));
    position =
      directive.outputLine -
      1 +
      (directive.expected === "" ? 0 : directive.expected.split("\n").length);
  }
  return [...parts, ...lines.slice(position)].join("\n");
}
