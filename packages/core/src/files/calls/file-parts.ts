import type { PutProgress } from "../../types/files.ts";
import type { FileCallsHost, FilesHost } from "../files-host.ts";
import type { FileKeeper } from "../keeper/file-keeper.ts";

export interface FileParts extends FilesHost {
  readonly files: FileKeeper;
  readonly calls: FileCallsHost;
}

export interface PutLimits {
  readonly timeoutMs: number;
  readonly signal: AbortSignal;
  /** Aborts `signal`. */
  readonly fail: (error: unknown) => void;
  readonly onProgress: (progress: PutProgress) => void;
}
