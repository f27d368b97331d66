import { StoreError } from "@octopii/store";
import type { Server, Socket as ServerSocket } from "socket.io";
import { expect, it } from "vitest";
import { connectClient } from "./connect-client.js";
import {
  count,
  cut,
  gateAppends,
  overflowTopic,
  settle,
  start,
  until,
} from "./socket-io-servers.js";

/** Changes a socket's rooms between events. It must receive exactly 0, 1 and 2. */
function emitAndMove(io: Server, join: () => unknown, leave: () => unknown): void {
  io.to("tea").emit("value", "before joining");
  io.except("tea").emit("value", 0);
  join();
  io.to("tea").emit("value", 1);
  io.except("tea").emit("value", "excluded");
  leave();
  io.to("tea").emit("value", "after leaving");
  io.emit("value", 2);
}

const emitAndMoveSocket = ({ io, socket }: { io: Server; socket: ServerSocket }) =>
  emitAndMove(
    io,
    () => socket.join("tea"),
    () => socket.leave("tea"),
  );

it("broadcasts to rooms and namespaces on every server", async () => {
  const { a, b, errors } = await start();
  b.io.of("/other");
  const other = await connectClient(b.port, "/other");
  a.io.in(b.socket.id).socketsJoin("tea");
  a.io.to("tea").emit("value", "room");
  a.io.except("tea").emit("value", "except");
  a.io.local.emit("value", "local");
  a.io.socketsLeave("tea");
  a.io.to("tea").emit("value", "left");
  a.io.of("/other").emit("value", "other");
  await settle(a.io, a.client, b.client);
  expect(a.client.values).toEqual(["local", "except"]);
  expect(b.client.values).toEqual(["room"]);
  await until(() => expect(other.values).toEqual(["other"]));
  a.io.disconnectSockets();
  await until(() => expect(b.client.socket.connected).toBe(false));
  expect(errors).toEqual([]);
});

it("sends a value as it was emitted, with toJSON() and binary data", async () => {
  const { a, b } = await start();
  const user = { password: "secret", toJSON: () => "ada" };
  const value = { user, bytes: Buffer.from("ab"), words: new Uint16Array([257]), n: 1 };
  a.io.emit("value", value);
  value.n++;
  value.bytes.fill(0);
  await settle(a.io, a.client, b.client);
  const sent = { user: "ada", bytes: Buffer.from("ab"), words: Buffer.from([1, 1]), n: 1 };
  expect([a.client.values, b.client.values]).toEqual([[sent], [sent]]);
});

it("collects acknowledgements and sockets from the servers that are running", async () => {
  const { a, b, serve } = await start();
  const c = await serve();
  for (const [n, { io, client, socket }] of [a, b, c].entries()) {
    client.socket.on("ask", (reply) => reply(n));
    io.on("ask", (reply) => reply(n));
    socket.data = { n };
  }
  const fetchNumbers = async () => (await a.io.fetchSockets()).map(({ data }) => data.n).sort();
  expect(await fetchNumbers()).toEqual([0, 1, 2]);
  expect((await a.io.timeout(60_000).emitWithAck("ask")).sort()).toEqual([0, 1, 2]);
  expect((await a.io.serverSideEmitWithAck("ask")).sort()).toEqual([1, 2]);
  expect(await b.socket.emitWithAck("ask")).toBe(1);
  await c.io.close();
  expect(await fetchNumbers()).toEqual([0, 1]);
});

it("delivers the broadcasts of all servers in one order", async () => {
  const { a, b } = await start();
  for (const n of count(300)) {
    if (n % 7 === 0) a.io.timeout(1).emit("value", n, () => undefined);
    else a.io.emit("value", n);
    b.io.emit("value", 1_000 + n);
    if (n % 20 === 0) await new Promise(setImmediate);
  }
  await until(() => expect([a, b].map(({ client }) => client.values.length)).toEqual([600, 600]));
  expect(a.client.values).toEqual(b.client.values);
  expect(a.client.values.filter((n) => Number(n) < 1_000)).toEqual(count(300));
  expect(a.client.values.filter((n) => Number(n) >= 1_000)).toEqual(count(300, 1_000));
});

