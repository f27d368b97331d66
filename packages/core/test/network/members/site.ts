/** Runs the members at one end of a slow link. Each IPC message calls one of `operations`. */
import { buffer } from "node:stream/consumers";
import { setTimeout as sleep } from "node:timers/promises";
import { identifyForCluster } from "@octopii/certificates";
import { noopLogger as logger } from "@octopii/common";
import { createNode } from "@octopii/core";
import type { TlsCredentials } from "@octopii/interfaces";
import { startRaftServer } from "@octopii/raft-server";
import { createQuicTransport } from "@octopii/transport-quic";
import { createTcpTransport } from "@octopii/transport-tcp";

export interface MemberSettings {
  readonly host: "raft-server" | "core";
  readonly transport: "tcp" | "quic" | "auto";
  readonly credentials: TlsCredentials;
  readonly options: {
    readonly cluster: string;
    readonly id: number;
    readonly directory: string;
    readonly trailingEntries: number;
    readonly members: readonly { readonly id: number; readonly address: string }[];
  };
}

/** Starts a member whose state is the number of bytes in its commands. */
async function startMember({ host, transport, credentials, options }: MemberSettings) {
  const state = { bytes: 0, restores: 0 };
  const add = (command: Uint8Array): Uint8Array => {
    state.bytes += command.length;
    return new Uint8Array(0);
  };
  const snapshots = {
    async *snapshot() {
      yield new Uint8Array(state.bytes);
    },
    async restore(chunks: AsyncIterable<Uint8Array>) {
      state.bytes = (await buffer(chunks)).length;
      // Every restart begins with a restore of the empty first snapshot, which no peer has sent.
      if (state.bytes > 0) state.restores += 1;
    },
  };
  if (host === "core") {
    const stateMachine = { ...snapshots, apply: add, query: () => new Uint8Array(0) };
    const node = createNode({ ...options, credentials, transport }, { logger, stateMachine });
    await node.start();
    return { state, node, close: () => node.close() };
  }
  const create = transport === "tcp" ? createTcpTransport : createQuicTransport;
  const own = create({ credentials, identify: identifyForCluster({ cluster: options.cluster }) });
  const server = await startRaftServer(options, {
    logger,
    transport: own,
    stateMachine: { ...snapshots, apply: (commands) => commands.map(({ data }) => add(data)) },
  });
  return { state, node: server.node, close: () => server.close().then(() => own.close()) };
}

type Member = Awaited<ReturnType<typeof startMember>>;
const members = new Map<number, Member>();
const getMember = (id: number) => members.get(id) as Member;

const operations = {
  async start(settings: MemberSettings) {
    const member = await startMember(settings);
    // Node 1 must be the first leader. After its restarts, node 3 may campaign, as in production.
    member.node.setElectionEnabled(settings.options.id === 1 || members.has(settings.options.id));
    members.set(settings.options.id, member);
  },
  close: (id: number) => getMember(id).close(),
  async waitToLead(id: number) {
    while (getMember(id).node.status().role !== "leader") await sleep(20);
  },
  getTerm(id: number) {
    const status = getMember(id).node.status();
    return "currentTerm" in status ? status.currentTerm : status.term;
  },
  async propose(id: number, bytes: number) {
    await getMember(id).node.propose(new Uint8Array(bytes), { timeoutMs: 60_000 });
  },
  async compact(id: number) {
    await getMember(id).node.snapshot();
  },
  /** Returns how many snapshots with data the member has restored since its start. */
  async waitForBytes(id: number, bytes: number) {
    const { state } = getMember(id);
    while (state.bytes < bytes) await sleep(20);
    return state.restores;
  },
};

export type Operations = typeof operations;

type Request = [keyof Operations, ...unknown[]];

async function respond([name, ...args]: Request): Promise<void> {
  const result: unknown = await Reflect.apply(operations[name], null, args);
  process.send?.(result ?? null);
}

// A failure ends the process as an unhandled rejection, which fails the test.
process.on("message", (request: Request) => void respond(request));
process.on("disconnect", () => process.exit());
