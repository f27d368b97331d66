import { text } from "node:stream/consumers";
import type { Files } from "@octopii/core";
import { defineStore, table } from "../../src/index.ts";
import { nodeLinks } from "../../src/node/node-link.ts";

export const hourMs = 3_600_000;
export const notFound = { code: "OCTOPII_CORE_FILE_NOT_FOUND", outcome: "failed" };
export const forged = `octopii-file-${"0".repeat(64)}`;
export type Row = [key: string, value: unknown, ttlMs?: number];

export const tables = { rows: table<unknown>(), failures: table<string>() };

export const defineAlbum = (graceMs = hourMs, extra = {}) =>
  defineStore({
    name: "album",
    files: { graceMs },
    tables,
    commands: {
      set: ({ db }, [key, value, ttlMs = Infinity]: Row) => db.rows.set(key, value, { ttlMs }),
      setAll({ db }, rows: Row[]) {
        for (const [key, value] of rows) db.rows.set(key, value);
      },
      quote: {
        allowMissingFiles: true,
        run: ({ db }, [key, value]: Row) => db.rows.set(key, value),
      },
      remove({ db }, key: string) {
        const row = db.rows.get(key);
        db.rows.delete(key);
        return row;
      },
      move({ db }, [from, to]: [string, string]) {
        const row = db.rows.get(from);
        db.rows.delete(from);
        db.rows.set(to, row);
      },
      refuse({ db, reject }, [key, value]: Row) {
        db.rows.set(key, value);
        return reject("NO");
      },
      later: ({ schedule }, [afterMs, row]: [number, Row]) =>
        void schedule({ key: row[0], afterMs }, "set", row),
      forge: ({ db }) => db.rows.set("forged", forged),
      forgeLater: ({ schedule }) => void schedule({ key: "forge", afterMs: 1 }, "forge"),
      noteFailure: ({ db }, { id, error }: { id: string; error: string }) =>
        db.failures.set(id, error),
    },
    queries: {
      get: ({ db }, key: string) => db.rows.get(key),
      failure: ({ db }, id: string) => db.failures.get(id),
    },
    jobs: {
      shout: {
        retentionMs: 5 * hourMs,
        run: async (ref: string, { files }) =>
          files.upload(Buffer.from((await read(files, ref)).toUpperCase())),
      },
      invent: async () => forged,
      openForged: {
        maxAttempts: 1,
        onDeadLetter: "noteFailure",
        run: () => Promise.reject(new Error(`Cannot open ${forged}`)),
      },
    },
    ...extra,
  });

export const read = async (files: Files, ref: string) => text(await files.open(ref));

export const countEntries = (node: object) =>
  [...(nodeLinks.get(node)?.rows.range("$refs\0", "$refs\x01", false) ?? [])].length;
