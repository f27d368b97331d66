import { createPrivateKey, X509Certificate } from "node:crypto";
import {
  checkValidity,
  createAuthority,
  type IssuedCertificate,
  issueClientCertificate,
  issueNodeCertificate,
} from "@octopii/certificates";
import { inputError } from "../errors.ts";
import { readIfExists, writeFileAtomic } from "../files/files.ts";
import type { KeyPairPaths, Layout } from "./layout.ts";

/**
 * Ensures that a development cluster has an authority and a valid certificate for each node and the
 * client. Keeps valid certificates, and reissues those that are invalid or about to expire.
 * @param isNew - Whether the cluster is being created. An authority is created only then.
 */
export async function prepareCertificates(
  layout: Layout,
  cluster: string,
  ids: readonly number[],
  isNew: boolean,
): Promise<void> {
  const authority = await prepareAuthority(layout, cluster, isNew);
  const issuer = new X509Certificate(authority.certificate);
  await renew(layout.client, issuer, () =>
    issueClientCertificate(authority, { cluster, name: "octopii-dev", role: "admin" }),
  );
  for (const id of ids) {
    await renew(layout.node(id), issuer, () =>
      issueNodeCertificate(authority, { cluster, nodeId: id, name: `node-${id}` }),
    );
  }
}

async function prepareAuthority(
  layout: Layout,
  cluster: string,
  isNew: boolean,
): Promise<IssuedCertificate> {
  if (isNew) {
    const authority = await createAuthority({ cluster });
    writePair(layout.authority, authority);
    return authority;
  }
  const found = readPair(layout.authority);
  if (found !== null && isUsable(found, ["valid", "expiring"])) return found;
  throw inputError(
    `The certificate authority in ${layout.directory}/authority is missing, corrupt or expired. Restore it, or remove ${layout.directory} to start over.`,
  );
}

async function renew(
  paths: KeyPairPaths,
  issuer: X509Certificate,
  issue: () => Promise<IssuedCertificate>,
): Promise<void> {
  const found = readPair(paths);
  if (found !== null && isUsable(found, ["valid"], issuer)) return;
  writePair(paths, await issue());
}

/**
 * Whether the key matches the certificate, its validity is one of `states`, and `issuer` (if given)
 * signed it.
 */
function isUsable(
  { certificate, privateKey }: IssuedCertificate,
  states: readonly string[],
  issuer?: X509Certificate,
): boolean {
  try {
    const parsed = new X509Certificate(certificate);
    const isSigned =
      issuer === undefined || (parsed.checkIssued(issuer) && parsed.verify(issuer.publicKey));
    return (
      isSigned &&
      parsed.checkPrivateKey(createPrivateKey(privateKey)) &&
      states.includes(checkValidity(certificate).state)
    );
  } catch {
    return false;
  }
}

function readPair(paths: KeyPairPaths): IssuedCertificate | null {
  const certificate = readIfExists(paths.certificate);
  const privateKey = readIfExists(paths.privateKey);
  return certificate === null || privateKey === null ? null : { certificate, privateKey };
}

/** Writes the key first, so that a crash never leaves a certificate without a key. */
function writePair(paths: KeyPairPaths, { certificate, privateKey }: IssuedCertificate): void {
  writeFileAtomic(paths.privateKey, privateKey, 0o600);
  writeFileAtomic(paths.certificate, certificate, 0o644);
}
