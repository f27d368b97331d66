import { createSocket } from "node:dgram";
import { once } from "node:events";
import { createServer } from "node:net";

/**
 * The range to search for free ports. It lies below the ephemeral ranges (from 32768 on Linux,
 * 49152 elsewhere), so a port stays free while its node is briefly down.
 */
const range = { first: 20_000, last: 32_000 };
const attempts = 200;

/** Whether a port on the loopback interface is unused. A node listens on both TCP and UDP. */
export async function isFree(port: number): Promise<boolean> {
  const udp = createSocket("udp4");
  const tcp = createServer();
  try {
    const bound = once(udp, "listening");
    udp.bind({ address: "127.0.0.1", port, exclusive: true });
    await bound;
    await once(tcp.listen({ host: "127.0.0.1", port, exclusive: true }), "listening");
    return true;
  } catch (error) {
    const { code } = error as NodeJS.ErrnoException;
    if (code === "EADDRINUSE" || code === "EACCES") return false;
    throw error;
  } finally {
    await Promise.all([once(udp.close(), "close"), once(tcp.close(), "close")]);
  }
}

/** Finds `count` consecutive free ports on the loopback interface, or throws. */
export async function findFreePorts(count: number): Promise<number[]> {
  for (let attempt = 0; attempt < attempts; attempt++) {
    const base =
      range.first + 10 * Math.floor((Math.random() * (range.last - range.first)) / 10) + 1;
    const ports = portsFrom(base, count);
    const free = await Promise.all(ports.map(isFree));
    if (!free.includes(false)) return ports;
  }
  throw new Error(
    `Could not find ${count} consecutive free ports between ${range.first} and ${range.last} on 127.0.0.1.`,
  );
}

/** Returns `count` consecutive ports, starting at `base`. */
export function portsFrom(base: number, count: number): number[] {
  return Array.from({ length: count }, (_, i) => base + i);
}
