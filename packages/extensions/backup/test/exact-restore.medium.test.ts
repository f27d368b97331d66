import { keyValueClient } from "@octopii/core";
import { describe, expect, it } from "vitest";
import { limitOperations } from "../src/limit-operations.ts";
import { readAhead } from "../src/read-ahead.ts";
import { start } from "./support/start-cluster.ts";

const failure = (code: string, message: string) => ({
  code: `OCTOPII_CORE_BACKUP_${code}`,
  message: expect.stringContaining(message),
});

/** Starts a single node, and uploads a log object for each of `count` writes. */
async function startWithObjects(count: number) {
  const cluster = await start({ maxLagMs: 200 }, { size: 1 });
  for (let at = 0; at < count; at++) {
    await cluster.run(keyValueClient(cluster.leader()).put("count", Buffer.from(`${at + 1}`)));
    await cluster.world.runFor(400);
  }
  return cluster;
}

describe("a restore", () => {
  it("reaches a time only if the backup is complete until then", async () => {
    const { world, destination, write, replay, now, crash } = await startWithObjects(1);
    await world.runFor(15_000);
    destination.before = () => Promise.reject(new Error("403 Forbidden"));
    await write();
    const time = now();
    crash(1);
    destination.before = () => undefined;
    const { completeAt, createdAt, revision } = await replay();
    expect(completeAt).toBeGreaterThan(createdAt + 5_000);
    expect(await replay({ time: completeAt })).toMatchObject({ revision, problems: [] });
    for (const later of [completeAt + 1, time])
      await expect(replay({ time: later })).rejects.toMatchObject(
        failure("INVALID", `is complete until ${new Date(completeAt).toISOString()}`),
      );
  });

  it("refuses a time that the leader forgot while the share was unmounted", async () => {
    const { world, run, leader, destination, write, replay, now } = await startWithObjects(1);
    const unmounted = new Map(destination.objects);
    destination.objects.clear();
    await world.runFor(15_000);
    await write();
    const time = now();
    for (const _ of [1, 2, 3]) await write();
    await run(leader().snapshot());
    await world.runFor(1_000);
    destination.objects.clear();
    for (const [name, bytes] of unmounted) destination.objects.set(name, bytes);
    await world.runFor(15_000);
    expect((await replay()).rows.size).toBe(6);
    await expect(replay({ time }).then(({ rows }) => [...rows.keys()])).rejects.toMatchObject(
      failure("INVALID", "Select a revision"),
    );
  });

  it("fails without its newest object, and names the last revision that it can restore", async () => {
    const { destination, replay, crash } = await startWithObjects(3);
    crash(1);
    const { completeAt, revision } = await replay();
    destination.objects.delete(destination.find("/log/").at(-1) as string);
    await expect(replay()).rejects.toMatchObject({
      ...failure("INVALID", `last good moment is revision ${revision - 1} at`),
      details: { isEndMissing: true, lastGood: { revision: revision - 1 } },
    });
    expect((await replay({ revision: revision - 1 })).rows.get("count")).toBe("2");
    await expect(replay({ time: completeAt })).rejects.toMatchObject(
      failure("INVALID", "the log is missing"),
    );
  });

  it("uses the only successor of the head", async () => {
    const cluster = await startWithObjects(2);
    const head = cluster.destination.objects.get("head") as Uint8Array;
    await cluster.write();
    cluster.crash(1);
    cluster.destination.objects.set("head", head);
    expect((await cluster.replay()).rows.has("key 1")).toBe(true);
  });

  it("follows the links if the head is missing, but reports no later time", async () => {
    const { destination, replay, crash } = await startWithObjects(2);
    crash(1);
    const { rows, createdAt, history } = await replay();
    destination.objects.delete("head");
    await expect(replay()).rejects.toMatchObject(failure("INVALID", "--history"));
    expect(await replay({ history })).toMatchObject({
      rows,
      problems: [expect.stringContaining("head")],
    });
    await expect(replay({ history, time: createdAt + 1 })).rejects.toMatchObject(
      failure("INVALID", "ends before"),
    );
  });

  it("lists the choices if the head is missing and two histories have no end", async () => {
    const [own, other] = [await startWithObjects(1), await startWithObjects(2)];
    const { history } = await own.replay();
    const { history: seeded } = await other.replay();
    own.crash(1);
    // Both simulations have the same seed, so give the other history an ID of its own.
    const pad = (id: number) => String(id).padStart(16, "0");
    const [marker = ""] = other.destination.find("histories/");
    own.destination.objects.set(marker.replace(pad(seeded), pad(7)), new Uint8Array(0));
    own.destination.objects.delete("head");
    await expect(own.replay()).rejects.toMatchObject(failure("INVALID", `histories 7, ${history}`));
    expect((await own.replay({ history })).rows.get("count")).toBe("1");
  });

  it("does not select a snapshot that a wrong clock has dated before its writes", async () => {
    const cluster = await start({ retentionMs: 100_000 }, { size: 1 });
    await cluster.write();
    const time = cluster.now();
    await cluster.world.runFor(10_000);
    await cluster.write();
    cluster.leaderProcess().stepWallClock(-3_600_000);
    await cluster.write();
    expect(cluster.destination.find("/snapshots/")).toHaveLength(2);
    await expect(cluster.replay({ time })).rejects.toMatchObject(
      failure("INVALID", "clock was wrong"),
    );
  });

  it("does not include a later write that a wrong clock has dated back", async () => {
    const { world, leaderProcess, write, replay, now } = await start({}, { size: 1 });
    await write();
    const time = now();
    await world.runFor(10_000);
    for (const ms of [-3_600_000, 3_600_000]) {
      leaderProcess().stepWallClock(ms);
      await write();
    }
    const end = now();
    await write();
    await expect(replay({ time })).rejects.toMatchObject(failure("INVALID", "clock was wrong"));
    expect((await replay({ time: end })).rows.size).toBe((await replay()).rows.size - 1);
  });

  it.each(["/parts/", "/log/"])(
    "does not report a failed request for %s as damage",
    async (part) => {
      const { destination, replay, crash } = await startWithObjects(3);
      crash(1);
      const { revision } = await replay();
      const failing = destination.find(part).at(-1);
      destination.before = (_, name) => {
        if (name === failing) throw new Error("ECONNRESET");
      };
      for (const target of [{}, { revision: revision - 1 }]) {
        const error = await replay(target).catch((cause: Error) => cause);
        expect(error).toMatchObject(failure("FAILED", "ECONNRESET"));
        expect(String(error)).not.toMatch(/revision|moment/);
      }
    },
  );

  it("downloads in parallel, with progress, and only once with a cache", async () => {
    const { destination, replay, crash, sleep } = await startWithObjects(50);
    crash(1);
    const requests = { all: 0, active: 0, peak: 0 };
    destination.before = async (operation) => {
      if (operation !== "get") return;
      requests.all++;
      requests.peak = Math.max(requests.peak, ++requests.active);
      await sleep(25);
      requests.active--;
    };
    const cache = new Map<string, Uint8Array>();
    let progress: number[] = [];
    const { rows } = await replay({ cache, onProgress: (...counts) => (progress = counts) });
    expect((await replay({ cache })).rows).toEqual(rows);
    expect(rows.get("count")).toBe("50");
    expect(requests).toEqual({ all: cache.size, active: 0, peak: 32 });
    expect(progress).toEqual([cache.size, cache.size]);
  });
});

