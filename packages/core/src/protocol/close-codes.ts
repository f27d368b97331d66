/**
 * The code with which a node closes a client's connection, before serving any request on it,
 * because it has reached `maxClients`.
 */
export const tooManyClientsCode = 16;
