import {
  FrameReceiver,
  type FrameSender,
  type MultiplexerParts,
  noHello,
  type ReceiveLimits,
} from "@octopii/transport-common";
import { encodePong, type Hello } from "../wire/frame.js";
import type { FrameHandler } from "../wire/frame-reader.js";
import type { KeepAlive } from "./keep-alive.js";

/** The operations that {@link TcpFrameReceiver} calls on its connection. */
export interface ReceiverOwner {
  /** The peer sent its first frame, which means that it accepts this side. */
  onHello(): void;
  onRemoteClose(code: number, reason: string): void;
  /** Requests a flush, because there may be something to send. */
  wake(): void;
  /** False once the connection starts closing. */
  readonly acceptsFrames: boolean;
}

/** Adds the frames that concern the whole connection: hello, ping, pong and close. */
export class TcpFrameReceiver extends FrameReceiver<Uint8Array> implements FrameHandler {
  readonly #owner: ReceiverOwner;
  readonly #sender: FrameSender<Uint8Array>;
  readonly #keepAlive: KeepAlive;

  constructor(
    owner: ReceiverOwner,
    parts: MultiplexerParts<Uint8Array> & { readonly keepAlive: KeepAlive },
    limits: ReceiveLimits,
  ) {
    super(owner, parts, limits);
    this.#owner = owner;
    this.#sender = parts.sender;
    this.#keepAlive = parts.keepAlive;
  }

  get isDone(): boolean {
    return !this.#owner.acceptsFrames;
  }

  override hello(hello: Hello): string | null {
    const problem = super.hello(hello);
    if (problem === null) this.#owner.onHello();
    return problem;
  }

  ping(token: Uint8Array): string | null {
    if (!this.hasHello) return noHello;
    this.#sender.push(encodePong(token));
    this.#owner.wake();
    return null;
  }

  pong(token: Uint8Array): string | null {
    this.#keepAlive.onPong(token);
    return null;
  }

  close(code: number, reason: string): string | null {
    this.#owner.onRemoteClose(code, reason);
    return null;
  }
}
