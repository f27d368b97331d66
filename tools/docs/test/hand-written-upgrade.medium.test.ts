import { join } from "node:path";
import { pathToFileURL } from "node:url";
import { expect, it } from "vitest";
import { createNode } from "../../../packages/core/src/index.ts";
import { loadExample } from "./load-example.ts";

const encode = (value: unknown) => new TextEncoder().encode(JSON.stringify(value));

it("changes the guide's counter through the log, and halts a node that was rolled back", async () => {
  const { directory, file } = loadExample("docs/build/hand-written.md", "// counter.ts");
  const { createCounter } = await import(pathToFileURL(join(directory, file)).href);
  async function deploy(maxVersion: number) {
    const options = {
      cluster: "development",
      id: 1,
      members: [{ id: 1, address: "127.0.0.1:7304" }],
      listenAddress: "127.0.0.1:0",
      directory: join(directory, "data"),
      certificates: join(directory, "certificates"),
      dev: true,
    };
    const node = createNode(options, { stateMachine: createCounter(maxVersion) });
    await node.start();
    return node;
  }
  {
    await using node = await deploy(1);
    await node.propose(encode({ amount: -5 }));
  }
  {
    await using node = await deploy(2);
    await node.propose(encode({ upgradeTo: 2 }));
    await expect(node.propose(encode({ amount: -1 }))).rejects.toThrow("negative");
  }
  {
    await using node = await deploy(1);
    await expect(node.query(encode(null))).rejects.toMatchObject({ code: "OCTOPII_HALTED" });
  }
  await using node = await deploy(2);
  expect(await node.query(encode(null))).toEqual(encode(-5));
});
