// Data of a newer release is not damaged, so it must be neither repaired nor reported as such.
import { createHash } from "node:crypto";
import { join } from "node:path";
import { createTestDirectory } from "@octopii/test-helpers/temporary-directory";
import { expect, it, onTestFinished, vi } from "vitest";
import { keyValueStore, restoreBackup, verifyBackup } from "../../../packages/core/src/index.ts";
import {
  checkEntryFormat,
  decodeSnapshot,
} from "../../../packages/core/src/machines/typed/stored-format.ts";
import { readHeader } from "../../../packages/extensions/cli/src/data/read-import.ts";
import { encodeValue } from "../../../packages/extensions/store/src/data/encoding/values.ts";
import { decodeCatalog } from "../../../packages/extensions/store/src/data/machine/catalog.ts";
import { hashFnv1a } from "../../../packages/internal/common/src/hash.ts";
import { AddressBook } from "../../../packages/raft-server/src/membership/address-book.ts";
import { claimSnapshots } from "../../../packages/raft-server/src/storage/claim-snapshots.ts";
import type { SimulatedProcess } from "../../../packages/testkit/testing/src/index.ts";
import { decodeText, encodeText, readFixture } from "../fixture.ts";
import { packedFiles } from "../formats/cluster-version-3.ts";
import { startTable, typedTable } from "../formats/nodes.ts";
import { copyDisk, getNodeOptions, getSystem, simulate, spawn, startNode } from "../simulation.ts";

const newerFormat = 99;
const refusal = /^(?!.*(damaged|corrupt|another backup)).* 99\b.*release (of Octopii )?that wrote/;

const start = (process: SimulatedProcess, size = 1) =>
  startNode(process, getNodeOptions(1, size), { stateMachine: keyValueStore() });

it("refuses the snapshot and the backup of a newer cluster version", () =>
  simulate(async (world) => {
    const process = spawn(world, 1);
    const node = await start(process);
    // The node acts as the newer release until it has closed.
    const members = new AddressBook([]).encode().with(0, newerFormat);
    vi.spyOn(AddressBook.prototype, "encode").mockReturnValue(members);
    vi.spyOn(AddressBook.prototype, "restore").mockImplementation(async (reader) => {
      await reader.expect(members.length);
    });
    onTestFinished(() => void vi.restoreAllMocks());
    await node.revokeCertificate("A0", { skipChecksum: true });
    await node.snapshot();
    await node.backup("/newer.backup");
    await node.close();
    vi.restoreAllMocks();

    const options = { ...getNodeOptions(1, 1), directory: "/restored" };
    const system = getSystem(process);
    await expect(verifyBackup("/newer.backup", system)).rejects.toThrow(refusal);
    await expect(restoreBackup("/newer.backup", options, system)).rejects.toThrow(refusal);
    await expect(start(process.restart())).rejects.toThrow(refusal);
  }));

// Packs, copies, kinds of entries and the catalog's markers have no version but the cluster's.
it("refuses the files of a newer cluster version, and changes none of them", async () => {
  const files = new Map(await packedFiles.record());
  const { checksum: _, ...recorded } = JSON.parse(decodeText(files.get("n1/node.json")));
  const identity = { ...recorded, clusterVersion: newerFormat };
  const checksum = hashFnv1a(JSON.stringify(identity));
  files.set("n1/node.json", encodeText(JSON.stringify({ ...identity, checksum })));
  for (const [path, bytes] of files) if (path.startsWith("n1/blobs/")) bytes.fill(newerFormat);
  await simulate(async (world) => {
    const process = spawn(world, 1, files);
    await expect(startTable(typedTable, process)).rejects.toThrow(refusal);
    expect(copyDisk(process)).toEqual(files);
  });
});

it("refuses a snapshot with a newer configuration, and quarantines nothing", () =>
  simulate(async (world) => {
    const files = readFixture("f1af78e2/core-directories");
    for (const [path, bytes] of files) {
      if (!path.startsWith("n1/snapshots/0")) continue;
      const configurationOffset = 40;
      const end = configurationOffset + Buffer.from(bytes).readUInt32LE(12);
      bytes[configurationOffset] = newerFormat;
      bytes.set(createHash("sha256").update(bytes.subarray(0, end)).digest(), end);
    }
    const process = spawn(world, 1, files);
    await expect(start(process, 2)).rejects.toThrow(refusal);
    expect([...copyDisk(process).keys()].join()).not.toContain("quarantine");
  }));

it("refuses a newer owner file of snapshots, and leaves it unchanged", () =>
  simulate(async (world) => {
    const files = new Map([["s/group-0.node-1.owner", encodeText(`{"format":${newerFormat}}`)]]);
    const process = spawn(world, 1, files);
    const claim = { group: 0, id: 1, initialVoters: [1] };
    await expect(claimSnapshots(process.fileSystem, "/s", claim)).rejects.toThrow(refusal);
    expect(copyDisk(process)).toEqual(files);
  }));

it("refuses a newer entry and snapshot of a typed machine", async () => {
  const bytes = Uint8Array.of(0xfe, newerFormat, ...new Uint8Array(16));
  expect(() => checkEntryFormat(bytes)).toThrow(refusal);
  await expect(decodeSnapshot(ReadableStream.from([bytes]))).rejects.toThrow(refusal);
});

it("refuses a newer export of a store", async () => {
  const name = "export.jsonl";
  const path = join(createTestDirectory({ [name]: `{"$export":{"format":${newerFormat}}}` }), name);
  const header = readHeader({ name, path, format: "jsonl", start: 0, mapping: undefined });
  await expect(header).rejects.toThrow("The export has format 99. Use the CLI that wrote it.");
});

it("refuses a newer catalog of a store", () => {
  expect(() => decodeCatalog(encodeValue({ format: newerFormat }))).toThrow(refusal);
});
