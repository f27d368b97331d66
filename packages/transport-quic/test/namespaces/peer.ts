// One end of a connection, in its own process and network namespace.
// Arguments: `listen` or `dial`, the address, and a JSON file with the credentials.
import { readFileSync } from "node:fs";
import type { Connection, TlsCredentials } from "@octopii/interfaces";
import { createQuicTransport } from "../../src/index.ts";

const [, , role = "", address = "", file = ""] = process.argv;
const credentials = JSON.parse(readFileSync(file, "utf8")) as TlsCredentials;
const peer = { name: "peer", cluster: null, nodeId: null };
const transport = createQuicTransport({
  credentials,
  identify: () => ({ accepted: true, peer }),
  idleTimeoutMs: 1_500,
});
const print = (line: string): void => void process.stdout.write(`${line}\n`);

function echo(connection: Connection): void {
  connection.onStream = (stream) => {
    stream.onReadable = () => {
      for (let bytes = stream.read(); bytes !== null; bytes = stream.read()) stream.write(bytes);
    };
  };
}

/** Exchanges one byte at a time with the echo server until the connection closes. */
async function talk(connection: Connection): Promise<void> {
  const stream = connection.openStream("echo");
  let responses = 0;
  stream.onReadable = () => {
    while (stream.read() !== null);
    responses += 1;
    print(`echo ${responses}`);
    setTimeout(() => {
      if (!isOver) stream.write(Uint8Array.of(1));
    }, 20);
  };
  let isOver = false;
  stream.onClose = () => {
    isOver = true;
  };
  stream.write(Uint8Array.of(1));
  const { by } = await connection.closed;
  print(`closed by ${by}`);
}

if (role === "listen") {
  await transport.listen({ address, onConnection: echo });
  print("listening");
} else {
  for (;;) {
    const connection = await transport.connect(address, { timeoutMs: 500 }).catch(() => null);
    if (connection === null) await new Promise((resolve) => setTimeout(resolve, 50));
    else {
      print("connected");
      await talk(connection);
    }
  }
}
