import { ChunkReader } from "@octopii/common";
import { AddressBook } from "@octopii/raft-server/internal";
import { BackupNonces } from "./backup-nonces.ts";
import { ResultHashes } from "./divergence/result-hashes.ts";
import { type CatalogView, encodeCatalog, FileCatalog } from "./file-catalog.ts";
import { RevokedCertificates } from "./revoked-certificates.ts";
import { SessionTable } from "./session-table.ts";
import { SkippedEntries } from "./skipped-entries.ts";

/**
 * Core's own replicated state. It precedes the application's in a snapshot: the address book, the
 * catalog of files, and then the other sections.
 */
export class OwnState {
  readonly addressBook: AddressBook;
  readonly files: FileCatalog = new FileCatalog();
  readonly skipped: SkippedEntries = new SkippedEntries();
  readonly sessions: SessionTable;
  readonly hashes: ResultHashes = new ResultHashes();
  readonly revoked: RevokedCertificates = new RevokedCertificates();
  readonly nonces: BackupNonces = new BackupNonces();

  constructor(addressBook: AddressBook, sessions: SessionTable = new SessionTable()) {
    this.addressBook = addressBook;
    this.sessions = sessions;
  }

  /** Their order is the snapshot format. */
  get #sections() {
    return [this.skipped, this.sessions, this.hashes, this.revoked, this.nonces];
  }

  /** Captures the state now. The catalog may be large, so it is encoded as the result is read. */
  encodeOwnState(catalog: CatalogView): Iterable<Uint8Array> {
    const addresses = encodeSection(this.addressBook);
    const rest = this.#sections.flatMap(encodeSection);
    function* encode(): Generator<Uint8Array> {
      yield* addresses;
      yield* encodeCatalog(catalog);
      yield* rest;
    }
    return encode();
  }

  /** @param addressBook - Receives the snapshot's addresses. */
  async restoreOwnState(
    reader: ChunkReader,
    addressBook: AddressBook = this.addressBook,
  ): Promise<void> {
    for (const section of [addressBook, this.files, ...this.#sections])
      await section.restore(reader);
  }
}

function encodeSection(section: { encode(): Uint8Array | Iterable<Uint8Array> }): Uint8Array[] {
  const encoded = section.encode();
  return ArrayBuffer.isView(encoded) ? [encoded] : [...encoded];
}

/** Reads past what a snapshot has before the application's state, and returns its catalog. */
export async function skipOwnState(reader: ChunkReader): Promise<FileCatalog> {
  const state = new OwnState(new AddressBook([]));
  await state.restoreOwnState(reader);
  return state.files;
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
