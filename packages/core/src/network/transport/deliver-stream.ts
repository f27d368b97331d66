import type { Connection, Stream } from "@octopii/interfaces";

/** Delivers a stream that arrived before the connection had an owner, as the transport would. */
export function deliverStream(connection: Connection, stream: Stream): void {
  if (connection.onStream !== null) return connection.onStream(stream);
  stream.reset(0);
  stream.stop(0);
}
