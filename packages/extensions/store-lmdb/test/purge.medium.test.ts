import { mkdtempSync, readFileSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { defineStore, startNode, table } from "@octopii/store";
import { expect, it, onTestFinished } from "vitest";
import { lmdbEngine } from "../src/index.ts";

const secret = "deleted-password";
const store = defineStore({
  name: "notes",
  tables: { notes: table<string>() },
  // Each change evicts the one before it from the history, as a purge would.
  maxHistoryBytes: 1,
  commands: { set: ({ db }, text: string) => void db.notes.set("note", text) },
  queries: { get: ({ db }) => db.notes.get("note") },
});

it("clears the free pages when the folder is deleted, and keeps the rows", {
  timeout: 120_000,
}, async () => {
  const directory = mkdtempSync(join(tmpdir(), "octopii-lmdb-"));
  onTestFinished(() => rmSync(directory, { recursive: true, force: true }));
  const runNode = async (text?: string) => {
    const node = await startNode(store, {
      id: 1,
      cluster: "development",
      directory,
      members: [{ id: 1, address: "127.0.0.1:7001" }],
      listenAddress: "127.0.0.1:0",
      transport: "tcp",
      dev: true,
      tickMs: 10,
      requestTimeoutMs: 60_000,
      engine: lmdbEngine(),
    });
    try {
      if (text !== undefined) await node.commands.set(text);
      await node.cluster.snapshot();
      return await node.queries.get();
    } finally {
      await node.close();
    }
  };
  const isInFile = () => readFileSync(join(directory, "state", "data.mdb")).includes(secret);
  await runNode(secret.repeat(10_000));
  await runNode("kept");
  expect(isInFile()).toBe(true);
  rmSync(join(directory, "state"), { recursive: true });
  expect(await runNode()).toBe("kept");
  expect(isInFile()).toBe(false);
});
