import type { FileAttributes } from "@octopii/interfaces";

/** The content of an outgoing transfer. */
export interface Source {
  /** Null for a stream, whose length is unknown. */
  readonly size: number | null;
  /** Only files have attributes. */
  readonly attributes?: FileAttributes;
  /**
   * Reads exactly `length` bytes at `offset`, or throws. A stream may return fewer, and returns
   * none at its end. The caller must not modify them.
   */
  read(offset: number, length: number): Promise<Uint8Array>;
  /** Called once the receiver has acknowledged all content before `offset`. */
  release?(offset: number): void;
  /**
   * @throws {LaneError} `SOURCE_CHANGED` if the content has changed since the source was opened.
   */
  assertUnchanged(): Promise<void>;
  /** Never rejects. */
  close(): Promise<void>;
}

/** Creates a source that reads from `bytes` without copying. */
export function createMemorySource(bytes: Uint8Array): Source {
  return {
    size: bytes.length,
    read: async (offset, length) => bytes.subarray(offset, offset + length),
    assertUnchanged: async () => undefined,
    close: async () => undefined,
  };
}
