/**
 * Applications that predate `node.files` keep their uploads in this folder of the data directory.
 * It may hold their only copies, so the node never opens it, and a restore accepts it.
 */
export const applicationFolder = "files";
