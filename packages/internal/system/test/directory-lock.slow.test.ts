import { type ChildProcessWithoutNullStreams, spawn, spawnSync } from "node:child_process";
import { once } from "node:events";
import {
  copyFile,
  mkdir,
  mkdtemp,
  readdir,
  readFile,
  rename,
  rm,
  stat,
  symlink,
  writeFile,
} from "node:fs/promises";
import { tmpdir } from "node:os";
import type { Readable } from "node:stream";
import { fileURLToPath } from "node:url";
import { Worker } from "node:worker_threads";
import { afterEach, beforeEach, expect, onTestFinished, test } from "vitest";
import { holdBeacon, probeBeacon } from "../src/file-system/lock-beacon.ts";
import { getFileId, ownLocation } from "../src/file-system/owner-state.ts";
import { nodeFileSystem as fileSystem } from "../src/index.ts";

let directory: string;
beforeEach(async () => {
  directory = await mkdtemp(`${tmpdir()}/octopii-system-`);
});
afterEach(async () => {
  await rm(directory, { recursive: true, force: true });
});

async function writeClaim(name: string, fields: Record<string, unknown>): Promise<void> {
  await writeFile(
    `${directory}/${name}`,
    JSON.stringify({
      version: 1,
      pid: process.pid,
      hasBeaconFile: true,
      ...(await ownLocation(directory)),
      nonce: "1234",
      ...fields,
    }),
  );
}

/** Returns the pid of a process that has exited. */
function deadPid(): number {
  return spawnSync(process.execPath, ["--version"]).pid;
}

function isBeacon(name: string): boolean {
  return name.startsWith("lock.beacon.");
}

/** The names in a directory with a confirmed lock. */
const heldNames = ["lock", expect.stringMatching(/^lock\.beacon\./)];

/** Returns the inode and contents of each file in the directory, by name. */
async function snapshot(): Promise<Record<string, string>> {
  const names = await readdir(directory);
  const pairs = names.map(async (name) => {
    const path = `${directory}/${name}`;
    return [
      name,
      `${(await stat(path)).ino} ${isBeacon(name) ? "" : await readFile(path, "utf8")}`,
    ] as const;
  });
  return Object.fromEntries(await Promise.all(pairs));
}

async function ownerPid(): Promise<unknown> {
  return (JSON.parse(await readFile(`${directory}/lock`, "utf8")) as { pid: unknown }).pid;
}

test("locks a directory exclusively, and again after release", async () => {
  const lock = await fileSystem.lock(directory);
  await expect(fileSystem.lock(directory)).rejects.toMatchObject({
    code: "ELOCKED",
    message: expect.stringContaining(`${process.pid}`),
  });
  await symlink(directory, `${directory}/same`);
  await expect(fileSystem.lock(`${directory}/same`)).rejects.toMatchObject({ code: "ELOCKED" });
  await lock.release();
  await lock.release();
  await expect(lock.confirm()).rejects.toMatchObject({ code: "EBADF" });
  expect(await readdir(directory)).toEqual(["same"]);
  const next = await fileSystem.lock(directory);
  await next.confirm();
  await next.confirm();
  expect(await ownerPid()).toBe(process.pid);
  await next.release();
  expect(await readdir(directory)).toEqual(["same"]);
});

test("release() waits for a pending confirm()", async () => {
  await writeClaim("lock", { pid: deadPid() });
  const lock = await fileSystem.lock(directory);
  await Promise.all([lock.confirm(), lock.release()]);
  expect(await readdir(directory)).toEqual([]);
  await (await fileSystem.lock(directory)).release();
});

test("rejects without writing when a live process holds the lock", async () => {
  const beacon = await holdBeacon(directory, "1234");
  await writeClaim("lock", {});
  const before = await stat(directory, { bigint: true });
  await expect(fileSystem.lock(directory)).rejects.toMatchObject({ code: "ELOCKED" });
  await writeClaim("lock", { pid: 1 });
  await expect(fileSystem.lock(directory)).rejects.toMatchObject({
    code: "ELOCKED",
    message: expect.stringContaining("process 1 on "),
  });
  expect(await readdir(directory)).toEqual(heldNames);
  expect((await stat(directory, { bigint: true })).mtimeNs).toBe(before.mtimeNs);
  beacon.close();
});

