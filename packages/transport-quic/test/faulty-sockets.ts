import { setTimeout as sleep } from "node:timers/promises";
import type { UdpSocket, UdpSockets } from "../src/dependencies.ts";
import { nodeUdpSockets } from "../src/io/udp-socket.ts";

/** The faults to inject into outgoing datagrams. */
export interface Faults {
  readonly seed: number;
  /** Probabilities from 0 to 1. */
  loss: number;
  duplication?: number;
  /** The probability of a delay of a few milliseconds, which reorders datagrams. */
  delay?: number;
  /** The probability that one byte of a datagram is changed. */
  corruption?: number;
  /** The delay of every datagram that is not lost or reordered. */
  latencyMs?: number;
  /** Called for each datagram that a transport sends. */
  onSend?: (isLost: boolean) => void;
}

/** UDP sockets that drop, duplicate, corrupt, delay and reorder datagrams, driven by a seed. */
export function faultySockets(faults: Faults): UdpSockets {
  let state = faults.seed;
  const chance = (share: number) => {
    state = (Math.imul(state, 1_664_525) + 1_013_904_223) >>> 0;
    return state / 2 ** 32 < share;
  };
  const wrap = (socket: UdpSocket): UdpSocket => {
    const late = new Set<NodeJS.Timeout>();
    const again = (copy: Uint8Array, host: string, port: number) => {
      const buffer = socket.acquire();
      if (buffer === null) return;
      buffer.set(copy);
      socket.send(buffer, copy.length, host, port);
    };
    const sendLater = (delayMs: number, copy: Uint8Array, host: string, port: number) => {
      const timer = setTimeout(() => {
        late.delete(timer);
        again(copy, host, port);
      }, delayMs);
      late.add(timer);
    };
    return {
      host: socket.host,
      port: socket.port,
      acquire: () => socket.acquire(),
      release: (buffer) => socket.release(buffer),
      send: (buffer, length, host, port) => {
        if (faults.corruption !== undefined && chance(faults.corruption)) {
          const at = (state >>> 8) % length;
          buffer[at] = (buffer[at] ?? 0) ^ (1 + (state % 255));
        }
        const copy = buffer.slice(0, length);
        if (chance(faults.duplication ?? 0)) again(copy, host, port);
        const isReordered = chance(faults.delay ?? 0);
        const isLost = !isReordered && chance(faults.loss);
        const delayMs = isReordered ? 3 : faults.latencyMs;
        faults.onSend?.(isLost);
        if (!isLost && delayMs === undefined) return socket.send(buffer, length, host, port);
        socket.release(buffer);
        if (!isLost && delayMs !== undefined) sendLater(delayMs, copy, host, port);
      },
      close: async () => {
        // Datagrams that are already on a slow link still arrive.
        if (faults.latencyMs !== undefined) await sleep(faults.latencyMs);
        for (const timer of late) clearTimeout(timer);
        return socket.close();
      },
    };
  };
  return {
    open: async (options) => wrap(await nodeUdpSockets.open(options)),
  };
}
