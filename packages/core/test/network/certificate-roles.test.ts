import { X509Certificate } from "node:crypto";
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { identifyForCluster } from "@octopii/certificates";
import { afterAll, beforeEach, describe, expect, it } from "vitest";
import { hasOpenssl, issueWithOpenssl } from "../support/openssl.ts";

if (!hasOpenssl) console.warn("Skipping the certificate roles: OpenSSL 3 is not installed.");

const directory = mkdtempSync(join(tmpdir(), "octopii-roles-"));
afterAll(() => rmSync(directory, { recursive: true }));

function identify(uris: readonly string[]) {
  const subjectAltName = uris.map((uri) => `URI:${uri}`).join(",");
  const extensions = { extendedKeyUsage: "clientAuth", subjectAltName };
  const { certificate } = issueWithOpenssl(directory, null, { extensions });
  return identifyForCluster({ cluster: "reef" })([new X509Certificate(certificate).raw]);
}

describe("a client certificate issued with openssl", () => {
  beforeEach(({ skip }) => skip(!hasOpenssl, "OpenSSL 3 is not installed."));

  it.each([
    ["admin", "admin"],
    ["client", "read-write"],
    ["read-write", "read-write"],
    ["read-only", "read-only"],
  ])("maps the URI segment %s to the role %s", (segment, role) => {
    expect(identify([`octopii://reef/${segment}/ada`, "spiffe://example.org/ada"])).toMatchObject({
      peer: { name: "ada", nodeId: null, role },
    });
  });

  it.each([
    [["octopii://reef/root/ada"]],
    [["octopii://reef/Admin/ada"]],
    [["octopii://reef/constructor/ada"]],
    [["octopii://reef/client/ada/admin"]],
    [["octopii://reef/client/ada?role=admin"]],
    [["octopii://reef/admin/ada", "octopii://reef/read-only/ada"]],
    [["octopii://reef/admin/ada", "OCTOPII://reef/read-only/ada"]],
    [["octopii://reef/admin/ada", "octopii://reef/read-only/a\\'da"]],
    [["octopii://reef/admin/ada", "octopii://reef/node/1"]],
  ])("is rejected with the URIs %j", (uris) => {
    expect(identify(uris)).toMatchObject({
      accepted: false,
      reason: expect.stringContaining("exactly one URI"),
    });
  });
});
