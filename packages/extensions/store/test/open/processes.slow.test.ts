import { spawn } from "node:child_process";
import { once } from "node:events";
import { existsSync } from "node:fs";
import { mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { createInterface } from "node:readline";
import { expect, it, onTestFinished } from "vitest";

function launch(directory: string, ...mode: string[]) {
  const args = [join(import.meta.dirname, "application.ts"), directory, ...mode];
  const child = spawn(process.execPath, args, { stdio: ["pipe", "pipe", "inherit"] });
  const exited = once(child, "exit");
  onTestFinished(async () => {
    child.kill("SIGKILL");
    await exited;
  });
  const lines = createInterface(child.stdout)[Symbol.asyncIterator]();
  return { child, exited, read: async () => (await lines.next()).value as string };
}

it("shares one node among scripts and servers", { timeout: 180_000 }, async () => {
  const directory = await mkdtemp(join(tmpdir(), "octopii-open-"));
  onTestFinished(() => rm(directory, { recursive: true, force: true }));
  const isLocked = () => existsSync(join(directory, "log", "lock"));
  const runScript = async (mode: string) => {
    const script = launch(directory, mode);
    const output = await script.read();
    expect(await script.exited).toEqual([0, null]);
    return output;
  };

  expect(await runScript("script")).toBe("1");
  expect(isLocked()).toBe(false);

  const owner = launch(directory, "server");
  expect(await owner.read()).toBe("2");
  const standby = launch(directory, "server");
  expect(await standby.read()).toBe("3");
  expect(await runScript("script")).toBe("4");

  standby.child.stdin.write("\n");
  expect(await standby.read()).toBe("writing");
  owner.child.kill("SIGKILL");
  expect(await standby.read()).toBe(Array.from({ length: 100 }, (_, index) => 5 + index).join());

  expect(isLocked()).toBe(true);
  standby.child.kill("SIGTERM");
  await standby.exited;
  expect(isLocked()).toBe(false);
});
