import {
  createAuthority,
  issueClientCertificate,
  issueNodeCertificate,
  readCertificate,
} from "@octopii/certificates";
import { noopLogger } from "@octopii/common";
import type { TlsCredentials, TransportDependencies } from "@octopii/interfaces";
import { systemScheduler } from "@octopii/system";
import { afterEach, describe, expect, it, onTestFinished, vi } from "vitest";
import { connect } from "../../src/index.ts";
import {
  type CreateTransportOptions,
  createTransport,
} from "../../src/network/transport/create-transport.ts";

const hourMs = 60 * 60 * 1000;
const dayMs = 24 * hourMs;
const cluster = "reef";
const issuedAgo = (days: number) => ({
  clock: { now: () => 0, wallTime: () => Date.now() - days * dayMs },
});
const authority = await createAuthority({ cluster }, issuedAgo(400));
const authorities = authority.certificate;

async function issue(validityDays: number, ageDays = 0): Promise<TlsCredentials> {
  const options = { cluster, nodeId: 1, name: "one", validityDays };
  const issued = await issueNodeCertificate(authority, options, issuedAgo(ageDays));
  return { certificate: issued.certificate, privateKey: issued.privateKey, authorities };
}

async function listen(options: CreateTransportOptions, dependencies?: TransportDependencies) {
  const transport = await createTransport(options, dependencies);
  onTestFinished(() => transport.close());
  const { address } = await transport.listen({ address: "127.0.0.1:0", onConnection: vi.fn() });
  return { transport, address };
}

function captureStderr(): () => string[] {
  const write = vi.spyOn(process.stderr, "write").mockReturnValue(true);
  return () => write.mock.calls.map(([line]) => String(line)).filter((line) => /expir/.test(line));
}

afterEach(() => {
  vi.useRealTimers();
  vi.restoreAllMocks();
});

describe.each(["tcp", "quic", "auto"] as const)("a transport on %s", (name) => {
  // With `findRefusal`, `auto` uses both protocols.
  const choice = { transport: name, ...(name === "auto" && { findRefusal: () => null }) };

  async function start(credentials: TlsCredentials) {
    vi.useFakeTimers({ toFake: ["setTimeout", "clearTimeout", "Date"] });
    const warnings: string[] = [];
    const warn = (_: unknown, text: string): void => {
      // On a platform without QUIC, `auto` also warns about that.
      if (text !== "QUIC is unavailable; using TCP") warnings.push(text);
    };
    const logger = { ...noopLogger, warn };
    const { transport } = await listen({ ...choice, credentials }, { logger });
    return { transport, warnings };
  }

  it("warns once a day with the subject, expiry and remedy, and at the expiry", async () => {
    const credentials = await issue(365);
    const { notAfterMs } = readCertificate(credentials.certificate);
    const expiry = new Date(notAfterMs).toISOString();
    const { warnings } = await start(credentials);
    vi.advanceTimersByTime(notAfterMs - 30 * dayMs - 1 - Date.now());
    expect(warnings).toEqual([]);
    vi.advanceTimersByTime(dayMs);
    expect(warnings).toHaveLength(1);
    expect(warnings[0]).toMatch(new RegExp(`CN=one.* expires at ${expiry}.*octopii certs rotate`));
    vi.advanceTimersByTime(notAfterMs - 1 - Date.now());
    expect(warnings).toHaveLength(30);
    vi.advanceTimersByTime(2);
    expect(warnings.at(-1)).toContain(`expired at ${expiry}`);
    const count = warnings.length;
    vi.advanceTimersByTime(dayMs - 1);
    expect(warnings).toHaveLength(count);
  });

  it("warns about a one-day certificate only near its end, and when it expires", async () => {
    const { warnings } = await start(await issue(1));
    vi.advanceTimersByTime(17 * hourMs);
    expect(warnings).toEqual([]);
    vi.advanceTimersByTime(7 * hourMs + 1);
    expect(warnings.map((text) => /expire[sd]/.exec(text)?.[0])).toEqual(["expires", "expired"]);
  });

  it("follows a replaced certificate, and stops when it is closed", async () => {
    const renewed = await issue(100);
    const { transport, warnings } = await start(await issue(1));
    await transport.replaceCredentials(renewed);
    vi.advanceTimersByTime(74 * dayMs);
    expect(warnings).toEqual([]);
    vi.advanceTimersByTime(1.5 * dayMs);
    expect(warnings).toHaveLength(1);
    await transport.close();
    vi.advanceTimersByTime(100 * dayMs);
    expect(warnings).toHaveLength(1);
  });

  it("warns on stderr without a logger", async () => {
    const getLines = captureStderr();
    await listen({ ...choice, credentials: await issue(365, 360) });
    expect(getLines()).toEqual([expect.stringMatching(/warn .*CN=one.* expires at/)]);
  });

  it("names serverName when the peer's certificate is for another name", async () => {
    const credentials = await issue(365);
    const { address } = await listen({ ...choice, credentials });
    const { transport } = await listen({ ...choice, credentials, serverName: "other.example" });
    await expect(transport.connect(address)).rejects.toThrow(/other\.example.*serverName/);
  });
});

it("does not keep the process alive, whatever the scheduler", async () => {
  const credentials = await issue(365, 360);
  const getLines = captureStderr();
  const dependencies = { scheduler: systemScheduler };
  const transport = await createTransport({ transport: "tcp", credentials }, dependencies);
  onTestFinished(() => transport.close());
  const setTimer = vi.spyOn(globalThis, "setTimeout");
  const replaced = transport.replaceCredentials(credentials);
  expect(setTimer.mock.results.map(({ value }) => value.hasRef())).toEqual([false]);
  expect(getLines()).toHaveLength(1);
  await replaced;
});

it("warns once for several clients with default options and the same certificate", async () => {
  const { address } = await listen({ credentials: await issue(365) });
  const options = { cluster, name: "web", role: "read-write" } as const;
  const { certificate, privateKey } = await issueClientCertificate(
    authority,
    options,
    issuedAgo(360),
  );
  const credentials = { certificate, privateKey, authorities };
  const getLines = captureStderr();
  for (let index = 0; index < 2; index++) {
    const client = await connect({ addresses: [address], credentials });
    // The listener is not a node, so the call only makes the client dial.
    await expect(client.status(address, { timeoutMs: 200 })).rejects.toThrow();
    await client.close();
  }
  expect(getLines()).toEqual([expect.stringMatching(/CN=web.* expires at/)]);
});
