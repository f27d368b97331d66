/**
 * Joins two network namespaces with a delay. Linux's netem would do that, but many kernels are
 * built without it. This program therefore copies IP packets between two TUN devices.
 *
 * Usage, in a network namespace of its own: `slow-link-relay.ts DELAY_MS NAMESPACE NAMESPACE`. Each
 * namespace receives a device with the name `slow`.
 */
import { execFileSync } from "node:child_process";
import { createReadStream, openSync, write } from "node:fs";

/** Node.js has no ioctl. This is TUNSETIFF with IFF_TUN and IFF_NO_PI, on standard input. */
const attachDevice = 'ioctl(STDIN, 0x400454ca, $r = pack("Z16 s x22", "slow", 0x1001)) or die $!';

function createDevice(namespace: string): number {
  const fd = openSync("/dev/net/tun", "r+");
  execFileSync("perl", ["-e", attachDevice], { stdio: [fd, "inherit", "inherit"] });
  execFileSync("ip", ["link", "set", "slow", "netns", namespace]);
  return fd;
}

/** Each read returns one packet. Writes run one at a time, because threads would reorder them. */
function relay(from: number, to: number, delayMs: number): void {
  let written = Promise.resolve();
  const deliver = (packet: Buffer): void => {
    // A write fails while the device is down, which is packet loss.
    written = written.then(() => new Promise((resolve) => write(to, packet, () => resolve())));
  };
  const packets = createReadStream("", { fd: from, highWaterMark: 2_048 });
  packets.on("data", (packet) => setTimeout(deliver, delayMs, packet as Buffer));
}

const [delayMs, ...namespaces] = process.argv.slice(2);
const [near, far] = namespaces.map(createDevice) as [number, number];
relay(near, far, Number(delayMs));
relay(far, near, Number(delayMs));
// A normal exit would wait for the blocked reads.
process.on("disconnect", () => process.kill(process.pid, "SIGKILL"));
process.send?.("ready");
