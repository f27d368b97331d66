import { cpSync, readdirSync, readFileSync, statSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { inspect } from "node:util";
import { loadSecret, readCertificateDirectory } from "@octopii/certificates";
import { coordinationStore } from "@octopii/coordination";
import { createTransport } from "@octopii/core";
import type { TlsCredentials } from "@octopii/interfaces";
import { connect, type StartOptions, startNode } from "@octopii/store";
import { reservePorts } from "@octopii/test-helpers/reserve-ports";
import { afterEach, expect, it, onTestFinished, vi } from "vitest";
import { readNodeConfig } from "../src/config/node-config.ts";
import { openTransport } from "../src/lane/endpoint.ts";
import { temporaryDirectory } from "./support/directories.ts";
import { octopii, statusOfRunningNodes } from "./support/in-process.ts";

const root = temporaryDirectory();
const at = (name: string): string => join(root, name);
const cluster = "shop";
const value = new Uint8Array([1]);
const pollOptions = { timeout: 60_000 };
const logged: unknown[] = [];
const record = (...args: unknown[]): void => void logged.push(args);
const logger = {
  trace: record,
  debug: record,
  info: record,
  warn: record,
  error: record,
  child: () => logger,
};

afterEach(() => void vi.unstubAllEnvs());

const start = (options: StartOptions = {}) =>
  startNode(coordinationStore, { requestTimeoutMs: 60_000, ...options }, { logger });

async function succeed(...args: string[]): ReturnType<typeof octopii> {
  const result = await octopii(...args);
  expect(result.code, result.stderr).toBe(0);
  return result;
}

async function writeSecret(name: string, flags = ["--cluster", cluster]): Promise<string> {
  await succeed("certs", "secret", ...flags, "--out", at(name));
  return at(name);
}

/** Sets the variables of a cluster's only member. */
async function setVariables(name: string) {
  const secretFile = await writeSecret(`${name}.secret`);
  const secret = readFileSync(secretFile, "utf8").trim();
  const address = `127.0.0.1:${(await reservePorts(1))[0]}`;
  const variables = {
    ID: "1",
    CLUSTER: cluster,
    MEMBERS: `1=${address}`,
    DIRECTORY: at(`${name}/data`),
    SECRET: secret,
  };
  for (const [key, text] of Object.entries(variables)) vi.stubEnv(`OCTOPII_${key}`, text);
  return { secret, secretFile, address };
}

it("writes a private file, and never overwrites it", async () => {
  const path = await writeSecret("kept.secret");
  const before = readFileSync(path, "utf8");
  expect((await octopii("certs", "secret", "--cluster", cluster, "--out", path)).code).toBe(2);
  expect(readFileSync(path, "utf8")).toBe(before);
  if (process.platform !== "win32") expect(statSync(path).mode & 0o777).toBe(0o600);
});

it("writes an environment file, from which a rotation can start", async () => {
  const path = await writeSecret("old.env", ["--cluster", cluster, "--env"]);
  expect(readFileSync(path, "utf8")).toMatch(/^OCTOPII_SECRET=[\w.-]+\n$/);
  const next = await writeSecret("next.env", ["--cluster", cluster, "--env"]);
  const both = await writeSecret("both.env", ["--from", path, "--trust", next, "--env"]);
  const { stdout } = await succeed("certs", "authorities", "--secret-file", both);
  expect(stdout.match(/BEGIN CERTIFICATE/g)).toHaveLength(2);
});

it("administers and restores with a member's variables, and stores no secret", async () => {
  const { secret } = await setVariables("admin");
  await using node = await start();
  await using worker = connect<typeof coordinationStore>({
    name: coordinationStore.name,
    directory: at("admin/data"),
  });
  await node.commands.kvPut({ key: "a", value });
  await worker.commands.kvPut({ key: "b", value });
  const status = await statusOfRunningNodes("--json");
  expect(status.stdout).toContain("leader");
  await succeed("backup", at("admin/file.backup"));
  await node.close();
  await succeed("recover");

  vi.stubEnv("OCTOPII_DIRECTORY", at("admin/restored"));
  await succeed("restore", at("admin/file.backup"));
  await using restored = await start({ backup: at("admin/backups") });
  await restored.commands.kvPut({ key: "c", value });
  await succeed("backup", "claim", "--timeout", "60");
  await expect.poll(() => restored.cluster.status().lastBackupAt, pollOptions).toBeTruthy();
  const shown = inspect([logged, status, restored], {
    depth: 12,
    maxArrayLength: null,
    maxStringLength: null,
  });
  const owner = readFileSync(at("admin/restored/owner.json"));
  await restored.close();

  const files = readdirSync(at("admin"), { recursive: true, withFileTypes: true })
    .filter((entry) => entry.isFile())
    .map((entry) => readFileSync(join(entry.parentPath, entry.name)));
  const key = secret.split(".")[1] as string;
  const pemLine = (await loadSecret({ secret })).getAuthority().privateKey.split("\n")[2] as string;
  for (const bytes of [Buffer.from(shown), owner, ...files])
    for (const form of [key, Buffer.from(key, "base64url"), pemLine])
      expect(bytes.includes(form)).toBe(false);
}, 120_000);

it("keeps a client's role, and says that a revocation leaves the secret valid", async () => {
  const { secretFile, address } = await setVariables("roles");
  await using node = await start();
  await node.commands.kvPut({ key: "a", value });
  const identity = ["--client", "web", "--role", "read-only", "--out", at("web")];
  await succeed("certs", "issue", "--secret-file", secretFile, ...identity);
  expect(readdirSync(at("web")).sort()).toEqual(["authority.pem", "web.key", "web.pem"]);
  const configure = (fields: object): string[] => {
    writeFileSync(at("client.json"), JSON.stringify({ cluster, addresses: [address], ...fields }));
    return ["--config", at("client.json")];
  };
  const put = (flags: string[]) => octopii("kv", "put", "a", "b", ...flags);
  expect((await put(configure({ secretFile }))).code).toBe(0);
  expect((await put(configure({ certificats: "web" }))).stderr).toContain("unknown option");
  const web = configure({ certificates: "web" });
  expect((await put(web)).stderr).toContain("read-only");
  await succeed("certs", "rotate", "--secret-file", secretFile, ...web);
  await succeed("kv", "get", "a", ...web);
  const { stderr } = await succeed("certs", "revoke", at("web/web.pem"));
  expect(stderr).toContain("does not exclude anyone who has the cluster's secret");
  expect((await octopii("kv", "get", "a", ...web)).stderr).toContain("revoked");
}, 120_000);

it("connects a sender of files", async () => {
  const { address } = await setVariables("hosts");
  await using _node = await start(readNodeConfig(undefined));
  const sender = await openTransport(undefined, undefined);
  onTestFinished(() => sender.close());
  expect((await sender.connect(address)).peer.nodeId).toBe(1);
});

it("refuses a misplaced, foreign or replaced secret without quoting it", async () => {
  const { secret } = await setVariables("wrong");
  const fail = (options: StartOptions) =>
    start(options).then(
      (node) => node.close(),
      (error: unknown) => inspect(error),
    );
  expect(await fail({})).toBeUndefined();
  expect(await fail({ cluster: "other" })).toContain("the secret is for cluster shop, not other");
  expect(await fail({ certificates: root })).toContain("secret cannot be combined");
  const other = await succeed("certs", "secret", "--cluster", cluster);
  expect(await fail({ secret: other.stdout })).toContain("start with the previous one");
  writeFileSync(at("wrong.json"), JSON.stringify({ secretFile: secret }));
  const messages = [
    await fail({ secretFile: secret }),
    (await octopii("status", `--secret=${secret}`)).stderr,
    (await octopii("status", "--config", at("wrong.json"))).stderr,
  ];
  vi.stubEnv("OCTOPII_SECRET_FILE", secret);
  messages.push(await fail({}), (await octopii("status")).stderr);
  for (const message of messages) {
    expect(message).toContain("contains a cluster secret");
    expect(message).not.toContain(secret.slice(70, 100));
  }
  vi.unstubAllEnvs();
  expect(await fail({ secret, directory: at("alone") })).toContain("set OCTOPII_ID");
});

// During a rolling restart, members of two consecutive steps run together. One node shows that they
// accept each other.
it("trusts the previous step from certificates to a secret, to another and back", async () => {
  const authority = ["--authority", at("ca")];
  await succeed("certs", "init", "--cluster", cluster, ...authority);
  await succeed("certs", "issue", "--node", "1", "--out", at("tls"), ...authority);
  const ca = at("ca/authority.pem");
  const [a, b] = [await writeSecret("a"), await writeSecret("b")];
  const combine = (name: string, from: string, trust: string) =>
    writeSecret(name, ["--from", from, "--trust", trust]);
  const copyTrusting = async (secretFile: string) => {
    const certificates = `${secretFile}-tls`;
    cpSync(at("tls"), certificates, { recursive: true });
    const { stdout } = await succeed("certs", "authorities", "--secret-file", secretFile);
    writeFileSync(join(certificates, "authority.pem"), stdout);
    return { certificates };
  };
  const address = `127.0.0.1:${(await reservePorts(1))[0]}`;
  const transportOptions = { connectTimeoutMs: 60_000, handshakeTimeoutMs: 60_000 };
  const member = { cluster, id: 1, members: [{ id: 1, address }], directory: at("rotated") };
  const dial = async (credentials: TlsCredentials): Promise<void> => {
    const transport = await createTransport({ credentials, ...transportOptions });
    try {
      await transport.connect(address);
    } finally {
      await transport.close();
    }
  };
  const used: TlsCredentials[] = [];
  const restart = async (identity: StartOptions, excluded?: TlsCredentials) => {
    await using node = await start({ ...member, transport: "tcp", transportOptions, ...identity });
    await node.commands.kvPut({ key: "a", value });
    const previous = used.at(-1);
    if (previous) await dial(previous);
    if (excluded) await expect(dial(excluded)).rejects.toThrow(/certificate/);
    const credentials = identity.secretFile
      ? await (await loadSecret({ secretFile: identity.secretFile })).issueNodeCredentials({
          nodeId: 1,
        })
      : await readCertificateDirectory(identity.certificates as string, { nodeId: 1 });
    used.push(credentials);
    return credentials;
  };

  await restart({ certificates: at("tls") });
  const ofCa = await restart(await copyTrusting(await combine("a-ca", a, ca)));
  await restart({ secretFile: at("a-ca") });
  await restart({ secretFile: a }, ofCa);
  const ofA = await restart({ secretFile: await combine("a-b", a, b) });
  await restart({ secretFile: await combine("b-a", b, a) });
  await restart({ secretFile: b }, ofA);
  const ofB = await restart({ secretFile: await combine("b-ca", b, ca) });
  await restart(await copyTrusting(at("b-ca")));
  await restart({ certificates: at("tls") }, ofB);
}, 300_000);

it("keeps every write of three busy members while it rotates the secret", async () => {
  const [old, next] = [await writeSecret("old"), await writeSecret("next")];
  const first = await writeSecret("step-1", ["--from", old, "--trust", next]);
  const second = await writeSecret("step-2", ["--from", next, "--trust", old]);
  const addresses = (await reservePorts(3)).map((port) => `127.0.0.1:${port}`);
  const members = addresses.map((address, i) => ({ id: i + 1, address }));
  // The three members share one event loop. On a busy machine, their heartbeats and writes can fill
  // it, and a start or the bootstrap then takes a minute. They therefore tick less often, pause
  // between writes, and have long timeouts.
  const timeouts = {
    tickMs: 300,
    transportOptions: { connectTimeoutMs: 60_000, handshakeTimeoutMs: 60_000 },
    requestTimeoutMs: 240_000,
  };
  let acknowledged = 0;
  const errors: unknown[] = [];
  /** Starts a member that writes until it is stopped. */
  const startMember = async (id: number, secretFile: string) => {
    const directory = at(`member-${id}`);
    const node = await start({ cluster, id, members, secretFile, directory, ...timeouts });
    const write = async (): Promise<void> => {
      await node.commands.kvPut({ key: "a", value });
      acknowledged++;
    };
    let isStopping = false;
    const writeUntilStopped = async (): Promise<void> => {
      while (!isStopping) {
        const startedAt = performance.now();
        await write();
        await sleep(Math.min(performance.now() - startedAt, 1_000));
      }
    };
    const writing = writeUntilStopped().catch((error: unknown) => errors.push(error));
    const stopWriting = async (): Promise<void> => {
      isStopping = true;
      await writing;
    };
    return { node, write, stopWriting };
  };
  const running = await Promise.all(members.map(({ id }) => startMember(id, old)));
  onTestFinished(async () => void (await Promise.all(running.map(({ node }) => node.close()))));
  const writeOn = (some: typeof running) => Promise.all(some.map(({ write }) => write()));
  await writeOn(running);

  for (const secretFile of [first, second, next])
    for (const [i, member] of running.entries()) {
      await member.stopWriting();
      await member.node.close();
      await writeOn(running.filter((other) => other !== member));
      running[i] = await startMember(i + 1, secretFile);
      await writeOn(running);
      const alarms = running[i].node.cluster.status().alarms.map(({ type }) => type);
      expect(alarms.includes("rotationUnfinished")).toBe(secretFile !== next);
    }

  await Promise.all(running.map(({ stopWriting }) => stopWriting()));
  expect(errors).toEqual([]);
  for (const { node } of running)
    expect(await node.queries.kvGet("a")).toMatchObject({ version: acknowledged });
  const flags = ["--addresses", addresses.join(), "--timeout", "60"];
  const read = (secretFile: string) =>
    octopii("kv", "get", "a", "--secret-file", secretFile, ...flags);
  expect((await read(next)).code).toBe(0);
  expect((await read(first)).stderr).toContain("certificate");
}, 300_000);
