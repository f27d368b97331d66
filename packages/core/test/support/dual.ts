import { createSocket } from "node:dgram";
import {
  createAuthority,
  type IssuedCertificate,
  identifyForCluster,
  issueClientCertificate,
  issueNodeCertificate,
} from "@octopii/certificates";
import type { TlsCredentials, TlsTransportOptions } from "@octopii/interfaces";
import { createQuicTransport, loadNativeEngine } from "@octopii/transport-quic";
import { createTcpTransport } from "@octopii/transport-tcp";
import { onTestFinished } from "vitest";
import { steadyTime } from "../../../internal/transport-common/test/support/stalls.ts";
import {
  DualTransport,
  type DualTransportDependencies,
} from "../../src/network/transport/dual-transport.ts";

const cluster = "reef";
export const authority: IssuedCertificate = await createAuthority({ cluster });

/** Issues credentials for a node ID or a client name. */
export async function issue(subject: number | string): Promise<TlsCredentials> {
  const own =
    typeof subject === "string"
      ? await issueClientCertificate(authority, { cluster, name: subject })
      : await issueNodeCertificate(authority, { cluster, nodeId: subject, name: `n${subject}` });
  return { ...own, authorities: authority.certificate };
}

export const loadMissingEngine = (): Promise<never> => Promise.reject(new Error("no binary"));

export function createDual(
  options: Partial<TlsTransportOptions> & Pick<TlsTransportOptions, "credentials">,
  parts: Partial<DualTransportDependencies> = {},
): DualTransport {
  const all = { identify: identifyForCluster({ cluster }), ...options };
  return new DualTransport({
    quic: createQuicTransport(all),
    tcp: createTcpTransport(all, steadyTime),
    loadEngine: loadNativeEngine,
    ...parts,
  });
}

/** Occupies a UDP port until the test ends, and returns its address. */
export async function occupyUdpPort(): Promise<string> {
  const socket = createSocket("udp4");
  onTestFinished(() => void socket.close());
  await new Promise<void>((resolve) => socket.bind(0, "127.0.0.1", resolve));
  return `127.0.0.1:${socket.address().port}`;
}
