import { hash } from "node:crypto";
import { once } from "node:events";
import { openChunks } from "@octopii/raft/internal";
import {
  AddressBook,
  latestClusterVersion,
  resolveStorageDependencies,
  restoreMember,
} from "@octopii/raft-server/internal";
import { createRealCluster } from "@octopii/test-helpers/real-cluster";
import { expect, it } from "vitest";
import { CopyStore } from "../../src/files/disk/copy-store.ts";
import { type PackMember, PackStore } from "../../src/files/disk/pack-store.ts";
import { keyValueStore, type NodeOptions } from "../../src/index.ts";
import { resolveNodeOptions } from "../../src/options/resolve-options.ts";
import { maxFiles } from "../../src/replication/file-catalog.ts";
import { toRaftSnapshot } from "../../src/replication/machine-snapshots.ts";
import { OwnState } from "../../src/replication/snapshot-layout.ts";
import { createDirectoryOwner } from "../../src/storage/directory/directory-owner.ts";
import type { Result } from "./million-node.ts";

const callCount = 10_000;

/** Writes the snapshot and the packs that `count` puts would leave, in a fraction of their time. */
async function fill(options: NodeOptions, count: number): Promise<void> {
  const dependencies = resolveStorageDependencies({});
  const config = resolveNodeOptions(options, null);
  const state = new OwnState(new AddressBook([]));
  const packs = new PackStore(new CopyStore({ ...config, ...dependencies }));
  const members: PackMember[] = [];
  const writePacks = async (): Promise<void> => {
    for (let at = 0; at < count; at++) {
      const name = `files/${String(at).padStart(30, "0")}`;
      const bytes = Buffer.from(name);
      const content = { bytes, size: bytes.length, checksum: hash("sha256", bytes, "hex") };
      const tag = at.toString(16).padStart(16, "0");
      const fields = { tag, name, createdAt: Date.now(), node: 1, replace: false, after: at };
      const id = state.files.apply(at + 1, { type: "put", ...fields, ...content }) as string;
      if (members.push({ id, bytes }) === 64 || at === count - 1)
        await packs.write(id, members.splice(0));
    }
  };
  const machine = keyValueStore();
  async function* encode(): AsyncGenerator<Uint8Array> {
    const head = state.encodeOwnState(state.files.view());
    const source = toRaftSnapshot(head, machine.snapshot(), undefined, AbortSignal.any([]));
    yield* openChunks("snapshot()", "chunks" in source ? source.chunks : source);
  }
  const snapshot = { index: count, term: 1, voters: [1], checksum: "0", chunks: encode() };
  await restoreMember(
    { config, dependencies },
    createDirectoryOwner(config, machine.name ?? ""),
    { ...snapshot, clusterVersion: latestClusterVersion },
    writePacks,
  );
}

async function measure(count: number): Promise<Result> {
  const real = await createRealCluster({ size: 1 });
  await fill(await real.getOptions(1), count - callCount);
  const script = new URL("./million-node.ts", import.meta.url);
  const env = { ...process.env, NODE_OPTIONS: "--expose-gc" };
  const child = await real.fork(script, 1, { count, callCount }, { stdio: "inherit", env });
  const exited = once(child, "exit").then(() => Promise.reject(new Error("The node has exited.")));
  const [result] = (await Promise.race([once(child, "message"), exited])) as [Result];
  console.log(`${count} files: ${JSON.stringify(result.figures)}`);
  expect(result.files).toMatchObject({ count, isComplete: true, missingCount: 0 });
  expect(result.sample).toBe(`files/${"0".repeat(30)}`);
  return result;
}

it("holds a million files, at the cost for each call of 100,000", {
  timeout: 900_000,
}, async () => {
  const { figures: some } = await measure(100_000);
  const { figures: all, overflow } = await measure(maxFiles);
  expect(overflow).toBe("OCTOPII_NO_SPACE");
  expect(all.putMicros).toBeLessThan(2 * some.putMicros);
  expect(all.deleteMicros).toBeLessThan(2 * some.deleteMicros);
  expect(all.heapMb).toBeLessThan(600);
});
