import { access, mkdir } from "node:fs/promises";
import { join } from "node:path";
import type {
  IncomingOffer,
  OfferHandler,
  OnProgress,
  SaveResult,
  SinkFunction,
  TransferProgress,
} from "@octopii/shipping-lane";
import { describeFileError } from "../config/config-file.js";
import { inputError } from "../errors.js";

const directoryRejection = 'only "octopii receive --recursive" accepts a directory.';

/** The progress or result of an incoming transfer. */
export type InboxEvent =
  | {
      readonly event: "progress";
      readonly name: string;
      readonly peer: string;
      readonly progress: TransferProgress;
    }
  | { readonly event: "received"; readonly result: SaveResult }
  | {
      readonly event: "failed";
      readonly name: string;
      readonly peer: string;
      readonly error: unknown;
    };

/** Options of {@link openInbox}. */
export interface InboxOptions {
  /** Whether to overwrite existing files. Default: false. */
  readonly replace?: boolean;
  /** Whether to accept directories. Default: false. */
  readonly recursive?: boolean;
  /** Whether to create the symbolic links that stay within a directory. Default: false. */
  readonly links?: boolean;
  /** The maximum file size. Default: that of the shipping lane. */
  readonly maxBytes?: number;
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
    throw inputError(message, { cause: error });
  }
  const { replace = false, recursive = false, links = false } = options;
  return async (offer) => {
    if (offer.entries !== null && !recursive) return offer.reject(directoryRejection);
    await receive(offer, options, onEvent, (limits) =>
      offer.saveTo(join(directory, offer.name), { ...limits, replace, recursive, links }),
    );
  };
}

/** Returns a handler that writes the first offer to `output` and rejects all later ones. */
export function pipeFirstOffer(
  output: NodeJS.WritableStream,
  options: InboxOptions,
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
    if (offer.entries !== null) return offer.reject(directoryRejection);
    if (isTaken) return offer.reject("this receiver accepts only one transfer.");
    isTaken = true;
    await receive(offer, options, onEvent, async (limits) => ({
      ...(await offer.pipeTo(sink, limits)),
      path: "-",
    }));
  };
}

/** Runs `accept`, and reports its progress and its result. */
async function receive(
  { name, entries, peer: { name: peer } }: IncomingOffer,
  { maxBytes }: InboxOptions,
  onEvent: (update: InboxEvent) => void,
  accept: (limits: { maxBytes?: number; onProgress: OnProgress }) => Promise<SaveResult>,
): Promise<void> {
  const onProgress: OnProgress = (progress) => onEvent({ event: "progress", name, peer, progress });
  try {
    const result = await accept({ ...(maxBytes !== undefined && { maxBytes }), onProgress });
    if (entries === null || result.directory !== undefined) onEvent({ event: "received", result });
  } catch (error) {
    onEvent({ event: "failed", name, peer, error });
  }
}
