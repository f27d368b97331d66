import { describe, expect, it } from "vitest";
import type { Message, PeerReceiver } from "../../src/index.js";
import { type ChangePorts, Group, set } from "./group.js";

const bytesPerMs = 1_250;
const maxQueuedBytes = 400_000;

const sizeOf = (message: Message): number =>
  message.type === "AppendEntries"
    ? message.entries.reduce((bytes, { data }) => bytes + data.length, 100)
    : 0;

/** The way to member 3 is slow. Heartbeats pass beside the data; data for which the queue has no room is lost, and the sender is told so. */
const slowLink =
  (carried: { bytes: number }): ChangePorts =>
  ({ network, scheduler, clock }) => {
    let receiver: PeerReceiver | undefined;
    let freeAt = 0;
    const sendData = (message: Message): void => {
      const size = sizeOf(message);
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
  it("carries what a follower lacks once, and not again with each heartbeat that it answers meanwhile", async () => {
    const carried = { bytes: 0 };
    const group = await Group.open({
      options: { maxAppendBytes: 100_000, maxInflightBytes: 300_000 },
      ports: (id, ports) => (id === 1 ? slowLink(carried)(ports) : {}),
    });
    const leader = await group.elect(1);
    group.hub.isolate(3);
    const value = "x".repeat(100_000);
    for (let at = 0; at < 10; at++) await group.settled(leader.node.propose(set(`${at}`, value)));
    // By then it is known to be away.
    await group.pass(1_000);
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
