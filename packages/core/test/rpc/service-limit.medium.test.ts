import { defineService, serverStream } from "@octopii/rpc";
import { startCluster } from "@octopii/test-helpers/simulated-cluster";
import { expect, it } from "vitest";
import { createServiceLimit } from "../../src/rpc/create-service-limit.ts";

const echo = (bytes: Uint8Array) => bytes;
const feed = defineService("feed", { follow: serverStream<void, number>({ cancelOnClose: true }) });
const refusal = { status: "RESOURCE_EXHAUSTED", outcome: "failed" };

function createGate() {
  let open = (): void => undefined;
  const opened = new Promise<void>((resolve) => {
    open = resolve;
  });
  return { open, opened };
}

it("forwards a write while a service's streams are at their limit", async () => {
  const { run, leader, follower } = await startCluster(() => ({ apply: echo, query: echo }));
  const gate = createGate();
  leader().serve(feed, {
    async *follow() {
      yield 1;
      await gate.opened;
    },
  });
  const client = follower().service(feed, leader().id);
  const follow = () => client.follow()[Symbol.asyncIterator]();
  const streams = Array.from({ length: 4_096 }, follow);
  await run(Promise.all(streams.map((stream) => stream.next())));
  await expect(run(follow().next())).rejects.toMatchObject(refusal);
  expect(await run(follower().propose(Uint8Array.of(7)))).toEqual(Uint8Array.of(7));
  // The handler ignores its signal, so it keeps its slot after the caller has left.
  await streams[0]?.return?.();
  await expect(run(follow().next())).rejects.toThrow("4096 calls from node");
  gate.open();
  expect((await run(follow().next())).value).toBe(1);
});

it("leaves half of a node's handlers free, however many clients call its services", async () => {
  const limit = createServiceLimit();
  const gate = createGate();
  const call = () => limit({ context: { peer: { nodeId: null } } } as never, () => gate.opened);
  const running = Array.from({ length: 16_384 }, call);
  await expect(call()).rejects.toMatchObject(refusal);
  gate.open();
  await Promise.all(running);
  await expect(call()).resolves.toBeUndefined();
});
