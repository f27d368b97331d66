import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { createSecret, loadSecret } from "@octopii/certificates";
import * as core from "@octopii/core";
import type { TlsCredentials } from "@octopii/interfaces";
import * as rpc from "@octopii/rpc";
import { reservePort } from "@octopii/test-helpers/reserve-ports";
import { describe, expect, it, onTestFinished } from "vitest";
import { connect, defineStore, startNode } from "../src/index.ts";

const cluster = "shop";
const secret = await createSecret({ cluster });
const issuer = await loadSecret({ secret });
const member = await issuer.issueNodeCredentials({ nodeId: 1 });
const reader = await issuer.issueClientCredentials({ name: "app", role: "read-only" });
const shop = defineStore({ name: "shop", tables: {}, commands: { touch: () => null } });
const service = rpc.defineService("roles", { getRole: rpc.unary<null, string>() });
const handlers: rpc.ServiceHandlers<typeof service> = {
  getRole: (_, { peer }) => String(peer.role),
};

function createDirectory(): string {
  const directory = mkdtempSync(join(tmpdir(), "octopii-certificate-options-"));
  onTestFinished(() => rmSync(directory, { recursive: true }));
  return directory;
}

function toFiles(credentials: TlsCredentials) {
  const directory = createDirectory();
  const certificates = { ...credentials };
  for (const name of ["certificate", "privateKey", "authorities"] as const) {
    certificates[name] = join(directory, name);
    writeFileSync(certificates[name], credentials[name], { mode: 0o600 });
  }
  return { certificates };
}

describe.each([
  ["files", toFiles],
  ["PEM text", (credentials: TlsCredentials) => ({ credentials })],
])("certificates as %s", { timeout: 60_000 }, (_name, toOptions) => {
  it("secure an RPC server and its client", async () => {
    const server = await rpc.serve(service, handlers, {
      address: "127.0.0.1:0",
      ...toOptions(member),
    });
    onTestFinished(() => server.close());
    const client = await rpc.connect(service, {
      addresses: [server.address],
      ...toOptions(reader),
    });
    onTestFinished(() => client.close());
    expect(await client.getRole(null)).toBe("read-only");
  });

  it("secure a node and its clients, which keep their role", async () => {
    const address = `127.0.0.1:${await reservePort()}`;
    const members = [{ id: 1, address }];
    const node = await startNode(shop, {
      cluster,
      id: 1,
      members,
      directory: createDirectory(),
      ...toOptions(member),
    });
    onTestFinished(() => node.close());
    const options = { addresses: [address], ...toOptions(reader) };
    const client = await core.connect(options);
    onTestFinished(() => client.close());
    expect(await client.status(address)).toMatchObject({ id: 1 });
    const store = connect<typeof shop>(options);
    onTestFinished(() => store.close());
    await expect(store.commands.touch()).rejects.toMatchObject({
      code: "OCTOPII_PERMISSION_DENIED",
    });
  });
});

const addresses = ["127.0.0.1:1"];

describe.each<[string, (options: object) => Promise<unknown>]>([
  ["core's connect()", (options) => core.connect({ addresses, ...options })],
  ["the store's connect()", async (options) => connect({ addresses, ...options })],
  ["RPC's connect()", (options) => rpc.connect(service, { addresses, ...options })],
  ["serve()", (options) => rpc.serve(service, handlers, { address: "127.0.0.1:0", ...options })],
])("%s", (_name, open) => {
  it.each([
    ["a secret", { secret }, "only nodes take it"],
    ["a secret file", { secretFile: "secret" }, "only nodes take it"],
    ["a secret as a path", { certificates: secret }, "only nodes take it"],
    ["PEM text as paths", { certificates: reader }, "pass PEM text as options.credentials"],
    ["a missing path", { certificates: { certificate: "a" } }, "privateKey and authorities"],
    ["files with dev", { certificates: {}, dev: true }, "a directory if dev is set"],
  ])("refuses %s", async (_title, options, message) => {
    await expect(open(options)).rejects.toThrow(message);
  });
});

it("refuses two sources of an RPC client's certificate", async () => {
  const connecting = rpc.connect(service, { addresses, credentials: reader, dev: true });
  await expect(connecting).rejects.toThrow("omitted when credentials is set");
});
