import { createManualTime, createRandom } from "@octopii/testing";
import { describe, expect, it } from "vitest";
import type { QuicEngine, UdpSockets } from "../src/dependencies.ts";
import type { QuicTransportOptions } from "../src/options.ts";
import { createQuicTransport } from "../src/quic-transport.ts";
import { fakeEngine } from "./simulation/fake-engine.ts";
import { createCluster, getNodeOptions } from "./support.ts";

const cluster = await createCluster("rotation");
const [first, second, third] = await Promise.all(
  [1, 2, 3].map((id) => getNodeOptions(cluster, id)),
);
const settled = async (): Promise<void> => {
  for (let i = 0; i < 20; i++) await Promise.resolve();
};

/** Creates a transport whose engine loads on demand, and records the certificate of each dial. */
function createFixture() {
  const time = createManualTime();
  const loads: { readonly succeed: () => Promise<void>; readonly fail: () => Promise<void> }[] = [];
  const shown: string[] = [];
  const real = fakeEngine(time.clock);
  const engine: QuicEngine = {
    createContext: (settings) => {
      const context = real.createContext(settings);
      return {
        ...context,
        accept: (...parts) => context.accept(...parts),
        retry: (...parts) => context.retry(...parts),
        connect: (...parts) => {
          shown.push(settings.certificate);
          return context.connect(...parts);
        },
      };
    },
  };
  const loadEngine = (): Promise<QuicEngine> =>
    new Promise((resolve, reject) => {
      const then = (settle: () => void) => async (): Promise<void> => {
        settle();
        await settled();
      };
      loads.push({
        succeed: then(() => resolve(engine)),
        fail: then(() => reject(new Error("no engine"))),
      });
    });
  const socket = {
    host: "0.0.0.0",
    port: 1,
    acquire: () => null,
    release: () => undefined,
    send: () => undefined,
    close: () => Promise.resolve(),
  };
  const sockets: UdpSockets = {
    open: async () => socket,
  };
  if (first === undefined) throw new Error("there is no certificate");
  const transport = createQuicTransport(first, {
    ...time,
    random: createRandom(1),
    sockets,
    loadEngine,
  });
  const dial = async (): Promise<void> => {
    transport.connect("10.0.0.1:1").catch(() => undefined);
    await settled();
  };
  const replace = (own: QuicTransportOptions | undefined): Promise<void> =>
    transport.replaceCredentials(own?.credentials ?? first.credentials);
  return { transport, loads, shown, dial, replace };
}

const getCertificate = (own: typeof first): string => own?.credentials.certificate ?? "";

describe("concurrent replaceCredentials calls", () => {
  it("apply the last call, without loading the engine again", async () => {
    const { loads, shown, dial, replace } = createFixture();
    await dial();
    await loads[0]?.succeed();
    const calls = [replace(second), replace(third)];
    await Promise.all(calls);
    expect(loads).toHaveLength(1);
    await dial();
    expect(shown).toEqual([getCertificate(first), getCertificate(third)]);
  });

  it("skip an invalid call and settle the valid ones in order", async () => {
    const { loads, shown, dial, transport, replace } = createFixture();
    await dial();
    await loads[0]?.succeed();
    const order: string[] = [];
    const note = (name: string) => () => void order.push(name);
    const calls = [
      replace(second).then(note("second")),
      transport
        .replaceCredentials({ certificate: "x", privateKey: "y", authorities: "z" })
        .catch(note("nonsense")),
      replace(third).then(note("third")),
    ];
    await Promise.all(calls);
    expect(order).toEqual(["second", "nonsense", "third"]);
    await dial();
    expect(shown).toEqual([getCertificate(first), getCertificate(third)]);
  });

  it("are not undone by an engine load that began with the old credentials", async () => {
    const { loads, shown, dial, replace } = createFixture();
    await dial();
    const replaced = replace(second);
    await settled();
    // The first load fails, and a second dial starts another.
    await loads[0]?.fail();
    await dial();
    await loads[1]?.succeed();
    await replaced;
    await settled();
    await dial();
    expect(shown.at(-1)).toBe(getCertificate(second));
  });

  it("apply to the dial whose engine is still loading", async () => {
    const { loads, shown, dial, replace } = createFixture();
    await dial();
    await replace(second);
    await loads[0]?.succeed();
    await settled();
    expect(shown).toEqual([getCertificate(second)]);
  });
});
