/**
 * Creates a cluster's certificate authority, issues node and client certificates, and identifies
 * peers.
 *
 * @packageDocumentation
 */

export {
  type CertificateDependencies,
  createAuthority,
  issueClientCertificate,
  issueNodeCertificate,
} from "./authority.js";
export {
  type CertificateFiles,
  type ReadCertificatesOptions,
  readCertificateDirectory,
  readCertificateFiles,
  selectCertificateFiles,
} from "./certificate-directory.js";
export { type CertificateInfo, readCertificate } from "./certificate-info.js";
export { CertificatesError, type CertificatesErrorCode, isCertificatesError } from "./errors.js";
export {
  type IdentifyByNameOptions,
  type IdentifyOptions,
  identifyByName,
  identifyForCluster,
} from "./identify.js";
export { loadDevCertificates } from "./io/certificate-files.js";
export type { IssuedCertificate } from "./io/issue.js";
export { nodeServerName } from "./names.js";
export type {
  AuthorityOptions,
  ClientCertificateOptions,
  NodeCertificateOptions,
} from "./options.js";
export {
  type ReloadOptions,
  watchCertificates,
  withCertificateReload,
} from "./reload-certificates.js";
export { checkValidity, type ValidityOptions, type ValidityReport } from "./validity.js";
