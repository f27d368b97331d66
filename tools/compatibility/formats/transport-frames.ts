/** The framing that the transports add to TLS and QUIC. */

import { objectOrEmpty } from "../../../packages/internal/common/src/index.ts";
import { transportCodes } from "../../../packages/internal/transport-common/src/index.ts";
import { applicationProtocol as quicProtocol } from "../../../packages/transport-quic/src/quic-transport.ts";
import {
  ControlDecoder,
  type ControlMessage,
  controlVersion,
  encodeControl,
} from "../../../packages/transport-quic/src/wire/control.ts";
import {
  abortMark,
  decodePreamble,
  encodePreamble,
  endMark,
} from "../../../packages/transport-quic/src/wire/preamble.ts";
import {
  decodeRenewal,
  encodeRenewal,
  type RenewalMessage,
  renewalProtocol,
} from "../../../packages/transport-quic/src/wire/renewal.ts";
import { applicationProtocol as tcpProtocol } from "../../../packages/transport-tcp/src/tcp-transport.ts";
import * as tcp from "../../../packages/transport-tcp/src/wire/frame.ts";
import {
  type FrameHandler,
  FrameReader,
  type FrameReaderOwner,
} from "../../../packages/transport-tcp/src/wire/frame-reader.ts";
import { encodeText, type Format } from "../fixture.ts";
import { createConstants, createSample, defineSamples, type Sample } from "../samples.ts";

/** A TCP frame, for which the reader must call the handler's method `name` with `args`. */
function createFrame<Args extends unknown[]>(
  name: keyof (FrameHandler & FrameReaderOwner),
  encode: (...args: Args) => Uint8Array,
  ...args: Args
): Sample {
  return createSample(args, {
    encode: (value) => encode(...value),
    decode(bytes) {
      let received: unknown = null;
      const listen =
        (key: string | symbol) =>
        (...values: unknown[]) => {
          if (key === name) received = values;
          return null;
        };
      const handler = new Proxy({} as FrameHandler & FrameReaderOwner, {
        get: (_, key) => key !== "isClosingOrClosed" && listen(key),
      });
      return new FrameReader(handler, handler).push(bytes) ?? received;
    },
  });
}

function encodeStreamFrame(
  type: number,
  id: number,
  payload: Uint8Array = new Uint8Array(0),
): Uint8Array {
  const frame = new Uint8Array(tcp.frameHeaderBytes + payload.length);
  frame.set(tcp.encodeHeader(type, id, payload.length));
  frame.set(payload, tcp.frameHeaderBytes);
  return frame;
}

const id = 2 ** 33 + 4;
const token = encodeText("12345678");
const hello = {
  maxFrameBytes: 16_384,
  streamWindowBytes: 65_536,
  connectionWindowBytes: 1_048_576,
  streams: 100,
};
const controlMessages: ControlMessage[] = [
  { type: "credit", bidirectional: 100, unidirectional: 70_000 },
  { type: "stop", streamId: id, code: 5 },
  { type: "reset", streamId: 8, code: 6 },
];

const createRenewal = (message: RenewalMessage): Sample =>
  createSample(message, {
    encode: encodeRenewal,
    decode: (bytes) => objectOrEmpty(decodeRenewal(bytes)).message,
  });

export const transportFrames: Format = defineSamples({
  "tcp constants": createConstants({ alpn: tcpProtocol, ...transportCodes }),
  "tcp hello": createFrame("onHello", tcp.encodeHello, hello),
  "tcp open": createFrame("open", tcp.encodeOpen, id, "sample/1"),
  "tcp data": createFrame("data", encodeStreamFrame.bind(null, tcp.frameTypes.data), id, token),
  "tcp end": createFrame("end", encodeStreamFrame.bind(null, tcp.frameTypes.end), id),
  "tcp reset": createFrame("reset", tcp.frameFormat.reset, id, 5),
  "tcp stop": createFrame("stop", tcp.frameFormat.stop, id, 6),
  "tcp stream limit": createFrame("streamLimit", tcp.frameFormat.streamLimit, id, 70_000),
  "tcp connection limit": createFrame("connectionLimit", tcp.frameFormat.connectionLimit, 80_000),
  "tcp stream count": createFrame("streamCount", tcp.frameFormat.streamCount, 3, 4),
  "tcp ping": createFrame("onPing", tcp.encodePing, token),
  "tcp pong": createFrame("onPong", tcp.encodePong, token),
  "tcp close": createFrame("onRemoteClose", tcp.encodeClose, 7, "closing"),
  "quic constants": createConstants({ alpn: quicProtocol, endMark, abortMark, ...transportCodes }),
  "quic preamble": createSample(
    { kind: "complete", protocol: "sample/1", length: 10 },
    { encode: ({ protocol }) => encodePreamble(protocol), decode: decodePreamble },
  ),
  "quic renewal constants": createConstants({ alpn: renewalProtocol }),
  "quic renewal handshake": createRenewal({ type: "handshake", datagram: token }),
  "quic renewal switch": createRenewal({ type: "switch", writtenBytes: 70_000 }),
  "quic renewal drained": createRenewal({ type: "drained" }),
  "quic control stream": createSample(controlMessages, {
    encode: (messages) =>
      Buffer.concat([Uint8Array.of(controlVersion), ...messages.map(encodeControl)]),
    decode(bytes) {
      const messages: ControlMessage[] = [];
      return new ControlDecoder().push(bytes, (message) => messages.push(message)) ?? messages;
    },
  }),
});
