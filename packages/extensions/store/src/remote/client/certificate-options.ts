import type { CertificateFiles } from "@octopii/certificates";

/** Where a node or a client finds its certificates. */
export interface CertificateOptions {
  /**
   * A directory with `ca.crt`, `tls.crt` and `tls.key`, or with the files of `octopii certs` for
   * one identity, or the paths of the three files. Renewed files are loaded within seconds.
   */
  readonly certificates?: string | CertificateFiles;
  /**
   * Creates and reuses the development certificates of a single local node and its clients, in the
   * `certificates` directory if given and otherwise in `~/.octopii/dev-certificates`. Default:
   * false.
   */
  readonly dev?: boolean;
}
