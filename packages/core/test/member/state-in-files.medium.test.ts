import { existsSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { describe, expect, it, onTestFinished } from "vitest";
import { createMembers, type Kind, kinds } from "./either-kind.ts";

/** Creates members that count in plain files, which outlive a crash and the data directory. */
function createFileMembers(kind: Kind, { canReset = false } = {}) {
  const directory = mkdtempSync(`${tmpdir()}/octopii-files-`);
  onTestFinished(() => rmSync(directory, { recursive: true }));
  const read = (id: number) =>
    existsSync(`${directory}/${id}`) ? Number(readFileSync(`${directory}/${id}`, "utf8")) : 0;
  const hooks = { onSnapshot: (): void => undefined, onWrite: (_id: number): void => undefined };
  const members = createMembers(kind);
  members.settings.openState = (id) => ({
    get count() {
      return read(id);
    },
    set count(count) {
      writeFileSync(`${directory}/${id}`, String(count));
      hooks.onWrite(id);
    },
    onSnapshot: () => hooks.onSnapshot(),
    ...(canReset && { reset: () => rmSync(`${directory}/${id}`, { force: true }) }),
  });
  async function startAll(): Promise<void> {
    for (const id of [1, 2, 3]) await members.start(id);
  }
  /** Writes once, and returns the count in each node's file. */
  async function count(ids = [1, 2, 3]): Promise<number[]> {
    await members.write();
    await members.world.runFor(2_000);
    return ids.map(read);
  }
  return { ...members, hooks, startAll, count, read };
}

describe.each(kinds)("a state in files under %s", (kind) => {
  it("gets no command twice after a power failure at the first command", async () => {
    const { startAll, count, hooks, disk, crash } = createFileMembers(kind);
    await startAll();
    const images = new Map<number, ReturnType<ReturnType<typeof disk>["durableImage"]>>();
    hooks.onWrite = (id) => void images.set(id, disk(id).durableImage());
    expect(await count()).toEqual([1, 1, 1]);
    for (const [id, image] of images) {
      crash(id);
      disk(id).restore(image);
    }
    await startAll();
    expect(await count()).toEqual([2, 2, 2]);
  });

  it.each(["first", "later"])(
    "restarts on a new member that got the %s snapshot",
    async (source) => {
      const { startAll, start, count, findLeaders, node, run } = createFileMembers(kind);
      await startAll();
      await count();
      const leader = node((await findLeaders())[0] as number);
      if (source === "later") await run(leader.snapshot());
      await start(4, [1, 2, 3, 4], true);
      await run(leader.add(4));
      expect(await count([4])).toEqual([2]);
      await start(4, [1, 2, 3, 4], true);
      expect(await count([1, 4])).toEqual([3, 3]);
    },
  );

  it("gets no command twice after a forced recovery", async () => {
    const { startAll, start, count, crash, recover } = createFileMembers(kind);
    await startAll();
    await count();
    for (const id of [1, 2, 3]) crash(id);
    await recover(1);
    await start(1, [1]);
    expect(await count([1])).toEqual([2]);
  });

  it.each([
    ["corrupt", true],
    ["corrupt", false],
    ["wipe", true],
    ["wipe", false],
  ] as const)("is replaced after the fault %s (reset: %s)", async (fault, canReset) => {
    const members = createFileMembers(kind, { canReset });
    await members.startAll();
    await members.count();
    await members.count();
    members[fault](3);
    await members.start(3);
    expect(members.logs.join().includes("quarantined")).toBe(fault === "corrupt");
    expect(await members.count()).toEqual([3, 3, 3]);
  });

  it("gets no command until snapshot() stops throwing", async () => {
    const { startAll, count, hooks, logs, world, read } = createFileMembers(kind, {
      canReset: true,
    });
    hooks.onSnapshot = () => {
      throw new Error("broken");
    };
    await startAll();
    // A node of core does not send a command until its session has opened.
    const [outcome, total] = kind === "createNode" ? ["failed", 1] : ["unknown", 2];
    await expect(count()).rejects.toMatchObject({ outcome });
    expect([1, 2, 3].map(read)).toEqual([0, 0, 0]);
    expect(logs.join()).toContain("commands wait for it");
    hooks.onSnapshot = () => undefined;
    await world.runFor(6_000);
    expect(await count()).toEqual([total, total, total]);
  });
});

it.each([0, 2])("replaces a state in files with a backup of %i commands", async (commands) => {
  const { startAll, count, findLeaders, node, run, disk, restore } =
    createFileMembers("createNode");
  await startAll();
  for (let done = 0; done < commands; done++) await count();
  const leader = (await findLeaders())[0] as number;
  await run(Promise.resolve(node(leader).backup?.("/out.backup")));
  const backup = disk(leader).durableImage().get("/out.backup") as Uint8Array;
  // The files are now ahead of the backup.
  expect(await count()).toEqual(Array(3).fill(commands + 1));
  for (const id of [1, 2, 3]) await restore(id, backup);
  await startAll();
  expect(await count()).toEqual(Array(3).fill(commands + 1));
  await startAll();
  expect(await count()).toEqual(Array(3).fill(commands + 2));
});
