/**
 * An adapter for Socket.IO 4.
 *
 * @packageDocumentation
 */

import { aFunction, checkOptions, getErrorMessage } from "@octopii/common";
import type { Namespace } from "socket.io";
import type { Adapter } from "socket.io-adapter";
import { validateBackend } from "../namespace.js";
import type { AdapterBackend } from "../types.js";
import { EventLog } from "./event-log.js";
import { Roster } from "./roster.js";
import { type AdapterOwner, StoreAdapter } from "./store-adapter.js";

/** Options of {@link createAdapter}. */
export interface SocketIoOptions {
  /**
   * Receives the errors that Socket.IO cannot return to a caller, such as that of a broadcast that
   * reached only this server's clients. It must not throw. Default: emits a process warning.
   */
  readonly onError?: ((error: unknown) => void) | undefined;
}

const warn = (error: unknown): void =>
  process.emitWarning(`The Socket.IO adapter failed: ${getErrorMessage(error)}`);

/**
 * Returns the `adapter` option of a Socket.IO server. All servers on one store share their
 * broadcasts and sessions. Close the server before the node or client.
 * @throws {TypeError} `OCTOPII_INVALID_ARGUMENT`.
 */
export function createAdapter(
  backend: AdapterBackend,
  options: SocketIoOptions = {},
): (namespace: Namespace) => Adapter {
  validateBackend("createAdapter()", backend);
  checkOptions("createAdapter()", options, { onError: aFunction });
  const { onError = warn } = options;
  let owner: AdapterOwner | undefined;
  const createOwner = (): AdapterOwner => {
    const log = new EventLog(backend, onError);
    const roster = new Roster(backend, log, onError);
    const onClosed = async (): Promise<void> => {
      // The roster is the last subscriber.
      if (log.subscribers.size > 1) return;
      owner = undefined;
      await roster.close();
    };
    return { backend, log, roster, onError, onClosed };
  };
  // Socket.IO calls this with `new`, which an arrow function does not allow.
  return function createNamespaceAdapter(namespace) {
    owner ??= createOwner();
    return new StoreAdapter(namespace, owner);
  };
}
