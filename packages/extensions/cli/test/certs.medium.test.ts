import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { issueClientCertificate, readCertificate } from "@octopii/certificates";
import { expectMode } from "@octopii/test-helpers/expect-mode";
import { describe, expect, it, onTestFinished, vi } from "vitest";
import { temporaryDirectory } from "./support/directories.ts";
import { octopii } from "./support/in-process.ts";

const directory = temporaryDirectory();
const authority = join(directory, "authority");
const certs = (...args: string[]) => octopii("certs", ...args);

function skipDays(days: number): void {
  vi.setSystemTime(Date.now() + days * 86_400_000);
  onTestFinished(() => void vi.useRealTimers());
}

it.for([...new Set(["win32", process.platform])])(
  "prints icacls only on Windows: %s",
  async (platform) => {
    const actual = process.platform;
    Object.defineProperty(process, "platform", { value: platform });
    onTestFinished(() => void Object.defineProperty(process, "platform", { value: actual }));
    const out = join(directory, platform);
    const expectRemedy = async (file: string, ...args: string[]): Promise<void> => {
      const remedy = expect.stringContaining(`icacls "${join(out, file)}" /inheritance:r /grant:r`);
      const stderr = platform === "win32" ? remedy : "";
      expect(await certs(...args)).toMatchObject({ code: 0, stderr });
    };
    await expectRemedy("secret", "secret", "--cluster=reef", "--out", join(out, "secret"));
    await expectRemedy("authority.key", "init", "--cluster=reef", "--authority", out);
    await expectRemedy("node-1.key", "issue", "--node=1", "--authority", out, "--out", out);
    const config = join(out, "node.json");
    const files = { certificate: "node-1.pem", privateKey: "node-1.key" };
    writeFileSync(config, JSON.stringify({ ...files, authorities: "authority.pem" }));
    await expectRemedy("node-1.key", "rotate", "--offline", "--config", config, "--authority", out);
  },
);

