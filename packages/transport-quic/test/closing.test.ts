import { createManualTime, createRandom } from "@octopii/testing";
import { describe, expect, it } from "vitest";
import type { UdpSocket, UdpSockets } from "../src/dependencies.ts";
import { createQuicTransport } from "../src/quic-transport.ts";
import { fakeEngine } from "./simulation/fake-engine.ts";
import { createCluster, getNodeOptions } from "./support.ts";

const options = await getNodeOptions(await createCluster("closing"), 1);
const microtasks = async (): Promise<void> => {
  for (let i = 0; i < 20; i++) await Promise.resolve();
};

describe("closing a QUIC transport while a socket is being opened", () => {
  it.each(["listens", "dials"])(
    "waits for the socket to close when the transport %s",
    async (what) => {
      let opened: (socket: UdpSocket) => void = () => undefined;
      let closedSockets = 0;
      const sockets: UdpSockets = {
        open: () =>
          new Promise((resolve) => {
            opened = resolve;
          }),
      };
      const time = createManualTime();
      const loadEngine = () => Promise.resolve(fakeEngine(time.clock));
      const transport = createQuicTransport(options, {
        ...time,
        random: createRandom(1),
        sockets,
        loadEngine,
      });
      const started =
        what === "dials"
          ? transport.connect("10.0.0.1:1")
          : transport.listen({ address: "127.0.0.1:0", onConnection: () => undefined });
      const outcome = started.catch((error: unknown) => error);
      await microtasks();
      let isClosed = false;
      const closed = transport.close().then(() => {
        isClosed = true;
      });
      await microtasks();
      expect(isClosed).toBe(false);
      opened({
        host: "0.0.0.0",
        port: 1,
        acquire: () => null,
        release: () => undefined,
        send: () => undefined,
        close: async () => {
          closedSockets += 1;
        },
      });
      await closed;
      expect(closedSockets).toBe(1);
      expect(await outcome).toMatchObject({ code: "OCTOPII_TRANSPORT_CLOSED" });
    },
  );
});
