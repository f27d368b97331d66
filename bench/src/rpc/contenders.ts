import type { Contender } from "./contender.js";
import { grpc } from "./grpc.js";
import { createOctopii } from "./octopii.js";

export type ContenderName = "tcp" | "quic" | "grpc";

export const contenders: Readonly<Record<ContenderName, Contender>> = {
  tcp: createOctopii("tcp"),
  quic: createOctopii("quic"),
  grpc,
};
