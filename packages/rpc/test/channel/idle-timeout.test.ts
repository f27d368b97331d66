import { expect, it } from "vitest";
import { ask, startServers } from "../support/servers.ts";

it.each([false, true])(
  "names idleTimeoutMs after a blocked server's connection timed out (idempotent: %s)",
  async (idempotent) => {
    const { world, channel, settle } = await startServers({ addresses: ["a:1"] });
    await settle(channel.call(ask, ""));
    world.process("a").pause();
    const error = await settle(channel.call(ask, "", { timeoutMs: 70_000, idempotent }));
    expect(error).toMatchObject({
      outcome: "unknown",
      message: expect.stringContaining("raise transportOptions.idleTimeoutMs on both ends"),
    });
  },
);
