import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { expect, it } from "vitest";
import { copyTemplate, DevProcess, editFile, runCli } from "./template-project.ts";

/** The second release adds an optional field to a command and to its table, and indexes it. */
const edits = [
  ["balance: number }>()", 'balance: number; branch?: string }>().index("branch", ["branch"])'],
  ["{ account: name, amount }", "{ account: name, amount, branch: name.optional() }"],
  ["run({ db }, { account, amount })", "run({ db }, { account, amount, branch })"],
  ["row.deposited + amount, balance", "$&, ...(branch && { branch })"],
  [
    "reverse: true, limit: 10 }),",
    '$& north: ({ db }) => db.accounts.by.branch.range({ prefix: ["north"] }),',
  ],
] as const;

/** Runs a copy of the starter on three nodes until the test ends. */
function startProject() {
  const cwd = copyTemplate("starter");
  const args = ["dev", "--app=src/server.ts", "--port=auto", "--http=0"];
  const dev = new DevProcess(cwd, args, { ...process.env, NODE_ENV: "development" });
  dev.child.stderr.on("data", (chunk) => {
    dev.output += chunk;
  });
  /** Types a line at the prompt, and returns the first group of `reply` in the later output. */
  async function type(line: string, reply: RegExp): Promise<string> {
    dev.output = "";
    dev.child.stdin.write(`${line}\n`);
    await dev.waitFor(reply);
    return reply.exec(dev.output)?.[1] ?? "";
  }

  return { cwd, type };
}

it("fails no request while the leader is killed and a second release is deployed", async () => {
  const { cwd, type } = startProject();
  const url = await type("help", /application is at (\S+).*octopii data\n.*show this help/s);
  let deposits = 0;
  /** Sends each request once, through the proxy. The balance shows a lost or repeated deposit. */
  async function deposit(input: object, balance: number): Promise<void> {
    const headers = { "Idempotency-Key": crypto.randomUUID() };
    const body = JSON.stringify({ amount: 1, ...input });
    const response = await fetch(`${url}/deposits`, { method: "POST", headers, body });
    expect([response.status, await response.text()]).toEqual([200, JSON.stringify({ balance })]);
  }
  /** Deposits until `event` has ended, and once more. */
  async function depositDuring(event: Promise<string>): Promise<string> {
    let hasEnded = false;
    const ended = event.finally(() => {
      hasEnded = true;
    });
    for (let isLast = false; !isLast; await sleep(20)) {
      isLast = hasEnded;
      deposits++;
      await deposit({ account: "ann" }, deposits);
    }
    return ended;
  }
  await depositDuring(type("status", /leader/));

  // On a busy machine, another node can become the leader just before the kill.
  for (;;) {
    const leader = await type("status", /(\d) +leader/);
    if (await depositDuring(type(`kill ${leader}`, /(, the leader)?, pid \d+, was killed/))) break;
    await type(`restart ${leader}`, /is up/);
  }

  // A release that cannot start takes down no other node.
  const server = join(cwd, "src/server.ts");
  const working = readFileSync(server);
  writeFileSync(server, 'throw new Error("A broken release");');
  await depositDuring(type("deploy", /failed to start: Error: A broken release.*has stopped/s));
  writeFileSync(server, working);

  for (const [before, after] of edits) editFile(join(cwd, "src/store.ts"), before, after);
  await depositDuring(type("deploy", /deployed to all nodes/));

  await deposit({ account: "bob", branch: "north" }, 1);
  expect(JSON.parse(await runCli(cwd, ["call", "north"]))).toMatchObject([{ key: "bob" }]);
  // The new index also has the row that the first release wrote.
  expect(await runCli(cwd, ["data"])).toMatch(/accounts +branch +2 /);

  const events = (await fetch(`${url}/richest`)).body?.getReader();
  const event = Buffer.from((await events?.read())?.value).toString();
  await events?.cancel();
  expect(JSON.parse(event.replace("data: ", ""))).toMatchObject({
    result: [{ key: "ann", value: { balance: deposits } }, { key: "bob" }],
    revision: expect.any(Number),
  });
}, 600_000);
