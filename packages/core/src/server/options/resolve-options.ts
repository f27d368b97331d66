import {
  integer,
  maxTimerMs,
  OptionValidator,
  oneOf,
  optional,
  type Rules,
  rule,
  text,
} from "@octopii/common";
import {
  type RaftCoreConfig,
  type RaftNodeOptions,
  raftCoreDefaults,
  raftNodeDefaults,
  resolveRaftCoreOptions,
  resolveRaftNodeOptions,
} from "@octopii/raft";
import { rpcDefaults } from "@octopii/rpc";
import { resolveShippingLaneOptions } from "@octopii/shipping-lane";
import { resolveWalrusOptions, walrusDefaults } from "@octopii/walrus";
import { findNonTextFields, pemTextReason } from "../../network/tls/validate-credentials.js";
import { maxEnvelopeOverheadBytes } from "../../protocol/envelope.js";
import { isAddress } from "../../types/address.js";
import type { BackupSchedule } from "../../types/backup.js";
import { CoreError, configurationError } from "../../types/errors.js";
import {
  type Member,
  type NodeConfig,
  type NodeOptions,
  raftOnlyOptions,
} from "../../types/node-options.js";
import { deriveMembers, resolveDiscovery } from "../bootstrap/replica.js";

/** Half of the default election timeout, so that a member that returns is dialed within one. */
const defaultReconnectMaxMs = 500;

/** The options that are not passed on to Raft. */
const ownOptions: Record<Exclude<keyof NodeOptions, keyof RaftNodeOptions>, true> = {
  id: true,
  cluster: true,
  directory: true,
  members: true,
  join: true,
  discovery: true,
  listenAddress: true,
  certificates: true,
  credentials: true,
  transport: true,
  transportOptions: true,
  logSegmentBytes: true,
  maxDataBytes: true,
  minFreeBytes: true,
  shippingLane: true,
  maxRpcMemoryBytes: true,
  maxClients: true,
  backup: true,
  reconnectMinMs: true,
  reconnectMaxMs: true,
  closeTimeoutMs: true,
};

const memberRules: Rules<Member> = {
  id: integer(1),
  address: rule("host:port", (value) => isAddress(value, 1)),
};

const backupRules: Rules<BackupSchedule> = {
  directory: text("a path"),
  intervalMs: optional(integer(1, maxTimerMs)),
  keep: optional(integer(1)),
};

const rules: Partial<Rules<NodeOptions>> = {
  id: memberRules.id,
  cluster: text("1 to 63 of a-z, 0-9 and -", /^[a-z0-9](?:[a-z0-9-]{0,61}[a-z0-9])?$/),
  join: optional(
    rule(
      "true, false, or a member's host:port",
      (value) => typeof value === "boolean" || isAddress(value, 1),
    ),
  ),
  directory: text("a path"),
  certificates: optional(
    rule("a directory, or the paths certificate, privateKey and authorities", (value) => {
      const { certificate, privateKey, authorities } = Object(value) as Record<string, unknown>;
      const paths = typeof value === "string" ? [value] : [certificate, privateKey, authorities];
      return paths.every((path) => typeof path === "string" && path !== "");
    }),
  ),
  maxDataBytes: optional(integer(1)),
  minFreeBytes: optional(integer(0)),
  maxRpcMemoryBytes: optional(integer(2 ** 20, 2 ** 40)),
  closeTimeoutMs: optional(integer(1, maxTimerMs)),
  maxClients: optional(integer(1, 500_000)),
  transport: optional(oneOf("auto", "quic", "tcp")),
  listenAddress: optional(rule("host:port", (value) => isAddress(value, 0))),
};

/**
 * Validates the options and fills in defaults.
 * @throws {CoreError} `CONFIGURATION_INVALID`, listing every problem.
 */
