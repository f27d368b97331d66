import { join } from "node:path";
import { reservePorts } from "@octopii/test-helpers/reserve-ports";
import { createTestDirectory } from "@octopii/test-helpers/temporary-directory";
import { expect, it, onTestFinished } from "vitest";
import { createSecret, loadSecret } from "../../../packages/certificates/src/index.ts";
import { connect, createNode, defineStateMachine } from "../../../packages/core/src/index.ts";

const counter = defineStateMachine({
  name: "counter",
  state: { total: 0 },
  commands: { add: (state, amount: number) => (state.total += amount) },
  queries: {},
});

it("runs three nodes and a client on a secret from createSecret(), through a failover", async () => {
  const cluster = "demo";
  const secret = await createSecret({ cluster });
  const root = createTestDirectory();
  const ports = await reservePorts(3);
  const members = ports.map((port, at) => ({ id: at + 1, address: `127.0.0.1:${port}` }));
  const nodes = members.map(({ id }) => {
    const options = { cluster, id, members, secret, directory: join(root, String(id)) };
    const node = createNode(options, { stateMachine: counter.create() });
    onTestFinished(() => node.close());
    return node;
  });
  await Promise.all(nodes.map((node) => node.start()));

  const issuer = await loadSecret({ secret });
  const credentials = await issuer.issueClientCredentials({ name: "app" });
  const addresses = members.map(({ address }) => address);
  await using client = await connect({ addresses, credentials });
  expect(await counter.client(client).add(1)).toBe(1);
  await expect.poll(() => nodes.some((node) => node.isLeader)).toBe(true);
  await nodes.find((node) => node.isLeader)?.close();
  expect(await counter.client(client).add(1)).toBe(2);
});
