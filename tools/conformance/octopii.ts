import { readFile, writeFile } from "node:fs/promises";
import { basename } from "node:path";
import { type Directive, parseDirectives } from "./data-driven.js";
import { createOwnCommands } from "./etcd-raft/interaction/own/own-commands.js";
import { createScenarioReplay } from "./etcd-raft/interaction/replay.js";
import { findTextFiles, type Replay, replayFile } from "./replay-file.js";
import type { Report } from "./report.js";

/** Creates the replay for one of our own scenarios. */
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
