/**
 * The counterpart of `etcd-peer sequential`. Arguments: CERTIFICATES ADDRESS...
 *
 * Writes one key at a time with default options, until its input is closed. Prints one line per
 * call: the outcome, the Unix time in milliseconds, and the message of an error.
 */
import { type coordinationStore, createCoordinator } from "@octopii/coordination";
import { connect } from "@octopii/store";

const [certificates = "", ...addresses] = process.argv.slice(2);
const { kv } = createCoordinator(connect<typeof coordinationStore>({ addresses, certificates }));
process.stdin.resume().once("end", () => process.exit(0));

const print = (outcome: string, message = ""): void =>
  void process.stdout.write(
    `${outcome} ${performance.timeOrigin + performance.now()} ${message}\n`,
  );

for (;;) {
  try {
    await kv.put("key", "value");
    print("ok");
  } catch (error) {
    const { outcome = "unknown", message } = error as Error & { readonly outcome?: string };
    print(outcome, message.replaceAll("\n", " "));
    // A call that fails without I/O must not keep this process from noticing its closed input.
    await new Promise((resolve) => setImmediate(resolve));
  }
}
