import { constants, link, open } from "node:fs/promises";
import { homedir } from "node:os";
import { join } from "node:path";
import {
  aPath,
  checkArgument,
  checkDependencies,
  describeCause,
  findPemCertificates,
  findPemPrivateKey,
  findPermissionRemedy,
  getErrorCode,
  toHex,
} from "@octopii/common";
import type { TlsCredentials } from "@octopii/interfaces";
import { nodeFileSystem, rm, syncHandle, systemClock, systemRandom } from "@octopii/system";
import {
  type CertificateDependencies,
  createAuthority,
  issueNodeCertificate,
} from "../authority.ts";
import { readCertificate } from "../certificate-info.ts";
import { unreadableError } from "../errors.ts";

/**
 * Returns credentials for development, and creates them on first use and after they expire. All
 * processes that use the same directory share one identity and trust only each other. Processes may
 * call this concurrently.
 *
 * @param directory - Default: `.octopii/dev-certificates` in the user's home directory.
 * @throws {CertificatesError} `OCTOPII_CERTIFICATES_UNREADABLE` if the directory is not writable,
 *   or its file is corrupt or accessible to other users.
 */
export async function loadDevCertificates(
  directory: string = join(homedir(), ".octopii", "dev-certificates"),
  dependencies: CertificateDependencies = {},
): Promise<TlsCredentials> {
  checkArgument("loadDevCertificates()", "directory", directory, aPath);
  checkDependencies("loadDevCertificates()", dependencies);
  const now = (dependencies.clock ?? systemClock).wallTime();
  // Several processes may find the file expired at once. If each replaced it, they would hold
  // different authorities and reject each other. A renewal therefore adds the next numbered file,
  // which only one process can create, and all of them read that file.
  for (let generation = 1; ; generation++) {
    const path = join(directory, `dev-${generation}.pem`);
    try {
      await nodeFileSystem.makeDirectory(directory);
      const pem = await readPrivateFile(path).catch(async (error: unknown) => {
        if (getErrorCode(error) !== "ENOENT") throw error;
        await createFileOnce(path, await issueDevPem(dependencies));
        return readPrivateFile(path);
      });
      const [certificate = "", authorities = ""] = findPemCertificates(pem);
      if (readCertificate(certificate).notAfterMs > now)
        return { certificate, authorities, privateKey: findPemPrivateKey(pem) };
    } catch (cause) {
      const remedy =
        findPermissionRemedy(cause) ?? "Delete the file, or use a private, writable directory";
      throw unreadableError(
        `Failed to load the development certificates in ${path}: ${describeCause(cause)}. ${remedy}.`,
        { cause },
      );
    }
  }
}

/** The authority's key is discarded, so the authority can never sign another certificate. */
async function issueDevPem(dependencies: CertificateDependencies): Promise<string> {
  // Transports warn before the expiry, but the user has no way to renew this certificate early.
  const validity = { cluster: "development", validityDays: 3_650 };
  const authority = await createAuthority(validity, dependencies);
  const options = { ...validity, nodeId: 1, name: "developer" };
  const own = await issueNodeCertificate(authority, options, dependencies);
  return [own.certificate, authority.certificate, own.privateKey].join("\n");
}

async function readPrivateFile(path: string): Promise<string> {
  // Opening a named pipe waits for a writer, possibly forever, unless O_NONBLOCK is set.
  const file = await open(path, constants.O_RDONLY | constants.O_NONBLOCK);
  try {
    const stats = await file.stat();
    if (!stats.isFile()) throw new Error("it is not a regular file");
    const { mode, uid } = stats;
    // Windows has neither user IDs nor permission bits.
    if (process.getuid !== undefined && (uid !== process.getuid() || (mode & 0o077) !== 0))
      throw new Error("another user can access the private key");
    return await file.readFile("utf8");
  } finally {
    await file.close();
  }
}

/** Creates a file atomically, unless it exists. Unlike `rename`, `link` never replaces a file. */
async function createFileOnce(path: string, text: string): Promise<void> {
  const temporary = `${path}.${toHex(systemRandom.bytes(8))}.tmp`;
  const file = await open(temporary, "wx", 0o600);
  try {
    await file.writeFile(text);
    await syncHandle(file);
    await link(temporary, path);
  } catch (error) {
    if (getErrorCode(error) !== "EEXIST") throw error;
  } finally {
    await file.close();
    await rm(temporary);
  }
}
