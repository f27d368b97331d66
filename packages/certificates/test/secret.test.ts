import { X509Certificate } from "node:crypto";
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { inspect } from "node:util";
import { systemClock } from "@octopii/system";
import { afterEach, expect, it, onTestFinished, vi } from "vitest";
import {
  checkValidity,
  createAuthority,
  createSecret,
  issueClientCertificate,
  loadSecret,
  readCertificate,
  readCertificateDirectory,
} from "../src/index.ts";

const cluster = "shop";
const text = await createSecret({ cluster });
const secret = await loadSecret({ secret: text });
/** Lies within the private scalar of the PKCS #8 key. */
const keyPart = text.slice(70, 100);

afterEach(() => void vi.restoreAllMocks());

it("is one line that needs no quotes, and survives an editor's BOM and CRLF", async () => {
  expect(text).toMatch(/^[\w.-]+$/);
  const edited = await loadSecret({ secret: `\uFEFF${text}\r\n` });
  expect(edited.getAuthority()).toEqual(secret.getAuthority());
});

it("is read from an env file with other lines, but not from UTF-16", async () => {
  const directory = mkdtempSync(join(tmpdir(), "octopii-secret-"));
  onTestFinished(() => rmSync(directory, { recursive: true }));
  const secretFile = join(directory, "secret.env");
  const lines = `\uFEFF# shop\r\n  \r\nexport OCTOPII_SECRET="${text}"\r\nOCTOPII_ID=1\r\n`;
  writeFileSync(secretFile, lines);
  expect((await loadSecret({ secretFile })).getAuthority()).toEqual(secret.getAuthority());
  writeFileSync(secretFile, lines, "utf16le");
  await expect(loadSecret({ secretFile })).rejects.toThrow("UTF-16");
});

it("issues credentials with a key of their own", async () => {
  const node = await secret.issueNodeCredentials({ nodeId: 2 });
  expect(readCertificate(node.certificate)).toMatchObject({
    cluster,
    nodeId: 2,
    dnsNames: ["node.octopii.internal"],
  });
  const { publicKey } = new X509Certificate(node.authorities);
  expect(new X509Certificate(node.certificate).verify(publicKey)).toBe(true);
  expect(node.privateKey).not.toBe(secret.getAuthority().privateKey);
  const client = await secret.issueClientCredentials({ name: "web" });
  expect(readCertificate(client.certificate).role).toBe("read-write");
});

const years = [1970, 2030, 2200, 9999];
it.each(years)("issues in the year %i what every other clock accepts", async (issuedIn) => {
  const wallTime = vi.spyOn(systemClock, "wallTime").mockReturnValue(Date.UTC(issuedIn));
  const own = await loadSecret({ secret: await createSecret({ cluster }) });
  const node = await own.issueNodeCredentials({ nodeId: 1 });
  const client = await own.issueClientCredentials({ name: "web" });
  for (const year of years) {
    wallTime.mockReturnValue(Date.UTC(year));
    for (const pem of [own.authorities, node.certificate, client.certificate])
      expect(checkValidity(pem).state).toBe("valid");
  }
});

it("still limits the lifetime of a certificate for another process", async () => {
  const { certificate } = await issueClientCertificate(secret.getAuthority(), {
    cluster,
    name: "web",
  });
  expect(checkValidity(certificate).remainingMs / 86_400_000).toBeCloseTo(365, 0);
});

it.each([
  ["a password", () => loadSecret({ secret: keyPart }), "A password does not work"],
  ["quotes", () => loadSecret({ secret: `"${text}"` }), "without quotes"],
  ["a cut line", () => loadSecret({ secret: text.slice(0, -9) }), "incomplete"],
  ["a changed key", () => loadSecret({ secret: text.replace(keyPart, "A".repeat(30)) }), "changed"],
  ["two lines", () => loadSecret({ secret: `${text}\n${text}` }), "nothing else"],
  ["two sources", () => loadSecret({ secret: text, secretFile: "file" }), "exactly one"],
  ["no source", () => loadSecret({}), "exactly one"],
  ["a secret as the file", () => loadSecret({ secretFile: text }), "contains a cluster secret"],
  ["a secret as a directory", () => readCertificateDirectory(text), "contains a cluster secret"],
])("refuses %s without quoting it", async (_name, load, message) => {
  const error = await load().catch((cause: unknown) => cause);
  expect(error).toMatchObject({
    code: "OCTOPII_CERTIFICATES_UNREADABLE",
    message: expect.stringContaining(message),
  });
  expect(inspect(error, { depth: null })).not.toContain(keyPart);
});

it("does not show its key when it is printed", () => {
  const printed = inspect(secret, { depth: null, showHidden: true, getters: true });
  expect(printed).not.toContain("PRIVATE KEY");
  expect(printed).not.toContain(keyPart);
});

it("trusts another authority only if it is one of this cluster", async () => {
  const { certificate } = await createAuthority({ cluster });
  const both = await loadSecret({ secret: secret.exportTrusting(certificate) });
  expect(both.authorities).toBe(secret.authorities + certificate);
  expect(both.exportTrusting(secret.authorities)).toBe(text);
  const foreign = await createAuthority({ cluster: "other" });
  const leaf = await secret.issueNodeCredentials({ nodeId: 1 });
  for (const pem of [foreign.certificate, leaf.certificate, ""])
    expect(() => secret.exportTrusting(pem)).toThrow("The secret cannot trust");
});

it.each(["", "OCTOPII_SECRET="])("hides a secretFile that is %jSECRET in base64", async (start) => {
  const secretFile = btoa(start + text);
  const shown = inspect(await loadSecret({ secretFile }).catch((error: unknown) => error));
  expect(shown).toContain("contains a cluster secret");
  expect(shown).not.toContain(secretFile.slice(50, 70));
});
