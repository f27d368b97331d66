// A directory whose head is the file with the highest number in the folder `head`.
import type { FileSystem } from "@octopii/interfaces";
import { createSimulation, type SimulatedProcess } from "@octopii/testing";
import { describe, expect, it } from "vitest";
import { DirectoryDestination } from "../src/directory-destination.ts";

const getName = (number: number): string => `/backup/head/${String(number).padStart(16, "0")}`;

function create(seed = 1) {
  const world = createSimulation({ seed });
  const machine = world.process("n1");
  // A crash has left an earlier head, and the temporary file of a later one.
  machine.disk.restore(
    new Map([
      [getName(8), Uint8Array.of(8)],
      [getName(9), Uint8Array.of(9)],
      [`${getName(10)}.123`, Uint8Array.of(10)],
    ]),
  );
  return { machine, run: <T>(work: Promise<T>) => world.runUntilSettled(work) };
}

/** Opens the directory. `before` runs before each operation on it or on one of its files. */
function open({ fileSystem, random }: SimulatedProcess, before?: () => unknown) {
  const intercept = <T extends object>(target: T): T =>
    new Proxy(target, {
      get(_, key) {
        const member = Reflect.get(target, key);
        if (typeof member !== "function") return member;
        return async (...args: unknown[]) => {
          await before?.();
          const result = await member.apply(target, args);
          return key === "open" ? intercept(result) : result;
        };
      },
    });
  return new DirectoryDestination("/backup", {
    fileSystem: intercept<FileSystem>(fileSystem),
    random,
  });
}

const read = async (destination: DirectoryDestination) => (await destination.getHead())?.bytes[0];

async function write(destination: DirectoryDestination, byte: number) {
  const head = await destination.getHead();
  return destination.putHead(Uint8Array.of(byte), head?.version ?? null);
}

/** Calls `test` with a hook that runs an action at the first operation, the second, and so on. */
async function atEachOperation(test: (at: (act: () => unknown) => () => unknown) => Promise<void>) {
  for (let step = 0, count = 1; count >= step; step++) {
    count = 0;
    await test((act) => () => (count++ === step ? act() : undefined));
    expect(count).toBeGreaterThan(0);
  }
}

it("reads the newest head, and changes nothing", async () => {
  const { machine, run } = create();
  const before = machine.disk.durableImage();
  expect(await run(read(open(machine)))).toBe(9);
  expect(await run(open(machine).putHead(Uint8Array.of(1), null))).toBeNull();
  expect(machine.disk.durableImage()).toEqual(before);
  expect(machine.disk.listDirectory("/backup")).toEqual(["head"]);
});

describe.each(["kill", "crash"] as const)("after a %s", (stop) => {
  it.each([1, 2, 3, 4])("has the old or the new head, at any point (seed %i)", async (seed) => {
    const found = new Set<unknown>();
    await atEachOperation(async (at) => {
      const { machine, run } = create(seed);
      const isWritten = await run(
        new Promise((resolve, reject) => {
          const hook = at(() => new Promise(() => resolve(false)));
          write(open(machine, hook), 20).then(() => resolve(true), reject);
        }),
      );
      machine[stop]();
      const restarted = machine.restart();
      const head = await run(read(open(restarted)));
      expect(isWritten ? [20] : [9, 20]).toContain(head);
      found.add(head);
      expect(await run(write(open(restarted), 21))).not.toBeNull();
      const heads = [...restarted.disk.durableImage()].filter(([path]) => /head\b/.test(path));
      expect(heads.filter(([path]) => !path.endsWith(".tmp"))).toEqual([
        ["/backup/head", Uint8Array.of(21)],
      ]);
    });
    expect(found).toEqual(new Set([9, 20]));
  });
});

it("lets only one of two writers succeed, wherever the first one pauses", async () => {
  await atEachOperation(async (at) => {
    const { machine, run } = create();
    const { version } = (await run(open(machine).getHead())) ?? { version: null };
    const winners: number[] = [];
    const put = async (byte: number, before?: () => unknown) => {
      const result = open(machine, before).putHead(Uint8Array.of(byte), version);
      if ((await result.catch(() => null)) !== null) winners.push(byte);
    };
    const overtake = at(() => put(21));
    await run(put(20, overtake));
    expect(winners).toEqual([await run(read(open(machine)))]);
  });
});

it("never hides the head from a reader that pauses during the conversion", async () => {
  await atEachOperation(async (at) => {
    const { machine, run } = create();
    const convert = at(() => write(open(machine), 20));
    const reader = open(machine, convert);
    expect([9, 20]).toContain(await run(read(reader).catch(() => read(reader))));
  });
});

it("keeps the head of a paused writer of the older layout", async () => {
  await atEachOperation(async (at) => {
    const { machine, run } = create();
    const { version } = (await run(open(machine).getHead())) ?? { version: null };
    const winners: number[] = [];
    const writeNumbered = at(() =>
      open(machine)
        .put(getName(10).replace("/backup/", ""), Uint8Array.of(10))
        .then(
          () => winners.push(10),
          () => undefined,
        ),
    );
    const result = open(machine, writeNumbered).putHead(Uint8Array.of(20), version);
    if ((await run(result.catch(() => null))) !== null) winners.push(20);
    expect(winners).toEqual([await run(read(open(machine)))]);
    await run(write(open(machine), 21));
    expect(machine.disk.readDurable("/backup/head")).toEqual(Uint8Array.of(21));
  });
});
