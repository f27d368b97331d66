import { mkdirSync, mkdtempSync, renameSync, rmSync, symlinkSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import {
  createAuthority,
  createSecret,
  type IssuedCertificate,
  issueClientCertificate,
  issueNodeCertificate,
  loadSecret,
} from "@octopii/certificates";
import { noopLogger } from "@octopii/common";
import { systemScheduler } from "@octopii/system";
import { reservePort } from "@octopii/test-helpers/reserve-ports";
import { expect, it, onTestFinished, vi } from "vitest";
import {
  connect,
  createNode,
  createTransport,
  keyValueStore,
  type NodeOptions,
} from "../../src/index.ts";

const cluster = "reef";
const waitFor = (check: () => unknown) => vi.waitFor(check, { timeout: 20_000 });

async function setUp() {
  const root = mkdtempSync(join(tmpdir(), "octopii-certificate-files-"));
  onTestFinished(() => rmSync(root, { recursive: true }));
  const secret = join(root, "tls");
  const address = `127.0.0.1:${await reservePort()}`;
  const logs: string[] = [];
  const log = (fields: Record<string, unknown>, text: string) =>
    logs.push(`${text} ${String(fields.err)}`);
  let version = 0;
  /** Updates the secret as the kubelet does. */
  const swapLink = (files: Record<string, string>): void => {
    const name = `..${++version}`;
    mkdirSync(join(secret, name), { recursive: true });
    for (const [file, text] of Object.entries(files)) {
      writeFileSync(join(secret, name, file), text);
      if (version === 1) symlinkSync(`..data/${file}`, join(secret, file));
    }
    symlinkSync(name, join(secret, "..data_tmp"));
    renameSync(join(secret, "..data_tmp"), join(secret, "..data"));
  };
  const overwrite = (files: Record<string, string>): void => {
    mkdirSync(secret, { recursive: true });
    for (const [file, text] of Object.entries(files)) writeFileSync(join(secret, file), text);
  };
  const mount = process.platform === "win32" ? overwrite : swapLink;
  const create = (changes: Partial<NodeOptions> = {}, pollMs = 2_000) => {
    const { id = 1 } = changes;
    const options = { id, cluster, directory: join(root, "data"), members: [{ id, address }] };
    const identity = changes.secretFile === undefined ? { certificates: secret } : {};
    const node = createNode(
      { ...options, ...identity, transport: "tcp", ...changes },
      {
        stateMachine: keyValueStore(),
        logger: { ...noopLogger, info: log, warn: log },
        // Shortens the polling interval.
        scheduler: {
          ...systemScheduler,
          setTimer: (ms, callback) => systemScheduler.setTimer(ms === pollMs ? 20 : ms, callback),
        },
      },
    );
    onTestFinished(() => node.close());
    return node;
  };
  const getServerName = async (authority: IssuedCertificate): Promise<string> => {
    const own = await issueClientCertificate(authority, { cluster, name: "ada" });
    const credentials = { ...own, authorities: authority.certificate };
    const transport = await createTransport({ credentials, transport: "tcp" });
    try {
      return (await transport.connect(address)).peer.name;
    } finally {
      await transport.close();
    }
  };
  const count = (text: string) => logs.filter((line) => line.includes(text)).length;
  return { address, secret, mount, create, getServerName, count };
}

async function issueSecret(authority: IssuedCertificate, name: string) {
  const own = await issueNodeCertificate(authority, { cluster, nodeId: 1, name });
  return { "ca.crt": authority.certificate, "tls.crt": own.certificate, "tls.key": own.privateKey };
}

it("loads a renewed Kubernetes secret, and keeps the old certificate while it is invalid", async ({
  skip,
}) => {
  skip(process.platform === "win32", "Windows needs a privilege for symbolic links.");
  const { mount, create, getServerName, count } = await setUp();
  const authority = await createAuthority({ cluster });
  const first = await issueSecret(authority, "first");
  const second = await issueSecret(authority, "second");
  mount(first);
  await create().start();
  mount({ ...second, "tls.key": first["tls.key"] });
  await waitFor(() => expect(count("does not match")).toBe(1));
  expect(await getServerName(authority)).toBe("first");
  mount({});
  await waitFor(() => expect(count("ENOENT")).toBeGreaterThan(0));
  mount(second);
  await waitFor(() => expect(count("Loaded new certificate")).toBe(1));
  expect(await getServerName(authority)).toBe("second");
  expect([count("does not match"), count("Loaded new certificate")]).toEqual([1, 1]);
});

it("connects a client with only addresses and a certificate directory", async () => {
  const [server, own] = [await setUp(), await setUp()];
  const authority = await createAuthority({ cluster });
  const { certificate, privateKey } = await issueClientCertificate(authority, {
    cluster,
    name: "ada",
    role: "read-only",
  });
  own.mount({ "ca.crt": authority.certificate, "tls.crt": certificate, "tls.key": privateKey });
  server.mount(await issueSecret(authority, "first"));
  await server.create().start();
  const addresses = [server.address];
  const client = await connect({ addresses, certificates: own.secret });
  onTestFinished(() => client.close());
  await waitFor(async () => expect(await client.status(server.address)).toMatchObject({ id: 1 }));
  await expect(connect({ addresses })).rejects.toThrow("options.certificates");
  await expect(connect({ addresses: [], certificates: own.secret })).rejects.toThrow(
    "at least one member",
  );
});

it("restarts with an authority that it loaded while running", async () => {
  const { mount, create, getServerName, count } = await setUp();
  const [old, next] = [await createAuthority({ cluster }), await createAuthority({ cluster })];
  mount(await issueSecret(old, "first"));
  const node = create();
  await node.start();
  mount(await issueSecret(next, "second"));
  await waitFor(() => expect(count("Loaded new certificate")).toBe(1));
  await node.close();
  await create().start();
  expect(await getServerName(next)).toBe("second");
});

it("selects its own pair in a directory that all replicas share", async () => {
  const { mount, create, getServerName } = await setUp();
  const authority = await createAuthority({ cluster });
  const files: Record<string, string> = { "authority.pem": authority.certificate };
  for (const nodeId of [1, 2, 3]) {
    const name = `node-${nodeId}`;
    const own = await issueNodeCertificate(authority, { cluster, nodeId, name });
    Object.assign(files, { [`${name}.pem`]: own.certificate, [`${name}.key`]: own.privateKey });
  }
  mount(files);
  await expect(create({ id: 4 }).start()).rejects.toMatchObject({
    code: "OCTOPII_CORE_CONFIGURATION_INVALID",
    message: expect.stringContaining("expected tls.key or node-4.key"),
  });
  await create({ id: 2 }).start();
  expect(await getServerName(authority)).toBe("node-2");
});

it("rejects PEM text in place of paths without printing it", async () => {
  const { create } = await setUp();
  const own = await createAuthority({ cluster });
  const certificates = { ...own, authorities: own.certificate };
  expect(() => create({ certificates })).toThrow(/^[^-]*must hold paths[^-]*$/);
});

it("warns when secretFile no longer has the secret in use", async () => {
  const { secret: directory, mount, create, getServerName, count } = await setUp();
  const old = await loadSecret({ secret: await createSecret({ cluster }) });
  const next = await loadSecret({ secret: await createSecret({ cluster }) });
  const original = old.exportTrusting(next.authorities);
  mount({ secret: original });
  await create({ secretFile: join(directory, "secret") }, 10_000).start();
  // The second step of a rotation changes the key, but trusts the same authorities.
  mount({ secret: next.exportTrusting(old.authorities) });
  await waitFor(() => expect(count("secretFile has changed")).toBe(1));
  expect(await getServerName(old.getAuthority())).toBe("node-1");
  mount({ secret: "a password" });
  await waitFor(() => expect(count("Failed to read secretFile")).toBeGreaterThan(0));
  mount({ secret: `${original}\n` });
  await waitFor(() => expect(count("has the secret in use again")).toBe(1));
  expect(count("secretFile has changed")).toBe(1);
});
