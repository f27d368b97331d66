import { join } from "node:path";
import { readCertificate } from "@octopii/certificates";
import type { TlsCredentials } from "@octopii/interfaces";
import { createRealCluster } from "@octopii/test-helpers/real-cluster";
import { reservePorts } from "@octopii/test-helpers/reserve-ports";
import { expect, it, onTestFinished, vi } from "vitest";
import {
  createNode,
  createTransport,
  keyValueStore,
  type Node,
  type NodeOptions,
} from "../../src/index.ts";
import { DualDialer } from "../../src/network/transport/dual-dialer.ts";
import { createRecordingLogger } from "../support/nodes.ts";

const limits = { timeoutMs: 30_000 };
const waitFor = (check: () => unknown) => vi.waitFor(check, { timeout: 30_000 });

it("admits only current members to QUIC, and lets a node join over TCP", async () => {
  const dials = vi.spyOn(DualDialer.prototype, "connect");
  onTestFinished(() => dials.mockRestore());
  const real = await createRealCluster({ size: 2 });
  const { warnings, logger } = createRecordingLogger();
  const create = (options: NodeOptions): Node =>
    createNode({ ...options, transport: "auto" }, { stateMachine: keyValueStore(), logger });
  const [node] = (await real.start(create)) as [Node];
  const seed = real.addresses[0] as string;
  const dial = async (credentials: TlsCredentials, transport: "quic" | "auto" = "quic") => {
    const dialer = await createTransport({ credentials, transport });
    try {
      return await dialer.connect(seed, limits);
    } finally {
      await dialer.close();
    }
  };
  await node.listRevokedCertificates(limits);
  const used = dials.mock.settledResults.filter(({ type }) => type === "fulfilled");
  expect(used.map(({ value }) => value.constructor.name)).toContain("QuicConnection");

  const credentials = await real.issueNode(3);
  await expect(dial(credentials)).rejects.toThrow("only for current members");
  const joiner = create({
    id: 3,
    cluster: "test",
    members: [
      { id: 1, address: seed },
      { id: 3, address: `127.0.0.1:${(await reservePorts(1))[0]}` },
    ],
    directory: join(real.root, "n3"),
    join: seed,
    credentials,
  });
  onTestFinished(() => joiner.close());
  await joiner.start();
  await waitFor(() => joiner.listRevokedCertificates(limits));
  await waitFor(() => dial(credentials));
  expect(warnings).not.toContain("Peer identity rejected");

  const spare = await real.issueNode(2);
  await dial(spare);
  await node.revokeCertificate(readCertificate(spare.certificate).serialNumber, limits);
  await node.remove(3, limits);
  await node.listRevokedCertificates(limits);
  for (const refused of [spare, credentials])
    await expect(dial(refused)).rejects.toThrow("only for current members");

  const admin = await real.issueClient({ role: "admin" });
  await expect(dial(admin)).rejects.toMatchObject({
    details: { rejection: { by: "remote", reason: expect.stringContaining("only over TCP") } },
  });
  await dial(admin, "auto");
});

it.each([
  ["auto", ["quic"], ["quic", "tcp"]],
  ["quic", ["quic"], ["quic"]],
  ["tcp", ["tcp"], ["tcp"]],
] as const)("reports whether a link uses QUIC or TCP with %s", async (transport, quiet, loaded) => {
  const real = await createRealCluster({ size: 2 });
  const [node, other] = (await real.start((options) =>
    createNode({ ...options, transport }, { stateMachine: keyValueStore() }),
  )) as [Node, Node];
  const listTransports = () => node.membership().map(({ transports }) => transports);
  await waitFor(() => expect(listTransports()).toEqual([[], quiet]));

  await waitFor(async () => {
    // The member refuses the offer, which has opened the bulk connection by then.
    const sent = node.shippingLane.sendBytes(2, new Uint8Array(1), { name: "a" });
    await expect(sent).rejects.toThrow();
    expect(listTransports()).toEqual([[], loaded]);
  });

  await other.close();
  await waitFor(() => expect(listTransports()).toEqual([[], []]));
});
