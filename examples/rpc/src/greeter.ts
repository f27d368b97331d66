/** The definition that the server and the client share. */
import { defineService, serverStream, textCodec, unary } from "@octopii/rpc";
import { z } from "zod";

export const address = `127.0.0.1:${process.env.PORT ?? 7400}`;

export const greeter = defineService("greeter", {
  greet: unary({
    request: z.object({ name: z.string().min(1, "A name is needed.") }),
    response: textCodec,
    idempotent: true,
  }),
  count: serverStream<void, number>(),
});
