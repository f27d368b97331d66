import { execFileSync } from "node:child_process";
import { chmodSync, mkdirSync, mkdtempSync, readdirSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import { expectMode } from "@octopii/test-helpers/expect-mode";
import { describe, expect, it, onTestFinished } from "vitest";
import { checkValidity, loadDevCertificates, readCertificateDirectory } from "../src/index.ts";

/** Creates a directory in which each file contains its own name. */
function createDirectory(...files: string[]): string {
  const directory = mkdtempSync(join(tmpdir(), "octopii-certificates-"));
  onTestFinished(() => rmSync(directory, { recursive: true }));
  for (const file of files) {
    mkdirSync(dirname(join(directory, file)), { recursive: true });
    writeFileSync(join(directory, file), file);
  }
  return directory;
}

const unreadable = (text: string) => ({
  code: "OCTOPII_CERTIFICATES_UNREADABLE",
  message: expect.stringContaining(text),
});

describe("readCertificateDirectory", () => {
  it.each([
    ["ca.crt", "tls.crt", "tls.key"],
    ["authority.pem", "node-1.pem", "node-1.key"],
    ["authority/authority.pem", "ada.pem", "ada.key"],
  ])("reads %s, %s and %s", async (authorities, certificate, privateKey) => {
    const directory = createDirectory(authorities, certificate, privateKey, "authority.key");
    const credentials = await readCertificateDirectory(directory);
    expect(credentials).toEqual({ authorities, certificate, privateKey });
  });

  it.each([
    ["found none", []],
    ["found a.key, b.key", ["authority.pem", "a.pem", "a.key", "b.pem", "b.key"]],
    ["ENOENT", ["tls.crt", "tls.key"]],
  ])("rejects an ambiguous or incomplete directory: %s", async (text, files) => {
    const reading = readCertificateDirectory(createDirectory(...files));
    await expect(reading).rejects.toMatchObject(unreadable(text));
  });
});

describe("loadDevCertificates", () => {
  const loadConcurrently = async (directory: string, dependencies = {}) => {
    const all = await Promise.all(
      Array.from({ length: 6 }, () => loadDevCertificates(directory, dependencies)),
    );
    const first = await loadDevCertificates(directory, dependencies);
    for (const one of all) expect(one).toEqual(first);
    return first;
  };

  it("gives concurrent and later callers the same private credentials", async () => {
    const directory = join(createDirectory(), "dev");
    await loadConcurrently(directory);
    expect(readdirSync(directory)).toEqual(["dev-1.pem"]);
    expectMode(directory, 0o700);
    expectMode(join(directory, "dev-1.pem"), 0o600);
  });

  it("returns credentials that cause no expiry warning after a year", async () => {
    const clock = { now: () => 0, wallTime: () => Date.now() - 360 * 86_400_000 };
    const { certificate } = await loadDevCertificates(createDirectory(), { clock });
    expect(checkValidity(certificate).state).toBe("valid");
  });

  it("renews expired credentials once for all callers", async () => {
    const directory = createDirectory();
    const clock = { now: () => 0, wallTime: () => Date.now() - 4_000 * 86_400_000 };
    const old = await loadDevCertificates(directory, { clock });
    expect(checkValidity(old.certificate).state).toBe("expired");
    expect(checkValidity((await loadConcurrently(directory)).certificate).state).toBe("valid");
  });

  it("rejects a file that other users can read", async ({ skip }) => {
    skip(process.platform === "win32", "Windows has no POSIX modes");
    const directory = createDirectory("dev-1.pem");
    chmodSync(join(directory, "dev-1.pem"), 0o644);
    await expect(loadDevCertificates(directory)).rejects.toMatchObject(unreadable("another user"));
  });

  it("rejects a directory whose parent exists but accepts no entries", async ({ skip }) => {
    skip(process.platform !== "linux", "needs /proc");
    await expect(loadDevCertificates("/proc/missing/tls")).rejects.toMatchObject(
      unreadable("ENOENT"),
    );
  });

  it("rejects a named pipe without waiting for a writer", async ({ skip }) => {
    skip(process.platform === "win32", "needs mkfifo");
    const directory = createDirectory();
    execFileSync("mkfifo", [join(directory, "dev-1.pem")]);
    await expect(loadDevCertificates(directory)).rejects.toMatchObject(
      unreadable("not a regular file"),
    );
  });

  it("rejects a corrupt file", async () => {
    const directory = createDirectory("dev-1.pem");
    chmodSync(join(directory, "dev-1.pem"), 0o600);
    await expect(loadDevCertificates(directory)).rejects.toMatchObject(unreadable("Delete"));
  });
});