test.each<[string, () => Record<string, unknown>]>([
  ["a dead process", () => ({ pid: deadPid() })],
  ["a process whose pid was reused", () => ({ pid: process.ppid })],
  ["a renamed host or another container", () => ({ host: "other", pidNamespace: "other" })],
  ["a previous boot", () => ({ bootId: "another boot" })],
])("keeps the stale lock of %s until the new lock is confirmed", async (_, fields) => {
  await writeClaim("lock", fields());
  const before = await snapshot();
  for (let round = 0; round < 2; round++) {
    const rejected = await fileSystem.lock(directory);
    expect(await snapshot()).toMatchObject(before);
    await expect(fileSystem.lock(directory)).rejects.toMatchObject({
      code: "ELOCKED",
      message: expect.stringContaining(`${process.pid}`),
    });
    await rejected.release();
    expect(await snapshot()).toEqual(before);
  }
  const lock = await fileSystem.lock(directory);
  await lock.confirm();
  expect(JSON.parse(await readFile(`${directory}/lock`, "utf8"))).toMatchObject({
    pid: process.pid,
    hasBeaconFile: true,
    version: 1,
  });
  expect(await readdir(directory)).toEqual(heldNames);
  await lock.release();
  expect(await readdir(directory)).toEqual([]);
});

test("treats an unreadable lock file as held and names it in the error", async () => {
  for (const text of [
    "{",
    "[]",
    '{"version":1}',
    '{"version":2,"pid":1,"nonce":"1","bootId":null,"startTime":null}',
  ]) {
    await writeFile(`${directory}/lock`, text);
    await expect(fileSystem.lock(directory)).rejects.toMatchObject({
      code: "ELOCKED",
      message: expect.stringContaining(`${directory}/lock`),
    });
    expect(await readdir(directory)).toEqual(["lock"]);
  }
});

test("keeps the claims of killed processes until the lock is confirmed", async () => {
  const pid = deadPid();
  await writeClaim("lock", { pid, nonce: "aa" });
  await writeClaim("lock.takeover.aa", { pid, nonce: "bb" });
  await writeClaim("lock.takeover.bb", { pid, nonce: "cc" });
  await writeClaim("lock.claim.bb", { pid, nonce: "bb" });
  await writeClaim("lock.takeover.0", { pid, nonce: "dd" });
  const before = await snapshot();
  await (await fileSystem.lock(directory)).release();
  expect(await snapshot()).toEqual(before);
  const lock = await fileSystem.lock(directory);
  expect(Object.keys(await snapshot()).filter((name) => !isBeacon(name))).toEqual(
    [...Object.keys(before), "lock.takeover.cc"].sort(),
  );
  await lock.confirm();
  expect(await readdir(directory)).toEqual(heldNames);
  await lock.release();
  expect(await readdir(directory)).toEqual([]);
});

test("shortens a long chain of stale claims and rejects a cyclic one", async () => {
  const pid = deadPid();
  await writeClaim("lock", { pid, nonce: "0" });
  for (let at = 0; at < 20; at++)
    await writeClaim(`lock.takeover.${at}`, { pid, nonce: `${at + 1}` });
  const { lock: former } = await snapshot();
  await (await fileSystem.lock(directory)).release();
  expect(await snapshot()).toEqual({ lock: former });
  await writeClaim("lock.takeover.0", { pid, nonce: "0" });
  await expect(fileSystem.lock(directory)).rejects.toMatchObject({
    code: "ELOCKED",
    message: expect.stringContaining("lock.*"),
  });
  expect(await readdir(directory)).toEqual(["lock", "lock.takeover.0"]);
});

test("rejects a missing directory with ENOENT", async () => {
  await expect(fileSystem.lock(`${directory}/none`)).rejects.toMatchObject({ code: "ENOENT" });
});

/** A child process that runs lock commands from its standard input. */
class Locker {
  readonly #child: ChildProcessWithoutNullStreams;
  readonly #lines: AsyncGenerator<string>;

