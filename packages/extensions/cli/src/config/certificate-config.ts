import { readdirSync } from "node:fs";
import {
  type CertificateFiles,
  isCertificatesError,
  selectCertificateFiles,
} from "@octopii/certificates";
import { integer } from "@octopii/common";
import type { TlsCredentials } from "@octopii/interfaces";
import { type ConfigFile, describeFileError } from "./config-file.ts";

export const fileFields = ["certificate", "privateKey", "authorities"] as const;

/** Whether a configuration names a certificate. */
export const hasCertificate = (file: ConfigFile): boolean =>
  (file.get("certificates") ?? file.get("certificate")) !== undefined;

const mapFields = (get: (name: keyof TlsCredentials) => string): TlsCredentials => ({
  certificate: get("certificate"),
  privateKey: get("privateKey"),
  authorities: get("authorities"),
});

/**
 * Returns the files that a configuration names, with the directory `certificates` or with three
 * paths. On failure, records a problem and returns empty paths.
 */
export function findCertificateFiles(file: ConfigFile): CertificateFiles {
  if (file.get("certificates") === undefined) return mapFields((name) => file.filePath(name));
  const directory = readDirectoryField(file);
  const id = file.get("id");
  const nodeId = integer(1).accepts(id) ? (id as number) : undefined;
  try {
    if (directory !== "") return selectCertificateFiles(directory, readdirSync(directory), nodeId);
  } catch (error) {
    const problem = isCertificatesError(error)
      ? error.message
      : describeFileError(error, directory);
    file.problems.push(`certificates: ${problem.replace(/\.$/, "")}`);
  }
  return mapFields(() => "");
}

/** Reads the credentials that a configuration names, with their paths, and records any problems. */
export function readCredentials(file: ConfigFile): {
  readonly certificates: CertificateFiles;
  readonly credentials: TlsCredentials;
} {
  const certificates = findCertificateFiles(file);
  return {
    certificates,
    credentials: mapFields((name) => file.fileText(name, certificates[name])),
  };
}

/** Returns a node's `certificates` option, and records any problems. */
export function readCertificatesOption(file: ConfigFile): string | CertificateFiles {
  if (file.get("certificates") !== undefined) return readDirectoryField(file) || ".";
  const paths = findCertificateFiles(file);
  // Read each file only to record a problem if it is unreadable. The node loads the files itself.
  for (const name of fileFields) file.fileText(name, paths[name]);
  // An invalid path is "" and is already in `file.problems`. Substitute a placeholder, so that the
  // validation of the node's options does not report it a second time.
  return mapFields((name) => paths[name] || name);
}

function readDirectoryField(file: ConfigFile): string {
  for (const name of fileFields)
    if (file.get(name) !== undefined)
      file.problems.push(`${name} cannot be combined with certificates`);
  return file.filePath("certificates");
}
