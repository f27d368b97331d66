import { expect, it, vi } from "vitest";

it.each([
  ["leaves the exit to the application's listener", 1, []],
  ["raises the signal again if there is no other listener", 0, [[process.pid, "SIGTERM"]]],
])("ends open and later streams on SIGTERM, and %s", async (_, otherListeners, kills) => {
  vi.resetModules();
  const { advance, createServer, post } = await import("./support.js");
  const kill = vi.spyOn(process, "kill").mockReturnValue(true);
  process.removeAllListeners("SIGTERM");
  if (otherListeners > 0) process.once("SIGTERM", () => undefined);
  const server = createServer();
  const open = await server.handler(post([["value", "[0]"]]));
  await advance();
  process.emit("SIGTERM", "SIGTERM");
  expect(await open.text()).toContain("first");
  expect(open.headers.get("connection")).toBe("close");
  expect(await (await server.handler(post([["value", "[0]"]]))).text()).toBe("");
  expect([server.countSubscriptions(), kill.mock.calls]).toEqual([0, kills]);
  kill.mockRestore();
});
