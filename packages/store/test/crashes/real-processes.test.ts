import { type ChildProcess, fork } from "node:child_process";
import { once } from "node:events";
import { mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import {
  createAuthority,
  issueClientCertificate,
  issueNodeCertificate,
} from "@octopii/certificates";
import { expect, it, onTestFinished } from "vitest";
import { reservePorts } from "../../../../tools/suite/reserve-ports.js";
import { connect } from "../../src/index.js";
import type { Crashing } from "./crashing-node.js";

async function kill(child: ChildProcess): Promise<void> {
  if (child.kill("SIGKILL")) await once(child, "exit");
}

it("loses one of three processes to a command that exits, loops or writes later", async () => {
  const root = await mkdtemp(join(tmpdir(), "octopii-crashes-"));
  const addresses = (await reservePorts(3)).map((port) => `127.0.0.1:${port}`);
  const members = addresses.map((address, i) => ({ id: i + 1, address }));
  const cluster = "crashing";
  const authority = await createAuthority({ cluster });
  const trust = ({ certificate, privateKey }: { certificate: string; privateKey: string }) => ({
    certificate,
    privateKey,
    authorities: authority.certificate,
  });
  const children: ChildProcess[] = [];
  const start = async (id: number) => {
    const issued = await issueNodeCertificate(authority, { cluster, nodeId: id, name: `n${id}` });
    const directory = join(root, `${id}`);
    const options = { id, cluster, members, credentials: trust(issued), directory, tickMs: 50 };
    const file = new URL("./crashing-node.ts", import.meta.url);
    const execArgv = ["--import", "tsx"];
    children[id - 1] = fork(file, [JSON.stringify(options)], { execArgv, stdio: "ignore" });
  };
  const credentials = trust(await issueClientCertificate(authority, { cluster, name: "app" }));
  const client = connect<Crashing>({ addresses, credentials, requestTimeoutMs: 60_000 });
  onTestFinished(async () => {
    await Promise.all([client.close(), ...children.map(kill)]);
    await rm(root, { recursive: true, force: true });
  });
  await Promise.all(members.map(({ id }) => start(id)));

  for (const name of ["exit", "writeLater", "loop"] as const) {
    await client.commands.ping();
    await expect(client.commands[name]()).rejects.toMatchObject({ outcome: "failed" });
    // Nothing restarts a node yet, so this needs the other two.
    await client.commands.ping();
    const ended = children.flatMap(({ exitCode }, index) => (exitCode === null ? [] : [index + 1]));
    expect(ended.length).toBeLessThanOrEqual(1);
    for (const id of ended) await start(id);
  }
}, 180_000);
