import type { Stream } from "@octopii/interfaces";
import { expect, it, onTestFinished } from "vitest";
import { createQuicTransport } from "../src/index.js";
import { createCluster, getNodeOptions, until } from "./support.js";

it("serves a stream beside 60 unread ones after the first credit is spent", async () => {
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
  for (let count = 0; count < 60; count++) send("unread", 3);
  await until(() => unread.length === 60);
  send("read", 4);
  await until(() => received === 74 * windowBytes);
  for (const stream of unread) read(stream);
  await until(() => received === sent);
  expect(connection.stats().openStreams).toBe(62);
});
