import type { Connection, Stream } from "@octopii/interfaces";
import { describe, expect, it } from "vitest";
import type { LaneConnection } from "../src/dependencies.ts";
import type { LaneError } from "../src/index.ts";
import { laneProtocol } from "../src/protocol/frame-format.ts";
import { captureError, content, fingerprint, LaneHarness, Pair } from "./support/harness.ts";

const chunkBytes = 10_000;
const MiB = 1024 * 1024;

/** Wraps a connection so that it closes in the same turn in which the first response arrives. */
function closingWhenReadable(connection: Connection): LaneConnection {
  const openStream = (protocol: string): Stream => {
    const stream = connection.openStream(protocol);
    return new Proxy(stream, {
      get: (target, property) => {
        const value: unknown = Reflect.get(target, property, target);
        return typeof value === "function" ? value.bind(target) : value;
      },
      set: (target, property, value) => {
        if (property !== "onReadable" || value === null)
          return Reflect.set(target, property, value, target);
        target.onReadable = () => {
          value();
          connection.close(0, "");
        };
        return true;
      },
    });
  };
  return { peer: connection.peer, closed: connection.closed, openStream };
}

describe("closing the sender's lane", () => {
  it("never reports outcome 'failed' for a transfer that was published", async () => {
    const outcomes = new Set<unknown>();
    for (let after = 0; !outcomes.has("done"); after++) {
      const harness = await LaneHarness.open(after, { chunkBytes });
      harness.receiver.onOffer = async (offer) => void (await captureError(offer.saveTo("/in/x")));
      const connection = await harness.connect();
      const sending = captureError(
        harness.sender.sendBytes(connection, content(2 * chunkBytes), { name: "x" }),
      );
      const start = harness.world.events;
      await harness.world.runUntil(() => harness.world.events - start >= after);
      const closing = harness.sender.close();
      const error = await harness.wait(sending);
      await harness.wait(closing);
      await harness.world.runFor(1_000);
      const outcome = error === null ? "done" : (error as LaneError).outcome;
      if (outcome === "failed") expect([after, await harness.published()]).toEqual([after, []]);
      if (error !== null) expect(error).toMatchObject({ code: "OCTOPII_LANE_CLOSED" });
      outcomes.add(outcome);
    }
    expect(outcomes).toEqual(new Set(["failed", "unknown", "done"]));
  });
});

