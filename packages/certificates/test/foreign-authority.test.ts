import "reflect-metadata";
import { KeyObject, webcrypto, X509Certificate } from "node:crypto";
import * as x509 from "@peculiar/x509";
import { expect, it } from "vitest";
import { issueNodeCertificate } from "../src/index.ts";

const node = { cluster: "shop", nodeId: 1, name: "node-1" };

/** Creates an authority as another tool might, with a key identifier that is no hash of its key. */
async function createForeignAuthority(namedCurve: string) {
  const keys = await webcrypto.subtle.generateKey({ name: "ECDSA", namedCurve }, true, [
    "sign",
    "verify",
  ]);
  const certificate = await x509.X509CertificateGenerator.createSelfSigned(
    {
      name: "CN=shop",
      notBefore: new Date(Date.now() - 3_600_000),
      keys,
      signingAlgorithm: { name: "ECDSA", hash: "SHA-256" },
      extensions: [
        new x509.BasicConstraintsExtension(true, 0, true),
        new x509.SubjectAlternativeNameExtension([
          { type: "url", value: "octopii://shop/authority" },
        ]),
        new x509.SubjectKeyIdentifierExtension("ab".repeat(20)),
      ],
    },
    webcrypto,
  );
  const privateKey = KeyObject.from(keys.privateKey).export({ type: "pkcs8", format: "pem" });
  return { certificate: certificate.toString("pem"), privateKey: String(privateKey) };
}

it("names the authority by its own key identifier", async () => {
  const authority = await createForeignAuthority("P-256");
  const issued = new X509Certificate((await issueNodeCertificate(authority, node)).certificate);
  expect(issued.checkIssued(new X509Certificate(authority.certificate))).toBe(true);
});

it("refuses an authority with another type of key", async () => {
  await expect(
    issueNodeCertificate(await createForeignAuthority("P-384"), node),
  ).rejects.toMatchObject({
    code: "OCTOPII_CERTIFICATES_INVALID",
    message: expect.stringContaining("secp384r1"),
  });
});
