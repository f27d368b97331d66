import { fileURLToPath } from "node:url";

/** The absolute path of the repository, without a trailing slash. */
export const repositoryRoot: string = fileURLToPath(new URL("../..", import.meta.url)).replace(
  /[\\/]$/,
  "",
);

/** The directory in which the user ran pnpm. Scripts themselves start in the repository root. */
export const callerDirectory: string = process.env.INIT_CWD ?? process.cwd();