describe("cancellation", () => {
  it("fails both sides and leaves no file when the sender cancels", async () => {
    for (const after of [0, 1, 50, 500, 1_000]) {
      const harness = await LaneHarness.open(after, { chunkBytes });
      let received: unknown = null;
      harness.receiver.onOffer = async (offer) => {
        received = await captureError(offer.saveTo("/in/x"));
        expect(offer.signal.aborted).toBe(true);
      };
      const controller = new AbortController();
      const connection = await harness.connect();
      const sending = captureError(
        harness.sender.sendBytes(connection, content(3 * MiB), {
          name: "x",
          signal: controller.signal,
        }),
      );
      const start = harness.world.events;
      await harness.world.runUntil(() => harness.world.events - start >= after);
      const reason = new Error("enough");
      controller.abort(reason);
      expect([after, await harness.wait(sending)]).toEqual([after, reason]);
      await harness.world.runFor(1_000);
      if (received !== null)
        expect(received).toMatchObject({
          code: "OCTOPII_LANE_CANCELLED",
          message: "a cancelled the transfer.",
        });
      else expect(after).toBeLessThan(50);
      expect(await harness.names()).toEqual([]);
      expect([harness.sender.stats().sending, harness.receiver.stats().receiving]).toEqual([0, 0]);
    }
  });

  it("reports no other call's outcome after an abort", async () => {
    const harness = await LaneHarness.open(1, { chunkBytes });
    harness.receiver.onOffer = () => new Promise(() => undefined);
    const connection = await harness.connect();
    const cause = Object.assign(new Error("Another call has failed."), { outcome: "failed" });
    const controller = new AbortController();
    const { signal } = controller;
    const call = () =>
      harness.sender
        .sendBytes(connection, content(10), { name: "x", signal })
        .catch((error: unknown) => error);
    const pending = call();
    await harness.world.runFor(100);
    controller.abort(cause);
    for (const one of [pending, call()])
      expect(await harness.wait(one)).toMatchObject({ name: "AbortError", cause });
  });

  it("fails the sender with CANCELLED when the receiver cancels", async () => {
    const harness = await LaneHarness.open(1, { chunkBytes });
    const controller = new AbortController();
    let received: unknown = null;
    harness.receiver.onOffer = async (offer) => {
      const onProgress = ({ transferredBytes }: { transferredBytes: number }): void => {
        if (transferredBytes > MiB) controller.abort("not now");
      };
      received = await captureError(
        offer.saveTo("/in/x", { signal: controller.signal, onProgress }),
      );
    };
    const error = await captureError(
      harness.wait(
        harness.sender.sendBytes(await harness.connect(), content(3 * MiB), { name: "x" }),
      ),
    );
    expect(error).toMatchObject({
      code: "OCTOPII_LANE_CANCELLED",
      outcome: "failed",
      details: { peer: "b", name: "x" },
    });
    expect((error as LaneError).details.bytes).toBeGreaterThan(0);
    await harness.world.runFor(1_000);
    expect(received).toBe("not now");
    expect(await harness.names()).toEqual([]);
  });

  it("delivers the rejection reason even if the connection closes immediately", async () => {
    const pair = await Pair.open();
    pair.receiver.onOffer = (offer) => offer.reject("no room.");
    const connection = await pair.connect();
    const closing = closingWhenReadable(connection);
    const error = await captureError(
      pair.settle(pair.sender.sendBytes(closing, content(10), { name: "x" })),
    );
    expect(error).toMatchObject({ code: "OCTOPII_LANE_REJECTED", details: { reason: "no room." } });
  });

  it("does not start a transfer whose signal is already aborted", async () => {
    const harness = await LaneHarness.open();
    const connection = await harness.connect();
    const signal = AbortSignal.abort("early");
    expect(
      await captureError(harness.sender.sendBytes(connection, content(1), { name: "x", signal })),
    ).toBe("early");
    let received: unknown = null;
    harness.receiver.onOffer = async (offer) => {
      received = await captureError(offer.saveTo("/in/x", { signal }));
    };
    expect(
      await captureError(
        harness.wait(harness.sender.sendBytes(connection, content(1), { name: "x" })),
      ),
    ).toMatchObject({
      code: "OCTOPII_LANE_CANCELLED",
    });
    expect(received).toBe("early");
    expect(await harness.names()).toEqual([]);
  });

  it("cancels many transfers with one signal without a listener warning", async () => {
    const pair = await Pair.open();
    const connection = await pair.connect();
    const warnings: Error[] = [];
    const warned = (warning: Error): number => warnings.push(warning);
    process.on("warning", warned);
    pair.receiver.onOffer = () => new Promise(() => undefined);
    const controller = new AbortController();
    const sending = Array.from({ length: 30 }, (_, i) =>
      captureError(
        pair.sender.sendBytes(connection, content(10), {
          name: `x${i}`,
          signal: controller.signal,
        }),
      ),
    );
    await pair.idle();
    expect(pair.sender.stats()).toMatchObject({ sending: 16, waiting: 14 });
    controller.abort("all");
    expect(new Set(await pair.settle(Promise.all(sending)))).toEqual(new Set(["all"]));
    process.off("warning", warned);
    expect(warnings).toEqual([]);
    expect(pair.sender.stats()).toMatchObject({ sending: 0, waiting: 0, sendFailures: 30 });
  });
});

describe("the no-progress timeout", () => {
  it("fails both sides if the offer handler never decides", async () => {
    const harness = await LaneHarness.open(1, { handlerTimeoutMs: 1_000 });
    let aborted: unknown = null;
    harness.receiver.onOffer = (offer) =>
      new Promise<void>((resolve) => {
        offer.signal.addEventListener("abort", () => {
          aborted = offer.signal.reason;
          resolve();
        });
      });
    const start = harness.world.now();
    const error = await captureError(
      harness.wait(harness.sender.sendBytes(await harness.connect(), content(10), { name: "x" })),
    );
    expect(error).toMatchObject({ code: "OCTOPII_LANE_INTERRUPTED", outcome: "failed" });
    expect(harness.world.now() - start).toBeGreaterThanOrEqual(1_000);
    expect(harness.world.now() - start).toBeLessThan(1_200);
    await harness.world.runFor(1_000);
    expect(aborted).toMatchObject({ code: "OCTOPII_LANE_INTERRUPTED" });
    expect(harness.receiver.stats().receiving).toBe(0);
  });

  it("frees the receiver's slot if the sender stalls", async () => {
    const harness = await LaneHarness.open(1, { noProgressTimeoutMs: 1_000 });
    const connection = await harness.connect();
    const silent = connection.openStream(laneProtocol);
    silent.write(new Uint8Array([9]));
    await harness.world.runFor(900);
    expect(harness.receiver.stats().receiving).toBe(1);
    await harness.world.runFor(200);
    expect(harness.receiver.stats().receiving).toBe(0);
  });

  it("fails both sides on a hung disk, but tolerates a slow one", async () => {
    const harness = await LaneHarness.open(1, { noProgressTimeoutMs: 1_000, chunkBytes });
    const connection = await harness.connect();
    let received: unknown = null;
    harness.receiver.onOffer = async (offer) => {
      const onProgress = (): void => harness.disk.stall(3_000);
      received = await captureError(offer.saveTo("/in/x", { onProgress }));
    };
    const error = await captureError(
      harness.wait(harness.sender.sendBytes(connection, content(MiB), { name: "x" })),
    );
    expect(error).toMatchObject({ code: "OCTOPII_LANE_INTERRUPTED" });
    await harness.world.runFor(10_000);
    expect(received).toMatchObject({ code: "OCTOPII_LANE_INTERRUPTED" });
    expect(await harness.published()).toEqual([]);

    harness.receiver.onOffer = async (offer) => {
      await offer.saveTo("/in/y", { onProgress: () => harness.disk.stall(500) });
    };
    const start = harness.world.now();
    await harness.wait(harness.sender.sendBytes(connection, content(100_000), { name: "y" }));
    expect(harness.world.now() - start).toBeGreaterThan(4_000);
    expect(fingerprint(harness.cached("/in/y"))).toBe(fingerprint(content(100_000)));
  });

  it("fails both sides after a network partition", async () => {
    const harness = await LaneHarness.open(1, { noProgressTimeoutMs: 2_000 });
    const sending = captureError(
      harness.sender.sendBytes(await harness.connect(), content(3 * MiB), { name: "x" }),
    );
    await harness.world.runFor(3);
    harness.world.network.partition(["a"], ["b"]);
    expect(await harness.wait(sending)).toMatchObject({ code: "OCTOPII_LANE_INTERRUPTED" });
    await harness.world.runFor(3_000);
    expect(await harness.published()).toEqual([]);
    expect(harness.receiver.stats().receiving).toBe(0);
  });
});

