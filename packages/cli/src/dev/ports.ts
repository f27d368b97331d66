import { createSocket } from "node:dgram";

/**
 * The range to search for free ports. It lies below the ephemeral ranges (from 32768 on Linux,
 * 49152 elsewhere), so a port stays free while its node is briefly down.
 */
const range = { first: 20_000, last: 32_000 };
const attempts = 200;

/** Whether a UDP port on the loopback interface is unused. */
export function isFree(port: number): Promise<boolean> {
  return new Promise((resolve, reject) => {
    const socket = createSocket("udp4");
    socket.once("error", (error: NodeJS.ErrnoException) => {
      socket.close();
      if (error.code === "EADDRINUSE" || error.code === "EACCES") resolve(false);
      else reject(error);
    });
    socket.bind({ address: "127.0.0.1", port, exclusive: true }, () =>
      socket.close(() => resolve(true)),
    );
  });
}

/** Finds `count` consecutive free UDP ports on the loopback interface, or throws. */
export async function findFreePorts(count: number): Promise<number[]> {
  for (let attempt = 0; attempt < attempts; attempt++) {
    const base =
      range.first + 10 * Math.floor((Math.random() * (range.last - range.first)) / 10) + 1;
    const ports = portsFrom(base, count);
    const free = await Promise.all(ports.map(isFree));
    if (!free.includes(false)) return ports;
  }
  throw new Error(
    `Could not find ${count} consecutive free UDP ports between ${range.first} and ${range.last} on 127.0.0.1.`,
  );
}

/** Returns `count` consecutive ports, starting at `base`. */
export function portsFrom(base: number, count: number): number[] {
  return Array.from({ length: count }, (_, i) => base + i);
}
