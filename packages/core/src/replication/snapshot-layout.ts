import { ChunkReader } from "@octopii/common";
import { AddressBook } from "@octopii/raft-server/internal";
import { BackupNonces } from "./backup-nonces.js";
import type { CommandApplier } from "./command-applier.js";
import { ResultHashes } from "./divergence/result-hashes.js";
import { type CatalogView, encodeCatalog, FileCatalog } from "./file-catalog.js";
import { RevokedCertificates } from "./revoked-certificates.js";
import { SessionTable } from "./session-table.js";
import { SkippedEntries } from "./skipped-entries.js";

/**
 * Core's own state precedes the application's in a snapshot: the address book, the catalog of
 * files, and then the sections of {@link listSections}.
 */
type OwnState = Pick<
  CommandApplier,
  "files" | "hashes" | "nonces" | "revoked" | "sessions" | "skipped"
>;

/** Their order is the snapshot format. */
function listSections(state: OwnState) {
  return [state.skipped, state.sessions, state.hashes, state.revoked, state.nonces];
}

/** Captures the state now. The catalog may be large, so it is encoded as the result is read. */
export function encodeOwnState(
  addressBook: AddressBook,
  state: OwnState,
  catalog: CatalogView,
): Iterable<Uint8Array> {
  const addresses = encodeSection(addressBook);
  const rest = listSections(state).flatMap(encodeSection);
  function* encode(): Generator<Uint8Array> {
    yield* addresses;
    yield* encodeCatalog(catalog);
    yield* rest;
  }
  return encode();
}

function encodeSection(section: { encode(): Uint8Array | Iterable<Uint8Array> }): Uint8Array[] {
  const encoded = section.encode();
  return ArrayBuffer.isView(encoded) ? [encoded] : [...encoded];
}

export async function restoreOwnState(
  reader: ChunkReader,
  addressBook: AddressBook,
  state: OwnState,
): Promise<void> {
  for (const section of [addressBook, state.files, ...listSections(state)])
    await section.restore(reader);
}

/** Reads past what a snapshot has before the application's state, and returns its catalog. */
export async function skipOwnState(reader: ChunkReader): Promise<FileCatalog> {
  const files = new FileCatalog();
  await restoreOwnState(reader, new AddressBook([]), {
    files,
    hashes: new ResultHashes(),
    nonces: new BackupNonces(),
    revoked: new RevokedCertificates(),
    sessions: new SessionTable(),
    skipped: new SkippedEntries(),
  });
  return files;
}

/** Restores `files` and `addressBook` from the start of a snapshot, and closes it. */
export async function readCatalog(
  chunks: AsyncIterable<Uint8Array>,
  files: FileCatalog = new FileCatalog(),
  addressBook: AddressBook = new AddressBook([]),
): Promise<FileCatalog> {
  const reader = new ChunkReader(chunks);
  try {
    await addressBook.restore(reader);
    await files.restore(reader);
    return files;
  } finally {
    await reader.end();
  }
}