describe("octopii certs", () => {
  it("creates an authority, issues certificates and rotates them in place", async () => {
    expect(await certs("init", "--cluster", "reef", "--authority", authority)).toMatchObject({
      code: 0,
    });
    expectMode(join(authority, "authority.key"), 0o600);
    expect(
      await certs("issue", "--node", "3", "--authority", authority, "--out", directory),
    ).toMatchObject({ code: 0 });
    expect(
      await certs("issue", "--client", "laptop", "--authority", authority, "--out", directory),
    ).toMatchObject({ code: 0 });
    const copy = readCertificate(readFileSync(join(directory, "authority.pem"), "utf8"));
    expect(copy).toMatchObject({ kind: "authority", cluster: "reef" });
    const path = join(directory, "node-3.pem");
    const before = readCertificate(readFileSync(path, "utf8"));
    expect(before).toMatchObject({ kind: "node", cluster: "reef", nodeId: 3, name: "node-3" });
    const config = join(directory, "node.json");
    writeFileSync(
      config,
      JSON.stringify({
        certificate: "node-3.pem",
        privateKey: "node-3.key",
        authorities: "authority/authority.pem",
      }),
    );
    expect(
      await certs(
        "rotate",
        "--offline",
        "--config",
        config,
        "--authority",
        authority,
        "--days",
        "90",
      ),
    ).toMatchObject({ code: 0 });
    const after = readCertificate(readFileSync(path, "utf8"));
    expect(after).toMatchObject({ kind: "node", cluster: "reef", nodeId: 3, name: "node-3" });
    expect(after.serialNumber).not.toBe(before.serialNumber);
    await certs("rotate", "--offline", "--config", config, "--authority", authority);
    const again = readCertificate(readFileSync(path, "utf8"));
    expect(again.serialNumber).not.toBe(after.serialNumber);
    expect(again.notAfterMs - again.notBeforeMs).toBe(after.notAfterMs - after.notBeforeMs);
    const shown = await certs("show", path, join(directory, "laptop.pem"));
    expect(shown.code).toBe(0);
    expect(shown.stdout).toContain("node 3 (node-3) of cluster reef");
    expect(shown.stdout).toContain("client laptop of cluster reef");
  });

  it("issues a client certificate with a role, and keeps the role when rotating", async () => {
    const issue = (...args: string[]) =>
      certs("issue", ...args, "--authority", authority, "--out", directory);
    expect(await issue("--client", "ada", "--role", "root")).toMatchObject({ code: 2 });
    expect(await issue("--node", "9", "--role", "admin")).toMatchObject({ code: 2 });
    expect(await issue("--client", "ada", "--role", "read-only")).toMatchObject({ code: 0 });
    const config = join(directory, "ada.json");
    const paths = { certificate: "ada.pem", privateKey: "ada.key" };
    writeFileSync(config, JSON.stringify({ ...paths, authorities: "authority/authority.pem" }));
    expect(
      await certs("rotate", "--offline", "--config", config, "--authority", authority),
    ).toMatchObject({
      code: 0,
    });
    expect((await certs("show", join(directory, "ada.pem"))).stdout).toContain(
      "read-only client ada",
    );
  });

  it("does not rotate without a response from the cluster", async () => {
    const before = readFileSync(join(directory, "ada.pem"), "utf8");
    const rotate = (...args: string[]) =>
      certs("rotate", "--config", join(directory, "ada.json"), "--authority", authority, ...args);
    const stderr = expect.stringContaining("--offline");
    expect(await rotate()).toMatchObject({ code: 2, stderr });
    expect(await rotate("--addresses", "127.0.0.1:1", "--timeout", "1")).toMatchObject({
      code: 1,
      stderr,
    });
    expect(readFileSync(join(directory, "ada.pem"), "utf8")).toBe(before);
  });

  it("does not rotate with an untrusted authority or a combined PEM file", async () => {
    const other = join(directory, "staging");
    await certs("init", "--cluster", "reef", "--authority", other);
    const pair = (): string =>
      ["node-3.pem", "node-3.key"]
        .map((name) => readFileSync(join(directory, name), "utf8"))
        .join("");
    const before = pair();
    const untrusted = await certs(
      "rotate",
      "--config",
      join(directory, "node.json"),
      "--authority",
      other,
    );
    expect(untrusted).toMatchObject({
      code: 2,
      stderr: expect.stringContaining("is not listed in"),
    });
    expect(pair()).toBe(before);
    const [both, config] = [join(directory, "both.pem"), join(directory, "both.json")];
    writeFileSync(both, before);
    writeFileSync(
      config,
      JSON.stringify({
        certificate: "both.pem",
        privateKey: "both.pem",
        authorities: "authority/authority.pem",
      }),
    );
    expect(
      await certs("rotate", "--offline", "--config", config, "--authority", authority),
    ).toMatchObject({
      code: 2,
    });
    expect(readFileSync(both, "utf8")).toBe(before);
  });

  it("prints JSON and exits with 1 if a certificate expires soon", async () => {
    const made = await certs(
      "issue",
      "--client",
      "short",
      "--days",
      "7",
      "--authority",
      authority,
      "--out",
      directory,
      "--json",
    );
    expect(JSON.parse(made.stdout)).toEqual({
      certificate: join(directory, "short.pem"),
      privateKey: join(directory, "short.key"),
    });
    expect(await certs("show", join(directory, "short.pem"))).toMatchObject({ code: 0 });
    skipDays(6);
    const { code, stdout } = await certs("show", "--json", join(directory, "short.pem"));
    expect(code).toBe(1);
    expect(JSON.parse(stdout)).toMatchObject([
      { kind: "client", state: "expiring", name: "short" },
    ]);
  });

  it("shows every certificate in a PEM file", async () => {
    const both = join(directory, "both.pem");
    writeFileSync(
      both,
      [join(authority, "authority.pem"), join(directory, "short.pem")]
        .map((path) => readFileSync(path, "utf8"))
        .join(""),
    );
    skipDays(6);
    const { code, stdout } = await certs("show", both);
    expect(code).toBe(1);
    expect(stdout).toMatch(
      /^[^\n]*both\.pem: authority of cluster reef.*^[^\n]*both\.pem: read-write client short of cluster reef/ms,
    );
  });

  it.each([
    [["init", "--cluster", "reef", "--authority", authority], /already exists/],
    [
      ["init", "--cluster", "reef", "--authority", import.meta.filename],
      /certs\.medium\.test\.ts is not a directory\. Pass the path of a directory/,
    ],
    [
      ["issue", "--node", "5", "--authority", authority, "--out", import.meta.filename],
      /certs\.medium\.test\.ts is not a directory\. Pass the path of a directory/,
    ],
    [["init", "--cluster", "no good!", "--authority", join(directory, "other")], /cluster must be/],
    [["init"], /required option '--cluster <name>' not specified/],
    [["issue", "--authority", authority], /either --node <id> or --client <name>/],
    [["issue", "--node", "3", "--client", "ada"], /'--node <id>' cannot be used with .*--client/],
    [["issue", "--node", "x", "--authority", authority], /Expected an integer/],
    [["issue", "--node", "3", "--authority", authority, "--out", directory], /already exists/],
    [["issue", "--node", "3", "--authority", join(directory, "nowhere")], /octopii certs init/],
    [["rotate"], /pass --certificates <dir> or --config <file>/i],
    [
      [
        "issue",
        "--node",
        "4",
        "--cluster",
        "another",
        "--authority",
        authority,
        "--out",
        directory,
      ],
      /unknown option '--cluster'/,
    ],
    [["show"], /missing required argument 'files'/],
    [["show", join(directory, "nothing.pem")], /does not exist/],
    [["show", import.meta.filename], /certs\.medium\.test\.ts contains no PEM certificate/],
    [["renew"], /unknown command 'renew'/],
  ])("rejects %j", async (args, message) => {
    const { code, stderr } = await certs(...args);
    expect(code).toBe(2);
    expect(stderr).toMatch(message);
  });
});

