import { sleep } from "@octopii/common";
import type { FileSystem } from "@octopii/interfaces";
import { createSimulation } from "@octopii/testing";
import { expect, it } from "vitest";
import { openDestination } from "../src/open-destination.ts";
import type { BackupDestination } from "../src/types.ts";
import { collect } from "./support/destination-contract.ts";

const bytes = Uint8Array.of(1);
const listNames = (length: number): string[] => Array.from({ length }, (_, at) => `1/files/${at}`);

/** A share on which each call first waits for `before`. A running call stands for a thread. */
function create(before: (method: string) => Promise<void> | undefined) {
  const world = createSimulation({ seed: 1 });
  const host = world.process("leader");
  const share = { calls: [] as string[], running: 0, peak: 0 };
  async function call<Result>(method: string, run: () => Promise<Result>): Promise<Result> {
    share.calls.push(method);
    share.peak = Math.max(share.peak, ++share.running);
    try {
      await before(method);
      return await run();
    } finally {
      share.running--;
    }
  }
  const intercept = <Target extends object>(target: Target): Target =>
    new Proxy(target, {
      get(_, key) {
        const member = Reflect.get(target, key);
        if (typeof member !== "function") return member;
        return async (...args: unknown[]) => {
          const result = await call<object>(String(key), () => member.apply(target, args));
          return key === "open" ? intercept(result) : result;
        };
      },
    });
  const { scheduler, random } = host;
  const fileSystem = intercept<FileSystem>(host.fileSystem);
  const expectSpace = () => call("getSpace", async () => undefined);
  const open = (signal?: AbortSignal) =>
    openDestination(
      { destination: "/share" },
      { fileSystem, scheduler, random, expectSpace },
      signal,
    );
  const run = <Result>(work: Promise<Result>) => world.runUntilSettled(work);
  return { world, scheduler, share, open, run };
}

const sendEverything = (destination: BackupDestination) =>
  Promise.allSettled([
    ...listNames(40).map((name) => destination.put(name, bytes)),
    destination.put("1/log/1", bytes),
    destination.get("1/log/0"),
    destination.delete("1/log/2"),
    collect(destination.list("1/log")),
    destination.putHead(bytes, null),
  ]);

it.for([
  ...["stat", "getSpace", "makeDirectory", "open", "write", "read", "sync", "close"],
  ...["rename", "syncDirectory", "readDirectory", "remove"],
])("has one call running if %s hangs, through timeouts and new terms", async (hung) => {
  const outage = Promise.withResolvers<void>();
  let isDown = false;
  let isArmed = false;
  const { world, share, open, run } = create((method) => {
    isDown ||= isArmed && method === hung;
    return isDown ? outage.promise : undefined;
  });
  await run((await open()).put("1/log/0", bytes));
  isArmed = true;
  for (let term = 0; term < 5; term++) {
    const stopping = new AbortController();
    void sendEverything(await open(stopping.signal));
    await world.runFor(150_000);
    stopping.abort();
  }
  expect(share).toMatchObject({ running: 1, peak: 1 });

  share.calls.length = 0;
  outage.resolve();
  await world.runFor(1_000);
  // Only the request that was running continues.
  expect(share.calls.filter((method) => method === "write").length).toBeLessThanOrEqual(1);
  const destination = await open();
  await run(destination.put("1/files/after", bytes));
  expect(await run(destination.get("1/files/after"))).toEqual(bytes);
});

it("shares the calls on a folder among concurrent files, and syncs it last", async () => {
  const { share, open, run } = create(() => undefined);
  const destination = await open();
  await run(destination.put("1/files/first", bytes));
  share.calls.length = 0;
  await run(Promise.all(listNames(32).map((name) => destination.put(name, bytes))));
  // Each file needs open, write, sync, close and rename.
  expect(share.calls.length).toBeLessThanOrEqual(32 * 5 + 6);
  expect(share.calls.at(-1)).toBe("syncDirectory");
});

it("lets the log overtake the parts on a slow share, where none times out", async () => {
  const { world, scheduler, share, open, run } = create((method) =>
    method === "write" ? sleep(scheduler, 5_000) : undefined,
  );
  const destination = await open();
  const parts = Promise.all(listNames(32).map((name) => destination.put(name, bytes)));
  await world.runFor(1_000);
  await run(destination.put("1/log/1", bytes));
  expect(world.now()).toBeLessThan(11_000);
  await run(parts);
  expect(share.calls.filter((method) => method === "write")).toHaveLength(33);
});
