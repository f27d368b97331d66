import { createSimulation } from "@octopii/testing";
import { openWalrus, prepareWalrus } from "@octopii/walrus";
import { expect, it } from "vitest";
import { WalLogStorage } from "../../src/storage/wal-log-storage.ts";

const terms = [1, 1, 1, 2, 4, 4, 4, 4, 4, 5, 6, 6, 6, 9];

it.each([0, 2, 3])("loads the same log with any prefix (compacted to %i)", async (compacted) => {
  await prepareWalrus();
  const world = createSimulation({ seed: 1 });
  const { fileSystem, scheduler, random } = world.process("node");
  const check = async (): Promise<void> => {
    const wal = await openWalrus({ directory: "/log" }, { fileSystem, scheduler, random });
    const storage = new WalLogStorage(wal);
    const data = new Uint8Array(1);
    const entries = terms.map((term, i) => ({
      index: i + 1,
      term,
      kind: "command" as const,
      data,
    }));
    await storage.append(0, null, entries);
    if (compacted > 0) await storage.compact(0, compacted);
    const whole = await storage.load(0);
    for (let index = compacted; index <= terms.length; index++) {
      const read: number[] = [];
      const skipping = new WalLogStorage(wal, {
        findPrefix: async () => ({ index, controlIndexes: [1, 7, 99] }),
        onEntry: (entry) => read.push(entry.index),
      });
      expect(await skipping.load(0)).toEqual(whole);
      const isNeeded = (at: number): boolean => at > index || at === 7 || at === 1;
      expect(read).toEqual(
        entries
          .slice(compacted)
          .map((entry) => entry.index)
          .filter(isNeeded),
      );
    }
  };
  await world.runUntilSettled(check());
});
