/** The files, uploads and declared kinds of cluster version 3. */
import assert from "node:assert/strict";
import { buffer, text } from "node:stream/consumers";
import { pieceBytes } from "../../../packages/core/src/files/disk/blocks.ts";
import { defineStateMachine, type Node } from "../../../packages/core/src/index.ts";
import { decodeEnvelope, encodeFileEntry } from "../../../packages/core/src/protocol/envelope.ts";
import {
  type FileEntry,
  getMaxLoggedBytes,
} from "../../../packages/core/src/protocol/file-entry.ts";
import { maxRecentPuts } from "../../../packages/core/src/replication/recent-puts.ts";
import type { SimulatedProcess } from "../../../packages/testkit/testing/src/index.ts";
import { decodeText, encodeText, type Files, type Format } from "../fixture.ts";
import { createConstants, createSample, defineSamples } from "../samples.ts";
import {
  copyDisk,
  defineDisk,
  getNodeOptions,
  simulate,
  sleep,
  spawn,
  startNode,
} from "../simulation.ts";
import { type Table, typedTable } from "./nodes.ts";

/** Starts a node whose snapshots drop the whole log, so that no entry stands in for a pack. */
export function startWithoutTrailingLog(process: SimulatedProcess): Promise<Node> {
  const options = { ...getNodeOptions(1, 1), trailingEntries: 0 };
  return startNode(process, options, { stateMachine: typedTable.create() });
}

const createEntry = (entry: FileEntry) =>
  createSample(
    { kind: "file", entry },
    { encode: (envelope) => encodeFileEntry(envelope.entry), decode: decodeEnvelope },
  );

const tag = "0123456789abcdef";
const content = { size: 40_000, checksum: "ab".repeat(32), uploadedAt: 1_700_000_000_000 };
const name = `octopii-file-${"cd".repeat(32)}`;

/** What no recorded node has, because it takes a large upload or thousands of puts. */
export const rareFileEntries: Format = defineSamples({
  "stage an upload": createEntry({ type: "stage", tag, name, createdAt: 1, node: 1, ...content }),
  "publish an upload": createEntry({ type: "publish", id: `7-${tag}`, replace: true, ...content }),
  limits: createConstants({ maxLoggedBytes: getMaxLoggedBytes(3), maxRecentPuts, pieceBytes }),
});

const packed = ["a", "b", "c", "d"];
const getContent = (file: string): string => `the content of ${file}`;
/** One byte more than a piece, so that its copy ends with a table of CRCs. */
const large = Buffer.alloc(65_537, "0123456789");

/** Returns the paths of the files that contain a text. */
const findText = (files: Files, wanted: string): string[] =>
  [...files].filter(([, bytes]) => decodeText(bytes).includes(wanted)).map(([path]) => path);

async function verifyFiles(node: Node): Promise<void> {
  for (const file of [...packed, "logged"])
    assert.equal(await text(await node.files.open(file)), getContent(file));
  assert.deepEqual(await buffer(await node.files.open("large")), large);
}