export function resolveNodeOptions(given: NodeOptions, hasTransport: boolean): NodeConfig {
  if (typeof given !== "object" || given === null)
    throw configurationError(["options must be an object with id, cluster, directory and members"]);
  const discovery = given.discovery === undefined ? null : resolveDiscovery(given.discovery);
  const options = { ...given, ...(discovery && deriveMembers(discovery)) };
  validateNodeOptions(options, given, hasTransport);
  const raft = { ...raftCoreDefaults, ...pickRaftOptions(options) };
  const { requestTimeoutMs, tickMs } = resolveRaftNodeOptions(options);
  const address = options.members.find(({ id }) => id === options.id)?.address ?? "";
  return {
    id: options.id,
    cluster: options.cluster,
    directory: options.directory,
    members: [...options.members].sort((a, b) => a.id - b.id),
    join: options.join !== undefined && options.join !== false,
    discovery,
    seedAddress: typeof options.join === "string" ? options.join : null,
    address,
    listenAddress: options.listenAddress ?? address,
    certificates: options.certificates ?? null,
    credentials: options.credentials ?? null,
    transport: options.transport ?? "auto",
    transportOptions: { ...options.transportOptions },
    requestTimeoutMs,
    // An election is usually over by then.
    nonMemberDelayMs: 5 * raft.electionTicks * tickMs,
    tickMs,
    electionTimeoutMs: raft.electionTicks * tickMs,
    clientRetryMs: 2 * raft.electionTicks * tickMs,
    logSegmentBytes: options.logSegmentBytes ?? walrusDefaults.segmentBytes,
    maxDataBytes: options.maxDataBytes ?? null,
    minFreeBytes: options.minFreeBytes ?? null,
    shippingLane: resolveShippingLaneOptions(options.shippingLane),
    maxRpcMemoryBytes: options.maxRpcMemoryBytes ?? rpcDefaults.maxMemoryBytes,
    maxClients: options.maxClients ?? 2_048,
    backup: options.backup === undefined ? null : resolveBackupSchedule(options.backup),
    reconnectMinMs: options.reconnectMinMs ?? 100,
    reconnectMaxMs:
      options.reconnectMaxMs ?? Math.max(options.reconnectMinMs ?? 100, defaultReconnectMaxMs),
    closeTimeoutMs: options.closeTimeoutMs ?? 8_000,
    maxEntryBytes: raft.maxEntryBytes,
    maxAppendBytes: raft.maxAppendBytes,
    maxInflightBytes: raft.maxInflightBytes,
    raft: addEnvelopeOverhead(options, raft),
  };
}

/** @param given - The options before those that `discovery` stands for were added. */
function validateNodeOptions(
  options: NodeOptions,
  given: NodeOptions,
  hasTransport: boolean,
): asserts options is NodeOptions & Pick<NodeConfig, "id" | "members"> {
  const validator = new OptionValidator()
    .rejectUnknown(options, {
      ...ownOptions,
      ...Object.fromEntries(raftNames.map((name) => [name, true])),
    })
    .check(options, rules);
  for (const name of ["id", "members", "join"] as const)
    if (given.discovery !== undefined && given[name] !== undefined)
      validator.add(name, "cannot be combined with discovery, which derives it");
  validateMembers(options, validator);
  if (options.backup !== undefined)
    validator
      .rejectUnknown(options.backup, backupRules, "backup.")
      .check({ ...options.backup }, backupRules, "backup.");
  validateTransportOptions(options, hasTransport, validator);
  validator
    .include(() => resolveRaftCoreOptions(pickRaftOptions(options)))
    .include(() => resolveRaftNodeOptions(pickRaftOptions(options)))
    .include(
      () => resolveWalrusOptions({ directory: "log", segmentBytes: options.logSegmentBytes }),
      () => "logSegmentBytes",
    )
    .include(
      () => resolveShippingLaneOptions(options.shippingLane),
      (name) => `shippingLane.${name}`,
    );
  const { reconnectMinMs = 100, reconnectMaxMs = Math.max(reconnectMinMs, defaultReconnectMaxMs) } =
    options;
  if (!(reconnectMinMs > 0) || !(reconnectMaxMs >= reconnectMinMs))
    validator.add(
      "reconnectMinMs",
      `(${reconnectMinMs}) must be above 0 and at most reconnectMaxMs (${reconnectMaxMs})`,
    );
  validateCertificateOptions(options, hasTransport, validator);
  validator.throwIfInvalid(
    "node",
    (message, details) => new CoreError("OCTOPII_CORE_CONFIGURATION_INVALID", message, { details }),
  );
}

