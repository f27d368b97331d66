import { io } from "socket.io-client";
import { onTestFinished } from "vitest";

export type TestClient = Awaited<ReturnType<typeof connectClient>>;

/** Connects a Socket.IO client that records the first argument of each event named `value`. */
export async function connectClient(port: number, namespace = "") {
  const socket = io(`http://127.0.0.1:${port}${namespace}`, {
    transports: ["websocket"],
    forceNew: true,
    autoConnect: false,
    reconnection: false,
  });
  onTestFinished(() => void socket.close());
  const values: unknown[] = [];
  socket.on("value", (value) => values.push(value));
  const reconnect = (to: number) =>
    new Promise<void>((resolve, reject) => {
      Object.assign(socket.io, { uri: `http://127.0.0.1:${to}` });
      socket.once("connect", resolve).once("connect_error", reject).connect();
    });
  await reconnect(port);
  return { socket, values, reconnect };
}
