import { createServer } from "node:net";
import { join as joinPath } from "node:path";
import { CoreError, type Member, type NodeOptions } from "@octopii/core";
import type { Logger } from "@octopii/interfaces";
import type { CertificateOptions } from "../../client/adapters/load-credentials.js";

type Options = Partial<NodeOptions> & CertificateOptions;

const localAddress = "127.0.0.1:7001";
/** The identity in the development certificate. */
const localNode = {
  id: 1,
  cluster: "development",
  members: [{ id: 1, address: localAddress }],
  // A new node waits for three election timeouts, and this one has no network to allow for.
  tickMs: 20,
};

/**
 * Completes options that list no `members` from the `OCTOPII_*` variables. If neither describes a
 * cluster, returns the options of a single local node.
 * @throws {CoreError} `CONFIGURATION_INVALID` if they describe only part of one.
 */
export async function completeOptions(
  name: string,
  given: Options,
  logger: Logger | undefined,
): Promise<Options> {
  if (given.members !== undefined) return given;
  const options: Options = {
    ...withoutUndefined(readVariables(process.env)),
    ...withoutUndefined(given),
  };
  const { id, cluster, members, join, certificates, credentials, dev } = options;
  // A node that was meant for a cluster must never start alone and accept writes.
  if (
    [id, cluster, members, join, credentials, dev ? undefined : certificates].every(
      (one) => one === undefined,
    )
  ) {
    const listenAddress = options.listenAddress ?? (await findListenAddress(logger));
    return {
      ...localNode,
      directory: joinPath(".octopii", name),
      listenAddress,
      ...options,
      dev: true,
    };
  }
  const required = {
    id,
    cluster,
    members,
    directory: options.directory,
    certificates: certificates ?? credentials ?? dev,
  };
  const problems = Object.entries(required).flatMap(([option, value]) =>
    value === undefined ? `set OCTOPII_${option.toUpperCase()} or the option ${option}` : [],
  );
  if (problems.length > 0) throw createError(problems);
  return options;
}

/** A local node is useful without clients, so it starts even if another program has its port. */
async function findListenAddress(logger: Logger | undefined): Promise<string> {
  const isFree = await new Promise<boolean>((resolve) => {
    const server = createServer().once("error", () => resolve(false));
    server.listen(7001, "127.0.0.1", () => server.close(() => resolve(true)));
  });
  if (isFree) return localAddress;
  const message = "The default address is in use; set OCTOPII_LISTEN_ADDRESS to serve clients";
  if (logger === undefined) process.emitWarning(`${message} (${localAddress}).`);
  else logger.warn({ address: localAddress }, message);
  return "127.0.0.1:0";
}

function readVariables(variables: NodeJS.ProcessEnv): Record<string, unknown> {
  const read = (name: string): string | undefined =>
    variables[`OCTOPII_${name}`]?.trim() || undefined;
  const [id, join] = [read("ID"), read("JOIN")];
  if (id !== undefined && !/^[1-9]\d*$/.test(id))
    throw createError([`OCTOPII_ID must be a positive integer, not "${id}"`]);
  return {
    id: id && Number(id),
    cluster: read("CLUSTER"),
    members: read("MEMBERS")?.split(",").map(parseMember),
    directory: read("DIRECTORY"),
    certificates: read("CERTIFICATES"),
    listenAddress: read("LISTEN_ADDRESS"),
    join: join === "true" || join === "false" ? join === "true" : join,
    transport: read("TRANSPORT"),
  };
}

function parseMember(member: string): Member {
  const [, id, address] = /^\s*(\d+)=(\S+)\s*$/.exec(member) ?? [];
  if (address !== undefined) return { id: Number(id), address };
  throw createError([
    `OCTOPII_MEMBERS must look like "1=a:7001,2=b:7001", but contains "${member}"`,
  ]);
}

const withoutUndefined = (values: object): Options =>
  Object.fromEntries(Object.entries(values).filter(([, value]) => value !== undefined));

const createError = (problems: readonly string[]): CoreError =>
  new CoreError(
    "OCTOPII_CORE_CONFIGURATION_INVALID",
    `Invalid configuration: ${problems.join("; ")}.`,
    { details: { problems } },
  );