function validateCertificateOptions(
  { certificates, credentials }: NodeOptions,
  hasTransport: boolean,
  validator: OptionValidator,
): void {
  if (!hasTransport && credentials === undefined && certificates === undefined)
    validator.add(
      "credentials",
      "are missing: set certificates to a directory, or pass credentials or a transport",
    );
  if (credentials !== undefined && certificates !== undefined)
    validator.add("certificates", "cannot be combined with credentials: set only one");
  // A failure to open such a path would put the private key into an error message.
  if (Object.values(Object(certificates)).some((path) => String(path).includes("-----BEGIN")))
    validator.add("certificates", "must hold paths: pass PEM text as credentials");
  if (credentials)
    for (const name of findNonTextFields(credentials))
      validator.add(`credentials.${name}`, pemTextReason);
}

/** The transport validates the rest when it is loaded. */
function validateTransportOptions(
  { transportOptions }: NodeOptions,
  hasTransport: boolean,
  validator: OptionValidator,
): void {
  if (transportOptions === undefined) return;
  if (hasTransport)
    validator.add(
      "transportOptions",
      "cannot apply to a transport that is passed in: set them when you create it",
    );
  if (transportOptions?.maxConnections !== undefined)
    validator.add(
      "transportOptions.maxConnections",
      "is derived from maxClients: set that instead",
    );
  const { credentials, identify, transport, ...allowed } = { ...transportOptions };
  validator.rejectUnknown(transportOptions, allowed, "transportOptions.");
}

function validateMembers(options: NodeOptions, validator: OptionValidator): void {
  if (!Array.isArray(options.members) || options.members.length === 0) {
    validator.add("members", "must list at least this node");
    return;
  }
  const members = options.members.map((member: Partial<Member> | null | undefined) => member ?? {});
  members.forEach((member, i) => {
    validator.check(member, memberRules, `members[${i}].`);
    for (const key of ["id", "address"] as const)
      if (members.findIndex((other) => other[key] === member[key]) !== i)
        validator.add(`members[${i}].${key}`, `${JSON.stringify(member[key])} is listed twice`);
  });
  if (memberRules.id.accepts(options.id) && !members.some(({ id }) => id === options.id))
    validator.add("members", `must include this node, ${options.id}`);
}

function resolveBackupSchedule({
  directory,
  intervalMs = 3_600_000,
  keep = 24,
}: BackupSchedule): Required<BackupSchedule> {
  return { directory, intervalMs, keep };
}

const raftNames = [...Object.keys(raftCoreDefaults), ...Object.keys(raftNodeDefaults)].filter(
  (name) => !raftOnlyOptions.some((one) => one === name),
);

function pickRaftOptions(options: NodeOptions): RaftNodeOptions {
  return Object.fromEntries(
    Object.entries(options).filter(
      ([name, value]) => raftNames.includes(name) && value !== undefined,
    ),
  );
}

/**
 * Adds the envelope overhead to Raft's limits, so that `maxEntryBytes` applies to the command
 * alone.
 */
function addEnvelopeOverhead(
  options: NodeOptions,
  { maxEntryBytes, maxUncommittedBytes }: RaftCoreConfig,
): RaftNodeOptions {
  const bytes = maxEntryBytes + maxEnvelopeOverheadBytes;
  return {
    ...pickRaftOptions(options),
    maxEntryBytes: bytes,
    maxUncommittedBytes: Math.max(maxUncommittedBytes, bytes),
  };
}

/** The names of all node options. */
export const nodeOptionNames: readonly string[] = [...Object.keys(ownOptions), ...raftNames];
