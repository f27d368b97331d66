/** Runs the benchmarks that change the network, each in a process with a namespace of its own. */
import { spawn } from "node:child_process";
import { once } from "node:events";
import { text } from "node:stream/consumers";
import { checkNamespaces, isolate } from "../failover/network.ts";
import type { Row } from "../row.ts";

/** @param script - Prints its rows as JSON. */
export async function runIsolated(script: string): Promise<Row[]> {
  const obstacle = checkNamespaces();
  if (obstacle !== null) {
    console.error(`${script}: skipped, because it needs network namespaces: ${obstacle}`);
    return [];
  }
  const path = `${import.meta.dirname}/${script}.ts`;
  const [program = "", ...args] = [...isolate, process.execPath, path];
  const child = spawn(program, args, { stdio: ["ignore", "pipe", "inherit"] });
  const [output, [code]] = await Promise.all([text(child.stdout), once(child, "exit")]);
  if (code !== 0) throw new Error(`${script} exited with ${code}.`);
  return JSON.parse(output) as Row[];
}
