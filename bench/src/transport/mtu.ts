/** Measures QUIC at the MTUs of real links. It changes loopback, so start it with `runIsolated`. */
import { execFileSync } from "node:child_process";
import { networkInterfaces } from "node:os";
import { takeTurns } from "../cluster/take-turns.ts";
import { createRow, type Row } from "../row.ts";
import { createIdentities } from "./credentials.ts";
import { measureBulk } from "./transport.ts";
import { openNodeTls } from "./wires/node-tls.ts";
import { openOctopii } from "./wires/octopii.ts";

/** @param goalRatio - The goal against datagrams of 1,200 bytes. */
async function measureMtu(mtu: number, goalRatio: number): Promise<Row[]> {
  execFileSync("ip", ["link", "set", "lo", "up", "mtu", String(mtu)]);
  const identities = await createIdentities();
  const ours = await openOctopii("quic", identities);
  const base = await openOctopii("quic", identities, { udpPayloadBytes: 1_200 });
  const tls = await openNodeTls(identities);
  const [samples = [], baseSamples = [], tlsSamples = []] = await takeTurns({
    contenders: [ours, base, tls],
    measure: measureBulk,
  });
  await Promise.all([ours.close(), base.close(), tls.close()]);
  const name = `transport/quic-bulk-mtu-${mtu}`;
  const figure = { unit: "MB/s", better: "more", samples } as const;
  const tlsPeer = { name: "node:tls", samples: tlsSamples };
  const basePeer = { name: "1,200-byte datagrams", samples: baseSamples };
  return [
    createRow({ ...figure, name, peer: tlsPeer }),
    createRow({ ...figure, name: `${name}-gain`, peer: basePeer, goalRatio }),
  ];
}

if (Object.keys(networkInterfaces()).length > 0)
  throw new Error("This script needs a new network namespace. Run `pnpm bench transport`.");
console.log(JSON.stringify([...(await measureMtu(1_500, 1)), ...(await measureMtu(9_001, 3))]));
