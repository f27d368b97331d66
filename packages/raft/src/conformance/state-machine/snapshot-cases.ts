import assert from "node:assert/strict";
import type { CaseTable } from "../case.js";
import { inChunks, type MachineHarness, readAll } from "./harness.js";

async function restored(harness: MachineHarness<unknown>): Promise<void> {
  for (const cut of harness.cuts) {
    const machine = await harness.create();
    await machine.restore(inChunks(await harness.snapshotAt(cut), 1_000), cut);
    await harness.expectAt(machine, cut, `restored from a snapshot taken after ${cut} commands`);
  }
}

async function momentOfCall(harness: MachineHarness<unknown>): Promise<void> {
  for (const cut of harness.cuts) {
    const source = await harness.create();
    await source.applyTo(cut);
    const snapshot = source.snapshot();
    // Apply the remaining commands before reading the snapshot.
    await source.applyTo(harness.commands.length, 1);
    const machine = await harness.create();
    await machine.restore(inChunks(await readAll(snapshot), 1_000), cut);
    await harness.expectAt(
      machine,
      cut,
      `restored from a snapshot of ${cut} commands, which was read after all others were applied`,
    );
  }
}

async function readInBetween(harness: MachineHarness<unknown>): Promise<void> {
  for (const cut of harness.cuts) {
    const source = await harness.create();
    await source.applyTo(cut);
    const bytes: number[] = [];
    let applied = cut;
    for await (const chunk of source.snapshot()) {
      for (const byte of chunk) bytes.push(byte);
      applied = Math.min(harness.commands.length, applied + 1);
      await source.applyTo(applied);
    }
    const machine = await harness.create();
    await machine.restore(inChunks(Uint8Array.from(bytes), 1_000), cut);
    await harness.expectAt(
      machine,
      cut,
      `restored from a snapshot of ${cut} commands that was read while others were applied`,
    );
    await harness.expectAt(source, applied, "the source of a snapshot");
  }
}

async function otherChunks(harness: MachineHarness<unknown>): Promise<void> {
  const cut = harness.commands.length - 1;
  const bytes = await harness.snapshotAt(cut);
  for (const chunkBytes of [1, 2, 3, 5, 64, bytes.length + 1]) {
    const machine = await harness.create();
    await machine.restore(inChunks(bytes, chunkBytes), cut);
    await harness.expectAt(machine, cut, `restored from chunks of ${chunkBytes} bytes`);
  }
  const gaps = async function* (): AsyncGenerator<Uint8Array, void, void> {
    for await (const chunk of inChunks(bytes, 4)) {
      yield new Uint8Array(0);
      yield chunk;
    }
    yield new Uint8Array(0);
  };
  const machine = await harness.create();
  await machine.restore(gaps(), cut);
  await harness.expectAt(machine, cut, "restored from chunks that include empty ones");
}

async function overExisting(harness: MachineHarness<unknown>): Promise<void> {
  const { length } = harness.commands;
  for (const cut of harness.cuts) {
    const machine = await harness.create();
    await machine.applyTo(length);
    await machine.restore(inChunks(await harness.snapshotAt(cut), 1_000), cut);
    await harness.expectAt(
      machine,
      cut,
      `a state of ${length} commands, replaced by a snapshot of ${cut}`,
    );
  }
}

async function again(harness: MachineHarness<unknown>): Promise<void> {
  const machine = await harness.create();
  for (const cut of [...harness.cuts, ...harness.cuts].reverse()) {
    await machine.restore(inChunks(await harness.snapshotAt(cut), 1_000), cut);
    const copy = await harness.create();
    await copy.restore(inChunks(await readAll(machine.snapshot()), 1_000), cut);
    await harness.expectAt(
      copy,
      cut,
      `restored from a snapshot of a state that was itself restored at ${cut} commands`,
    );
  }
  await harness.expectAt(machine, harness.cuts[0] ?? 0, "restored repeatedly");
}

async function snapshotOutlivesRestore(harness: MachineHarness<unknown>): Promise<void> {
  const cut = harness.commands.length - 1;
  const source = await harness.create();
  await source.applyTo(cut);
  const snapshot = source.snapshot();
  await source.restore(inChunks(await harness.snapshotAt(1), 1_000), 1);
  await source.applyTo(2);
  const machine = await harness.create();
  await machine.restore(inChunks(await readAll(snapshot), 1_000), cut);
  await harness.expectAt(
    machine,
    cut,
    "restored from a snapshot of a state that was then replaced",
  );
}

async function failingSource(harness: MachineHarness<unknown>): Promise<void> {
  const cut = harness.commands.length - 1;
  const bytes = await harness.snapshotAt(cut);
  const broken = new Error("failed to read the rest of the snapshot");
  const breaking = async function* (after: number): AsyncGenerator<Uint8Array, void, void> {
    yield bytes.slice(0, after);
    throw broken;
  };
  const machine = await harness.create();
  for (const after of [0, Math.floor(bytes.length / 2), bytes.length]) {
    await assert.rejects(
      machine.restore(breaking(after), cut),
      (error) => !(error instanceof assert.AssertionError),
      "restore must reject when reading its chunks fails",
    );
  }
  await machine.restore(inChunks(bytes, 1_000), cut);
  await harness.expectAt(machine, cut, "restored successfully after failed attempts");
}

async function cancelled(harness: MachineHarness<unknown>): Promise<void> {
  const cut = harness.commands.length - 1;
  const source = await harness.create();
  await source.applyTo(cut);
  for await (const chunk of source.snapshot()) if (chunk.length > 0) break;
  await source.snapshot().return();
  const machine = await harness.create();
  await machine.restore(inChunks(await readAll(source.snapshot()), 1_000), cut);
  await harness.expectAt(machine, cut, "restored from a snapshot taken after cancelled ones");
  await harness.expectAt(source, cut, "a state machine whose snapshots were cancelled");
}

/** Taking and restoring snapshots. */
export const snapshotCases: CaseTable<MachineHarness<unknown>> = {
  "captures the whole state in a snapshot": restored,
  "captures the state at the call, not at the first read": momentOfCall,
  "applies commands while a snapshot is read": readInBetween,
  "restores from chunks of any size": otherChunks,
  "replaces the existing state on restore": overExisting,
  "snapshots and restores a restored state again": again,
  "keeps a snapshot valid while its source is restored": snapshotOutlivesRestore,
  "rejects restore when its data fails, and allows a retry": failingSource,
  "lets a snapshot reader stop early": cancelled,
};
