import type { CreateError } from "@octopii/transport-common";
import { TcpTransportError } from "../errors.js";

/**
 * Creates the errors that shared code throws. It is not in errors.ts because published declarations
 * must not import a private package.
 */
export const createError: CreateError = (code, message, options) =>
  new TcpTransportError(`OCTOPII_TCP_${code}`, message, options);
