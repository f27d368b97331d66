import type { ConnectionClose } from "@octopii/interfaces";
import { transportCodes } from "./close.ts";

/** Closes that either transport can initiate. */
export const closes: Readonly<
  Record<"transportClosed" | "dialAborted" | "idleTimeout" | "handshakeTimeout", ConnectionClose>
> = {
  transportClosed: {
    by: "local",
    code: transportCodes.transportClosed,
    reason: "transport closed",
  },
  dialAborted: { by: "local", code: transportCodes.transportClosed, reason: "dial aborted" },
  idleTimeout: { by: "timeout", code: transportCodes.idleTimeout, reason: "idle timeout" },
  handshakeTimeout: {
    by: "timeout",
    code: transportCodes.idleTimeout,
    reason: "handshake timeout",
  },
};