it("restores a session on another server, with each missed event once", async () => {
  const { a, b } = await start();
  await a.socket.join("tea");
  a.socket.data = { user: "ada" };
  b.io.to("tea").emit("value", 0);
  await settle(b.io, a.client);
  await cut(a);
  b.io.to("tea").emit("value", 1);
  b.io.except("tea").emit("value", "except");
  b.io.to("coffee").emit("value", "other room");
  b.io.volatile.emit("value", "volatile");
  b.io.to(a.socket.id).emit("value", 2);
  await settle(b.io, b.client);
  // This event arrives after the topic has been read, but before the socket is connected.
  b.io.use((_socket, next) => {
    b.io.to("tea").emit("value", 3);
    void settle(b.io, b.client).then(() => next());
  });
  await a.client.reconnect(b.port);
  b.io.to("tea").emit("value", 4);
  await settle(b.io, a.client);
  expect(a.client.socket.recovered).toBe(true);
  expect(a.client.values).toEqual(count(5));
  expect(b.io.sockets.sockets.get(a.socket.id)?.data).toEqual({ user: "ada" });
});

it("starts a new session if the missed events were trimmed", async () => {
  const { a, b, node, errors } = await start({ maxEventBytes: 1_000 });
  await settle(a.io, a.client);
  await cut(a);
  await overflowTopic(node, b);
  await a.client.reconnect(a.port);
  expect(a.client.socket.recovered).toBe(false);
  expect(errors).toEqual([]);
});

it("disconnects the clients of a server that has missed events, and continues", async () => {
  const { a, node, serve, errors } = await start({ maxEventBytes: 1_000 });
  let paused: Promise<unknown> | undefined;
  const queries = new Proxy(node.queries, {
    get: (all, name) => (input: unknown) =>
      Promise.resolve(paused).then(() => Reflect.get(all, name)(input)),
  });
  const slow = await serve({ commands: node.commands, queries, live: node.live });
  paused = overflowTopic(node, a);
  await until(() => expect(slow.client.socket.connected).toBe(false));
  expect(errors).toMatchObject([{ code: "OCTOPII_STORE_REVISION_UNAVAILABLE" }]);
  await slow.client.reconnect(slow.port);
  await settle(a.io, slow.client);
});

it("reports an event that is too large, and sends the next one", async () => {
  const { a, b, errors } = await start();
  a.io.emit("value", "x".repeat(1024 * 1024));
  a.io.emit("value", "small");
  await settle(a.io, b.client);
  expect(b.client.values).toEqual(["small"]);
  expect(errors).toMatchObject([{ code: "OCTOPII_TOO_LARGE" }]);
});

it("keeps broadcasting after a shutdown has ended the live queries", async () => {
  const { node, serve, a, errors } = await start();
  const refuse = () => {
    throw new StoreError("OCTOPII_CLOSED", "The store is closed.");
  };
  const live = new Proxy(node.live, { get: () => refuse });
  const draining = await serve({ ...node, live });
  draining.io.emit("value", "own");
  await settle(draining.io, draining.client);
  a.io.emit("value", "other");
  await settle(a.io, draining.client);
  expect(draining.client.values).toEqual(["own", "other"]);
  expect(errors).toEqual([]);
});

it("replays no event from before a client connected or joined, whatever its offset", async () => {
  const { serve, a, b } = await start();
  await settle(a.io, a.client);
  const early = Reflect.get(a.client.socket, "_lastOffset");
  a.io.emit("value", "before connecting");
  await settle(a.io, a.client);
  const late = await serve();
  a.io.to("tea").emit("value", "before joining");
  await settle(a.io, late.client);
  await late.socket.join("tea");
  await cut(late);
  a.io.to("tea").emit("value", "missed");
  await settle(a.io, b.client);
  Reflect.set(late.client.socket, "_lastOffset", early);
  await late.client.reconnect(b.port);
  await until(() => expect(late.client.values).toContain("missed"));
  expect(late.client.values).toEqual(["missed"]);

  // The next recovery still knows when the client joined.
  await cut({ ...late, socket: b.io.sockets.sockets.get(late.socket.id) as ServerSocket });
  Reflect.set(late.client.socket, "_lastOffset", early);
  await late.client.reconnect(a.port);
  await until(() => expect(late.client.values).toEqual(["missed", "missed"]));
});

