import { createWriteStream, mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { defineStore, restoreNode, startNode, table } from "@octopii/store";
import {
  otherTemporalValues,
  spellOut,
  temporalValues,
} from "@octopii/test-helpers/temporal-values";
import { expect, it, onTestFinished } from "vitest";
import { lmdbEngine } from "../src/index.ts";

const times = [temporalValues, otherTemporalValues];

const store = defineStore({
  name: "counting",
  tables: { count: table<number>(), times: table<typeof times>() },
  commands: {
    add({ db, revision }) {
      const count = (db.count.get("n") ?? 0) + 1;
      db.count.set("n", count);
      db.times.set(`${count}`, times);
      return { count, revision };
    },
  },
  queries: { first: ({ db }) => db.times.get("1") },
});

it("restores a backup into LMDB, and resumes from it after a restart", {
  timeout: 120_000,
}, async () => {
  const root = mkdtempSync(join(tmpdir(), "octopii-lmdb-"));
  onTestFinished(() => rmSync(root, { recursive: true, force: true }));
  const path = join(root, "a.backup");
  const getOptions = (name: string) =>
    ({
      id: 1,
      cluster: "development",
      directory: join(root, name),
      members: [{ id: 1, address: "127.0.0.1:7001" }],
      listenAddress: "127.0.0.1:0",
      transport: "tcp",
      dev: true,
      tickMs: 10,
      requestTimeoutMs: 60_000,
      engine: lmdbEngine(),
    }) as const;
  const add = async (name: string, isBackedUp = false) => {
    const node = await startNode(store, getOptions(name));
    try {
      const result = await node.commands.add();
      expect(spellOut(await node.queries.first())).toEqual(spellOut(times));
      if (isBackedUp) await node.backup(createWriteStream(path));
      // Neither the backup nor a restart after it compacts the old node's log.
      if (name === "old") expect(node.cluster.status().snapshotIndex).toBe(0);
      return result;
    } finally {
      await node.close();
    }
  };
  await add("old", true);
  await add("old");
  await add("old");
  await restoreNode(store, path, getOptions("new"));
  const { count, revision } = await add("new");
  expect(count).toBe(2);
  expect(revision).toBeGreaterThan(2 ** 32);
  expect(await add("new")).toEqual({ count: 3, revision: revision + 1 });
});
