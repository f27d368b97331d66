/**
 * A conformance suite for `Transport` implementations. It works with any test runner.
 *
 * @packageDocumentation
 */

import { aFunction, checkArgument, resolveOptions, withMethods } from "@octopii/common";
import {
  type CertificateIssuer,
  type CreateTlsTransport,
  createTlsFactory,
  realScheduler,
  tlsSuiteTotals,
} from "../io/tls-fixture.ts";
import { callbackCases } from "./callback-cases.ts";
import { connectionCases } from "./connection-cases.ts";
import { creditCases } from "./credit-cases.ts";
import { flowCases } from "./flow-cases.ts";
import { Harness } from "./harness.ts";
import { identityCases } from "./identity-cases.ts";
import { idleTimeoutCases, idleTimeoutMs } from "./idle-timeout-cases.ts";
import { interruptionCases } from "./interruption-cases.ts";
import { lateCallbackCases } from "./late-callback-cases.ts";
import { suiteTable, type TransportFactory, type TransportSuiteOptions } from "./options.ts";
import { randomOperationCases } from "./random-operation-cases.ts";
import { streamCases } from "./stream-cases.ts";

export { createRelayedTransport, type RelayedTransport } from "../io/relayed-transport.ts";
export {
  type PeerRequest,
  rejectionReason,
  type TransportFactory,
  type TransportFixture,
  type TransportRequirements,
} from "./options.ts";

/** One conformance test case. */
export interface TransportCase {
  /** The transport's name, followed by the title of the case. */
  readonly name: string;
  /**
   * Rejects with an `AssertionError` if the transport violates the contract. Run cases serially.
   */
  run(): Promise<void>;
}

/**
 * Returns the cases for one transport. Register them with `for (const { name, run } of
 * testTransport(…)) test(name, run);`.
 * @param name - The prefix of each case name.
 * @param factory - Creates new transports for each case. The suite closes them.
 */
export function testTransport(
  name: string,
  factory: TransportFactory,
  options: TransportSuiteOptions,
): readonly TransportCase[] {
  const config = resolveOptions("transport suite", suiteTable, options);
  const tables = [
    connectionCases,
    streamCases,
    flowCases,
    creditCases,
    callbackCases,
    lateCallbackCases,
    identityCases,
    interruptionCases,
    randomOperationCases,
    idleTimeoutCases,
  ];
  return tables.flatMap((table) =>
    Object.entries(table).map(([title, body]) => ({
      name: `${name}: ${title}`,
      run: async () => {
        const harness = new Harness(
          await factory({ idleTimeoutMs: table === idleTimeoutCases ? idleTimeoutMs : null }),
          config,
        );
        let failed = true;
        try {
          await body(harness);
          failed = false;
        } finally {
          // Do not let a cleanup error hide the original failure.
          await (failed ? harness.close().catch(() => undefined) : harness.close());
        }
      },
    })),
  );
}

/**
 * Returns the cases of {@link testTransport} for a transport that takes TLS credentials and listens
 * on a TCP port. It supplies the fixture, which runs on loopback and in real time.
 * @param options - `certificates` is the module `@octopii/certificates`. `create` receives low
 *   limits, so `streamTotal` defaults to 1,250 and `connectionBytes` to 8 MiB.
 * @throws {TypeError} `OCTOPII_INVALID_ARGUMENT` if `create` or `certificates` is invalid.
 */
export function testTlsTransport(
  name: string,
  create: CreateTlsTransport,
  options: Omit<TransportSuiteOptions, "scheduler"> & { readonly certificates: CertificateIssuer },
): readonly TransportCase[] {
  const anIssuer = withMethods("the module @octopii/certificates", "createAuthority");
  checkArgument("testTlsTransport()", "create", create, aFunction);
  checkArgument("testTlsTransport()", "options.certificates", options?.certificates, anIssuer);
  const { certificates, ...suiteOptions } = options;
  const factory = createTlsFactory(create, certificates);
  return testTransport(name, factory, {
    ...tlsSuiteTotals,
    ...suiteOptions,
    scheduler: realScheduler,
  });
}
