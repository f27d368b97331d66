/**
 * Creates a cluster's certificate authority, issues node and client certificates, and identifies
 * peers.
 *
 * @packageDocumentation
 */

export { createAuthority, issueClientCertificate, issueNodeCertificate } from "./authority.js";
export {
  type CertificateFiles,
  readCertificateDirectory,
  readCertificateFiles,
  selectCertificateFiles,
} from "./certificate-directory.js";
export { type CertificateInfo, readCertificate } from "./certificate-info.js";
export { CertificatesError, isCertificatesError } from "./errors.js";
export { identifyByName, identifyForCluster } from "./identify.js";
export { loadDevCertificates } from "./io/certificate-files.js";
export type { IssuedCertificate } from "./io/issue.js";
export { nodeServerName } from "./names.js";
export { watchCertificates, withCertificateReload } from "./reload-certificates.js";
export { type ClusterSecret, createSecret, loadSecret } from "./secret.js";
export { checkValidity, type ValidityReport } from "./validity.js";
