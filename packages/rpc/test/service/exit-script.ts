// A script that never closes its first client. It prints what it has completed.
import { connect, defineService, serverStream, unary } from "../../src/index.ts";

const [address, transport, certificates] = process.argv.slice(2) as [string, "tcp", string];
const service = defineService("slow", {
  echo: unary<string, string>(),
  watch: serverStream<string, string>(),
});
const options = { addresses: [address], dev: true, certificates, transport };

const client = await connect(service, options);
console.log(await client.echo("call", { timeoutMs: 300_000 }));
for await (const message of client.watch("whole")) console.log(message);
for await (const message of client.watch("left")) {
  console.log(message);
  break;
}
client.watch("never started");
const stop = new AbortController();
await client.watch("aborted", { signal: stop.signal })[Symbol.asyncIterator]().next();
stop.abort();
console.log(await client.echo("late", { timeoutMs: 1 }).catch((error) => error.status));

const second = await connect(service, options);
await second.watch("unfinished")[Symbol.asyncIterator]().next();
await second.close({ timeoutMs: 0 });
console.log("closed");
