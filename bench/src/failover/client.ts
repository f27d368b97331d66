/**
 * The counterpart of `etcd-peer sequential`. Arguments: store|typed, and the options of
 * `connect()`.
 *
 * Writes one key at a time with default options, until its input is closed. Prints one line per
 * call: the outcome, the Unix time in milliseconds, and the message of an error.
 */
import { type coordinationStore, createCoordinator } from "@octopii/coordination";
import { connect as connectCore } from "@octopii/core";
import { connect } from "@octopii/store";
import { itemsMachine } from "../cluster/typed/items.ts";

const [api, json = ""] = process.argv.slice(2);
const options = JSON.parse(json);

async function connectWriter(): Promise<() => Promise<unknown>> {
  if (api === "typed") {
    const items = itemsMachine.client(await connectCore(options));
    return () => items.put({ key: "key", value: "value" });
  }
  const { kv } = createCoordinator(connect<typeof coordinationStore>(options));
  return () => kv.put("key", "value");
}

const write = await connectWriter();
process.stdin.resume().once("end", () => process.exit(0));

const print = (outcome: string, message = ""): void =>
  void process.stdout.write(
    `${outcome} ${performance.timeOrigin + performance.now()} ${message}\n`,
  );

for (;;) {
  try {
    await write();
    print("ok");
  } catch (error) {
    const { outcome = "unknown", message } = error as Error & { readonly outcome?: string };
    print(outcome, message.replaceAll("\n", " "));
    // A call that fails without I/O must not keep this process from noticing its closed input.
    await new Promise((resolve) => setImmediate(resolve));
  }
}
