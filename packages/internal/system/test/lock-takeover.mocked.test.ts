import { mkdtemp, readdir, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { afterEach, beforeEach, expect, test, vi } from "vitest";
import { lockDirectory } from "../src/file-system/directory-lock.ts";
import { holdBeacon, probeBeacon, removeBeacon } from "../src/file-system/lock-beacon.ts";
import { ownLocation } from "../src/file-system/owner-state.ts";

vi.mock("../src/file-system/lock-beacon.ts", { spy: true });

let directory: string;
beforeEach(async () => {
  directory = await mkdtemp(`${tmpdir()}/octopii-system-`);
});
afterEach(() => rm(directory, { recursive: true }));

test("names the new owner when a takeover removes the beacon that it probes", async () => {
  const writeClaim = async (nonce: string, host: string): Promise<void> => {
    const owner = { ...(await ownLocation(directory)), version: 1, pid: 1, hasBeaconFile: true };
    await writeFile(`${directory}/lock`, JSON.stringify({ ...owner, nonce, host }));
  };
  await writeClaim("aa", "killed");
  vi.mocked(probeBeacon)
    .mockImplementationOnce(() => writeClaim("bb", "winner").then(() => "unknown" as const))
    .mockResolvedValueOnce("held");
  await expect(lockDirectory(directory)).rejects.toThrow("on winner. Stop it first");
});

test("publishes no claim if the previous owner removed its beacon", async ({ skip }) => {
  skip(process.platform === "win32", "Windows cannot remove a beacon that is held.");
  vi.mocked(holdBeacon).mockImplementationOnce(async (path, nonce) => {
    const beacon = await holdBeacon(path, nonce);
    await removeBeacon(path, nonce);
    return beacon;
  });
  await expect(lockDirectory(directory)).rejects.toThrow("Try again");
  expect(await readdir(directory)).toEqual([]);
});
