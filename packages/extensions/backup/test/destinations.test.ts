import { mkdtemp, readdir, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { sleep } from "@octopii/common";
import { keyValueStore } from "@octopii/core";
import { nodeFileSystem, systemRandom } from "@octopii/system";
import { MemoryDestination } from "@octopii/test-helpers/memory-destination";
import { createCluster } from "@octopii/test-helpers/simulated-cluster";
import { describe, expect, it, onTestFinished } from "vitest";
import { DirectoryDestination } from "../src/directory-destination.ts";
import { DestinationError, limitOperations } from "../src/limit-operations.ts";
import { collect, describeDestinationContract } from "./support/destination-contract.ts";

describe("a destination in memory", () => {
  describeDestinationContract(async () => new MemoryDestination());
});

describe("a directory", () => {
  async function createRoot(): Promise<string> {
    const root = await mkdtemp(join(tmpdir(), "octopii-destination-"));
    onTestFinished(() => rm(root, { recursive: true, force: true }));
    return root;
  }
  const open = (root: string, fileSystem = nodeFileSystem) =>
    new DirectoryDestination(root, { fileSystem, random: systemRandom });

  describeDestinationContract(async () => {
    const root = await createRoot();
    // The requests of one process take turns. A file system of its own lets each writer race.
    return Object.assign(open(root), {
      putHead: (bytes: Uint8Array, version: string | null) =>
        open(root, { ...nodeFileSystem }).putHead(bytes, version),
    });
  });

  it.each(["open", "rename"])("rejects a writer that pauses before its %s", async (step) => {
    const root = await createRoot();
    const fast = open(root);
    const first = await fast.putHead(Buffer.of(1), null);
    let newest = first;
    const overtake = async (): Promise<void> => {
      for (const byte of [2, 3]) newest = await fast.putHead(Buffer.of(byte), newest);
    };
    const slow = open(root, {
      ...nodeFileSystem,
      async open(path, options) {
        if (step === "open" && options.mode === "create") await overtake();
        return nodeFileSystem.open(path, options);
      },
      async rename(from, to) {
        if (step === "rename" && to.endsWith("/head")) await overtake();
        return nodeFileSystem.rename(from, to);
      },
    });
    expect(await slow.putHead(Buffer.of(9), first)).toBeNull();
    expect(await fast.getHead()).toEqual({ bytes: Uint8Array.of(3), version: newest });
    expect(await readdir(root)).toEqual(["head"]);
  });
});

describe("limitOperations", () => {
  function create() {
    const { world, run } = createCluster(keyValueStore);
    const { scheduler } = world.process("operator");
    const stored = new MemoryDestination();
    const limited = limitOperations(stored, scheduler, new AbortController().signal);
    return { world, run, scheduler, stored, limited };
  }

  it("retries through an outage of 10 s, and then reports the cause", async () => {
    const { world, run, stored, limited } = create();
    let endsAt = world.now() + 10_000;
    stored.before = () => (world.now() < endsAt ? Promise.reject(new Error("reset")) : undefined);
    await run(limited.put("a", Buffer.of(1)));
    endsAt = Infinity;
    expect(await run(limited.get("a").catch((error) => error))).toStrictEqual(
      new DestinationError("reset", { cause: new Error("reset") }),
    );
  });

  it("continues a listing that fails in its second page", async () => {
    const { run, stored, limited } = create();
    const names = Array.from({ length: 1_500 }, (_, at) => String(1_000 + at));
    for (const name of names) await stored.put(`log/${name}`, Buffer.of());
    let requests = 0;
    stored.before = () => (++requests === 2 ? Promise.reject(new Error("reset")) : undefined);
    expect(await run(collect(limited.list("log")))).toEqual(names);
    expect(requests).toBe(3);
  });

  it("times out only a transfer that makes no progress", async () => {
    const { world, scheduler, stored, limited } = create();
    stored.get = async (name, _?: AbortSignal, onProgress?: () => void) => {
      for (let step = 0; step < 10; step++) {
        await sleep(scheduler, 50_000);
        if (name === "slow") onProgress?.();
      }
      return null;
    };
    const results = Promise.allSettled([limited.get("slow"), limited.get("stalled")]);
    await world.runFor(501_000);
    expect(await results).toMatchObject([
      { value: null },
      { reason: expect.any(DestinationError) },
    ]);
  });

  it("recognizes its own head after a lost response", async () => {
    const { run, stored, limited } = create();
    const putHead = stored.putHead.bind(stored);
    stored.putHead = async (bytes, version) => {
      if ((await putHead(bytes, version)) !== null) throw new Error("reset");
      return null;
    };
    const version = await run(limited.putHead(Buffer.of(1), null));
    expect(await stored.getHead()).toMatchObject({ version });
    expect(await run(limited.putHead(Buffer.of(2), null))).toBeNull();
  });

  it.each(["If-None-Match", "If-Match"])(
    "refuses a destination that ignores %s",
    async (header) => {
      const { run, stored, limited } = create();
      const putHead = stored.putHead.bind(stored);
      stored.putHead = async (bytes, version) => {
        const isIgnored = (version === null) === (header === "If-None-Match");
        return putHead(bytes, isIgnored ? ((await stored.getHead())?.version ?? null) : version);
      };
      await expect(run(limited.putHead(Buffer.of(1), null))).rejects.toThrow(
        "ignores the condition",
      );
    },
  );
});
