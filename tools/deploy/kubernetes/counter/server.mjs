// A counter. KIND is "typed" or "store", and RELEASE is a version such as "2" or "2-faulty". Each
// version multiplies the unit by ten, so a repeated or missed migration changes the count.
import { createServer } from "node:http";
import { closeOnSignal, createNode, defineStateMachine, readEnvironment } from "@octopii/core";
import { createHttpHandler } from "@octopii/http";
import { defineStore, startNode, table } from "@octopii/store";

const { KIND, PORT, RELEASE } = process.env;
const version = Number.parseInt(RELEASE, 10);
const unit = 10 ** version;

function convert(amount) {
  if (RELEASE.endsWith("faulty")) throw new Error("The migration is faulty.");
  return amount * 10;
}

const listMigrations = (declared) =>
  Object.fromEntries(Array.from({ length: version - 1 }, (_, index) => [index + 2, declared]));

async function startTyped() {
  const counter = defineStateMachine({
    name: "counter",
    version,
    migrations: listMigrations({
      from: { amount: 0 },
      run: ({ amount }) => ({ amount: convert(amount) }),
    }),
    state: { amount: 0 },
    commands: {
      add(state) {
        state.amount += unit;
        return state.amount / unit;
      },
    },
    queries: {},
  });
  const node = createNode(readEnvironment(), { stateMachine: counter.create() });
  await node.start();
  return { node, commands: counter.client(node) };
}

async function startStore() {
  const counter = defineStore({
    name: "counter",
    version,
    migrations: listMigrations({ from: { amounts: table() }, rows: { amounts: convert } }),
    tables: { amounts: table() },
    commands: {
      add({ db }) {
        db.amounts.set("", (db.amounts.get("") ?? 0) + unit);
        return db.amounts.get("") / unit;
      },
    },
  });
  const node = await startNode(counter);
  return { node, commands: node.commands };
}

const { node, commands } = await (KIND === "typed" ? startTyped() : startStore());
const ops = createHttpHandler(node, { basePath: "/ops" });
async function respond({ url }, response) {
  if (url === "/crash") return response.end(() => process.exit(1));
  if (url === "/add")
    return response.end(await commands.add(undefined, { timeoutMs: 60_000 }).then(String, String));
  const reply = await ops.fetch(new Request(`http://localhost${url}`));
  response.writeHead(reply.status).end(await reply.text());
}
const server = createServer((request, response) => void respond(request, response));
server.listen(Number(PORT));
closeOnSignal(node, { server });
