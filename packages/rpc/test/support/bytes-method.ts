import {
  bytesCodec,
  defineMethod,
  defineOneWay,
  type Method,
  type OneWayMethod,
} from "../../src/index.ts";

/** Defines a method whose request and response are bytes. */
export const bytesMethod = (name: string): Method<Uint8Array, Uint8Array> =>
  defineMethod(name, { request: bytesCodec, response: bytesCodec });

/** Defines a one-way method whose message is bytes. */
export const bytesOneWay = (name: string): OneWayMethod<Uint8Array> =>
  defineOneWay(name, bytesCodec);
