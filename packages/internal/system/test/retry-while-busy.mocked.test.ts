import { chmodSync, lstatSync } from "node:fs";
import { afterEach, describe, expect, test, vi } from "vitest";
import { nodeFileSystem, renameSync, rm, rmSync, unlinkSync } from "../src/index.ts";

const { systemCall, wait } = vi.hoisted(() => ({ systemCall: vi.fn(), wait: vi.fn() }));
vi.mock("node:timers/promises", () => ({ setTimeout: wait }));
vi.mock("node:fs", async (importOriginal) => ({
  ...(await importOriginal<object>()),
  chmodSync: vi.fn(),
  lstatSync: vi.fn(() => ({ isFile: () => true, mode: 0o666 })),
  renameSync: systemCall,
  rmSync: systemCall,
  unlinkSync: systemCall,
}));
vi.mock("node:fs/promises", async (importOriginal) => {
  const call = async () => systemCall();
  return {
    ...(await importOriginal<object>()),
    rename: call,
    rm: call,
    unlink: call,
  };
});

afterEach(() => {
  vi.resetAllMocks();
  vi.restoreAllMocks();
});

/** Makes the next system calls fail with `codes`, and the later ones succeed. */
function refuse(platform: NodeJS.Platform, codes: readonly string[]): void {
  vi.spyOn(process, "platform", "get").mockReturnValue(platform);
  vi.spyOn(Atomics, "wait").mockImplementation((_array, _at, _value, delayMs) => wait(delayMs));
  for (const code of codes)
    systemCall.mockImplementationOnce(() => {
      throw Object.assign(new Error(code), { code });
    });
}

describe.each([
  ["rename", () => nodeFileSystem.rename("from", "to")],
  ["remove", () => nodeFileSystem.remove("path")],
  ["rm", () => rm("path")],
  ["renameSync", async () => renameSync("from", "to")],
  ["rmSync", async () => rmSync("path")],
  ["unlinkSync", async () => unlinkSync("path")],
])("%s", (_, run) => {
  test("retries Windows' temporary refusals", async () => {
    refuse("win32", ["EPERM", "EBUSY", "EACCES", "ENOTEMPTY"]);
    await run();
    expect(systemCall).toHaveBeenCalledTimes(5);
  });

  test("reports a lasting refusal with a remedy after about 5 s", async () => {
    refuse("win32", new Array(100).fill("EBUSY"));
    const message = expect.stringContaining("close the programs");
    await expect(run()).rejects.toMatchObject({ code: "EBUSY", message });
    const waitedMs = wait.mock.calls.reduce((sum, [delayMs]) => sum + delayMs, 0);
    expect(Math.round(waitedMs / 1_000)).toBe(5);
  });

  test.each([
    ["EIO", "win32"],
    ["EPERM", "linux"],
  ] as const)("does not retry %s on %s", async (code, platform) => {
    refuse(platform, [code]);
    await expect(run()).rejects.toMatchObject({ code });
  });
});

describe.each([
  ["rename", () => nodeFileSystem.rename("from", "to")],
  ["renameSync", async () => renameSync("from", "to")],
])("%s over a read-only file", (_, run) => {
  test.each([
    ["makes a read-only file writable to replace it", ["EPERM"], [0o644]],
    ["leaves a file read-only if it cannot be replaced", ["EPERM", "EIO"], [0o644, 0o444]],
  ])("%s", async (_, codes, modes) => {
    refuse("win32", codes);
    vi.mocked(lstatSync).mockReturnValue({ isFile: () => true, mode: 0o444 } as never);
    const failure = await run().catch((error) => error.code);
    expect(failure).toBe(codes[1]);
    expect(vi.mocked(chmodSync).mock.calls).toEqual(modes.map((mode) => ["to", mode]));
  });
});
