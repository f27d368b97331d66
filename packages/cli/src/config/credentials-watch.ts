import type { Node } from "@octopii/core";
import type { Logger, TlsCredentials } from "@octopii/interfaces";
import { describeError } from "../errors.js";
import { readNodeCredentials } from "./node-config.js";

/** How often the files are looked at: a rotation is no matter of seconds. */
const intervalMs = 2_000;

/** Has a running node show a new certificate once its files hold one, so that a rotation needs no restart. */
export class CredentialsWatch {
  readonly #path: string;
  readonly #node: Pick<Node, "replaceCredentials">;
  readonly #logger: Logger;
  readonly #timer: NodeJS.Timeout;
  /** What the node shows now. */
  #current: string;
  #isLooking = false;
  /** The last complaint, which is not repeated at every look. */
  #complaint: string | null = null;

  constructor(
    path: string,
    current: TlsCredentials,
    node: Pick<Node, "replaceCredentials">,
    logger: Logger,
  ) {
    this.#path = path;
    this.#node = node;
    this.#logger = logger;
    this.#current = JSON.stringify(current);
    this.#timer = setInterval(() => void this.#look(), intervalMs);
    this.#timer.unref();
  }

  close(): void {
    clearInterval(this.#timer);
  }

  async #look(): Promise<void> {
    if (this.#isLooking) return;
    this.#isLooking = true;
    try {
      const credentials = readNodeCredentials(this.#path);
      const text = JSON.stringify(credentials);
      if (text !== this.#current) {
        // What cannot be used now is tried again at the next look: half of a pair may be there already, or the machine be short of something.
        await this.#node.replaceCredentials(credentials);
        this.#current = text;
        this.#logger.info(
          { config: this.#path },
          "The node shows its new certificate from now on.",
        );
      }
      this.#complaint = null;
    } catch (error) {
      this.#complain(
        `The node keeps its old certificate, and looks again: ${describeError(error)}`,
      );
    } finally {
      this.#isLooking = false;
    }
  }

  #complain(complaint: string): void {
    if (complaint === this.#complaint) return;
    this.#complaint = complaint;
    this.#logger.warn({ config: this.#path }, complaint);
  }
}
