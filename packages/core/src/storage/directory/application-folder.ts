/** The folder in a data directory that belongs to the application. The node never opens it. */
export const applicationFolder = "files";
