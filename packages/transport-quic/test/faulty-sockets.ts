import { nodeUdpSockets } from "../src/adapters/udp-socket.js";
import type { UdpSocket, UdpSockets } from "../src/index.js";

/** The faults to inject into outgoing datagrams. */
export interface Faults {
  readonly seed: number;
  /** Probabilities from 0 to 1. */
  loss: number;
  duplication?: number;
  /** The probability of a delay of a few milliseconds, which reorders datagrams. */
  delay?: number;
}

/** UDP sockets that drop, duplicate and reorder datagrams, driven by a seed. */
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
    return {
      host: socket.host,
      port: socket.port,
      acquire: () => socket.acquire(),
      release: (buffer) => socket.release(buffer),
      send: (buffer, length, host, port) => {
        const copy = buffer.slice(0, length);
        if (chance(faults.duplication ?? 0)) again(copy, host, port);
        if (chance(faults.delay ?? 0)) {
          const timer = setTimeout(() => {
            late.delete(timer);
            again(copy, host, port);
          }, 3);
          late.add(timer);
          socket.release(buffer);
        } else if (chance(faults.loss)) socket.release(buffer);
        else socket.send(buffer, length, host, port);
      },
      close: () => {
        for (const timer of late) clearTimeout(timer);
        return socket.close();
      },
    };
  };
  return {
    open: async (options) => wrap(await nodeUdpSockets.open(options)),
  };
}
