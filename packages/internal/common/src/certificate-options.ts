import { aPath, createArgumentError } from "./arguments.ts";
import { objectOrEmpty } from "./is-object.ts";
import { type Rule, rule } from "./options.ts";
import { containsSecret } from "./secret-prefix.ts";

/** Accepts the `certificates` option of a node, a client or an RPC endpoint. */
export const aCertificateSource: Rule = /* @__PURE__ */ rule(
  "a directory, or the paths certificate, privateKey and authorities",
  (value) => {
    const { certificate, privateKey, authorities } = objectOrEmpty(value);
    return aPath.accepts(value) || [certificate, privateKey, authorities].every(aPath.accepts);
  },
);

/**
 * Refuses the cluster's secret, and PEM text in place of a path, in the options of a client or an
 * RPC endpoint. Other checks quote the offending value, which here is a key, so call this first.
 * @throws {TypeError} `OCTOPII_INVALID_ARGUMENT`
 */
export function checkCertificateOptions(call: string, options: unknown): void {
  const { certificates, dev, secret, secretFile } = objectOrEmpty(options);
  const paths = [certificates, ...Object.values(objectOrEmpty(certificates))];
  if (
    secret !== undefined ||
    secretFile !== undefined ||
    paths.some((path) => containsSecret(path))
  )
    throw createArgumentError(
      call,
      `the cluster's secret grants every right, so only nodes take it. Issue a certificate with "octopii certs issue", and set options.certificates or options.credentials`,
    );
  if (paths.some((path) => typeof path === "string" && path.includes("-----BEGIN")))
    throw createArgumentError(
      call,
      "options.certificates must hold paths: pass PEM text as options.credentials",
    );
  if (dev && typeof certificates === "object")
    throw createArgumentError(call, "options.certificates must be a directory if dev is set");
}
