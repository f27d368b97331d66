import type { NodeId } from "@octopii/interfaces";
import { toFileInfo } from "../../protocol/file-entry.ts";
import type { AttemptLimits } from "../../protocol/retry.ts";
import type { CatalogChange, FileCatalog } from "../../replication/file-catalog.ts";
import { closedNodeError } from "../../types/errors.ts";
import type { Feature } from "../../types/feature.ts";
import type { FileInfo, FilesStatus } from "../../types/files.ts";
import type { FilesHost } from "../files-host.ts";
import { CopyReader } from "./copy-reader.ts";
import { CopySender } from "./copy-sender.ts";
import { FileFetcher } from "./file-fetcher.ts";
import { FilePurger } from "./file-purger.ts";
import { FileRepairer } from "./file-repairer.ts";
import { LocalCopies } from "./local-copies.ts";
import type { LogRoom } from "./log-room.ts";
import { LoggedFiles } from "./logged-files.ts";
import { PackFetcher } from "./pack-fetcher.ts";
import { Packer } from "./packer.ts";

/**
 * Connects the classes that make this node's copies follow the catalog, and reports their status.
 * They touch no disk until the cluster has a file.
 */
export class FileKeeper implements Feature {
  readonly local: LocalCopies;
  readonly reader: CopyReader;
  readonly sender: CopySender;
  readonly fetcher: FileFetcher;
  readonly packFetcher: PackFetcher;
  readonly purger: FilePurger;
  readonly logRoom: LogRoom;
  /** The tags of the puts that this node is running. */
  readonly claims: Set<string> = new Set();
  readonly #catalog: FileCatalog;
  readonly #packer: Packer;
  readonly #repairer: FileRepairer;
  readonly #closer = new AbortController();

  constructor(host: FilesHost, logRoom: LogRoom) {
    const local = new LocalCopies(host, this.#closer.signal, {
      onLoaded: () => void this.reader.scrub(),
      onRemoved: (id) => this.fetcher.cancel(id),
    });
    const packer = new Packer(host, local);
    const logged = new LoggedFiles(host, local, packer);
    const reader = new CopyReader(host, local, logged);
    const fetcher = new FileFetcher(host, { local, packer, reader, logRoom });
    const packFetcher = new PackFetcher(host, { local, packer, reader, fetcher });
    this.#repairer = new FileRepairer(host, { local, fetcher, packFetcher });
    this.purger = new FilePurger(host, {
      local,
      packer,
      transfers: fetcher.transfers,
      unconfirmed: logged.unconfirmed,
    });
    this.sender = new CopySender(host);
    this.local = local;
    this.reader = reader;
    this.fetcher = fetcher;
    this.packFetcher = packFetcher;
    this.logRoom = logRoom;
    this.#packer = packer;
    this.#catalog = host.group.stateMachine.files;
    this.#catalog.subscribe((change) => this.#onChange(change));
    if (this.#catalog.index > 0) void this.#repairer.catchUp();
  }

  runRound(): void {
    if (this.local.closed.aborted || this.local.isUnused) return;
    this.#repairer.runRound();
    this.purger.runRound();
  }

  close(): Promise<void> {
    this.#closer.abort(closedNodeError());
    this.fetcher.close();
    this.#packer.close();
    return this.local.writes.waitUntilIdle();
  }

  /** Returns undefined while the cluster has had no file, as far as this node knows. */
  status(): FilesStatus | undefined {
    const { index, count, bytes } = this.#catalog;
    if (index === 0) return undefined;
    const { missing, isComplete } = this.local;
    let missingBytes = missing.bytes;
    for (const [id, transfer] of this.fetcher.transfers)
      if (missing.has(id)) missingBytes -= transfer.bytes;
    const lostCount = missing.lost.size;
    return { count, bytes, missingCount: missing.size, missingBytes, lostCount, isComplete };
  }

  holdsAll(member: NodeId, index: number, limits: AttemptLimits): Promise<boolean> {
    return this.local.holdsAll(member, index, limits);
  }

  /** Whether no member could deliver a file, although all responded. */
  isLost(id: string): boolean {
    return this.local.missing.lost.has(id);
  }

  /** Lists published files of which this node has no intact copy, the lost ones first. */
  listMissing(limit: number): (FileInfo & { readonly isLost: boolean })[] {
    const { missing } = this.local;
    return Iterator.from(missing.listLostFirst())
      .filter(({ id }) => !this.#catalog.isStaged(id))
      .take(limit)
      .map((file) => ({ ...toFileInfo(file), isLost: missing.lost.has(file.id) }))
      .toArray();
  }

  #onChange(change: CatalogChange): void {
    const { local } = this;
    if (local.requiredIndex === null && local.missing.round === 0) void this.#repairer.catchUp();
    if (!local.isLoaded) return;
    if (change.type === "restored") return void local.reconcile();
    const { file } = change;
    if (change.type === "removed") return local.forget(file.id);
    const bytes = change.type === "published" ? change.bytes : undefined;
    local.require(file);
    // If the packer is full or fails, the background reads the file from the log.
    if (bytes === undefined || local.hasCopy(file.id) || this.#packer.isFull) return;
    this.#packer.add(file, bytes, "later").catch(() => this.logRoom.report());
  }
}
