import { createSocket } from "node:dgram";
import { once } from "node:events";
import { createServer, type Server } from "node:net";

/**
 * Above every port that `fetch` and Chromium block (the highest is 10080) and those of the
 * benchmarks. Below the ports of `octopii dev` and the ephemeral range, which the OS may assign to
 * another socket at any time.
 */
const range = { first: 14_000, end: 20_000 };
const blockSize = 10;

/**
 * Returns `count` consecutive loopback ports that are free for TCP and UDP. No other caller, in any
 * process, gets them until this process exits, so a test may bind them late or restart a server.
 * The lock on a block of ports is a listener on its first port.
 */
export async function reservePorts(count: number): Promise<number[]> {
  if (count >= blockSize)
    throw new RangeError(`Cannot reserve ${count} ports at once. The limit is ${blockSize - 1}.`);
  for (let first = range.first; first < range.end; first += blockSize) {
    const lock = await listen(first);
    if (lock === null) continue;
    lock.unref();
    const ports = Array.from({ length: count }, (_, i) => first + 1 + i);
    if ((await Promise.all(ports.map(isFree))).every(Boolean)) return ports;
  }
  throw new Error(
    `All ports from ${range.first} to ${range.end} are in use. Stop other test runs and retry.`,
  );
}

/** Reserves one port, as {@link reservePorts} does. */
export async function reservePort(): Promise<number> {
  return (await reservePorts(1))[0] as number;
}

async function listen(port: number): Promise<Server | null> {
  const server = createServer().listen(port, "127.0.0.1");
  return once(server, "listening").then(() => server, ignoreAddressInUse);
}

async function isFree(port: number): Promise<boolean> {
  const server = await listen(port);
  if (server === null) return false;
  await once(server.close(), "close");
  const socket = createSocket("udp4");
  const listening = once(socket, "listening").catch(ignoreAddressInUse);
  socket.bind(port, "127.0.0.1");
  const isBound = (await listening) !== null;
  await once(socket.close(), "close");
  return isBound;
}

function ignoreAddressInUse(error: NodeJS.ErrnoException): null {
  // Windows reports EACCES for the ranges that Hyper-V has reserved.
  if (error.code !== "EADDRINUSE" && error.code !== "EACCES") throw error;
  return null;
}
