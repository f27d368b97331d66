/** One member of the bank, on core or on a bare Raft server. It runs the calls that it receives. */
import { createNode, createTransport } from "@octopii/core";
import { startRaftServer } from "@octopii/raft-server";
import { createBank } from "../src/sqlite-bank.ts";

const { host, isSnapshotBroken, ...options } = JSON.parse(process.argv[2] as string);
const bank = createBank(`${options.directory}-sqlite`) as Required<ReturnType<typeof createBank>>;
if (isSnapshotBroken) bank.snapshot = () => Promise.reject(new Error("broken"));

async function startCore() {
  const node = createNode(options, { stateMachine: bank });
  await node.start();
  return {
    propose: (data: Uint8Array) => node.propose(data),
    addLearner: node.addLearner.bind(node),
  };
}

async function startServer() {
  const { credentials, transport: kind, ...rest } = options;
  const transport = await createTransport({ credentials, transport: kind });
  const server = await startRaftServer(rest, {
    transport,
    stateMachine: {
      apply: (commands) => commands.map((entry) => bank.apply(entry.data, entry) as Uint8Array),
      snapshot: () => bank.snapshot() as Promise<{ chunks: AsyncIterable<Uint8Array> }>,
      restore: bank.restore,
      reset: bank.reset,
    },
  });
  async function propose(data: Uint8Array): Promise<Uint8Array> {
    await server.node.waitForLeader();
    return server.node.propose(data);
  }
  return { propose, addLearner: server.addLearner };
}

const member = await (host === "core" ? startCore() : startServer());
async function run([name, parameters]: [string, { id: number; address: string }]) {
  const request = Buffer.from(JSON.stringify([name, parameters]));
  if (name === "addLearner") return member.addLearner(parameters.id, parameters.address);
  const result = await (name === "list" ? bank.query(request) : member.propose(request));
  return JSON.parse(new TextDecoder().decode(result));
}
process.on("message", (call: Parameters<typeof run>[0]) => {
  run(call).then(
    (result) => process.send?.({ result }),
    (error: unknown) => process.send?.({ result: String(error) }),
  );
});
process.on("disconnect", () => process.exit());
process.send?.("started");
