import type { Node } from "@octopii/core";
import type { Logger, TlsCredentials } from "@octopii/interfaces";
import { describeError } from "../errors.js";
import { readNodeCredentials } from "./node-config.js";

/** The polling interval. Certificate rotation is not urgent, so polling is enough. */
const intervalMs = 2_000;

/**
 * Polls a node's certificate files and loads them when they change, so that rotation needs no
 * restart.
 */
export class CredentialsWatch {
  readonly #path: string | undefined;
  readonly #node: Pick<Node, "replaceCredentials">;
  readonly #logger: Logger;
  readonly #timer: NodeJS.Timeout;
  /** The credentials in use, as JSON. */
  #current: string;
  #isPolling = false;
  /** The last error that was logged, to avoid logging it again on every poll. */
  #lastError: string | null = null;

  constructor(
    path: string | undefined,
    current: TlsCredentials,
    node: Pick<Node, "replaceCredentials">,
    logger: Logger,
  ) {
    this.#path = path;
    this.#node = node;
    this.#logger = logger;
    this.#current = JSON.stringify(current);
    this.#timer = setInterval(() => void this.#poll(), intervalMs);
    this.#timer.unref();
  }

  close(): void {
    clearInterval(this.#timer);
  }

  async #poll(): Promise<void> {
    if (this.#isPolling) return;
    this.#isPolling = true;
    try {
      const credentials = readNodeCredentials(this.#path);
      const text = JSON.stringify(credentials);
      if (text !== this.#current) {
        // On failure the next poll retries: only one file of the pair may have been replaced so
        // far, or the error may be transient.
        await this.#node.replaceCredentials(credentials);
        this.#current = text;
        this.#logger.info({ config: this.#path }, "Loaded new certificate");
      }
      this.#lastError = null;
    } catch (error) {
      this.#warnOnce(describeError(error));
    } finally {
      this.#isPolling = false;
    }
  }

  #warnOnce(error: string): void {
    if (error === this.#lastError) return;
    this.#lastError = error;
    this.#logger.warn(
      { config: this.#path, error },
      "Failed to load new certificate; keeping the old one and retrying",
    );
  }
}
