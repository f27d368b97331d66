export type { ObservedNode } from "./observed-node.js";
