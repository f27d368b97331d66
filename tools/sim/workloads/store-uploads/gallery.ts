import { buffer } from "node:stream/consumers";
import { topic } from "../../../../packages/extensions/coordination/src/index.ts";
import { defineStore, missing, table } from "../../../../packages/extensions/store/src/index.ts";
import { sometimes } from "../../../../packages/testkit/simulator/src/io/current-run.ts";
import { graceMs } from "../uploads/album.ts";

export const rowCount = 8;

/** What a request stores. Its number selects the place. */
interface Attachment {
  readonly number: number;
  readonly ref: string;
}

const tables = { photos: table<string, number>(), covers: table<true>() };
const activity = topic<string>("activity", { maxAgeMs: 1_000 });

const embed = (text: string): string => (text.startsWith("/") ? text : `/files/${text}.png`);

/** Version 2 has a migration that drops some references, and rewrites the others. */
export const defineGallery = (version: number) =>
  defineStore({
    name: "gallery",
    version,
    minCallerVersion: 1,
    include: [activity],
    files: { graceMs },
    tables,
    migrations: version === 1 ? {} : { 2: { from: tables, rows: { photos: migrate } } },
    commands: {
      attach(context, { number, ref }: Attachment) {
        const { db, schedule, enqueue, reject } = context;
        const place = number % 7;
        if (place === 0) db.covers.set(ref, true, { ttlMs: 700 });
        else if (place === 1) schedule({ key: ref, afterMs: 900 }, "keep", { number, ref });
        else if (place === 2) enqueue("shrink", { number, ref }, { delayMs: 500 });
        else if (place === 3) activity.append(context, embed(ref));
        else db.photos.set(number % rowCount, ref, { ttlMs: place === 4 ? 700 : Infinity });
        if (number % 10 === 9) throw reject("REFUSED");
      },
      keep({ db }, { number, ref }: Attachment) {
        sometimes("store uploads: stored by a timer or a job");
        db.photos.set(number % rowCount, ref, { ttlMs: Infinity });
        return ref;
      },
      edit({ db }, number: number) {
        const id = Math.floor(number / 4) % rowCount;
        const text = db.photos.get(id);
        if (text === undefined) return;
        if (number % 4 >= 2) db.photos.delete(id);
        if (number % 4 === 0) db.photos.set(id, embed(text), { ttlMs: Infinity });
        else if (number % 4 < 3) db.photos.set((id + 5) % rowCount, text, { ttlMs: Infinity });
      },
    },
    jobs: {
      shrink: {
        leaseMs: 2_000,
        retentionMs: 1_000,
        async run({ number, ref }: Attachment, { files, complete }): Promise<void> {
          const content = await buffer(await files.open(ref));
          await complete.keep({ number, ref: await files.upload(content.subarray(0, 50)) });
          sometimes("store uploads: uploaded by a job");
        },
      },
    },
  });

export type Gallery = ReturnType<typeof defineGallery>;

function migrate(text: string, { key }: { readonly key: number }): string | typeof missing {
  sometimes("store uploads: migrated");
  return key % 3 === 0 ? missing : embed(text);
}