it.each([
  [0.1, 1],
  [2.4, 2],
  [2.6, 3],
])("rotates a certificate of %d days to one of %i", async (validityDays, expected) => {
  const out = join(directory, `rounded-${expected}`);
  const read = (name: string) => readFileSync(join(out, name), "utf8");
  await certs("init", "--cluster", "reef", "--authority", out);
  const ca = { certificate: read("authority.pem"), privateKey: read("authority.key") };
  const old = await issueClientCertificate(ca, { cluster: "reef", name: "ada", validityDays });
  writeFileSync(join(out, "ada.pem"), old.certificate);
  writeFileSync(join(out, "ada.key"), old.privateKey, { mode: 0o600 });
  const config = join(out, "ada.json");
  const paths = { certificate: "ada.pem", privateKey: "ada.key", authorities: "authority.pem" };
  writeFileSync(config, JSON.stringify(paths));
  await certs("rotate", "--offline", "--config", config, "--authority", out);
  const { notAfterMs } = readCertificate(read("ada.pem"));
  expect((notAfterMs - Date.now()) / 86_400_000).toBeCloseTo(expected, 1);
});

it("rotates only the certificate that the flags or the variables select", async () => {
  const out = join(directory, "shared");
  const signer = ["--authority", join(directory, "shared-ca")];
  await certs("init", "--cluster=reef", ...signer);
  await certs("issue", "--nodes=2", "--out", out, ...signer);
  await certs("issue", "--client=web", "--out", join(out, "web"), ...signer);
  const names = ["node-1", "node-2", "web/web"];
  const read = (name: string) => readFileSync(join(out, `${name}.pem`), "utf8");
  const rotate = async (...args: string[]) => {
    const before = names.map(read);
    const { code } = await certs("rotate", "--offline", ...signer, ...args);
    return [code, ...names.filter((name) => !before.includes(read(name)))];
  };
  expect(await rotate("--certificates", out)).toEqual([2]);
  expect(await rotate("--certificates", join(out, "web"), "--node=2")).toEqual([2]);
  expect(await rotate("--certificates", out, "--node=2")).toEqual([0, "node-2"]);
  onTestFinished(() => void vi.unstubAllEnvs());
  vi.stubEnv("OCTOPII_CERTIFICATES", out);
  vi.stubEnv("OCTOPII_ID", "1");
  expect(await rotate()).toEqual([0, "node-1"]);
  expect(await rotate("--node=2")).toEqual([0, "node-2"]);
  expect(await rotate("--certificates", join(out, "web"))).toEqual([0, "web/web"]);
});
