import type { Readable } from "node:stream";
import type { NodeId } from "@octopii/interfaces";
import type { QueryOptions } from "./call-options.ts";

/** Describes a replicated file. */
export interface FileInfo {
  readonly name: string;
  /** The size in bytes. */
  readonly size: number;
  /** The SHA-256 of the content, in lowercase hexadecimal. */
  readonly checksum: string;
  /** The time of the put, in milliseconds since 1970. */
  readonly createdAt: number;
}

/** How much of a put one member has received. */
export interface PutProgress {
  readonly member: NodeId;
  readonly bytes: number;
  /** The size of the file. Null until the source has ended. */
  readonly size: number | null;
  /** Whether the member has verified and fsynced the whole file. */
  readonly isDurable: boolean;
}

/**
 * The content of a new file. Bytes must not change until the call settles. An async iterable, such
 * as a Node.js or web stream, yields bytes. The call closes it, and throws its error unchanged. A
 * `Request` stands for its body, or for an empty file if it has none. A request with a form, a
 * partial `Content-Range` or a `Content-Encoding` is refused, also one of node:http. So is a
 * string, because it may be a path.
 */
export type FileSource = Uint8Array | AsyncIterable<Uint8Array> | Blob | Request;

/** Options of {@link Files.upload}. A file that fails a check is never published. */
export interface UploadOptions {
  /**
   * A larger file fails with `TOO_LARGE`, and before it is read if its size is known. Default: 64
   * GiB.
   */
  readonly maxBytes?: number;
  /**
   * Any other size in bytes fails with `INVALID_INPUT`. Default: the `Content-Length` of an HTTP
   * message that has no encoding.
   */
  readonly size?: number;
  /** Any other SHA-256, in hexadecimal, fails with `INVALID_INPUT`. */
  readonly checksum?: string;
  /** Rejects the call with the signal's reason. In its last step, the put may still take effect. */
  readonly signal?: AbortSignal;
  /**
   * How long the cluster may make no progress. It does not limit the whole transfer, or the wait
   * for the source, for earlier puts of a burst or for a change of voters. Default:
   * `requestTimeoutMs` of the node or client.
   */
  readonly timeoutMs?: number;
  /** Called for each voter that copies the file, until the call settles. A throw fails the put. */
  readonly onProgress?: (progress: PutProgress) => void;
}

/** Options of {@link Files.put}. */
export interface PutOptions extends UploadOptions {
  /** Whether to replace a file that has this name and other content. Default: false. */
  readonly replace?: boolean;
}

/** Options of the calls that read files. With `stale` consistency, they need no quorum. */
export type FileReadOptions = Pick<QueryOptions, "signal" | "timeoutMs" | "consistency">;

/** Options of {@link Files.open}. `signal` also destroys the stream. */
export interface OpenFileOptions extends FileReadOptions {
  /** The offset of the first byte. Default: 0. */
  readonly start?: number;
  /** The offset of the last byte, inclusive. It may be beyond the file. Default: the file's end. */
  readonly end?: number;
}

/** Options of {@link Files.list}. */
export interface ListFilesOptions extends FileReadOptions {
  /**
   * Lists only the names that start with this text. Uploads are listed only if it starts with
   * `octopii-file-`. Default: all named files.
   */
  readonly prefix?: string;
  /** Lists the names after this one. Pass the last name of the previous page. */
  readonly after?: string;
  /** At most 10,000. Default: 1,000. */
  readonly limit?: number;
}

/**
 * The cluster's replicated files. Every member stores all of them, outside the log and the state.
 * There may be 1,000,000 files of up to 64 GiB each. A name is any text of 1 to 1,024 bytes in
 * UTF-8, and is never used as a path.
 *
 * Calls are linearizable, and take effect at most once. They are not atomic with commands. A client
 * needs the nodes' `allowFileClients`, unless it is an administrator. Every call may throw a
 * `CoreError` with a `CallErrorCode`.
 *
 * A file of up to 128 KiB travels in the log, or of up to 32 KiB below cluster version 4. It takes
 * the slower path of a large file if the put has `onProgress`, the file exceeds `maxEntryBytes`, a
 * member is short of space or behind with its copies, or the state machine has no `snapshot`. So
 * does one above 48 KiB with `tuning.shippingLane.maxBytesPerSecond`, or in a burst of over 256
 * streams. Deleting many small files compacts the log, as does running out of space for files.
 *
 * A node keeps the last 16 MiB of downloaded files of up to 256 KiB in memory, until they are
 * deleted. A paused download holds about 256 KiB on each side. One that was fast before also keeps
 * the window that it has grown, within `maxRpcMemoryBytes`.
 */
