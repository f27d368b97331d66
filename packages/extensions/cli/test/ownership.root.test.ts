import {
  chmodSync,
  chownSync,
  lchownSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  rmSync,
  statSync,
  symlinkSync,
  writeFileSync,
} from "node:fs";
import { join } from "node:path";
import { beforeEach, describe, expect, it, onTestFinished } from "vitest";
import { writeFileAtomic } from "../src/files/files.ts";
import { startApplication } from "./support/application.ts";
import { temporaryDirectory } from "./support/directories.ts";
import { octopii } from "./support/in-process.ts";

const service = 54_321;
const root = temporaryDirectory();

/** Creates a service's directory, in which root then issues the certificates of one node. */
async function setUp(name: string) {
  const at = (path: string): string => join(root, name, path);
  mkdirSync(at("."));
  chownSync(at("."), service, service);
  const certs = async (...args: string[]): Promise<void> =>
    expect(await octopii("certs", ...args, "--authority", at("ca"))).toMatchObject({ code: 0 });
  await certs("init", "--cluster", "reef");
  await certs("issue", "--nodes", "1", "--out", at("etc/tls"));
  const members = [{ id: 1, address: "127.0.0.1:1" }];
  const node = { cluster: "reef", id: 1, members, directory: "data", certificates: "etc/tls" };
  const config = at("node.json");
  writeFileSync(config, JSON.stringify(node));
  const getAccess = (path: string): string => {
    const { uid, gid, mode } = statSync(at(path));
    return `${uid}:${gid} ${(mode & 0o777).toString(8)}`;
  };
  return { at, certs, config, getAccess };
}

describe("a command that root runs", () => {
  beforeEach(({ skip }) => skip(process.geteuid?.() !== 0, "It needs root."));

  it("gives new certificates to the owner of their directory, but not the authority's key", async () => {
    const { getAccess } = await setUp("issue");
    for (const path of ["etc", "etc/tls", "etc/tls/authority.pem", "ca/authority.pem"])
      expect(getAccess(path)).toMatch(/^54321:54321 /);
    expect(getAccess("etc/tls/node-1.key")).toBe("54321:54321 600");
    expect(getAccess("ca/authority.key")).toBe("0:0 600");
  });

  it("gives a backup to the owner of its directory", async () => {
    const { at, getAccess } = await setUp("backup");
    const { node, admin } = await startApplication(join(root, "node"));
    onTestFinished(() => node.close());
    expect(await octopii("backup", at("a.backup"), ...admin)).toMatchObject({ code: 0 });
    expect(getAccess("a.backup")).toBe("54321:54321 600");
  });

  it("keeps the owner and mode of rotated files, and follows no planted link", async () => {
    const { at, certs, config, getAccess } = await setUp("rotate");
    chownSync(at("etc/tls/node-1.key"), 0, service);
    chmodSync(at("etc/tls/node-1.key"), 0o640);
    writeFileSync(at("victim"), "intact");
    symlinkSync(at("victim"), at("etc/tls/node-1.key.new"));
    await certs("rotate", "--offline", "--config", config);
    expect(getAccess("etc/tls/node-1.key")).toBe("0:54321 640");
    expect(getAccess("etc/tls/node-1.pem")).toMatch(/^54321:54321 /);
    expect(readFileSync(at("victim"), "utf8")).toBe("intact");
  });

  it("does not rotate a key that is a planted link", async () => {
    const { at, config } = await setUp("link");
    writeFileSync(at("public"), "intact", { mode: 0o644 });
    rmSync(at("etc/tls/node-1.key"));
    symlinkSync(at("public"), at("etc/tls/node-1.key"));
    lchownSync(at("etc/tls/node-1.key"), service, service);
    const result = await octopii(
      "certs",
      "rotate",
      "--offline",
      "--config",
      config,
      "--authority",
      at("ca"),
    );
    expect(result).toMatchObject({ code: 2, stderr: expect.stringContaining("is a link") });
    expect(readFileSync(at("etc/tls/node-1.key"), "utf8")).toBe("intact");
  });

  it("does not sign an identity that the service has planted", async () => {
    const { at, certs, config } = await setUp("planted");
    const run = (authority: string, ...args: string[]) =>
      octopii("certs", ...args, "--authority", at(authority));
    const plant = (from: string, to: string, flag = "w"): void =>
      writeFileSync(at(`etc/tls/${to}`), readFileSync(at(from)), { flag });
    const admin = ["issue", "--client", "ada", "--role", "admin", "--out"];
    await certs(...admin, at("real"));
    plant("real/ada.pem", "node-1.pem");
    expect((await run("ca", "rotate", "--offline", "--config", config)).stderr).toContain(
      "is not the key of",
    );
    await run("own", "init", "--cluster", "reef");
    await run("own", ...admin, at("forged"));
    plant("forged/ada.pem", "node-1.pem");
    plant("forged/ada.key", "node-1.key");
    plant("own/authority.pem", "authority.pem", "a");
    expect((await run("ca", "rotate", "--offline", "--config", config)).stderr).toContain(
      "was not signed by",
    );
    // The same list is a change of authority if root wrote it.
    chownSync(at("etc/tls/authority.pem"), 0, 0);
    await certs("rotate", "--offline", "--config", config);
  });

  it("lets a service replace its own key, which has a group that it is not in", async () => {
    const { at, getAccess } = await setUp("group");
    chmodSync(root, 0o711);
    chownSync(at("etc/tls/node-1.key"), service, service + 1);
    process.seteuid?.(service);
    try {
      writeFileAtomic(at("etc/tls/node-1.key"), "key", 0o600);
    } finally {
      process.seteuid?.(0);
    }
    expect(getAccess("etc/tls/node-1.key")).toMatch(/^54321:\d+ 600$/);
  });

  it("refuses to write into another user's data directory", async () => {
    const { at, config } = await setUp("data");
    const expectRefusal = async (...args: string[]): Promise<void> =>
      expect(await octopii(...args)).toMatchObject({
        code: 2,
        stderr: expect.stringContaining("sudo -u '#54321'"),
      });
    await expectRefusal("restore", at("backup"), "--config", config);
    mkdirSync(at("data"));
    chownSync(at("data"), service, service);
    await expectRefusal("restore", at("backup"), "--config", config);
    await expectRefusal("recover", "--config", config);
    await expectRefusal("recover", "--config", config, "--yes");
    await expectRefusal("node", "--config", config);
    await expectRefusal("wal", "repair", at("data"));
    await expectRefusal("dev", "--directory", at("data"));
    expect(readdirSync(at("data"))).toEqual([]);
  });
});
