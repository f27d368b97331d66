import { Writable } from "node:stream";
import { startCluster } from "@octopii/test-helpers/simulated-store-cluster";
import { describe, expect, it } from "vitest";
import { encodeKey } from "../src/data/encoding/keys.ts";
import { encodeValue, readValue } from "../src/data/encoding/values.ts";
import { CheckedRows } from "../src/data/machine/checked-rows.ts";
import { defineStore, type Engine, memoryEngine, table } from "../src/index.ts";

const store = defineStore({
  name: "rows",
  tables: { t: table<number>() },
  commands: {
    put: ({ db }, [key, value]: [string, number]) => db.t.set(key, value),
    copy({ db }) {
      let value: number;
      try {
        value = db.t.get("a") ?? -2;
      } catch {
        value = -1;
      }
      db.t.set("copy", value);
      return value;
    },
  },
  queries: {
    get({ db }, key: string) {
      try {
        return db.t.get(key);
      } catch {
        return -1;
      }
    },
  },
});
const keyOfA = encodeKey("t", "a");

/** An engine that throws for the rows in `damaged`, as one with checksums does. */
function createEngine() {
  const memory = memoryEngine();
  const faults = { damaged: new Set<string>(), isPermanent: false, restores: 0 };
  const check = (key: string): void => {
    if (faults.damaged.has(key)) throw new Error("bad checksum");
  };
  const get = (key: string) => {
    check(key);
    return memory.get(key);
  };
  const engine: Engine = {
    ...memory,
    get,
    peek: get,
    *range(from, to, reverse) {
      for (const row of memory.range(from, to, reverse)) {
        check(row[0]);
        yield row;
      }
    },
    restore(rows) {
      faults.restores++;
      if (!faults.isPermanent) faults.damaged.clear();
      return memory.restore(rows);
    },
  };
  return { engine, faults };
}

/** @param rewrite - Changes the entries that a node applies, as a flipped bit in memory would. */
async function start(rewrite = (_id: number, command: Uint8Array) => command) {
  const engines = [createEngine(), createEngine(), createEngine()];
  const alarms: string[] = [];
  const warnings: string[] = [];
  const ignore = () => undefined;
  const warn = (_fields: object, message: string) => void warnings.push(message);
  const logger = { trace: ignore, debug: ignore, info: ignore, warn, error: ignore };
  const find = (id: number) => engines[id - 1] as ReturnType<typeof createEngine>;
  const cluster = await startCluster(store, {
    options: (id) => ({ engine: find(id).engine }),
    dependencies: (id) => ({
      logger,
      onEvent(event) {
        if (event.type === "alarm" && event.alarm.type === "stateDamaged")
          alarms.push(`${id} ${event.isActive ? "raised" : "cleared"}`);
      },
      wrapStateMachine(machine) {
        const apply = machine.apply.bind(machine);
        machine.apply = (command, context) => apply(rewrite(id, command), context);
        return machine;
      },
    }),
  });
  const { run, nodes, leader } = cluster;
  await run(leader().commands.put(["a", 1]));
  const readAll = (key: string) => run(Promise.all(nodes.map((node) => node.queries.get(key))));
  await readAll("a");
  for (const { faults } of engines) faults.restores = 0;
  const pick = (role: "leader" | "follower") => {
    const node = cluster[role]();
    const { id } = node.cluster;
    return { node, id, ...find(id), repaired: [`${id} raised`, `${id} cleared`] };
  };
  return { ...cluster, alarms, warnings, readAll, pick };
}

describe("a row that the engine cannot read", () => {
  it("is not returned by a query that catches the error", async () => {
    const { run, pick, alarms } = await start();
    const { node, faults, repaired } = pick("follower");
    faults.damaged.add(keyOfA);
    expect(await run(node.queries.get("a"))).toBe(1);
    expect(alarms).toEqual(repaired);
  });

  it("is not used by a command that catches the error, and its leader hands over", async () => {
    const { run, pick, alarms, warnings, readAll, elect } = await start();
    const { node, faults, repaired } = pick("leader");
    faults.damaged.add(keyOfA);
    expect(await run(node.commands.copy())).toBe(1);
    expect(await readAll("copy")).toEqual([1, 1, 1]);
    expect(alarms).toEqual(repaired);
    expect(await elect()).not.toBe(node);
    expect(warnings).not.toContain("Handler failed");
  });

  it("does not halt the replica that applies an entry to it", async () => {
    const { run, pick, alarms, readAll, leader } = await start();
    const { node, faults, repaired } = pick("follower");
    await run(node.cluster.snapshot());
    faults.damaged.add(keyOfA);
    for (let value = 2; value <= 9; value++) await run(leader().commands.put(["a", value]));
    expect(await readAll("a")).toEqual([9, 9, 9]);
    expect(alarms).toEqual(repaired);
  });

  it("does not end a watch or make it skip a change", async () => {
    const { run, pick, alarms } = await start();
    const { node, engine, faults, repaired } = pick("follower");
    for (const [key] of engine.range("$history\0", "$history\x01", false)) faults.damaged.add(key);
    const changes = node.watch("t", { afterRevision: 0 });
    expect((await run(changes.next())).value).toMatchObject({ key: "a", value: 1 });
    expect(alarms).toEqual(repaired);
  });

  it("is repaired while entries arrive faster than the engine commits", async () => {
    const engines = [createEngine(), createEngine(), createEngine()] as const;
    let commit = async (): Promise<void> => undefined;
    const persistence = {
      open: async () => null,
      persist: () => commit(),
      close: async () => undefined,
    };
    const { run, world, leader, follower } = await startCluster(store, {
      options: (id) => ({
        engine: { ...(engines[id - 1]?.engine as Engine), persistence },
      }),
    });
    const node = follower();
    const { scheduler } = world.process(`n${node.cluster.id}`);
    commit = () => new Promise((resolve) => scheduler.setTimer(50, resolve));
    await run(leader().commands.put(["a", 1]));
    await run(node.queries.get("a"));
    engines[node.cluster.id - 1]?.faults.damaged.add(keyOfA);
    let value: number | undefined;
    const read = node.queries.get("a").then((result) => (value = result));
    for (let i = 0; i < 200 && value === undefined; i++) {
      await run(leader().commands.put(["b", i]));
      await world.runFor(5);
    }
    expect(value).toBe(1);
    await run(read);
  });

  it("is repaired only five times if the damage returns", async () => {
    const { run, world, pick, leader } = await start();
    const { node, faults } = pick("follower");
    faults.isPermanent = true;
    faults.damaged.add(keyOfA);
    await world.runFor(30_000);
    expect(faults.restores).toBe(5);
    expect(node.cluster.status().alarms).toMatchObject([
      { type: "stateDamaged", message: expect.stringContaining("makes no more") },
    ]);
    await run(leader().commands.put(["b", 1]));
    const read = node.queries.get("b", { consistency: "stale", timeoutMs: 500 });
    await expect(run(read)).rejects.toMatchObject({ outcome: "failed" });
  });
});

