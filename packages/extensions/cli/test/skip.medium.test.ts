import { join } from "node:path";
import { createAuthority, issueNodeCertificate } from "@octopii/certificates";
import {
  createNode,
  createTransport,
  keyValueClient,
  keyValueStore,
  type Node,
  type StateMachine,
} from "@octopii/core";
import { reservePorts } from "@octopii/test-helpers/reserve-ports";
import { afterAll, beforeAll, expect, it } from "vitest";
import { connect, readClientConfig } from "../src/config/client-config.ts";
import { temporaryDirectory } from "./support/directories.ts";
import { octopii, statusOfRunningNodes } from "./support/in-process.ts";
import { writeClient } from "./support/lossy-node.ts";

const directory = temporaryDirectory();
const cluster = "fragile";
let nodes: Node[] = [];
let config = "";

/** A key-value store that throws on any command containing "poison". */
function fragileStore(): StateMachine {
  const store = keyValueStore();
  const apply: StateMachine["apply"] = (command, context) => {
    if (new TextDecoder().decode(command).includes("poison")) throw new TypeError("no such thing");
    return store.apply(command, context);
  };
  return { ...store, apply };
}

beforeAll(async () => {
  const authority = await createAuthority({ cluster });
  const ports = await reservePorts(3);
  const members = ports.map((port, i) => ({ id: i + 1, address: `127.0.0.1:${port}` }));
  config = await writeClient(directory, cluster, authority, members);
  for (const { id } of members) {
    const own = await issueNodeCertificate(authority, { cluster, nodeId: id, name: `node-${id}` });
    const credentials = { ...own, authorities: authority.certificate };
    const transport = await createTransport({ credentials });
    // The default tick keeps the leader stable on a busy machine.
    const options = { cluster, id, members, directory: join(directory, `node-${id}`) };
    nodes.push(createNode(options, { stateMachine: fragileStore(), transport }));
  }
  await Promise.all(nodes.map((node) => node.start()));
});
afterAll(async () => {
  await Promise.all(nodes.map((node) => node.close()));
  nodes = [];
});

const runCommand = (...args: string[]): ReturnType<typeof octopii> =>
  octopii(...args, "--config", config);

it("shows the entry at which the nodes halted, skips it and resumes", async () => {
  await using client = await connect(await readClientConfig(config));
  const kv = keyValueClient(client);
  await kv.put("colour", Uint8Array.of(1));
  await expect(kv.put("poison", Uint8Array.of(1))).rejects.toThrow();
  await expect
    .poll(() => nodes.every((node) => node.status().halted !== null), { timeout: 20_000 })
    .toBe(true);
  const index = nodes[0]?.status().halted?.index ?? 0;
  const status = await statusOfRunningNodes("--config", config);
  expect(status.stdout.match(new RegExp(`halted at ${index}$`, "gm"))).toHaveLength(3);
  const { nodes: rows } = JSON.parse(
    (await statusOfRunningNodes("--config", config, "--json")).stdout,
  );
  expect(rows[0]).toMatchObject({
    appliedIndex: index - 1,
    halted: { index, reason: expect.stringContaining("error ID") },
  });
  await expect(kv.get("colour")).rejects.toThrow(
    `This node's state machine halted at entry ${index} `,
  );
  expect(await runCommand("skip", String(index - 1))).toMatchObject({
    code: 1,
    stderr: expect.stringContaining("Cannot skip the entry"),
  });
  expect(await runCommand("skip", String(index))).toEqual({
    code: 0,
    stdout: `Entry ${index} was skipped.\n`,
    stderr: "",
  });
  expect(await kv.get("colour")).toEqual(Uint8Array.of(1));
  expect(await kv.put("colour", Uint8Array.of(2))).toBe(true);
});
