import type { File } from "@octopii/interfaces";

/** Wraps bytes as a read-only file. */
export function memoryFile(bytes: Uint8Array): File {
  const fail = (): Promise<never> => Promise.reject(new Error("read only"));
  return {
    read: (buffer, position) => {
      const part = bytes.subarray(position, position + buffer.length);
      buffer.set(part);
      return Promise.resolve(part.length);
    },
    write: fail,
    sync: fail,
    truncate: fail,
    stat: fail,
    setAttributes: fail,
    size: () => Promise.resolve(bytes.length),
    close: () => Promise.resolve(),
  };
}
