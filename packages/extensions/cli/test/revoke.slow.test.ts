import { mkdirSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { readCertificate, readCertificateDirectory } from "@octopii/certificates";
import { coordinationStore } from "@octopii/coordination";
import { createStoreNode } from "@octopii/store";
import { reservePorts } from "@octopii/test-helpers/reserve-ports";
import { expect, it, onTestFinished, vi } from "vitest";
import { connectStore, readClientConfig } from "../src/config/client-config.ts";
import { temporaryDirectory } from "./support/directories.ts";
import { octopii } from "./support/in-process.ts";

const root = temporaryDirectory();
const cluster = "shop";

async function start(transport: "auto" | "quic" | "tcp") {
  const path = (name: string): string => join(root, transport, name);
  mkdirSync(path(""));
  const authority = ["--authority", path("ca")];
  await octopii("certs", "init", "--cluster", cluster, ...authority);
  await octopii("certs", "issue", "--nodes", "3", "--out", path("tls"), ...authority);
  const members = (await reservePorts(3)).map((port, i) => ({
    id: i + 1,
    address: `127.0.0.1:${port}`,
  }));
  const addresses = members.map(({ address }) => address);
  for (const [name, role] of [
    ["root", "admin"],
    ["ada", "read-write"],
  ] as const) {
    await octopii(
      "certs",
      "issue",
      "--client",
      name,
      "--role",
      role,
      "--out",
      path(name),
      ...authority,
    );
    const { authorities } = await readCertificateDirectory(path("tls"), { nodeId: 1 });
    writeFileSync(path(`${name}/ca.crt`), authorities);
    writeFileSync(
      path(`${name}.json`),
      JSON.stringify({ cluster, addresses, transport, certificates: name }),
    );
  }
  const options = { cluster, members, transport, certificates: path("tls"), tickMs: 30 };
  const nodes = members.map(({ id }) =>
    createStoreNode(coordinationStore, { ...options, id, directory: path(`data-${id}`) }),
  );
  onTestFinished(async () => void (await Promise.all(nodes.map((node) => node.close()))));
  await Promise.all(nodes.map((node) => node.start()));
  const certs = (...args: string[]) =>
    octopii("certs", ...args, "--config", path("root.json"), "--timeout", "30");
  return { path, authority, members, nodes, certs };
}

it.each(["auto", "quic", "tcp"] as const)(
  "revokes a client and a node over %s",
  async (transport) => {
    const { path, authority, members, nodes, certs } = await start(transport);
    const config = await readClientConfig(path("ada.json"));
    const ada = await connectStore(config);
    onTestFinished(() => ada.close());
    const put = () =>
      ada.commands.kvPut({ key: "k", value: new Uint8Array(1) }, { timeoutMs: 30_000 });
    await put();
    const changes = ada.watch("kv", { afterRevision: 0 });
    const watchError = (async () => {
      while (!(await changes.next()).done);
    })().catch((error: unknown) => error);
    expect(await certs("revoke", path("ada/ada.pem"))).toMatchObject({
      code: 0,
      stderr: "",
      stdout: expect.stringContaining("of client ada was revoked"),
    });
    expect(await watchError).toMatchObject({ message: expect.stringContaining("is revoked") });
    // A follower may apply the revocation later than the leader.
    for (const { cluster } of nodes) await cluster.listRevokedCertificates({ timeoutMs: 30_000 });
    await expect(put()).rejects.toThrow("is revoked");
    const { serialNumber } = readCertificate(config.credentials.certificate);
    expect(await certs("revoked")).toMatchObject({
      code: 0,
      stderr: "",
      stdout: `${serialNumber}\n`,
    });
    expect(await certs("revoke", path("root/root.pem"))).toMatchObject({ code: 1 });
    for (const invalid of [serialNumber, path("ca/authority.pem"), path("ada/ada.key")])
      expect(await certs("revoke", invalid)).toMatchObject({ code: 2 });
    for (const invalid of [[], ["--serial", "ada"], [path("ada/ada.pem"), "--serial", "0A"]])
      expect(await certs("revoke", ...invalid)).toMatchObject({ code: 2 });
    expect(await certs("revoke", "--serial", serialNumber)).toMatchObject({
      code: 0,
      stderr: "",
    });

    expect(await certs("revoke", path("tls/node-3.pem"))).toMatchObject({ code: 0, stderr: "" });
    const waitFor = (check: () => void) => vi.waitFor(check, { timeout: 30_000 });
    await waitFor(() =>
      expect(nodes[0]?.cluster.membership()[2]?.connectionError).toContain("is revoked"),
    );
    for (const id of [2, 3])
      writeFileSync(
        path(`node-${id}.json`),
        JSON.stringify({ id, members, transport, certificates: "tls" }),
      );
    const rotate = (name: string, ...args: string[]) =>
      octopii(
        "certs",
        "rotate",
        "--config",
        path(`${name}.json`),
        "--timeout=30",
        ...authority,
        ...args,
      );
    for (const name of ["ada", "node-3"])
      expect(await rotate(name)).toMatchObject({
        code: 1,
        stderr: expect.stringContaining("is revoked, so it was not renewed"),
      });
    expect(readFileSync(path("ada/ada.pem"), "utf8")).toBe(config.credentials.certificate);
    for (const name of ["root", "node-2"]) expect(await rotate(name)).toMatchObject({ code: 0 });
    await rotate("node-3", "--offline");
    expect(await nodes[2]?.cluster.listRevokedCertificates({ timeoutMs: 30_000 })).toHaveLength(2);
  },
  90_000,
);
