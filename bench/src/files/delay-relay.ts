/**
 * Relays TCP connections on loopback with a delay. Arguments: its {@link RelayOptions} as JSON, and
 * the port of its probes.
 *
 * The relay acknowledges TCP's segments itself. The delay therefore limits only what the protocols
 * above TCP wait for, such as their windows and their requests.
 */
import { once } from "node:events";
import { type AddressInfo, connect, createServer, type Socket } from "node:net";
import { serveProbes } from "../cluster/serve-probes.ts";

export interface RelayOptions {
  readonly roundTripMs: number;
}

const [json = "", port] = process.argv.slice(2);
const delayMs = (JSON.parse(json) as RelayOptions).roundTripMs / 2;
/** More than any contender sends within the delay, so the link does not limit the rate. */
const maxHeldBytes = 64 * 1024 * 1024;

/** Timers with the same delay fire in order, so the bytes and the end keep theirs. */
function forward(from: Socket, to: Socket): void {
  let heldBytes = 0;
  const deliver = (chunk: Buffer): void =>
    void to.write(chunk, () => {
      heldBytes -= chunk.length;
      if (heldBytes <= maxHeldBytes) from.resume();
    });
  from.on("data", (chunk: Buffer) => {
    heldBytes += chunk.length;
    if (heldBytes > maxHeldBytes) from.pause();
    setTimeout(deliver, delayMs, chunk);
  });
  // An error also closes the socket, which the other side then sees.
  from.on("error", () => undefined);
  from.on("close", () => setTimeout(() => to.end(), delayMs));
}

async function relay(target: string): Promise<string> {
  const host = "127.0.0.1";
  const server = createServer({ noDelay: true }, (near) => {
    const far = connect({ host, port: Number(target.split(":")[1]), noDelay: true });
    forward(near, far);
    forward(far, near);
  });
  await once(server.listen(0, host), "listening");
  return `${host}:${(server.address() as AddressInfo).port}`;
}

const probes = {
  /** Returns a delayed address for each of `targets`, which are on loopback. */
  relay: (targets: string[]): Promise<string[]> => Promise.all(targets.map(relay)),
};
export type RelayProbes = typeof probes;

serveProbes(Number(port), probes);
