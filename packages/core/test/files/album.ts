import type { ClusterSettings } from "@octopii/test-helpers/simulated-cluster";
import { defineStateMachine, type Files, type Replicated } from "../../src/index.ts";
import { startFiles } from "./support.ts";

export const hourMs = 3_600_000;
export const forged = `octopii-file-${"0".repeat(64)}`;
export const notFound = { code: "OCTOPII_CORE_FILE_NOT_FOUND", outcome: "failed" };

interface Album {
  rows: Map<string | number, unknown>;
}

const state: Album = { rows: new Map() };

/** @param migrate - Makes it version 2. */
export const defineAlbum = (graceMs?: number, migrate?: (state: Album) => void) =>
  defineStateMachine({
    name: "album",
    ...(graceMs !== undefined && { files: { graceMs } }),
    ...(migrate && {
      version: 2,
      minCallerVersion: 1,
      migrations: { 2: { from: state, run: migrate } },
    }),
    state,
    commands: {
      set: ({ rows }, [id, value]: [string | number, unknown]) => void rows.set(id, value),
      remove: ({ rows }, id: string | number) => rows.delete(id),
      fill({ rows }, count: number) {
        for (let left = count; left > 0; left--) rows.set(-rows.size - 1, { size: rows.size });
      },
    },
    queries: { get: ({ rows }, id: string | number) => rows.get(id) },
  });

/** Starts a cluster that node 1 leads. */
export async function startAlbum(graceMs?: number, settings: ClusterSettings = {}) {
  const album = defineAlbum(graceMs);
  const dependencies = { allowFileClients: true };
  const cluster = await startFiles({ dependencies, ...settings }, album.create);
  const { run, node } = cluster;
  await run((await cluster.agreeOnLeader()).transferLeadership(1));
  await cluster.agreeOnLeader();
  return {
    ...cluster,
    album,
    upload: (text: string | Uint8Array, { files }: { files: Files } = node(1)) =>
      run(files.upload(Buffer.from(text))),
    set: (id: string | number, value: unknown, target: Replicated = node(1)) =>
      run(album.client(target).set([id, value])),
    remove: (id: string | number) => run(album.client(node(1)).remove(id)),
    exists: async (ref: string) => (await run(cluster.leader().files.stat(ref))) !== undefined,
  };
}
