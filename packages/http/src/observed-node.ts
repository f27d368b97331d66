import type { Node } from "@octopii/core";

/** A node of `@octopii/core`, or a node of `@octopii/store`, which has one as `cluster`. */
export type ObservedNode = Node | (Pick<Node, "instrument"> & { readonly cluster: Node });
