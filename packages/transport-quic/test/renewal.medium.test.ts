import { createHash } from "node:crypto";
import { setTimeout as sleep } from "node:timers/promises";
import type { Connection, Stream } from "@octopii/interfaces";
import { describe, expect, it } from "vitest";
import type { EngineConnection, EngineSettings, QuicEngine } from "../src/dependencies.ts";
import { loadNativeEngine, type QuicTransportOptions } from "../src/index.ts";
import { type Faults, faultySockets } from "./faulty-sockets.ts";
import {
  createNodes,
  drain,
  echo,
  nextStream,
  pattern,
  readAll,
  text,
  toText,
  until,
  writeAll,
} from "./support.ts";

const nodes = createNodes();
/** A renewal starts after 1,500 packets. A piece takes about 43. */
const maxKeyPackets = 12_000;

/** An engine with a low packet limit, which records how many packets each of its keys encrypts. */
function limitEngine(changes: Partial<EngineSettings> = {}, limit = maxKeyPackets) {
  const packets: number[] = [];
  const count = (connection: EngineConnection): EngineConnection => {
    const index = packets.push(0) - 1;
    const send = connection.send.bind(connection);
    connection.send = (out) => {
      const length = send(out);
      if (length > 0) packets[index] = (packets[index] as number) + 1;
      return length;
    };
    return connection;
  };
  const loadEngine = async (): Promise<QuicEngine> => {
    const native = await loadNativeEngine();
    return {
      createContext(settings) {
        const context = native.createContext({ ...settings, ...changes });
        return {
          maxKeyPackets: limit,
          connect: (...args) => count(context.connect(...args)),
          accept: (...args) => count(context.accept(...args)),
          retry: (...args) => context.retry(...args),
        };
      },
    };
  };
  return { packets, loadEngine };
}

async function connect({
  faults = { seed: 1, loss: 0 } as Faults,
  options = {} as Partial<QuicTransportOptions>,
  client = limitEngine(),
  server = limitEngine(),
} = {}) {
  const all = { udpPayloadBytes: 1_200, ...options };
  const start = (id: number, { loadEngine }: typeof client) =>
    nodes.node(id, all, { loadEngine, sockets: faultySockets(faults) });
  const accepted: Connection[] = [];
  const onConnection = (connection: Connection) => void accepted.push(connection);
  const listener = await (await start(1, server)).listen({ address: "127.0.0.1:0", onConnection });
  const dialer = await (await start(2, client)).connect(listener.address, { timeoutMs: 60_000 });
  await until(() => accepted.length === 1);
  return { dialer, acceptor: accepted[0] as Connection, accepted, listener, client, server };
}

const piece = pattern(50_021);
const repeat = (count: number) => Array<Uint8Array>(count).fill(piece);

/** Reads a stream to its end, and checks that it carried `count` pieces. */
async function expectPieces(stream: Stream, count: number): Promise<void> {
  const [actual, expected] = [createHash("sha1"), createHash("sha1")];
  await drain(stream, (bytes) => actual.update(bytes));
  for (const one of repeat(count)) expected.update(one);
  expect(actual.digest("hex")).toBe(expected.digest("hex"));
}

async function transfer(from: Connection, to: Connection, count: number): Promise<void> {
  const incoming = nextStream(to);
  const written = writeAll(from.openStream("bulk", { unidirectional: true }), repeat(count));
  await Promise.all([written, incoming.then((stream) => expectPieces(stream, count))]);
}

async function ask(connection: Connection, question: string): Promise<string> {
  const stream = connection.openStream("echo");
  await writeAll(stream, [text(question)]);
  return toText(await readAll(stream));
}

