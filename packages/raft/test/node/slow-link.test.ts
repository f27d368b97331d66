import { describe, expect, it } from "vitest";
import type { Message, PeerReceiver } from "../../src/index.ts";
import { Group, type OverrideDependencies, set } from "./group.ts";

const bytesPerMs = 1_250;
const maxQueuedBytes = 400_000;

const estimateSize = (message: Message): number =>
  message.type === "AppendEntries"
    ? message.entries.reduce((bytes, { data }) => bytes + data.length, 100)
    : 0;

/**
 * Makes the link to member 3 slow. Heartbeats bypass the data queue. When the queue is full, data
 * is dropped and the peer is reported unreachable.
 */
const slowLink =
  (carried: { bytes: number }): OverrideDependencies =>
  ({ network, scheduler, clock }) => {
    let receiver: PeerReceiver | undefined;
    let freeAt = 0;
    const sendData = (message: Message): void => {
      const size = estimateSize(message);
      if (Math.max(0, freeAt - clock.now()) * bytesPerMs + size > maxQueuedBytes)
        return receiver?.unreachable(3);
      carried.bytes += size;
      freeAt = Math.max(freeAt, clock.now()) + size / bytesPerMs;
      scheduler.setTimer(Math.ceil(freeAt - clock.now()), () => network.send(3, [message]));
    };
    return {
      network: {
        attach: (group, ours) => {
          receiver = ours;
          return network.attach(group, ours);
        },
        sendSnapshot: (...args) => network.sendSnapshot(...args),
        send: (to, messages) => {
          const data = to === 3 ? messages.filter(({ type }) => type === "AppendEntries") : [];
          network.send(
            to,
            messages.filter((message) => !data.includes(message)),
          );
          for (const message of data) sendData(message);
        },
      },
    };
  };

describe("a slow link", () => {
  it("sends missing entries once, not again for each heartbeat response", async () => {
    const carried = { bytes: 0 };
    const group = await Group.open({
      options: { maxAppendBytes: 100_000, maxInflightBytes: 300_000 },
      dependencies: (id, dependencies) => (id === 1 ? slowLink(carried)(dependencies) : {}),
    });
    const leader = await group.elect(1);
    group.hub.isolate(3);
    const value = "x".repeat(100_000);
    for (let at = 0; at < 10; at++) await group.waitFor(leader.node.propose(set(`${at}`, value)));
    // Wait until the leader treats the follower as inactive.
    await group.advance(1_000);
    group.hub.heal();
    carried.bytes = 0;
    const healedAt = group.time.clock.now();
    await group.until(() => group.member(3).machine.get("9") === value, 20_000);
    // A megabyte takes 800 ms.
    expect(group.time.clock.now() - healedAt).toBeLessThan(1_000);
    expect(carried.bytes).toBeLessThan(1_300_000);
    await group.close();
  });
});
