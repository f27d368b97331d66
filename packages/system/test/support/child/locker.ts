/**
 * Runs `lock`, `confirm` and `release` commands from standard input. The argument is the directory.
 */
import { createInterface } from "node:readline";
import type { FileLock } from "@octopii/interfaces";
import { nodeFileSystem } from "../../../src/index.js";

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
