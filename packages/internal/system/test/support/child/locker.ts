/**
 * Runs `lock`, `confirm` and `release` commands from standard input. The argument is the directory.
 */
import { randomUUID } from "node:crypto";
import fs from "node:fs";
import { syncBuiltinESMExports } from "node:module";
import os from "node:os";
import { createInterface } from "node:readline";
import type { FileLock } from "@octopii/interfaces";

// Imitates a platform without /proc, on which this process has another host name and a reused pid.
if (process.argv[3] !== undefined) {
  const { existsSync } = fs;
  fs.existsSync = (path) => !String(path).startsWith("/proc") && existsSync(path);
  os.hostname = () => randomUUID();
  syncBuiltinESMExports();
  Object.defineProperties(process, { platform: { value: process.argv[3] }, pid: { value: 1 } });
}
const { nodeFileSystem } = await import("../../../src/index.ts");

const directory = process.argv[2] ?? "";
let heldDirectories: FileLock | null = null;

async function runCommand(line: string): Promise<string> {
  if (line === "release") {
    await heldDirectories?.release();
    heldDirectories = null;
    return "released";
  }
  if (line === "confirm") {
    await heldDirectories?.confirm();
    return "confirmed";
  }
  try {
    heldDirectories = await nodeFileSystem.lock(directory);
    return "locked";
  } catch (error) {
    return error instanceof Error && "code" in error ? String(error.code) : String(error);
  }
}

process.stdout.write("ready\n");
for await (const line of createInterface({ input: process.stdin }))
  process.stdout.write(`${await runCommand(line)}\n`);
