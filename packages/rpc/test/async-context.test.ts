import { AsyncLocalStorage } from "node:async_hooks";
import { expect, it } from "vitest";
import { bytesMethod, bytesOneWay } from "./support/bytes-method.ts";
import { bytes, createHarness } from "./support/harness.ts";

it("starts each handler in a clean async context, which lasts across awaits", async () => {
  const storage = new AsyncLocalStorage<unknown>();
  const atStart: unknown[] = [];
  const afterAwait: unknown[] = [];
  const handler = async (): Promise<void> => {
    storage.enterWith(atStart.push(storage.getStore()));
    await Promise.resolve();
    afterAwait.push(storage.getStore());
  };
  await storage.run("setup", async () => {
    const { server, client, time } = createHarness();
    server.router.onOneWay(bytesOneWay("note"), handler);
    server.router.handle(bytesMethod("call"), (payload) => handler().then(() => payload));
    client.notify(bytesOneWay("note"), bytes(""));
    const calls = [
      client.call(bytesMethod("call"), bytes("")),
      client.call(bytesMethod("call"), bytes("")),
    ];
    await time.settle();
    await Promise.all(calls);
    expect(storage.getStore()).toBe("setup");
  });
  expect(atStart).toEqual([undefined, undefined, undefined]);
  expect(afterAwait).toEqual([1, 2, 3]);
});
