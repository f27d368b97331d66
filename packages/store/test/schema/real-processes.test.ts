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
import { expect, it, onTestFinished, vi } from "vitest";
import { reservePorts } from "../../../../tools/suite/reserve-ports.js";
import { connect } from "../../src/index.js";
import type { Ledger } from "./ledger.js";

const ids = [1, 2, 3];
const waitOptions = { timeout: 60_000 };

async function receive(child: ChildProcess): Promise<unknown> {
  const [message] = await Promise.race([once(child, "message"), once(child, "exit")]);
  if (child.exitCode !== null) throw new Error('A node exited. Run "pnpm build --js" first.');
  return message;
}

async function kill(child: ChildProcess | undefined): Promise<void> {
  if (child?.kill("SIGKILL")) await once(child, "exit");
}

it("ends a rolling deploy with a migration under load with identical replicas", async () => {
  const root = await mkdtemp(join(tmpdir(), "octopii-deploy-"));
  const addresses = (await reservePorts(ids.length)).map((port) => `127.0.0.1:${port}`);
  const members = addresses.map((address, i) => ({ id: i + 1, address }));
  const cluster = "ledger";
  const authority = await createAuthority({ cluster });
  const trust = ({ certificate, privateKey }: { certificate: string; privateKey: string }) => ({
    certificate,
    privateKey,
    authorities: authority.certificate,
  });
  const children = new Map<number, ChildProcess>();
  const deploy = async (id: number, version: number) => {
    await kill(children.get(id));
    const credentials = trust(
      await issueNodeCertificate(authority, { cluster, nodeId: id, name: `n${id}` }),
    );
    const options = {
      version,
      id,
      cluster,
      members,
      credentials,
      directory: join(root, `${id}`),
      tickMs: 50,
    };
    const child = fork(new URL("./ledger-node.ts", import.meta.url), [JSON.stringify(options)], {
      execArgv: ["--import", "tsx"],
    });
    children.set(id, child);
    await receive(child);
  };
  const credentials = trust(await issueClientCertificate(authority, { cluster, name: "load" }));
  const client = connect<Ledger>({ addresses, credentials, requestTimeoutMs: waitOptions.timeout });
  onTestFinished(async () => {
    await Promise.all([client.close(), ...[...children.values()].map(kill)]);
    await rm(root, { recursive: true, force: true });
  });
  await Promise.all(ids.map((id) => deploy(id, 1)));

  const versions: number[] = [];
  let isLoaded = true;
  const load = Promise.all(
    Array.from({ length: 8 }, async () => {
      while (isLoaded) versions.push(await client.commands.add(`k${versions.length % 200}`));
    }),
  );
  const progress = () => {
    const target = versions.length + 200;
    return Promise.race([load, vi.waitUntil(() => versions.length > target, waitOptions)]);
  };
  await progress();
  for (const id of ids) {
    await deploy(id, 2);
    await progress();
  }
  isLoaded = false;
  await load;

  expect([versions[0], versions.at(-1)]).toEqual([1, 2]);
  expect(await client.queries.total()).toEqual({ version: 2, total: versions.length });
  await vi.waitFor(async () => {
    for (const child of children.values()) child.send("hash");
    const [first, ...others] = await Promise.all([...children.values()].map(receive));
    expect(others).toEqual([first, first]);
  }, waitOptions);
}, 180_000);
