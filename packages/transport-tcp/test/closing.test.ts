import type { Connection, Scheduler, StreamClose } from "@octopii/interfaces";
import { systemScheduler } from "@octopii/system";
import { expect, it } from "vitest";
import { createTcpTransport } from "../src/index.js";
import { encodeClose, encodeOpen, frameTypes } from "../src/wire/frame.js";
import { frame, RawPeer } from "./raw-peer.js";
import { createCluster, optionsOf, text, toText, until } from "./support.js";

it("delivers what came ahead of the peer's close, also in one piece with it", async () => {
  const cluster = await createCluster();
  const server = createTcpTransport(await optionsOf(cluster, 1));
  const heard: string[] = [];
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
            heard.push(toText(bytes));
          if (stream.ended) heard.push("the end");
        };
        stream.onClose = settle;
      };
    },
  });
  const peer = await RawPeer.greet(address, (await optionsOf(cluster, 2)).credentials);
  const words = frame(frameTypes.data, 0, [...text("last words")]);
  peer.send(
    Buffer.concat([encodeOpen(0, "p"), words, frame(frameTypes.end, 0, []), encodeClose(7, "bye")]),
  );
  expect(await closed).toEqual({ error: { by: "connection", code: 7 } });
  expect(heard).toEqual(["last words", "the end"]);
  peer.destroy();
  await server.close();
});

it("resets nobody who writes on after our close and has not read our answer yet", async () => {
  const cluster = await createCluster();
  // A closed connection's time to wait for its peer is never over, however slow the test is.
  const scheduler: Scheduler = {
    setTimer: () => ({ cancel: () => undefined }),
    nextTurn: (callback) => systemScheduler.nextTurn(callback),
  };
  const server = createTcpTransport(await optionsOf(cluster, 1), { scheduler });
  let accepted: Connection | null = null;
  const { address } = await server.listen({
    address: "127.0.0.1:0",
    onConnection: (connection) => {
      accepted = connection;
      connection.onStream = (stream) => {
        stream.write(text("answer"));
        stream.end();
        // The answer has left when the next turn begins.
        setImmediate(() => connection.close(7, "bye"));
      };
    },
  });
  const peer = await RawPeer.greet(address, (await optionsOf(cluster, 2)).credentials);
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
