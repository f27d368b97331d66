/**
 * The floor: a leader and two followers that only copy, fsync and acknowledge bytes, over node:tls
 * with mutual authentication. It has no elections, checksums, deadlines, deduplication or recovery,
 * and so shows what the machine and Node.js allow.
 *
 * `floor.ts DIRECTORY` is the client, which starts the nodes as
 * `floor.ts DIRECTORY node FOLLOWER_PORT...`. A message is a 32-bit length and a body. The body of
 * a put is its key and value, and that of an acknowledgement is the number of durable puts.
 */
import { fork } from "node:child_process";
import { once } from "node:events";
import { constants, openSync, readFileSync, write } from "node:fs";
import type { AddressInfo, Socket } from "node:net";
import { join } from "node:path";
import { connect, createServer } from "node:tls";
import { serveRounds } from "./load.js";

const [directory = "", role, ...followerPorts] = process.argv.slice(2);
const cert = readFileSync(join(directory, "tls.crt"));
const tls = { cert, ca: cert, key: readFileSync(join(directory, "tls.key")), requestCert: true };

async function dial(port: number | string): Promise<Socket> {
  const socket = connect({ ...tls, host: "127.0.0.1", port: Number(port) });
  await once(socket, "secureConnect");
  return socket.setNoDelay(true);
}

function readMessages(socket: Socket, onMessage: (message: Buffer) => void): void {
  let rest: Buffer = Buffer.alloc(0);
  // The other end resets the connection when it exits.
  socket.on("error", () => process.exit());
  socket.on("data", (chunk: Buffer) => {
    const bytes = rest.length === 0 ? chunk : Buffer.concat([rest, chunk]);
    let start = 0;
    while (start + 4 <= bytes.length) {
      const end = start + 4 + bytes.readUInt32LE(start);
      if (end > bytes.length) break;
      onMessage(bytes.subarray(start, end));
      start = end;
    }
    rest = bytes.subarray(start);
  });
}

function createMessage(bodyBytes: number): Buffer {
  const message = Buffer.allocUnsafe(4 + bodyBytes);
  message.writeUInt32LE(bodyBytes);
  return message;
}

/** Returns a function that collects messages, and passes those of one turn to `flush`. */
function batchPerTurn(flush: (bytes: Buffer, count: number) => void): (message: Buffer) => void {
  let messages: Buffer[] = [];
  const endTurn = (): void => {
    const batch = messages;
    messages = [];
    flush(Buffer.concat(batch), batch.length);
  };
  return (message) => {
    if (messages.push(message) === 1) setImmediate(endTurn);
  };
}

/** Returns a function that appends puts to a file. One synchronous-mode write runs at a time. */
function openLog(onDurable: (count: number) => void): (bytes: Buffer, count: number) => void {
  const { O_CREAT, O_WRONLY, O_DSYNC } = constants;
  const file = openSync(join(directory, `${process.pid}.log`), O_CREAT | O_WRONLY | O_DSYNC);
  const waiting: Buffer[] = [];
  let appended = 0;
  let isWriting = false;
  const writeNext = (): void => {
    isWriting = waiting.length > 0;
    if (!isWriting) return;
    const count = appended;
    write(file, Buffer.concat(waiting.splice(0)), (error) => {
      if (error) throw error;
      onDurable(count);
      writeNext();
    });
  };
  return (bytes, count) => {
    waiting.push(bytes);
    appended += count;
    if (!isWriting) writeNext();
  };
}

function replicate(upstream: Socket, followers: readonly Socket[]): void {
  const durable = [0, ...followers.map(() => 0)];
  let acknowledged = 0;
  const onDurable = (replica: number, count: number): void => {
    durable[replica] = count;
    const onMajority = durable.toSorted((a, b) => a - b)[durable.length >> 1] as number;
    if (onMajority === acknowledged) return;
    acknowledged = onMajority;
    const message = createMessage(4);
    message.writeUInt32LE(acknowledged, 4);
    upstream.write(message);
  };
  for (const [position, follower] of followers.entries())
    readMessages(follower, (message) => onDurable(position + 1, message.readUInt32LE(4)));
  const append = openLog((count) => onDurable(0, count));
  const enqueue = batchPerTurn((bytes, count) => {
    for (const follower of followers) follower.write(bytes);
    append(bytes, count);
  });
  const rows = new Map<string, Buffer>();
  readMessages(upstream, (message) => {
    enqueue(message);
    rows.set(message.toString("latin1", 4, 12), Buffer.from(message.subarray(12)));
  });
}

async function runNode(): Promise<void> {
  process.once("disconnect", () => process.exit());
  const followers = await Promise.all(followerPorts.map(dial));
  const server = createServer(tls, (socket) => replicate(socket.setNoDelay(true), followers));
  await once(server.listen(0, "127.0.0.1"), "listening");
  process.send?.(String((server.address() as AddressInfo).port));
}

async function runClient(): Promise<void> {
  const start = async (...ports: string[]): Promise<string> =>
    (await once(fork(new URL(import.meta.url), [directory, "node", ...ports]), "message"))[0];
  const leader = await dial(await start(...(await Promise.all([start(), start()]))));
  const enqueue = batchPerTurn((bytes) => leader.write(bytes));
  const waiting: ((count: number) => void)[] = [];
  let acknowledged = 0;
  readMessages(leader, (message) => {
    const count = message.readUInt32LE(4);
    for (const resolve of waiting.splice(0, count - acknowledged)) resolve(count);
    acknowledged = count;
  });
  await serveRounds({
    put(key, value) {
      const message = createMessage(key.length + value.length);
      message.write(key, 4, "latin1");
      message.set(value, 4 + key.length);
      enqueue(message);
      return new Promise((resolve) => waiting.push(resolve));
    },
  });
  process.exit();
}

await (role === "node" ? runNode() : runClient());
