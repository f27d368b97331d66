import { createHash } from "node:crypto";
import { crc32 } from "node:zlib";
import { ChunkReader, writeU32 } from "@octopii/common";
import { type CoreError, keyValueStore } from "@octopii/core";
import { AddressBook } from "@octopii/raft-server/internal";
import { expect, it } from "vitest";
import { start } from "./support/start-cluster.ts";

async function expectNewer(replay: Promise<unknown>): Promise<void> {
  const error = (await replay.catch((cause) => cause)) as CoreError;
  expect(error.message).toContain(" 99, ");
  expect(error.message).toContain("Use the release that wrote it.");
  expect(error.message).not.toMatch(/damaged|corrupt|last good|that revision|earlier moment/i);
  expect(error.details).not.toHaveProperty("lastGood");
}

it("names the release for a newer log object, and still restores the moments before", async () => {
  const { write, destination, replay, leader } = await start({}, { size: 1 });
  await write();
  const revision = leader().status().appliedIndex;
  await write();
  const name = destination.find("/log/").at(-1) as string;
  const bytes = destination.objects.get(name) as Uint8Array;
  bytes[0] = 99;
  await expect(replay()).rejects.toThrow("The last good moment");
  writeU32(bytes, bytes.length - 4, crc32(bytes.subarray(0, -4), crc32(name)));
  await expectNewer(replay());
  expect(await replay({ revision })).toMatchObject({ revision });
});

it("names the release for a newer section of a snapshot", async () => {
  const { replay } = await start({}, { size: 1 });
  async function* readNewer() {
    yield Uint8Array.of(99);
  }
  const restore = () => new AddressBook([]).restore(new ChunkReader(readNewer()));
  await expectNewer(replay({ createStateMachine: () => ({ ...keyValueStore(), restore }) }));
});

it("names the release for a snapshot with a newer configuration", async () => {
  const { destination, replay } = await start({}, { size: 1 });
  const configurationOffset = 40;
  for (const name of destination.find("/parts/").filter((one) => /\.\d+$/.test(one))) {
    const bytes = destination.objects.get(name) as Uint8Array;
    const end = configurationOffset + Buffer.from(bytes).readUInt32LE(12);
    bytes[configurationOffset] = 99;
    bytes.set(createHash("sha256").update(bytes.subarray(0, end)).digest(), end);
  }
  await expectNewer(replay());
});

it("names the release if an entry raises the cluster's version beyond this release's", async () => {
  const { write, replay } = await start({}, { size: 1 });
  await write();
  function apply(): Uint8Array {
    new AddressBook([]).version.raise(99, 1);
    return new Uint8Array(0);
  }
  await expectNewer(replay({ createStateMachine: () => ({ ...keyValueStore(), apply }) }));
});

it("does not take the words of an application's error for a newer format", async () => {
  const { write, replay } = await start({}, { size: 1 });
  await write();
  function apply(): Uint8Array {
    throw new Error("The order has 9 items, but this release supports 8.");
  }
  const createStateMachine = () => ({ ...keyValueStore(), apply });
  await expect(replay({ createStateMachine })).rejects.toThrow(/last good|earlier moment/);
});
