import { access, mkdir } from "node:fs/promises";
import { join } from "node:path";
import type { Logger } from "@octopii/interfaces";
import type {
  OfferHandler,
  SinkFunction,
  TransferProgress,
  TransferResult,
} from "@octopii/shipping-lane";
import { describeFileError } from "../config/config-file.js";
import { CliError } from "../errors.js";

/** The progress or result of an incoming transfer. */
export type InboxEvent =
  | {
      readonly event: "progress";
      readonly name: string;
      readonly peer: string;
      readonly progress: TransferProgress;
    }
  | { readonly event: "received"; readonly result: TransferResult & { readonly path: string } }
  | {
      readonly event: "failed";
      readonly name: string;
      readonly peer: string;
      readonly error: unknown;
    };

/** Options of {@link openInbox}. */
export interface InboxOptions {
  readonly replace: boolean;
  /** The maximum file size, or null for the shipping lane's default. */
  readonly maxBytes: number | null;
}

/**
 * Returns a handler that saves every offered file in `directory`, which is created if missing.
 * @throws `OCTOPII_CLI_INVALID_INPUT` if the directory cannot be created or accessed.
 */
export async function openInbox(
  directory: string,
  options: InboxOptions,
  onEvent: (update: InboxEvent) => void,
): Promise<OfferHandler> {
  try {
    await mkdir(directory, { recursive: true });
    await access(directory);
  } catch (error) {
    const message = `Cannot receive files into ${directory}: ${describeFileError(error, directory)}. Pass the path of a directory.`;
    throw new CliError("OCTOPII_CLI_INVALID_INPUT", message, { cause: error });
  }
  return async (offer) => {
    const { name } = offer;
    const peer = offer.peer.name;
    try {
      const result = await offer.saveTo(join(directory, name), {
        replace: options.replace,
        ...(options.maxBytes !== null && { maxBytes: options.maxBytes }),
        onProgress: (progress) => onEvent({ event: "progress", name, peer, progress }),
      });
      onEvent({ event: "received", result });
    } catch (error) {
      onEvent({ event: "failed", name, peer, error });
    }
  };
}

/** Returns a handler that writes the first offer to `output` and rejects all later ones. */
export function pipeFirstOffer(
  output: NodeJS.WritableStream,
  { maxBytes }: InboxOptions,
  onEvent: (update: InboxEvent) => void,
): OfferHandler {
  let isTaken = false;
  // The transfer does not own stdout, so it must neither end nor destroy it.
  const sink: SinkFunction = async (chunks) => {
    for await (const chunk of chunks)
      await new Promise<void>((resolve, reject) => {
        output.write(chunk, (error) => (error ? reject(error) : resolve()));
      });
  };
  return async (offer) => {
    if (isTaken) return offer.reject("this receiver accepts only one transfer.");
    isTaken = true;
    const { name } = offer;
    const peer = offer.peer.name;
    try {
      const result = await offer.pipeTo(sink, {
        ...(maxBytes !== null && { maxBytes }),
        onProgress: (progress) => onEvent({ event: "progress", name, peer, progress }),
      });
      onEvent({ event: "received", result: { ...result, path: "-" } });
    } catch (error) {
      onEvent({ event: "failed", name, peer, error });
    }
  };
}

/** Logs completed and failed transfers. */
export function logInboxEvent(logger: Logger, update: InboxEvent): void {
  if (update.event === "received") {
    const { name, peer, bytes, resumedBytes, checksum, path } = update.result;
    logger.info(
      { file: name, peer: peer.name, bytes, resumedBytes, checksum, path },
      "File received",
    );
  } else if (update.event === "failed") {
    logger.warn(
      { file: update.name, peer: update.peer, err: update.error },
      "Failed to receive file",
    );
  }
}