it("downloads at most 32 MiB of large objects ahead", async () => {
  const part = new Uint8Array(8 * 1024 * 1024);
  const started: string[] = [];
  const read = readAhead([..."abcdefgh"], async (name) => {
    started.push(name);
    return part;
  });
  for (const position of [0, 1, 0, 2]) await read(position);
  expect(started.join("")).toBe("abcdef");
});

it("does not replace a deleted object with the one that a copy failed to add", async () => {
  const cluster = await start({}, { size: 1 });
  const { destination } = cluster;
  await cluster.write(1);
  const image = cluster.image(1);
  destination.before = (operation) =>
    operation === "putHead" ? new Promise(() => undefined) : undefined;
  await cluster.write(10);
  const revision = cluster.leader().status().appliedIndex;
  const earlier = destination.find("/log/");
  cluster.crash(1);
  destination.before = () => undefined;
  cluster.getProcess(1).disk.restore(image);
  await cluster.start(1);
  for (const count of [1, 20]) await cluster.write(count);
  const [rival] = destination.find("/log/").filter((name) => !earlier.includes(name));
  destination.objects.delete(rival as string);
  for (const options of [{}, { revision }])
    await expect(cluster.replay(options)).rejects.toThrow("the log is missing");
});

it("dates a write that a restarted node applies before it knows the cluster's time", async () => {
  const cluster = await start({}, { size: 1 });
  await cluster.restart(1);
  await cluster.world.runFor(200);
  await cluster.run(keyValueClient(await cluster.elect()).put("early", Buffer.from("write")));
  const time = cluster.now() + 150;
  await cluster.world.runFor(15_000);
  expect((await cluster.replay({ time })).rows.get("early")).toBe("write");
});

it("refuses a time if the next write was uploaded by a leader that had applied it late", async () => {
  const { world, run, leader, destination, replay, now } = await start();
  const late = (leader().id % 3) + 1;
  const others = [1, 2, 3].filter((id) => id !== late).map((id) => `n${id}`);
  destination.before = () => Promise.reject(new Error("503 Service Unavailable"));
  world.network.partition([`n${late}`], others);
  await run(keyValueClient(leader()).put("missed", Buffer.from("write")));
  const time = now() + 1_000;
  await world.runFor(5_000);
  world.network.heal();
  await world.runFor(5_000);
  await run(leader().transferLeadership(late));
  destination.before = () => undefined;
  await world.runFor(30_000);
  await expect(replay({ time })).rejects.toMatchObject(failure("INVALID", "change of leader"));
});

it("lists a week of objects with few listings", async () => {
  const { world, run, destination } = await startWithObjects(0);
  const names = Array.from({ length: 242_000 }, (_, at) => String(at));
  let listings = 0;
  destination.list = async function* (folder, after) {
    if (folder !== "week") return;
    listings++;
    yield* names.slice(Number(after ?? -1) + 1);
  };
  const { scheduler } = world.process("reader");
  const limited = limitOperations(destination, scheduler, new AbortController().signal);
  const count = async (): Promise<number> => {
    let matches = 0;
    for await (const name of limited.list("week")) if (name === names[matches]) matches++;
    return matches;
  };
  expect(await run(count())).toBe(names.length);
  expect(listings).toBeLessThan(15);
});
