import type { Connection, Logger } from "@octopii/interfaces";
import { revokedCode, revokedWhileOpenCode } from "../../network/transport/close-codes.js";
import type { RevokedCertificates } from "../../replication/revoked-certificates.js";

/** Closes the connections of revoked certificates, whichever side dialed. */
export class RevocationGate {
  readonly #logger: Logger;
  readonly #open = new Set<Connection>();
  /** The revoked certificates that have been logged. */
  readonly #logged = new Set<string | undefined>();
  #revoked: RevokedCertificates | null = null;
  #hasLoggedOwn = false;

  constructor(logger: Logger) {
    this.#logger = logger;
  }

  /** Enforces `revoked` from now on, also on the connections that were admitted before. */
  watch(revoked: RevokedCertificates): void {
    this.#revoked = revoked;
    revoked.onChange = () => {
      for (const connection of this.#open)
        if (revoked.rejects(connection.peer)) this.#close(connection, revokedWhileOpenCode);
    };
    revoked.onChange();
  }

  /** Tracks the connection and returns true, or closes it and returns false. */
  admit(connection: Connection): boolean {
    if (connection.peer.serialNumber === undefined) return true;
    if (this.#revoked?.rejects(connection.peer)) {
      this.#close(connection, revokedCode);
      return false;
    }
    this.#open.add(connection);
    void connection.closed.then(({ by, code, reason }) => {
      this.#open.delete(connection);
      if (by !== "remote" || code !== revokedCode || connection.peer.nodeId === null) return;
      if (!this.#hasLoggedOwn)
        this.#logger.error(
          { peer: connection.peer.name, reason },
          "This node's certificate is revoked; give it a new one",
        );
      this.#hasLoggedOwn = true;
    });
    return true;
  }

  #close(connection: Connection, code: number): void {
    const { name, serialNumber } = connection.peer;
    if (!this.#logged.has(serialNumber))
      this.#logger.warn(
        { peer: name, serialNumber, remoteAddress: connection.remoteAddress },
        "Closed the connection of a revoked certificate",
      );
    this.#logged.add(serialNumber);
    connection.close(code, `certificate ${serialNumber} is revoked`);
  }
}