describe("a row that changes without an error", () => {
  it.each(["changed", "lost"])("is found and repaired within a minute: %s", async (kind) => {
    const { world, pick, alarms, readAll } = await start();
    await world.runFor(2_000);
    const { engine, repaired } = pick("follower");
    if (kind === "lost") engine.delete(keyOfA);
    else engine.put(keyOfA, encodeValue(2));
    await world.runFor(21_000);
    expect(alarms).toEqual(repaired);
    expect(await readAll("a")).toEqual([1, 1, 1]);
  });

  it("is not written to a snapshot or a backup", async () => {
    const { run, pick, alarms, readAll } = await start();
    const { node, engine, repaired } = pick("follower");
    engine.put(keyOfA, encodeValue(2));
    const written: unknown[] = [];
    const target = new Writable({ write: (chunk, _, done) => done(void written.push(chunk)) });
    await expect(run(node.backup(target))).rejects.toThrow("do not match their checksum");
    expect(written).toEqual([]);
    expect(node.cluster.status().snapshotIndex).toBe(0);
    expect(await readAll("a")).toEqual([1, 1, 1]);
    expect(alarms).toEqual(repaired);
  });

  it.each([
    ["is found in a large row that has since been deleted", "t", 1],
    ["does not matter in a large history row that has since been dropped", "$history", 0],
  ])("%s", (_title, name, expected) => {
    const engine = memoryEngine();
    const rows = new CheckedRows(engine);
    let reports = 0;
    rows.onDamage = () => void reports++;
    const key = encodeKey(name, ["t", 1]);
    rows.write(key, new Uint8Array(99_000).fill(1));
    engine.put(key, new Uint8Array(99_000).fill(2));
    rows.write(key, undefined);
    rows.scrub();
    expect(reports).toBe(expected);
  });

  it("is found by a scrub of many steps, which writes in between do not mislead", () => {
    const engine = memoryEngine();
    const rows = new CheckedRows(engine);
    const reports: string[] = [];
    rows.onDamage = (description) => reports.push(description);
    const write = (i: number, fill: number) =>
      rows.write(encodeKey("t", i % 40), fill % 7 ? new Uint8Array(99_000).fill(fill) : undefined);
    for (let i = 0; i < 40; i++) write(i, 1);
    for (let step = 0; step < 60; step++) {
      rows.scrub();
      write(step * 17, step);
    }
    expect(reports).toEqual([]);
    engine.put(encodeKey("t", 40), Uint8Array.of(1));
    for (let step = 0; step < 20; step++) rows.scrub();
    expect(reports).toHaveLength(1);
  });
});

describe("a replica whose own files cannot repair it", () => {
  it("copies the state of the majority, also over its own snapshot", async () => {
    let victim = 0;
    const { run, world, pick, leader, nodes, alarms, readAll, restart } = await start(
      (id, command) => {
        const at = Buffer.from(command).indexOf(encodeValue(123_456));
        return id === victim && at >= 0 ? command.with(at + 4, 0) : command;
      },
    );
    const { node, id, engine, repaired } = pick("follower");
    victim = id;
    await run(leader().commands.put(["a", 123_456]));
    expect(await run(node.queries.get("a"))).not.toBe(123_456);
    await run(node.cluster.snapshot());
    await world.runFor(8_000);
    expect(alarms).toEqual(repaired);
    expect(nodes.flatMap((one) => one.cluster.status().alarms)).toEqual([]);
    expect(await readAll("a")).toEqual([123_456, 123_456, 123_456]);
    await restart(id);
    expect(readValue(engine, keyOfA)).toBe(123_456);
  });

  it("copies a member's snapshot if its own is corrupt", async () => {
    const { run, world, pick, alarms } = await start();
    const { node, id, faults, repaired } = pick("follower");
    await run(node.cluster.snapshot());
    const { fileSystem } = world.process(`n${id}`);
    const [name] = await run(fileSystem.readDirectory("/data/snapshots"));
    const file = await run(fileSystem.open(`/data/snapshots/${name}`, { mode: "readWrite" }));
    await run(file.write([new Uint8Array(8).fill(0xee)], 200));
    await run(file.close());
    faults.damaged.add(keyOfA);
    expect(await run(node.queries.get("a"))).toBe(1);
    expect(alarms).toEqual(repaired);
    expect(faults.restores).toBeGreaterThan(0);
  });
});