describe("the renewal of keys", () => {
  it.each<[string, Faults]>([
    ["a clean path", { seed: 1, loss: 0 }],
    ["a lossy path", { seed: 2, loss: 0.03, delay: 0.02, duplication: 0.02 }],
  ])("keeps a transfer and short calls intact in both directions on %s", async (_, faults) => {
    const { dialer, acceptor, accepted, client, server } = await connect({ faults });
    const up = dialer.openStream("bulk");
    const written = writeAll(up, repeat(150));
    const down = await nextStream(acceptor);
    echo(dialer);
    echo(acceptor);
    let isDone = false;
    const callers = [dialer, acceptor].map(async (connection) => {
      for (let call = 0; !isDone; call++) expect(await ask(connection, `${call}`)).toBe(`${call}`);
    });
    await Promise.all([
      written,
      writeAll(down, repeat(150)),
      expectPieces(up, 150),
      expectPieces(down, 150),
    ]);
    isDone = true;
    await Promise.all(callers);
    expect(Math.min(client.packets.length, server.packets.length)).toBeGreaterThan(1);
    expect(accepted).toHaveLength(1);
    expect(dialer.stats().bytesSent).toBeGreaterThan(150 * piece.length);
  });

  it("renews for a download after the listener has closed, and keeps an idle stream", async () => {
    const { dialer, acceptor, listener, server } = await connect();
    const idle = dialer.openStream("idle");
    idle.write(text("before "));
    const peer = await nextStream(acceptor);
    await listener.close();
    await transfer(acceptor, dialer, 300);
    expect(server.packets.length).toBeGreaterThan(2);
    expect(Math.max(...server.packets)).toBeLessThan(maxKeyPackets);
    // The acceptor writes first, although the dialer has not used the stream with these keys.
    await writeAll(peer, [text("response")]);
    expect(toText(await readAll(idle))).toBe("response");
    await writeAll(idle, [text("after")]);
    expect(toText(await readAll(peer))).toBe("before after");
  });

  it("passes a stream that is not read, and loses none of its data", async () => {
    const { dialer, acceptor, client } = await connect();
    const written = writeAll(dialer.openStream("unread"), repeat(60));
    const unread = await nextStream(acceptor);
    await transfer(dialer, acceptor, 150);
    expect(client.packets.length).toBeGreaterThan(1);
    await Promise.all([written, expectPieces(unread, 60)]);
  });

  it("closes at the limit if the dialer never renews", async () => {
    const client = limitEngine({}, Number.POSITIVE_INFINITY);
    const { dialer, acceptor } = await connect({ client, server: limitEngine({}, 500) });
    dialer.onStream = (stream) => void drain(stream, () => undefined);
    acceptor.openStream("bulk").write(pattern(2 * 1024 * 1024));
    expect((await dialer.closed).reason).toContain("packet limit");
  });

  it("stays open while idle afterwards", async () => {
    const { dialer, acceptor } = await connect({ options: { idleTimeoutMs: 2_000 } });
    await transfer(dialer, acceptor, 50);
    await sleep(2_500);
    echo(acceptor);
    expect(await ask(dialer, "alive")).toBe("alive");
  });

  it.each(["dialer", "acceptor"] as const)(
    "delivers a close by the %s during a renewal",
    async (side) => {
      const pair = await connect({ faults: { seed: 1, loss: 0, latencyMs: 5 } });
      pair.acceptor.onStream = (stream) => void drain(stream, () => undefined);
      pair.dialer.openStream("bulk").write(pattern(8 * 1024 * 1024));
      await until(() => pair.server.packets.length > 1);
      pair[side].close(7, "goodbye");
      const other = side === "dialer" ? pair.acceptor : pair.dialer;
      expect(await other.closed).toEqual({ by: "remote", code: 7, reason: "goodbye" });
    },
  );

  it.each(["client", "server"])(
    "leaves the keys alone if the %s is of an earlier release",
    async (side) => {
      const earlier = limitEngine({ applicationProtocols: ["octopii/1"] });
      const { dialer, acceptor, client } = await connect({ [side]: earlier });
      await transfer(dialer, acceptor, 300);
      expect(client.packets).toHaveLength(1);
      expect(client.packets[0]).toBeGreaterThan(maxKeyPackets);
    },
  );
});