describe("closing a lane", () => {
  it("aborts incoming transfers, notifies the peer and publishes nothing", async () => {
    const harness = await LaneHarness.open(1, { chunkBytes });
    const connection = await harness.connect();
    let received: unknown = null;
    harness.receiver.onOffer = async (offer) => {
      received = await captureError(offer.saveTo("/in/x"));
    };
    const sending = captureError(
      harness.sender.sendBytes(connection, content(3 * MiB), { name: "x" }),
    );
    await harness.world.runFor(3);
    expect(harness.receiver.stats().receiving).toBe(1);
    await harness.wait(harness.receiver.close());
    expect(received).toMatchObject({ code: "OCTOPII_LANE_CLOSED" });
    expect(await harness.published()).toEqual([]);
    const message = "b rejected the transfer: its shipping lane was closed.";
    expect(await harness.wait(sending)).toMatchObject({ code: "OCTOPII_LANE_CLOSED", message });
    expect(
      await captureError(
        harness.wait(harness.sender.sendBytes(connection, content(1), { name: "x" })),
      ),
    ).toMatchObject({
      code: "OCTOPII_LANE_CLOSED",
    });
    expect(harness.receiver.close()).toBe(harness.receiver.close());
  });

  it("aborts active and queued sends and rejects new ones", async () => {
    const pair = await Pair.open({ maxSendingPerConnection: 1 });
    const connection = await pair.connect();
    pair.receiver.onOffer = () => new Promise(() => undefined);
    const sending = [1, 2].map(() =>
      captureError(pair.sender.sendBytes(connection, content(10), { name: "x" })),
    );
    await pair.idle();
    await pair.settle(pair.sender.close());
    const closed = expect.objectContaining({ code: "OCTOPII_LANE_CLOSED" });
    expect(await Promise.all(sending)).toEqual([closed, closed]);
    expect(
      await captureError(pair.sender.sendBytes(connection, content(10), { name: "x" })),
    ).toEqual(closed);
  });

  it("does not wait for offer handlers that never settle", async () => {
    const harness = await LaneHarness.open();
    const connection = await harness.connect();
    harness.receiver.onOffer = async (offer) => {
      if (offer.name === "kept") await offer.saveTo("/in/kept");
      await new Promise(() => undefined);
    };
    await harness.wait(harness.sender.sendBytes(connection, content(10), { name: "kept" }));
    const sending = captureError(
      harness.sender.sendBytes(connection, content(10), { name: "undecided" }),
    );
    await harness.world.runFor(100);
    expect(harness.receiver.stats().receiving).toBe(2);
    await harness.wait(harness.receiver.close());
    expect(await harness.wait(sending)).toMatchObject({ code: "OCTOPII_LANE_CLOSED" });
    expect(await harness.names()).toEqual(["kept"]);
  });

  it("waits for a file that is being published", async () => {
    const harness = await LaneHarness.open(1, { chunkBytes });
    let closing: Promise<void> | null = null;
    let received: unknown = "nothing";
    harness.receiver.onOffer = async (offer) => {
      received = await offer.saveTo("/in/x");
    };
    const sending = harness.sender.sendBytes(await harness.connect(), content(45_000), {
      name: "x",
    });
    harness.disk.faults.hook = (operation) => {
      if (operation === "rename") closing ??= harness.receiver.close();
      return null;
    };
    expect(await harness.wait(sending)).toMatchObject({ bytes: 45_000 });
    expect(closing).not.toBeNull();
    await harness.wait(closing ?? Promise.resolve());
    expect(received).toMatchObject({ bytes: 45_000 });
  });
});
