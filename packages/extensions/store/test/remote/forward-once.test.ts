import { createManualTime } from "@octopii/testing";
import { expect, it, vi } from "vitest";
import { Gateway, type LocalStore } from "../../src/remote/rpc/gateway.ts";
import type { BatchRequest } from "../../src/remote/rpc/protocol.ts";
import type { StoreParts } from "../../src/schema/store-parts.ts";

it("forwards a node's own batch again only after the earlier attempt has ended", async () => {
  const runOnLeader = vi.fn(() => Promise.reject(new Error("The leader changed.")));
  const parts = {
    ...createManualTime(),
    definition: { name: "app", commands: {} },
    cluster: { runOnLeader },
    router: { handle: () => undefined },
  } as unknown as StoreParts;
  const leadership = { closed: new AbortController().signal, isExecuting: false };
  const gateway = new Gateway(parts, { leadership } as LocalStore);
  const send = (id: string, isSuspect: boolean) => {
    const batch: BatchRequest = { id, time: 1, calls: [["save", null]], store: "app", isSuspect };
    return expect(gateway.send(batch, 10_000)).rejects.toThrow("The leader changed.");
  };
  await Promise.all([send("a", false), send("b", false), send("a", true)]);
  expect(runOnLeader).toHaveBeenCalledTimes(2);
  await send("a", true);
  expect(runOnLeader).toHaveBeenCalledTimes(3);
});
