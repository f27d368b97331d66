import quiche from "@matrixai/quic/native/quiche.js";
import type { Stream } from "@octopii/interfaces";
import { expect, it, onTestFinished, vi } from "vitest";
import { createQuicTransport, loadNativeEngine } from "../src/index.ts";
import { createCluster, getNodeOptions, until } from "./support.ts";

it("serves a stream beside 63 unread ones after the first credit is spent", async () => {
  const windowBytes = 32 * 1024;
  const transport = createQuicTransport({
    ...(await getNodeOptions(await createCluster(), 1)),
    streamWindowBytes: windowBytes,
    connectionWindowBytes: 64 * windowBytes,
  });
  onTestFinished(() => transport.close());
  const unread: Stream[] = [];
  let received = 0;
  const read = (stream: Stream): void => {
    stream.onReadable = () => {
      for (let bytes = stream.read(); bytes; bytes = stream.read()) received += bytes.length;
    };
  };
  const { address } = await transport.listen({
    address: "127.0.0.1:0",
    onConnection: (connection) => {
      connection.onStream = (stream) =>
        stream.protocol === "read" ? read(stream) : unread.push(stream);
    },
  });
  const connection = await transport.connect(address);
  let sent = 0;
  const send = (protocol: string, windows: number): void => {
    connection.openStream(protocol).write(new Uint8Array(windows * windowBytes));
    sent += windows * windowBytes;
  };
  send("read", 70);
  await until(() => received === sent);
  for (let count = 0; count < 63; count++) send("unread", 3);
  await until(() => unread.length === 63);
  send("read", 4);
  await until(() => received === 74 * windowBytes);
  for (const stream of unread) read(stream);
  await until(() => received === sent);
  expect(connection.stats().openStreams).toBe(65);
});

// The engine raises the connection's window to 1.5 stream windows, and then clamps it.
it.each([
  [64, 64],
  [65, 96],
  [16, 64],
  [1024, 65_536],
])("never lets windows of %i and %i KiB shrink", async (streamKib, connectionKib) => {
  const config = new Proxy<Record<PropertyKey, ReturnType<typeof vi.fn>>>(
    {},
    { get: (methods, name) => (methods[name] ??= vi.fn()) },
  );
  const binding = { ...quiche, Config: { withBoringSslCtx: () => config } };
  const engine = await loadNativeEngine(async () => ({ default: binding as never }));
  engine.createContext({
    streamWindowBytes: streamKib * 1024,
    connectionWindowBytes: connectionKib * 1024,
    keyLogFile: null,
    applicationProtocols: [],
  } as never);
  expect(config.setMaxConnectionWindow?.mock.lastCall?.[0]).toBeGreaterThanOrEqual(
    1.5 * config.setMaxStreamWindow?.mock.lastCall?.[0],
  );
});
