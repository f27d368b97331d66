/** Measures bulk transfers over a long link and a slow one. Run it with `runIsolated`. */
import { execFileSync, spawn } from "node:child_process";
import { randomBytes } from "node:crypto";
import { once } from "node:events";
import { mkdirSync, rmSync, writeFileSync } from "node:fs";
import { type AddressInfo, connect, createServer } from "node:net";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { createRow, type Row } from "../row.js";
import { transfer } from "../shipping-lane/shipping-lane.js";
import { withDirectory } from "../store/cluster.js";
import { createIdentities } from "../transport/credentials.js";
import {
  callRepeatedly,
  countFailures,
  isSelected,
  type LoadCluster,
  measureBytes,
  mebibyte,
  selectVariants,
  type TransportName,
  withLoadCluster,
} from "./load-cluster.js";
import { time, waitFor } from "./timing.js";

const [near, far] = ["10.77.0.1", "10.77.0.2"];
const transferMebibytes = 200;
const roundTripMs = 80;
const fastBytesPerSecond = 1.25e9;
const slowBytesPerSecond = 1.25e6;
const goals = { tcp: 0.8, auto: 0.25 };

const run = (command: string): void => void execFileSync("sh", ["-c", command]);
const program = join(import.meta.dirname, "../../.cache/long-link");
let link: ReturnType<typeof spawn> | undefined;

/** Replaces the link. The device stays, so connections survive. */
async function setLink(delayMs: number, bytesPerSecond: number): Promise<void> {
  if (link?.stdin?.end()) await once(link, "exit");
  const started = spawn(program, ["wan", `${delayMs / 2}`, `${bytesPerSecond}`], {
    stdio: ["pipe", "pipe", "inherit"],
  });
  link = started;
  await once(started.stdout, "data");
}

/** Returns the MiB/s of a plain TCP connection, including its slow start. */
async function measurePlainTcp(): Promise<number> {
  const server = createServer((socket) => socket.resume()).listen(0, near);
  await once(server, "listening");
  const socket = connect((server.address() as AddressInfo).port, far);
  await once(socket, "connect");
  const ms = await time(() =>
    once(socket.end(Buffer.alloc(transferMebibytes * mebibyte)).resume(), "close"),
  );
  server.close();
  return (1_000 * transferMebibytes) / (ms - roundTripMs / 2);
}

function measureLane(transport: TransportName): Promise<number> {
  return withDirectory(async (directory) => {
    const [from, to] = [join(directory, "source"), join(directory, "copy")];
    writeFileSync(from, randomBytes(transferMebibytes * mebibyte), { flush: true });
    const kind = transport === "auto" ? "quic" : "tcp";
    const reports = await transfer(kind, await createIdentities(), from, to, { near, far });
    return (1_000 * transferMebibytes) / Math.max(...reports.map(({ durationMs }) => durationMs));
  });
}

/** Starts the third node with an empty disk, and returns a measure of the snapshot it receives. */
async function startTransfer(
  { nodes }: LoadCluster,
  bytesPerSecond: number,
): Promise<() => number> {
  await nodes[2].kill();
  rmSync(nodes[2].directory, { recursive: true });
  await setLink(roundTripMs, bytesPerSecond);
  nodes[2].start();
  const measure = (): number => measureBytes(join(nodes[2].directory, "snapshots"));
  await waitFor(async () => measure() > 0);
  return measure;
}

async function measureSnapshots(transport: TransportName, plain: number): Promise<Row[]> {
  await setLink(0, fastBytesPerSecond);
  const hosts = [1, 2, 3].map(() => ({ ip: far, commandPrefix: [] }));
  return withLoadCluster(
    { size: 3, transport, hosts, listenIp: near, trailingEntries: 0 },
    async (cluster) => {
      const { nodes, client } = cluster;
      await nodes[2].call("catchUp");
      await nodes[2].kill();
      await nodes[0].call("fill", 1_050 * transferMebibytes);
      await nodes[0].call("snapshot");
      const total = measureBytes(join(nodes[0].directory, "snapshots"));
      const measure = await startTransfer(cluster, fastBytesPerSecond);
      const ms = await time(() => waitFor(async () => measure() >= 0.99 * total));
      await startTransfer(cluster, slowBytesPerSecond);
      const { term } = await nodes[0].call("status");
      const stop = callRepeatedly(() => client.commands.put([0]), 200);
      await sleep(8_000);
      const samples = await stop();
      const elections = (await nodes[0].call("status")).term - term;
      const name = `wan/${transport}-slow-link`;
      return [
        createSpeedRow(
          `wan/${transport}-snapshot`,
          (1_000 * total) / mebibyte / ms,
          plain,
          transport,
        ),
        // A write takes two round trips.
        createRow({
          name: `${name}-write`,
          unit: "ms",
          better: "less",
          samples: samples.map((one) => one.ms),
          goal: 4 * roundTripMs,
        }),
        createRow({
          name: `${name}-failures`,
          unit: "calls and elections",
          better: "less",
          samples: [countFailures(samples) + elections],
          goal: 0,
        }),
      ];
    },
  );
}

const createSpeedRow = (
  name: string,
  speed: number,
  plain: number,
  transport: TransportName,
): Row =>
  createRow({
    name,
    unit: "MiB/s",
    better: "more",
    samples: [speed],
    peer: { name: "plain TCP, in this run", value: plain },
    goalRatio: goals[transport],
  });

mkdirSync(join(program, ".."), { recursive: true });
execFileSync("cc", ["-O2", "-o", program, join(import.meta.dirname, "../../peers/long-link.c")]);
run(`ip link set lo up && ip tuntap add wan mode tun && ip address add ${near}/24 dev wan`);
run("ip link set wan txqueuelen 10000 up");
const rows: Row[] = [];
for (const transport of selectVariants(["tcp", "auto"] as const)) {
  console.error(`wan: ${transport}`);
  await setLink(roundTripMs, fastBytesPerSecond);
  const plain = await measurePlainTcp();
  if (isSelected("lane"))
    rows.push(
      createSpeedRow(
        `wan/${transport}-shipping-lane`,
        await measureLane(transport),
        plain,
        transport,
      ),
    );
  if (isSelected("snapshot")) rows.push(...(await measureSnapshots(transport, plain)));
}
link?.stdin?.end();
console.log(JSON.stringify(rows));
