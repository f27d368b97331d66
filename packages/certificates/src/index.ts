/**
 * Creates a cluster's certificate authority, issues node and client certificates, and identifies
 * peers.
 *
 * @packageDocumentation
 */

export { createAuthority, issueClientCertificate, issueNodeCertificate } from "./authority.ts";
export {
  type CertificateFiles,
  readCertificateDirectory,
  readCertificateFiles,
  selectCertificateFiles,
} from "./certificate-directory.ts";
export { type CertificateInfo, readCertificate } from "./certificate-info.ts";
export { CertificatesError, isCertificatesError } from "./errors.ts";
export { identifyByName, identifyForCluster } from "./identify.ts";
export { loadDevCertificates } from "./io/certificate-files.ts";
export type { IssuedCertificate } from "./io/issue.ts";
export { nodeServerName } from "./names.ts";
export { watchCertificates, withCertificateReload } from "./reload-certificates.ts";
export { type ClusterSecret, createSecret, loadSecret } from "./secret.ts";
export { checkValidity, type ValidityReport } from "./validity.ts";
