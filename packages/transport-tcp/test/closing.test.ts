import type { Connection, Scheduler, StreamClose } from "@octopii/interfaces";
import { systemScheduler } from "@octopii/system";
import { expect, it } from "vitest";
import { createTcpTransport } from "../src/index.ts";
import { encodeClose, encodeOpen, frameTypes } from "../src/wire/frame.ts";
import { frame, RawPeer } from "./raw-peer.ts";
import { createCluster, getNodeOptions, text, toText, until } from "./support.ts";

it("delivers data that arrives in the same chunk as the peer's close", async () => {
  const cluster = await createCluster();
  const server = createTcpTransport(await getNodeOptions(cluster, 1));
  const received: string[] = [];
  let settle: (close: StreamClose) => void = () => undefined;
  const closed = new Promise<StreamClose>((resolve) => {
    settle = resolve;
  });
  const { address } = await server.listen({
    address: "127.0.0.1:0",
    onConnection: (connection) => {
      connection.onStream = (stream) => {
        stream.onReadable = () => {
          for (let bytes = stream.read(); bytes !== null; bytes = stream.read())
            received.push(toText(bytes));
          if (stream.ended) received.push("the end");
        };
        stream.onClose = settle;
      };
    },
  });
  const peer = await RawPeer.handshake(address, (await getNodeOptions(cluster, 2)).credentials);
  const words = frame(frameTypes.data, 0, [...text("last words")]);
  peer.send(
    Buffer.concat([encodeOpen(0, "p"), words, frame(frameTypes.end, 0, []), encodeClose(7, "bye")]),
  );
  expect(await closed).toEqual({ error: { by: "connection", code: 7 } });
  expect(received).toEqual(["last words", "the end"]);
  peer.destroy();
  await server.close();
});

it("does not reset a peer that keeps writing after our close and has unread data", async () => {
  const cluster = await createCluster();
  // Timers never fire, so the linger timeout cannot expire on a slow machine.
  const scheduler: Scheduler = {
    setTimer: () => ({ cancel: () => undefined }),
    nextTurn: (callback) => systemScheduler.nextTurn(callback),
  };
  const server = createTcpTransport(await getNodeOptions(cluster, 1), { scheduler });
  let accepted: Connection | null = null;
  const { address } = await server.listen({
    address: "127.0.0.1:0",
    onConnection: (connection) => {
      accepted = connection;
      connection.onStream = (stream) => {
        stream.write(text("response"));
        stream.end();
        // The response has been sent by the next turn.
        setImmediate(() => connection.close(7, "bye"));
      };
    },
  });
  const peer = await RawPeer.handshake(address, (await getNodeOptions(cluster, 2)).credentials);
  const errors: Error[] = [];
  peer.socket.on("error", (error) => errors.push(error)).pause();
  peer.send(encodeOpen(0, "ask"));
  await until(() => accepted !== null);
  const connection = accepted as unknown as Connection;
  await connection.closed;
  for (let words = 0; words < 3; words += 1) {
    const before = connection.stats().bytesReceived;
    peer.send(frame(frameTypes.data, 0, [...text("noise")]));
    await until(() => connection.stats().bytesReceived > before);
  }
  peer.socket.resume();
  expect(await peer.close()).toEqual({ code: 7, reason: "bye" });
  expect(peer.frames.slice(-2)).toEqual(["data", "end"]);
  expect(errors).toEqual([]);
  await server.close();
});