/** Has files that are only in a pack, one that is only in the log, and one with a copy. */
export const packedFiles: Format = {
  record: () =>
    simulate(async (world) => {
      const process = spawn(world, 1);
      const node = await startWithoutTrailingLog(process);
      const put = (file: string) => node.files.put(file, encodeText(getContent(file)));
      await node.files.put("large", large);
      await sleep(world, 1_000);
      await Promise.all(packed.map(put));
      await sleep(world, 1_000);
      await node.snapshot();
      // A node keeps the log that follows the older of its two snapshots.
      await typedTable.put(node, "row", 1);
      await node.snapshot();
      await sleep(world, 1_000);
      await put("logged");
      return copyDisk(process);
    }),
  async verify(files) {
    assert.match(findText(files, getContent("logged")).join(), /^[^,]+\.wal$/);
    await simulate(async (world) => {
      const process = spawn(world, 1, files);
      const node = await startWithoutTrailingLog(process);
      await verifyFiles(node);
      await node.snapshot();
      await verifyFiles(await startWithoutTrailingLog(process.restart()));
    });

    const withoutPacks = new Map([...files].filter(([path]) => !path.endsWith(".pack")));
    await simulate(async (world) => {
      const node = await startWithoutTrailingLog(spawn(world, 1, withoutPacks));
      for (const file of packed)
        await assert.rejects(node.files.open(file), { code: "OCTOPII_CORE_FILE_LOST" });
    });

    // A reader that cannot use the table verifies the whole block instead. Damage to the first
    // piece would then also fail a read of the second.
    const [path, copy] = [...files].find(([, bytes]) => bytes.length > large.length) ?? [];
    assert(path && copy, "The copy of the large file is missing.");
    await simulate(async (world) => {
      const node = await startWithoutTrailingLog(
        spawn(world, 1, new Map(files).set(path, copy.with(0, 0))),
      );
      assert.equal(await text(await node.files.open("large", { start: 65_536 })), "6");
    });
  },
};

/** Each row holds the reference of an upload, which has the row's key and value. */
export const tableWithUploads: Table = {
  create: typedTable.create,
  values: { text: "naïve 🐙" },
  async put(node, key, value) {
    const upload = () => node.files.upload(encodeText(JSON.stringify([key, value])));
    return typedTable.put(node, key, value === null ? null : await upload());
  },
  async list(node) {
    const rows: [string, unknown][] = [];
    assert.deepEqual(await node.files.list(), [], "An upload has become a named file.");
    for (const [, ref] of await typedTable.list(node)) {
      const json = await text(await node.files.open(ref as string));
      assert.equal(await node.files.upload(encodeText(json)), ref, "The cluster has lost its key.");
      rows.push(JSON.parse(json));
    }
    return rows;
  },
};

const defineAlbum = (photos: string[] | Set<string>, graceMs?: number) =>
  defineStateMachine({
    name: "album",
    state: { photos },
    ...(graceMs !== undefined && { files: { graceMs } }),
    commands: { add: (state, ref: string) => void (state.photos as string[]).push(ref) },
    queries: { list: (state) => [...state.photos] },
  });

const startAlbum = (process: SimulatedProcess, album: ReturnType<typeof defineAlbum>) =>
  startNode(process, getNodeOptions(1, 1), { stateMachine: album.create() });

/** Has an upload in use and an unused one, both in the snapshot and in the log. */
export const unusedUploads: Format = defineDisk(
  async (process) => {
    const album = defineAlbum([]);
    const node = await startAlbum(process, album);
    for (const place of ["snapshot", "log"]) {
      await album.client(node).add(await node.files.upload(encodeText(place)));
      await node.files.upload(encodeText(`unused in the ${place}`));
      if (place === "snapshot") await node.snapshot();
    }
  },
  async (process, world) => {
    const album = defineAlbum([], 5_000);
    const node = await startAlbum(process, album);
    const listUploads = async () =>
      (await node.files.list({ prefix: "octopii-file-" })).map((file) => file.name);
    assert.equal((await listUploads()).length, 4);
    await sleep(world, 20_000);
    const refs = await album.client(node).list();
    assert.equal(refs.length, 2);
    assert.deepEqual(await listUploads(), refs.toSorted());
  },
);

/** The snapshot says that `photos` was declared as an array. */
export const declaredKinds: Format = defineDisk(
  async (process) => {
    const album = defineAlbum([]);
    const node = await startAlbum(process, album);
    await album.client(node).add("first");
    await node.snapshot();
  },
  async (process) => {
    const [album, changed] = [defineAlbum([]), defineAlbum(new Set())];
    const list = async (definition: typeof album, host: SimulatedProcess) =>
      definition.client(await startAlbum(host, definition)).list();
    await assert.rejects(list(changed, process), /"photos" was declared as an array/);
    assert.deepEqual(await list(album, process.restart()), ["first"]);
  },
);
