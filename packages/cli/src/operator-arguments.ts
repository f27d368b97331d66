import { usageError } from "./command.js";

/** A node's id on the command line. @throws {CliError} `USAGE`. */
export function nodeId(command: string, text: string | undefined): number {
  const id = /^\d{1,15}$/.test(text ?? "") ? Number(text) : 0;
  if (id > 0) return id;
  throw usageError(`A node's id is a whole number above 0, not "${text ?? ""}"`, command);
}

/** A node's address on the command line. @throws {CliError} `USAGE`. */
export function nodeAddress(command: string, text: string | undefined): string {
  const port = Number(/^(?:\[[^\s[\]]+\]|[^\s:[\]]+):(\d{1,5})$/.exec(text ?? "")?.[1]);
  if (text !== undefined && port >= 1 && port <= 65_535) return text;
  throw usageError(`A node's address is host:port, not "${text ?? ""}"`, command);
}
