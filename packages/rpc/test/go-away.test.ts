import { describe, expect, it } from "vitest";
import { bytesMethod } from "./support/bytes-method.ts";
import { bytes, createHarness, rejection, text } from "./support/harness.ts";

const none = new Uint8Array(0);
const graceful = { timeoutMs: 1_000, waitForPeers: true };

describe("close() with waitForPeers", () => {
  it("fails a request in transit, and later ones, with the outcome failed", async () => {
    const { client, server, near, time } = createHarness();
    let runs = 0;
    server.router.handle(bytesMethod("count"), () => bytes(String(++runs)));
    const first = client.call(bytesMethod("count"), none);
    await time.settle();
    await first;
    const inTransit = rejection(client.call(bytesMethod("count"), none));
    const closed = server.close(graceful);
    await time.settle();
    await closed;
    const failed = { status: "UNAVAILABLE", outcome: "failed" };
    expect(await inTransit).toMatchObject({
      ...failed,
      message: expect.stringContaining("not run"),
    });
    expect(await rejection(client.call(bytesMethod("count"), none))).toMatchObject(failed);
    expect([runs, near.streams.length, server.stats().openStreams]).toEqual([1, 1, 0]);
  });

  it("sends GOAWAY only after the last fragment of every response", async () => {
    const { client, server, time } = createHarness({ windowBytes: 16_384 });
    const result = Promise.withResolvers<Uint8Array>();
    server.router.handle(bytesMethod("slow"), () => result.promise);
    const call = client.call(bytesMethod("slow"), none);
    await time.settle();
    const closed = server.close(graceful);
    await time.advance(500);
    result.resolve(bytes("x".repeat(1_000_000)));
    await time.settle();
    await closed;
    expect(text(await call)).toHaveLength(1_000_000);
  });

  it("reports a handler that outlasts the deadline as unknown", async () => {
    const { client, server, time } = createHarness();
    server.router.handle(bytesMethod("stuck"), () => new Promise(() => undefined));
    const call = rejection(client.call(bytesMethod("stuck"), none));
    await time.settle();
    const closed = server.close(graceful);
    await time.advance(1_000);
    await closed;
    expect(await call).toMatchObject({ status: "UNAVAILABLE", outcome: "unknown" });
  });
});
