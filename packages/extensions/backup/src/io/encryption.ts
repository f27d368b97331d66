import { setImmediate } from "node:timers/promises";
import { concatBytes, freeBytes, getErrorMessage } from "@octopii/common";
import { configurationError } from "@octopii/core/internal";
import { isFileList } from "../file-objects.ts";
import type { BackupDestination } from "../types.ts";
import { reportMissingPackage } from "./missing-package.ts";

/** The keys of the age format (https://age-encryption.org/v1). */
export interface BackupKeys {
  readonly publicKey?: string | undefined;
  readonly privateKey?: string | undefined;
}

type Transform = (bytes: Uint8Array, signal: AbortSignal | undefined) => Promise<Uint8Array>;

const ageMagic = Buffer.from("age-encryption.org/");
/**
 * Precedes an unencrypted object that starts with {@link ageMagic}. A part of a snapshot can,
 * because it may begin at a value that the application has encrypted.
 */
const plainMarker = Buffer.from("age-encryption.org/none\n");
/** The cipher is JavaScript, and blocks the event loop for a few milliseconds with this much. */
const sliceBytes = 256 * 1024;

const startsWith = (bytes: Uint8Array, prefix: Buffer): boolean =>
  prefix.equals(bytes.subarray(0, prefix.length));

/**
 * Encrypts each non-empty object if there is a public key, and decrypts the encrypted ones. An
 * empty object has all of its information in its name.
 *
 * `putHead` and `getHead` pass through unchanged. The head says where the backup ends, and a node
 * must read it without the private key. The same holds for a snapshot's list of files.
 * @throws {CoreError} `CONFIGURATION_INVALID` if a key is invalid or the library is not installed.
 */
export async function withEncryption(
  destination: BackupDestination,
  { publicKey, privateKey }: BackupKeys,
  signal?: AbortSignal,
): Promise<BackupDestination> {
  const encrypt = publicKey === undefined ? markPlain : await createEncrypt(publicKey);
  const decrypt = privateKey === undefined ? refuseEncrypted : await createDecrypt(privateKey);
  // Uploads use only the public key, so a wrong private key would show only in a restore, when the
  // data exists nowhere else. Test the pair now.
  if (publicKey !== undefined && privateKey !== undefined)
    await decrypt(await encrypt(ageMagic, undefined), undefined).catch(() => {
      throw configurationError(["the backup's privateKey does not match its publicKey"]);
    });
  return {
    ...destination,
    async put(name, bytes) {
      const isPlain = bytes.length === 0 || isFileList(name);
      await destination.put(name, isPlain ? bytes : await encrypt(bytes, signal));
    },
    async get(name) {
      const bytes = await destination.get(name);
      if (bytes === null || !startsWith(bytes, ageMagic)) return bytes;
      if (startsWith(bytes, plainMarker)) return bytes.subarray(plainMarker.length);
      return decrypt(bytes, signal);
    },
  };
}

const markPlain: Transform = async (bytes) =>
  startsWith(bytes, ageMagic) ? concatBytes([plainMarker, bytes]) : bytes;

const refuseEncrypted: Transform = async () => {
  throw new Error("it is encrypted. Set privateKey, or OCTOPII_BACKUP_PRIVATE_KEY");
};

// esbuild tolerates a missing package only if `.catch()` directly follows its import.
const loadAge = () =>
  import(/* webpackIgnore: true */ "age-encryption").catch(
    reportMissingPackage("an encrypted backup", "age-encryption"),
  );

async function createEncrypt(publicKey: string): Promise<Transform> {
  const encrypter = new (await loadAge()).Encrypter();
  const expected = 'publicKey must be an age recipient ("age1…"), as "age-keygen -y" prints it';
  addKeys(publicKey, expected, (key) => encrypter.addRecipient(key));
  // The library checks the keys as a set only when it encrypts. For example, it refuses to mix
  // post-quantum and classic keys. Encrypt once now, so that the start fails and not each upload.
  await encrypter.encrypt("").catch((error: unknown) => {
    throw configurationError([`the backup's publicKey cannot be used: ${getErrorMessage(error)}`]);
  });
  return async (bytes, signal) => readAll(await encrypter.encrypt(streamSlices(bytes, signal)));
}

async function createDecrypt(privateKey: string): Promise<Transform> {
  const decrypter = new (await loadAge()).Decrypter();
  const expected = 'privateKey must be an age identity ("AGE-SECRET-KEY-…"), not a path';
  addKeys(privateKey, expected, (key) => decrypter.addIdentity(key));
  return async (bytes, signal) => {
    try {
      return await readAll(await decrypter.decrypt(streamSlices(bytes, signal)));
    } catch (cause) {
      signal?.throwIfAborted();
      const message = `it cannot be decrypted (${getErrorMessage(cause)}). Either the private key is the wrong one, or the object is damaged`;
      throw new Error(message, { cause });
    }
  };
}

/** Reads the text of an age key file: one or more keys, each on a line, and `#` comments. */
function addKeys(text: string, expected: string, add: (key: string) => void): void {
  let count = 0;
  try {
    const keys = text.replace(/#.*/g, "").match(/\S+/g) ?? [];
    for (const key of keys) add(key);
    count = keys.length;
  } catch {
    // Drop the library's error, because it may quote the key.
  }
  if (count === 0) throw configurationError([`the backup's ${expected}`]);
}

/** Lets the event loop run before each slice. */
function streamSlices(bytes: Uint8Array, signal: AbortSignal | undefined) {
  let offset = 0;
  return new ReadableStream<Uint8Array>({
    async pull(controller) {
      await setImmediate();
      signal?.throwIfAborted();
      controller.enqueue(bytes.subarray(offset, offset + sliceBytes));
      offset += sliceBytes;
      if (offset >= bytes.length) controller.close();
    },
  });
}

/** The library allocates each chunk of its output, and keeps none, so they can be freed. */
async function readAll(stream: ReadableStream<Uint8Array>): Promise<Uint8Array> {
  const chunks = await Array.fromAsync(stream);
  const bytes = concatBytes(chunks);
  for (const chunk of chunks) freeBytes(chunk);
  return bytes;
}
