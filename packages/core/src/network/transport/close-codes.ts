/** Close codes of connections between members. */
export const closeCodes = {
  gone: 0,
  wrongNode: 1,
  superseded: 2,
  noResponse: 3,
  storageIdMismatch: 4,
  clusterIdMismatch: 5,
  stateMachineMismatch: 6,
} as const;

/**
 * The code with which a node closes a client's connection, before serving any request on it,
 * because it has reached `maxClients`.
 */
export const tooManyClientsCode = 16;
/** The code with which a node rejects a revoked certificate, before serving any request. */
export const revokedCode = 17;
/** The code for a connection that was open at the revocation, so its requests may have run. */
export const revokedWhileOpenCode = 18;
