import { readCertificate } from "@octopii/certificates";
import { findPemCertificates } from "@octopii/common";
import type { ClusterCall } from "../client/cluster-command.ts";

const warning =
  'Warning: this does not exclude anyone who has the cluster\'s secret. They can still act as any member or as an admin, and a node issues a new certificate when it restarts. To exclude them, rotate the secret; see "octopii certs secret --help".\n';

/**
 * Warns after a revocation or a removal, if the cluster runs from a secret. The caller may have
 * only a certificate, so this goes by the name that `createSecret` gives the authority.
 */
export function warnOfSecret({ config, io }: Pick<ClusterCall, "config" | "io">): void {
  const authorities = findPemCertificates(config.credentials.authorities);
  if (authorities.some((pem) => readCertificate(pem).subject.startsWith("CN=secret of ")))
    io.stderr.write(warning);
}
