// One end of `slow-links.long.test.ts`: the servers of every part, or their clients.
import { randomBytes } from "node:crypto";
import { once } from "node:events";
import { readFile, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { identifyForCluster } from "@octopii/certificates";
import { connect, createNode } from "@octopii/core";
import type { TlsCredentials } from "@octopii/interfaces";
import { connect as connectService, defineService, serve, unary } from "@octopii/rpc";
import { createShippingLane, type ShippingLane } from "@octopii/shipping-lane";
import { createQuicTransport } from "@octopii/transport-quic";
import { createTcpTransport } from "@octopii/transport-tcp";

/** The first IPC message. The process responds once it listens, or with the steps' durations. */
export interface PeerSettings {
  readonly role: "servers" | "clients";
  readonly cluster: string;
  readonly transport: "tcp" | "quic";
  /** The servers' IP address. */
  readonly host: string;
  readonly directory: string;
  /** Those of the three nodes, or that of the client. */
  readonly credentials: readonly TlsCredentials[];
}

const [settings] = (await once(process, "message")) as [PeerSettings];
const { cluster, transport, host, directory } = settings;
const credentials = settings.credentials[0] as TlsCredentials;
const members = [1, 2, 3].map((id) => ({ id, address: `${host}:${7000 + id}` }));
const rpcAddress = `${host}:7010`;
const laneAddress = `${host}:7011`;
const service = defineService("sizes", { measure: unary<Uint8Array, number>() });
const small = new Uint8Array(1);
const large = randomBytes(500_000);

function createTransport() {
  const create = transport === "tcp" ? createTcpTransport : createQuicTransport;
  return create({ credentials, identify: identifyForCluster({ cluster }) });
}

async function startServers(): Promise<void> {
  const measure = (bytes: Uint8Array): number => bytes.length;
  await serve(service, { measure }, { address: rpcAddress, credentials, transport });
  const onOffer: NonNullable<ShippingLane["onOffer"]> = async (offer) => {
    await offer.saveTo(join(directory, offer.name));
  };
  const lane = createShippingLane();
  lane.onOffer = onOffer;
  await createTransport().listen({ address: laneAddress, onConnection: (one) => lane.serve(one) });
  const nodes = members.map(({ id }) => {
    const own = {
      directory: join(directory, `node-${id}`),
      credentials: settings.credentials[id - 1] as TlsCredentials,
    };
    const options = { cluster, id, members, transport, ...own };
    const stateMachine = { apply: () => small, query: () => large };
    return createNode(options, { stateMachine, onOffer, allowLaneClients: true });
  });
  await Promise.all(nodes.map((node) => node.start()));
  await nodes[0]?.query(small, { timeoutMs: 60_000 });
}

/** Returns each step's duration in milliseconds, or its error. */
async function runClients(): Promise<Record<string, number | string>> {
  const results: Record<string, number | string> = {};
  const step = async (name: string, run: () => Promise<unknown>): Promise<void> => {
    const startedAt = performance.now();
    results[name] = await run().then(() => Math.round(performance.now() - startedAt), String);
  };
  const file = join(directory, "source");
  await writeFile(file, large);
  const checkCopy = async (name: string): Promise<void> => {
    if (!large.equals(await readFile(join(directory, name)))) throw new Error("The copy differs.");
  };

  const rpc = await connectService(service, { addresses: [rpcAddress], credentials, transport });
  await step("rpc connects", () => rpc.measure(small));
  await step("rpc sends 500 kB", () => rpc.measure(large));

  await step("lane connects and sends a file", async () => {
    const connection = await createTransport().connect(laneAddress);
    await createShippingLane().sendFile(connection, file, { name: "lane" });
    await checkCopy("lane");
  });

  const options = { addresses: members.map(({ address }) => address), credentials, transport };
  const client = await connect(options);
  await step("core connects", () => client.propose(small));
  await step("core proposes 500 kB", () => client.propose(large));
  await step("core reads 500 kB", () => client.query(small));
  await client.close();
  await step("core connects and sends a file", async () => {
    const { shippingLane } = await connect(options);
    await shippingLane.sendFile("any", file, { name: "core" });
    await checkCopy("core");
  });
  return results;
}

if (settings.role === "servers") {
  await startServers();
  process.send?.("listening");
} else process.send?.(await runClients());
