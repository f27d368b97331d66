/**
 * The program of the thread that owns a UDP socket. `threaded-udp-socket.ts` defines its messages.
 * It is text, because a bundler would leave a separate file behind, and may add calls of its own
 * helpers to a function. It only copies datagrams, and never parses them.
 */
export const socketThreadProgram: string = `
const { createSocket } = require("node:dgram");
const { parentPort, workerData } = require("node:worker_threads");
const { host, port, family, systemBufferBytes, overheadBytes, incoming, outgoing } = workerData;

const socket = createSocket({
  type: family === 6 ? "udp6" : "udp4",
  ipv6Only: family === 6 && host !== "::",
  lookup: (address, _options, callback) => callback(null, address, family),
});
let datagrams = [];
let routes = [];

function flush() {
  const bytes = new Uint8Array(datagrams.reduce((sum, { length }) => sum + length, 0));
  let offset = 0;
  for (const datagram of datagrams) {
    bytes.set(datagram, offset);
    offset += datagram.length;
  }
  parentPort.postMessage([bytes, routes], [bytes.buffer]);
  datagrams = [];
  routes = [];
}

function receive(datagram, remote) {
  if (Atomics.load(incoming, 0) >= systemBufferBytes) return;
  Atomics.add(incoming, 0, datagram.length + overheadBytes);
  if (datagrams.length === 0) setImmediate(flush);
  datagrams.push(datagram);
  routes.push([datagram.length, remote.address, remote.port]);
}

function send([bytes, destinations]) {
  let offset = 0;
  for (const [length, address, remotePort] of destinations) {
    try {
      if (socket.getSendQueueSize() < systemBufferBytes)
        socket.send(bytes, offset, length, remotePort, address);
    } catch {
      // An invalid destination counts as a lost packet.
    }
    offset += length;
  }
  Atomics.sub(outgoing, 0, offset + destinations.length * overheadBytes);
}

function close(pollsLeft) {
  if (pollsLeft > 0 && socket.getSendQueueCount() > 0) setTimeout(close, 5, pollsLeft - 1);
  else socket.close(() => process.exit());
}

// An uncaught bind error ends the thread, and reaches the parent.
socket.once("error", (error) => {
  setImmediate(() => {
    throw error;
  });
});
socket.bind({ address: host, port, exclusive: true }, () => {
  socket.removeAllListeners("error");
  // After binding, an error affects a single datagram, which counts as lost.
  socket.on("error", () => undefined);
  socket.on("message", receive);
  for (const setter of ["setRecvBufferSize", "setSendBufferSize"]) {
    try {
      socket[setter](systemBufferBytes);
    } catch {
      // Keep the system's default size.
    }
  }
  parentPort.on("message", (batch) => (batch === null ? close(40) : send(batch)));
  parentPort.postMessage(socket.address());
});
`;
