/**
 * The code with which a node closes a client's connection, before serving any request on it,
 * because it has reached `maxClients`.
 */
export const tooManyClientsCode = 16;
/** The code with which a node rejects a revoked certificate, before serving any request. */
export const revokedCode = 17;
/** The code for a connection that was open at the revocation, so its requests may have run. */
export const revokedWhileOpenCode = 18;
