const descriptions: Readonly<Record<string, string>> = {
  EBADF: "bad file descriptor",
  EEXIST: "file already exists",
  EINVAL: "invalid argument",
  EIO: "i/o error",
  EISDIR: "illegal operation on a directory",
  ELOCKED: "locked by another process",
  EMFILE: "too many open files",
  ENOENT: "no such file or directory",
  ENOSPC: "no space left on device",
  ENOTDIR: "not a directory",
  ENOTEMPTY: "directory not empty",
};

/** Creates an error with the shape of a Node.js system error. `note` is appended to the message. */
export function createSystemError(code: string, syscall: string, path: string, note = ""): Error {
  const message = `${code}: ${descriptions[code] ?? "simulated failure"}, ${syscall} '${path}'${note === "" ? "" : `: ${note}`}`;
  return Object.assign(new Error(message), { code, syscall, path });
}
