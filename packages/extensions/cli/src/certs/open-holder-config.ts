import { resolve } from "node:path";
import { fileFields, hasCertificate } from "../config/certificate-config.js";
import { anyConfigFields, storeFields } from "../config/client-config.js";
import { ConfigFile } from "../config/config-file.js";
import { readNodeVariables } from "../config/node-config.js";
import { hasSecret } from "../config/secret-config.js";
import { inputError, usageError } from "../errors.js";

/** The flags of `certs rotate` that select the certificate. */
export interface HolderFlags {
  readonly config?: string;
  readonly certificates?: string;
  readonly node?: number;
}

/** Returns the configuration of a certificate's holder, from a file, the flags or the variables. */
export function openHolderConfig({ config, certificates, node }: HolderFlags): ConfigFile {
  const defaultPath = certificates === undefined ? process.env.OCTOPII_CONFIG?.trim() : undefined;
  const file = new ConfigFile(config ?? (defaultPath || undefined));
  file.rejectUnknown(anyConfigFields);
  if (hasSecret(file))
    throw inputError(
      `${file.path} has a secret, so it has no certificate to renew. To replace the secret, see "octopii certs secret --help".`,
    );
  if (node !== undefined) file.addDefaults({ id: node });
  if (config !== undefined) return file;

  const fields = readNodeVariables(storeFields);
  if (certificates !== undefined) {
    for (const name of fileFields) delete fields[name];
    fields.certificates = resolve(certificates);
  }
  file.addDefaults(fields);
  if (!hasCertificate(file))
    throw usageError("pass --certificates <dir> or --config <file>, or set OCTOPII_CERTIFICATES");
  return file;
}