  /** @param wrapper - a command that runs the process, such as `unshare`. */
  constructor(wrapper: readonly string[] = [], path = directory, ...platform: string[]) {
    const script = fileURLToPath(new URL("./support/child/locker.ts", import.meta.url));
    const [command, ...args] = [...wrapper, process.execPath, script, path];
    this.#child = spawn(command ?? process.execPath, [...args, ...platform]);
    onTestFinished(() => void this.#child.kill("SIGKILL"));
    this.#lines = readLines(this.#child);
  }

  get pid(): number | undefined {
    return this.#child.pid;
  }

  async readResponse(): Promise<unknown> {
    return (await this.#lines.next()).value;
  }

  send(line: string): Promise<unknown> {
    this.#child.stdin.write(`${line}\n`);
    return this.readResponse();
  }

  async kill(): Promise<void> {
    const exited = once(this.#child, "close");
    this.#child.kill("SIGKILL");
    await exited;
  }
}

async function* readLines(child: { readonly stdout: Readable }): AsyncGenerator<string> {
  let rest = "";
  for await (const chunk of child.stdout) {
    const parts = `${rest}${chunk}`.split("\n");
    rest = parts.pop() ?? "";
    yield* parts;
  }
}

async function startLockers(count: number): Promise<Locker[]> {
  const lockers = Array.from({ length: count }, () => new Locker());
  for (const locker of lockers) expect(await locker.readResponse()).toBe("ready");
  return lockers;
}

test("lets exactly one of several processes take over a stale lock", {
  timeout: 30_000,
}, async () => {
  const lockers = await startLockers(4);
  for (let round = 0; round < 30; round++) {
    await writeClaim("lock", { pid: deadPid(), nonce: `${round}` });
    const before = await snapshot();
    const results = await Promise.all(lockers.map((locker) => locker.send("lock")));
    expect(results.toSorted()).toEqual(["ELOCKED", "ELOCKED", "ELOCKED", "locked"]);
    const winner = lockers[results.indexOf("locked")] ?? expect.fail();
    const isConfirmed = round % 3 !== 0;
    if (isConfirmed) {
      // The other processes keep trying while the winner confirms.
      const [confirmed, ...others] = await Promise.all([
        winner.send("confirm"),
        ...lockers.map((locker) => locker.send("lock")),
      ]);
      expect([confirmed, ...new Set(others)]).toEqual(["confirmed", "ELOCKED"]);
      expect(await ownerPid()).toBe(winner.pid);
    }
    for (const locker of lockers) expect(await locker.send("release")).toBe("released");
    expect(await snapshot()).toEqual(isConfirmed ? {} : before);
  }
  await Promise.all(lockers.map((locker) => locker.kill()));
});

test("takes over from a process killed before or after confirm()", {
  timeout: 30_000,
}, async () => {
  const [first, second] = await startLockers(2);
  expect([await first?.send("lock"), await first?.send("confirm")]).toEqual([
    "locked",
    "confirmed",
  ]);
  await first?.kill();
  expect(await readdir(directory)).toEqual(heldNames);
  expect(await second?.send("lock")).toBe("locked");
  await second?.kill();
  const before = await snapshot();
  expect(Object.keys(before)).toHaveLength(2 * heldNames.length);
  await (await fileSystem.lock(directory)).release();
  expect(await snapshot()).toEqual(before);
  const lock = await fileSystem.lock(directory);
  await lock.confirm();
  expect([await readdir(directory), await ownerPid()]).toEqual([heldNames, process.pid]);
  await lock.release();
});

test("holds a worker thread's lock until the thread exits", {
  timeout: 30_000,
}, async () => {
  const locker = new URL("./support/child/locker.ts", import.meta.url);
  const worker = new Worker(locker, { argv: [directory], stdin: true, stdout: true });
  const lines = readLines(worker);
  const send = async (line: string): Promise<unknown> => {
    worker.stdin?.write(`${line}\n`);
    return (await lines.next()).value;
  };
  expect((await lines.next()).value).toBe("ready");
  expect([await send("lock"), await send("confirm")]).toEqual(["locked", "confirmed"]);
  const message = expect.stringContaining("another thread of this process");
  await expect(fileSystem.lock(directory)).rejects.toMatchObject({ code: "ELOCKED", message });
  await worker.terminate();
  const lock = await fileSystem.lock(directory);
  await lock.confirm();
  await lock.release();
  expect(await readdir(directory)).toEqual([]);
});

test("takes over the lock of a zombie process", async ({ skip }) => {
  skip(process.platform !== "linux", "It needs Linux.");
  // The shell execs a program that never reaps its child.
  const listen = `net.createServer().listen("lock.beacon.1234", () => console.log("%s", process.pid))`;
  const parent = spawn("sh", ["-c", '"$0" -e "$1" & exec sleep 60', process.execPath, listen], {
    cwd: directory,
  });
  const pollStat = (pid: number | undefined) =>
    expect.poll(() => readFile(`/proc/${pid}/stat`, "utf8"), { interval: 5, timeout: 10_000 });
  try {
    const pid = Number(String(await once(parent.stdout, "data")));
    await pollStat(parent.pid).toContain("(sleep)");
    await writeClaim("lock", { pid });
    await expect(fileSystem.lock(directory)).rejects.toMatchObject({ code: "ELOCKED" });
    process.kill(pid, "SIGKILL");
    await pollStat(pid).toContain(") Z ");
    // The process's other threads may outlive its main thread.
    await expect.poll(() => readdir(`/proc/${pid}/task`), { timeout: 10_000 }).toHaveLength(1);
    await (await fileSystem.lock(directory)).release();
  } finally {
    parent.kill();
  }
});

test.each<[string, Record<string, unknown>]>([
  ["another host of a network file system", { bootId: "other", isLocal: false }],
  ["another container that has no socket", { pidNamespace: "other", hasBeaconFile: false }],
])("rejects with a remedy when the owner is in %s", async (_, fields) => {
  await writeClaim("lock", { pid: deadPid(), host: "db-2", ...fields });
  const before = await snapshot();
  await expect(fileSystem.lock(directory)).rejects.toMatchObject({
    code: "ELOCKED",
    message: expect.stringMatching(/on db-2.*cannot be determined.*then remove .*\/lock\.$/),
  });
  expect(await snapshot()).toEqual(before);
});

test("rejects confirm() after the provisional lock was replaced", async () => {
  const lock = await fileSystem.lock(directory);
  await writeClaim("lock", {});
  await expect(lock.confirm()).rejects.toMatchObject({ code: "ELOCKED" });
  await lock.release();
  expect(await readdir(directory)).toEqual(["lock"]);
});

test("holds between containers on a long path until the owner is killed", async ({ skip }) => {
  const flags = ["-Urpfn", "--mount-proc", "--kill-child"];
  skip(spawnSync("unshare", [...flags, "true"]).status !== 0, "unshare cannot create namespaces.");
  const path = `${directory}/${"long".repeat(50)}`;
  await mkdir(path);
  const first = new Locker(["unshare", ...flags], path);
  const second = new Locker(["unshare", ...flags], path);
  await Promise.all([first.readResponse(), second.readResponse()]);
  expect([await first.send("lock"), await first.send("confirm")]).toEqual(["locked", "confirmed"]);
  expect(await second.send("lock")).toBe("ELOCKED");
  await expect(fileSystem.lock(path)).rejects.toThrow(/process 1 on .*Stop it first/);
  await first.kill();
  // A killed process may close its standard output before its socket.
  await expect.poll(() => second.send("lock"), { timeout: 20_000 }).toBe("locked");
  expect(await second.send("confirm")).toBe("confirmed");
  expect(await readdir(path)).toEqual(heldNames);
  expect(await second.send("release")).toBe("released");
  await second.kill();
  expect(await readdir(path)).toEqual([]);
});

test.for(["linux", "darwin", "win32"])(
  "holds on imitated %s without /proc while the owner is paused, until it is killed",
  { timeout: 60_000 },
  async (platform, { skip }) => {
    skip(process.platform !== "linux", "The imitation needs Linux.");
    const path = `${directory}/${"long".repeat(50)}`;
    await mkdir(path);
    const [first, second] = [new Locker([], path, platform), new Locker([], path, platform)];
    await Promise.all([first.readResponse(), second.readResponse()]);
    expect(await first.send("lock")).toBe("locked");
    process.kill(first.pid ?? expect.fail(), "SIGSTOP");
    // Overflow the backlog of 511 connections.
    const { nonce } = JSON.parse(await readFile(`${path}/lock`, "utf8"));
    for (let count = 0; count < 520; count++) expect(await probeBeacon(path, nonce)).toBe("held");
    expect(await second.send("lock")).toBe("ELOCKED");
    await first.kill();
    expect([await second.send("lock"), await second.send("confirm")]).toEqual([
      "locked",
      "confirmed",
    ]);
    expect(await readdir(path)).toEqual(heldNames);
  },
);

test("holds in a renamed directory, but not in a copy", async ({ skip }) => {
  skip(process.platform === "win32", "Windows cannot rename a directory with open files.");
  for (const name of ["first", "copy"]) await mkdir(`${directory}/${name}`);
  const lock = await fileSystem.lock(`${directory}/first`);
  await copyFile(`${directory}/first/lock`, `${directory}/copy/lock`);
  await (await fileSystem.lock(`${directory}/copy`)).release();
  await rename(`${directory}/first`, `${directory}/moved`);
  await expect(fileSystem.lock(`${directory}/moved`)).rejects.toThrow("Stop it first");
  await lock.release();
  await (await fileSystem.lock(`${directory}/moved`)).release();
});

test.for([true, false])(
  "holds without a socket file (created: %s)",
  async (hasBeaconFile, { skip }) => {
    skip(process.platform !== "linux", "Only Linux uses sockets.");
    await writeClaim("lock", {});
    const fileId = getFileId(await stat(`${directory}/lock`));
    await writeClaim("lock", { hasBeaconFile, fileId });
    await expect(fileSystem.lock(directory)).rejects.toThrow("cannot be determined");
    await writeClaim("lock", { hasBeaconFile, fileId, pid: deadPid() });
    await (await fileSystem.lock(directory)).release();
  },
);

test("takes over blank claims once their writer has ended", async () => {
  const beacon = await holdBeacon(directory, "1234");
  await writeClaim("lock.claim.1234", {});
  await writeFile(`${directory}/lock`, "");
  await writeFile(`${directory}/lock.takeover._`, "\0\0");
  await expect(fileSystem.lock(directory)).rejects.toThrow("Stop it first");
  beacon.close();
  const lock = await fileSystem.lock(directory);
  await lock.confirm();
  expect(await readdir(directory)).toEqual(heldNames);
  await lock.release();
});
