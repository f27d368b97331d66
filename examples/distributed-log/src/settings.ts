const basePort = Number(process.env.BASE_PORT ?? 7400);

/**
 * Small, so that a few typed lines fill a segment. A copy is stored as one batch, so a segment must
 * fit in the log's `maxRecordBytes`. Before a node holds `maxTopics` segments, or a partition has
 * 10,000, remove old ones from the metadata and call `wal.deleteTopic()`.
 */
export const maxSegmentEntries = 10;

export const getAddress = (id: number) => `127.0.0.1:${basePort + id}`;

export const listMembers = (size: number) =>
  Array.from({ length: size }, (_, index) => ({ id: index + 1, address: getAddress(index + 1) }));
