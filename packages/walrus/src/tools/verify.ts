import { aFunction, checkOptions } from "@octopii/common";
import type { LogDirectory } from "../recovery/directory.ts";
import {
  checkToolArguments,
  type Progress,
  readWithRetry,
  type ToolDependencies,
} from "./log-directory.ts";
import { Replayer, type VerifyReport } from "./replay.ts";

/** Options of {@link verifyWalrus}. */
export interface VerifyOptions {
  /** Called periodically with the number of bytes read. */
  readonly onProgress?: ((progress: Progress) => void) | undefined;
}

/**
 * Reads every byte of a log. Verifies all checksums, the chain of frames and segments, and the
 * indexes of sealed segments. Read-only and takes no lock, so it may report a torn tail for a log
 * that is being written.
 * @throws {WalrusError} `OCTOPII_WALRUS_UNSUPPORTED_VERSION`, `OCTOPII_WALRUS_IO_FAILED`
 */
export async function verifyWalrus(
  directory: string,
  options: VerifyOptions = {},
  dependencies: ToolDependencies = {},
): Promise<VerifyReport> {
  checkToolArguments("verifyWalrus()", directory, dependencies);
  checkOptions("verifyWalrus()", options, { onProgress: aFunction });
  const verify = (log: LogDirectory): Promise<VerifyReport> => new Replayer(log, options).run();
  return readWithRetry(directory, dependencies, verify, ({ valid }) => valid);
}
