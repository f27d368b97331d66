import { aDuplexTransport, anything, checkDependencies } from "@octopii/common";
import type { ResolveHost, RotatingTransport } from "@octopii/interfaces";
import type { TcpTransportDependencies } from "./dependencies.ts";
import { NodeTlsSockets } from "./io/tls-sockets.ts";
import { resolveTcpTransportOptions, type TcpTransportOptions } from "./options.ts";
import { TcpTransport } from "./tcp-transport.ts";

/**
 * Creates a transport over TCP with mutual TLS 1.3. No socket is opened until `listen()` or
 * `connect()` is called.
 *
 * On a Unix socket, `listen()` replaces the file of a crashed process. That is not atomic, so
 * processes that may start on one path at once need a lock.
 * @throws RangeError that lists every invalid option.
 */
export function createTcpTransport(
  options: TcpTransportOptions,
  dependencies: TcpTransportDependencies = {},
): RotatingTransport & AsyncDisposable {
  checkDependencies("createTcpTransport()", dependencies, {
    resolveHost: anything,
    duplex: aDuplexTransport,
  });
  const { duplex } = dependencies;
  return new TcpTransport(
    resolveTcpTransportOptions(options),
    duplex ? { ...dependencies, resolveHost: keepHost } : dependencies,
    new NodeTlsSockets(duplex, dependencies.scheduler?.isBackground),
  );
}

/** Skips the DNS lookup, because only a custom transport or its proxy may know its host names. */
const keepHost: ResolveHost = async (host) => [{ host, family: 4 }];