export interface Files {
  /**
   * Stores a file, as {@link put} does, and resolves with its reference. Store that string anywhere
   * in a typed state or a store, also inside a text or bytes, and use it as the file's name. The
   * cluster deletes the file once the state does not contain the string, and
   * `files.graceMs` of the definition has passed since the upload.
   *
   * Equal content gives an equal reference in one cluster and its restored backups. A reference
   * cannot be computed from a checksum. Uploading again is always safe, and repairs a lost file.
   *
   * A purge deletes an unused upload as soon as `graceMs` has passed. A record that refers to a
   * lost and deleted upload can still be edited.
   *
   * A command that adds a reference without a file fails. Before the cluster's first upload, a
   * typed machine checks only strings that are exactly a reference, and a store checks none.
   * @throws {CoreError} as {@link put} does, or `STATE_MACHINE_MISMATCH` if the cluster runs a
   *   hand-written state machine.
   */
  upload(source: FileSource, options?: UploadOptions): Promise<string>;
  /**
   * Stores a file under a name, which must not have the form of an upload's reference. Resolves
   * once a majority of the voters has fsynced it and its name has committed. The other members
   * fetch it in the background. If a client's node fails, the put moves to another one, unless its
   * end was sent or its stream cannot be read again. Putting the same content again is safe.
   * @throws {CoreError} `FILE_EXISTS`, `TOO_LARGE`, or `NO_SPACE` if this node or too many voters
   *   would be left with less than twice `minFreeBytes`. `INVALID_INPUT` for a wrong size or
   *   checksum, a stream that ends `truncated`, a used request, or bytes that change during the
   *   call. Unless `outcome` is `unknown`, nothing has changed.
   */
  put(name: string, source: FileSource, options?: PutOptions): Promise<FileInfo>;
  /**
   * Returns a stream of a file's bytes, whose property `file` describes that file. Each block is
   * verified first, and comes from another member if it is missing or damaged here. Read the stream
   * to its end or destroy it, because it keeps the file on the disk. If the file is deleted or
   * replaced meanwhile, the stream continues with the old content, or fails with `FILE_NOT_FOUND`
   * if it depends on another member.
   * @throws {CoreError} `FILE_NOT_FOUND` or `FILE_LOST`.
   */
  open(name: string, options?: OpenFileOptions): Promise<Readable & { readonly file: FileInfo }>;
  /** Describes a file. Resolves with undefined if there is none. */
  stat(name: string, options?: FileReadOptions): Promise<FileInfo | undefined>;
  /** Returns a page of files, sorted by the UTF-16 code units of their names. */
  list(options?: ListFilesOptions): Promise<FileInfo[]>;
  /**
   * Deletes a file. The members free its space once their readers and the backup are done with it.
   * @returns Whether there was a file.
   * @throws {CoreError} `INVALID_INPUT` for an upload, unless it is lost.
   */
  delete(name: string, options?: Omit<FileReadOptions, "consistency">): Promise<boolean>;
}

/** The uploads that a purge has found without a reference in the state. */
export interface PurgedUploads {
  readonly deletedCount: number;
  /** How many remain, because they are younger than `files.graceMs` or than the purge. */
  readonly youngCount: number;
}

/** The replicated files, as one node sees them. */
export interface FilesStatus {
  /** The number of files in the cluster, without those of running puts. */
  readonly count: number;
  /** The total size of the files. */
  readonly bytes: number;
  /** The files of which this node has no intact copy, including those of running puts. */
  readonly missingCount: number;
  /** How much of those files this node has yet to receive. */
  readonly missingBytes: number;
  /** How many of those files no member could deliver, although all responded. */
  readonly lostCount: number;
  /**
   * False from a start, or from the discovery of a damaged copy, until the node holds every file
   * that it may have acknowledged. A file may be on less than a majority meanwhile.
   */
  readonly isComplete: boolean;
}
