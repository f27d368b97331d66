import { readU32 } from "@octopii/common";
import type { Codec } from "../codecs/codec.ts";
import type { FrameProblem } from "../frames/frame-decoder.ts";
import {
  frameFlags,
  frameTypes,
  isValidStreamBody,
  rpcStreamCodes,
} from "../frames/frame-format.ts";
import { MessageReceiver, type ReceiverLink } from "./message-receiver.ts";
import { MessageSender, type SenderLink } from "./message-sender.ts";

/**
 * Both directions of a streaming call, on either side of the connection.
 *
 * All calls of a client share one transport stream, so pausing that stream for one slow reader
 * would stall the other calls. Each direction of a call therefore has its own flow control. The
 * sender starts with `streamWindowBytes` of credit, and spends it on each frame. The receiver
 * returns it in CREDIT frames as the application reads. Any positive credit allows one more
 * message, so a message that is larger than the window can still be sent. The receiver grants
 * more while its reader keeps up, as `WindowPool` describes.
 *
 * A caller whose `UploadBudget` is used up holds its next message back, and sends a CREDIT of 0
 * bytes. The server returns a CREDIT of 0 bytes once the handler waits for that message.
 */
export class Duplex<Sent = unknown, Received = unknown> {
  readonly sender: MessageSender<Sent>;
  readonly receiver: MessageReceiver<Received>;
  readonly #isServer: boolean;

  constructor(link: SenderLink & ReceiverLink, sent: Codec<Sent>, received: Codec<Received>) {
    this.#isServer = link.server !== undefined;
    this.sender = new MessageSender(link, sent);
    this.receiver = new MessageReceiver(link, received);
  }

  /** Handles a MESSAGE, BATCH, CREDIT or END frame whose body is `bytes[start, end)`. */
  onFrame(
    type: number,
    flags: number,
    bytes: Uint8Array,
    start: number,
    end: number,
  ): FrameProblem | null {
    // `subarray` could return a Buffer, whose `slice` does not copy.
    const body = new Uint8Array(bytes.buffer, bytes.byteOffset + start, end - start);
    if (!isValidStreamBody(type, body))
      return { code: rpcStreamCodes.malformedFrame, reason: `Malformed frame of type ${type}.` };
    if (type === frameTypes.end) {
      this.receiver.end();
      return null;
    }
    if (type === frameTypes.credit && readU32(body, 0) === 0) {
      if (this.#isServer) this.receiver.reportDemand();
      else this.sender.onDemand();
      return null;
    }
    const isAllowed =
      type === frameTypes.credit
        ? this.sender.grant(readU32(body, 0))
        : this.receiver.push(type === frameTypes.batch, body, (flags & frameFlags.growable) !== 0);
    if (isAllowed) return null;
    const reason = "The peer violated the flow control of a streaming call.";
    return { code: rpcStreamCodes.flowControl, reason };
  }
}
