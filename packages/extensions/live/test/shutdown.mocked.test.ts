import { existsSync, mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { defineStore, openStore } from "@octopii/store";
import { expect, it, onTestFinished, vi } from "vitest";

it.each([
  ["leaves the exit to the application's listener", 1, []],
  ["raises the signal again if there is no other listener", 0, [[process.pid, "SIGTERM"]]],
])("ends open and later streams on SIGTERM, and %s", async (_, otherListeners, kills) => {
  vi.resetModules();
  const { advance, createServer, post } = await import("./support.ts");
  const kill = vi.spyOn(process, "kill").mockReturnValue(true);
  process.removeAllListeners("SIGTERM");
  if (otherListeners > 0) process.once("SIGTERM", () => undefined);
  const server = createServer();
  const request = post([["value", "0"]]);
  request.headers.set("connection", "keep-alive");
  const open = await server.handler(request);
  const text = open.text();
  await advance();
  process.emit("SIGTERM", "SIGTERM");
  expect(await text).toContain("first");
  expect(open.headers.get("connection")).toBe("close");
  const overHttp2 = await server.handler(post([["value", "0"]]));
  expect([await overHttp2.text(), overHttp2.headers.has("connection")]).toEqual(["", false]);
  expect([server.countSubscriptions(), kill.mock.calls]).toEqual([0, kills]);
  kill.mockRestore();
});

it("lets a store that started after the first stream close before the exit", async () => {
  vi.resetModules();
  const { onShutdown } = await import("../src/server/io/shutdown.ts");
  const directory = mkdtempSync(join(tmpdir(), "live-"));
  const store = openStore(defineStore({ name: "a", queries: { one: () => 1 } }), { directory });
  onTestFinished(async () => {
    await store.close();
    vi.restoreAllMocks();
    rmSync(directory, { recursive: true });
  });
  process.removeAllListeners("SIGTERM");
  const end = vi.fn();
  onShutdown(end);
  await store.queries.one();
  vi.spyOn(process, "exit").mockReturnValue(undefined as never);
  const isLockedAtExit = new Promise((resolve) => {
    vi.spyOn(process, "kill").mockImplementation((_, signal) => {
      if (signal === "SIGTERM") resolve(existsSync(join(directory, "log", "lock")));
      return true;
    });
  });
  process.emit("SIGTERM", "SIGTERM");
  expect(end).toHaveBeenCalledOnce();
  expect(await isLockedAtExit).toBe(false);
});
