import { mkdtemp, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { expect, onTestFinished, test, vi } from "vitest";
import { createOwner, lockDirectory } from "../src/file-system/directory-lock.js";
import { probeSocket } from "../src/file-system/lock-socket.js";

vi.mock("../src/file-system/lock-socket.js", { spy: true });

test("names the new owner when a takeover removes the socket that it probes", async () => {
  const directory = await mkdtemp(`${tmpdir()}/octopii-system-`);
  onTestFinished(() => rm(directory, { recursive: true }));
  const writeClaim = async (nonce: string, host: string): Promise<void> => {
    const owner = { ...(await createOwner(directory, nonce)), host, pidScope: host };
    await writeFile(`${directory}/lock`, JSON.stringify(owner));
  };
  await writeClaim("aa", "killed");
  vi.mocked(probeSocket)
    .mockImplementationOnce(() => writeClaim("bb", "winner").then(() => "unknown" as const))
    .mockResolvedValue("listening");
  await expect(lockDirectory(directory)).rejects.toThrow("on winner. Stop it first");
});