it("replays no event that excluded a room that the client has since left", async () => {
  const { a, b } = await start();
  await a.socket.join("guests");
  await settle(a.io, a.client);
  const early = Reflect.get(a.client.socket, "_lastOffset");
  a.io.except("guests").emit("value", "secret");
  await settle(a.io, a.client);
  await a.socket.leave("guests");
  await cut(a);
  a.io.except("guests").emit("value", "missed");
  await settle(a.io, b.client);
  await a.client.reconnect(b.port);
  expect(a.client.socket.recovered).toBe(true);

  await cut({ ...a, socket: b.io.sockets.sockets.get(a.socket.id) as ServerSocket });
  Reflect.set(a.client.socket, "_lastOffset", early);
  await a.client.reconnect(a.port);
  await settle(a.io, a.client);
  expect(a.client.values).toEqual(["missed", "missed"]);
});

it.each<[string, boolean, (io: Server) => void]>([
  ["socketsLeave()", false, (io) => io.socketsLeave("tea")],
  ["disconnectSockets()", false, (io) => io.in("tea").disconnectSockets()],
  ["socketsLeave() of another room", true, (io) => io.socketsLeave("coffee")],
  ["disconnectSockets() of another room", true, (io) => io.in("coffee").disconnectSockets()],
])("after %s, sets recovered to %s for a client that was away", async (_, recovered, revoke) => {
  const { a, b } = await start();
  await a.socket.join("tea");
  await cut(a);
  revoke(b.io);
  await settle(b.io, b.client);
  // A later offset must not hide the revocation.
  Reflect.set(a.client.socket, "_lastOffset", Reflect.get(b.client.socket, "_lastOffset"));
  await a.client.reconnect(b.port);
  expect(a.client.socket.recovered).toBe(recovered);
});

it("sends an event to the sockets that were in the room when it was emitted", async () => {
  const { a, b } = await start();
  await a.socket.leave(a.socket.id);
  emitAndMoveSocket(a);
  await settle(a.io, a.client, b.client);
  expect(a.client.values.splice(0)).toEqual(count(3));
  b.client.values.length = 0;
  emitAndMove(
    a.io,
    () => a.io.socketsJoin("tea"),
    () => a.io.socketsLeave("tea"),
  );
  await a.socket.join("tea");
  await settle(a.io, a.client, b.client);
  expect([a.client.values, b.client.values]).toEqual([count(3), count(3)]);
  expect([...a.socket.rooms]).toEqual(["tea"]);
});

it("collects the acknowledgement of a socket that left the room after the emit", async () => {
  const { a } = await start();
  a.client.socket.on("ask", (reply) => reply("yes"));
  await a.socket.join("tea");
  const replies = a.io.to("tea").timeout(60_000).emitWithAck("ask");
  await a.socket.leave("tea");
  expect(await replies).toEqual(["yes"]);
});

it.each<[string, boolean, (server: { io: Server; socket: ServerSocket }) => unknown]>([
  ["disconnect()", true, ({ socket }) => socket.disconnect()],
  ["disconnect(true)", true, ({ socket }) => socket.disconnect(true)],
  ["disconnectSockets()", true, ({ io }) => io.disconnectSockets()],
  ["disconnect() without recovery", false, ({ socket }) => socket.disconnect()],
  ["io.close() without recovery", false, ({ io }) => io.close()],
  ["io.close()", true, ({ io }) => io.close()],
])("sends earlier events once before %s", async (_, canRecover, disconnect) => {
  const { node, serve, b } = await start();
  const c = await serve(node, canRecover);
  c.socket.emit("value", 0);
  c.io.emit("value", 1);
  c.io.timeout(1).emit("value", 2, () => undefined);
  c.socket.broadcast.emit("value", 3);
  await disconnect(c);
  await until(() => expect(c.client.socket.connected).toBe(false));
  expect(c.client.values).toEqual(count(3));
  await until(() => expect(b.client.values).toEqual([1, 2, 3]));
});

