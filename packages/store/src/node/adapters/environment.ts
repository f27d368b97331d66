import { join as joinPath } from "node:path";
import { mergeOptions } from "@octopii/common";
import { CoreError, type NodeOptions, readEnvironment } from "@octopii/core";
import type { Logger } from "@octopii/interfaces";
import type { CertificateOptions } from "../../remote/client/adapters/load-credentials.js";

type Options = Partial<NodeOptions> & Pick<CertificateOptions, "dev">;

const localAddress = "127.0.0.1:7001";
/** The identity of a single node, which is also that in the development certificate. */
const localNode = {
  id: 1,
  cluster: "development",
  members: [{ id: 1, address: localAddress }],
};

/**
 * Completes the options from the `OCTOPII_*` variables. If neither describes a
 * cluster, returns the options of a single local node.
 * @throws {CoreError} `CONFIGURATION_INVALID` if they describe only part of one.
 */
export function completeOptions(name: string, given: Options, logger: Logger | undefined): Options {
  const variables = readEnvironment({ names: ["timers", "worker"], logger });
  const options = mergeOptions<Options>(variables, given);
  if (given.members !== undefined) return options;
  const { id, cluster, members, join, discovery, certificates, credentials, dev } = options;
  // A node that was meant for a cluster must never start alone and accept writes.
  if (
    [id, cluster, members, join, discovery, credentials, dev ? undefined : certificates].every(
      (one) => one === undefined,
    )
  ) {
    return { ...localNode, directory: joinPath(".octopii", name), ...options };
  }
  const required = {
    ...(discovery === undefined && { id }),
    cluster,
    ...(discovery === undefined && { members }),
    directory: options.directory,
    certificates: certificates ?? credentials ?? dev,
  };
  const problems = Object.entries(required).flatMap(([option, value]) =>
    value === undefined ? `set OCTOPII_${option.toUpperCase()} or the option ${option}` : [],
  );
  if (problems.length > 0) throw createError(problems);
  return options;
}

/** Whether the result of {@link completeOptions} is a single node, which no option describes. */
export const isSingleNode = ({ members }: Options): boolean => members === localNode.members;

/** Warns that the default address is in use, and returns one with any free port. */
export function fallBackToFreePort(logger: Logger | undefined): string {
  const message = "The default address is in use; set OCTOPII_LISTEN_ADDRESS to serve clients";
  if (logger === undefined) process.emitWarning(`${message} (${localAddress}).`);
  else logger.warn({ address: localAddress }, message);
  return "127.0.0.1:0";
}

const createError = (problems: readonly string[]): CoreError =>
  new CoreError(
    "OCTOPII_CORE_CONFIGURATION_INVALID",
    `Invalid configuration: ${problems.join("; ")}.`,
    { details: { problems } },
  );
