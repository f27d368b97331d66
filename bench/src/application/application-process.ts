/**
 * A busy application. Arguments: its database's options, the port of its probes, and its system.
 */
import { once } from "node:events";
import { type AddressInfo, connect, createServer, type Socket } from "node:net";
import { setTimeout as sleep } from "node:timers/promises";
import { serveProbes } from "../cluster/serve-probes.ts";
import { block } from "../load/load-store.ts";
import { time } from "../load/timing.ts";
import { type Database, openDatabase, type System } from "./open-database.ts";

interface ApplicationRound {
  readonly durationMs: number;
  /** Whether the application calls its database. It is busy in either case. */
  readonly isCalling: boolean;
}

type Latencies = Record<keyof Database, number[]>;

const turnMs = 40;
const requestsPerTurn = 4;
const callsPerSecond = 20;
const keys = 100;
const sockets: Socket[] = [];
let onRequest: (() => void) | null = null;

/**
 * The work arrives on sockets, so it runs between the database's own I/O, as in a web server. Each
 * request sends one for the next turn. It uses another socket, because Linux would otherwise keep
 * the same sockets at the front of its list of ready ones.
 */
async function openSockets(): Promise<void> {
  const server = createServer().listen(0, "127.0.0.1");
  await once(server, "listening");
  const { port } = server.address() as AddressInfo;
  for (let at = 0; at < 4 * requestsPerTurn; at++) {
    sockets.push(connect({ port, host: "127.0.0.1", noDelay: true }));
    const [accepted] = await once(server, "connection");
    accepted.on("data", () => {
      if (onRequest === null) return;
      // With equal lengths, the processes would run in step.
      block((turnMs / requestsPerTurn) * (0.5 + Math.random()));
      onRequest();
      sockets[(at + requestsPerTurn) % sockets.length]?.write("x");
    });
  }
}

async function runRound({ durationMs, isCalling }: ApplicationRound): Promise<Latencies> {
  const calls: Record<keyof Database, Promise<number>[]> = { write: [], read: [] };
  const dueAt = { write: performance.now(), read: performance.now() };
  const endAt = performance.now() + durationMs;
  onRequest = () => {
    if (!isCalling || performance.now() > endAt) return;
    for (const kind of ["write", "read"] as const)
      for (
        ;
        dueAt[kind] < performance.now();
        dueAt[kind] += (2_000 * Math.random()) / callsPerSecond
      )
        calls[kind].push(time(() => database[kind](calls[kind].length % keys)));
  };
  for (const socket of sockets.slice(0, requestsPerTurn)) socket.write("x");
  // Every process stays busy while the last calls finish.
  await sleep(durationMs + 10 * turnMs);
  const latencies = { write: await Promise.all(calls.write), read: await Promise.all(calls.read) };
  onRequest = null;
  return latencies;
}

const [options = "", port, system] = process.argv.slice(2);
const database = await openDatabase(system as System, JSON.parse(options));
await openSockets();
// Creates the rows, and warms up the compiler and the connections.
for (let key = 0; key < keys; key++) {
  await database.write(key);
  await database.read(key);
}
const probes = { runRound };
export type ApplicationProbes = typeof probes;

serveProbes(Number(port), probes);