it("keeps the recipients of events that fail in an outage", async () => {
  const { node, serve } = await start();
  const gate = gateAppends(node);
  const c = await serve(gate.backend);
  gate.close();
  emitAndMoveSocket(c);
  const settled = settle(c.io, c.client);
  gate.open(new Error("No quorum"));
  await settled;
  expect(c.client.values).toEqual(count(3));
});

it.each(["before", "after"])("recovers events that commit %s the reconnect", async (when) => {
  const { node, serve, b } = await start();
  const gate = gateAppends(node);
  const c = await serve(gate.backend);
  await settle(c.io, c.client);
  gate.close();
  emitAndMoveSocket(c);
  await cut(c);
  c.io.emit("value", 3);
  if (when === "before") {
    gate.open();
    await until(() => expect(b.client.values).toContain(3));
  }
  await c.client.reconnect(when === "before" ? b.port : c.port);
  gate.open();
  await settle(c.io, c.client);
  expect([c.client.socket.recovered, c.client.values]).toEqual([true, count(4)]);
});

it("recovers the events that were still pending when the server closed", async () => {
  const { node, serve, b } = await start();
  const gate = gateAppends(node);
  const a = await serve(gate.backend);
  await settle(a.io, a.client);
  gate.close();
  emitAndMoveSocket(a);
  a.socket.once("disconnect", () => gate.open());
  await a.io.close();
  await until(() => expect(a.client.socket.connected).toBe(false));
  await a.client.reconnect(b.port);
  await settle(b.io, a.client);
  expect(a.client.values).toEqual(count(3));
});

it("starts a new session after 100 changes of rooms since a missed event", async () => {
  const { a, b } = await start();
  await settle(a.io, a.client, b.client);
  a.io.to("0").emit("value", "before joining");
  await a.socket.join(count(101).map(String));
  await cut(a);
  await settle(a.io, b.client);
  await a.client.reconnect(b.port);
  expect([a.client.socket.recovered, a.client.values]).toEqual([false, []]);
});

it.each(["pending", "committed"])("ends a recovery at a %s revocation", async (state) => {
  const { a, b } = await start();
  await a.socket.join("tea");
  await settle(a.io, a.client, b.client);
  await cut(a);
  b.io.use((_socket, next) => {
    b.io.socketsLeave("tea");
    b.io.to("tea").emit("value", "secret");
    if (state === "pending") next();
    else void settle(b.io, b.client).then(() => next());
  });
  await a.client.reconnect(b.port);
  await until(() => expect(a.client.socket.connected).toBe(false));
  await a.client.reconnect(a.port);
  expect([a.client.socket.recovered, a.client.values]).toEqual([false, []]);
});

it("recovers the broadcasts to all sockets after a socket has left all its rooms", async () => {
  const { a, b } = await start();
  await settle(a.io, a.client, b.client);
  a.io.emit("value", 0);
  for (const room of a.socket.rooms) void a.socket.leave(room);
  a.io.emit("value", 1);
  void a.socket.join("tea");
  a.socket.conn.close();
  await until(() => expect(a.client.socket.connected).toBe(false));
  await a.client.reconnect(b.port);
  await settle(a.io, a.client);
  expect([a.client.socket.recovered, a.client.values]).toEqual([true, count(2)]);
});

it("orders io.to(id), but not socket.emit(), after a broadcast without recovery", async () => {
  const { node, serve } = await start();
  const { io, socket, client } = await serve(node, false);
  io.emit("value", 1);
  io.to(socket.id).emit("value", 2);
  socket.emit("value", 0);
  await settle(io, client);
  expect(client.values).toEqual(count(3));
});
