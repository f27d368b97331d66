import { toRpcError } from "@octopii/core/client";
import { cborCodec, defineMethod, type Method } from "@octopii/rpc";
import type { EngineReader } from "../data/engine/engine.js";
import type { Link } from "../remote/client/connect.js";
import { getRelease, type Release } from "../schema/release.js";
import type { StoreParts } from "../schema/store-parts.js";
import { isRunByFramework } from "./io/process-kind.js";

/** How a process that could run a data directory's node describes itself to the one that does. */
export interface Claim extends Release {
  readonly isServer: boolean;
  /** Whether hot reload has loaded the code. An edit need not change the fingerprint. */
  readonly isReloaded: boolean;
  /** The wall time of the process's start, or of the reload. */
  readonly loadedAt: number;
}

/** The response to a {@link Claim}. */
export interface Owner {
  readonly fingerprint: string;
  /** Whether the fingerprint leaves out the handlers' text. */
  readonly ignoresText: boolean;
  /** Whether the node is closing, so that the caller can take over. */
  readonly isYielding: boolean;
}

export const claimMethod: Method<Claim, Owner> = defineMethod("octopii-store.v1.claim", {
  request: cborCodec<Claim>(),
  response: cborCodec<Owner>(),
});

/** Gives `openStore` access to a node below its retries, so that a call can outlive the node. */
export interface NodeLink extends Link {
  /** The rows that the node has applied. */
  readonly rows: EngineReader;
  closeWorkers(): Promise<void>;
  /** Returns true if the node will close for the claimant. By default it never does. */
  onClaim?: (claim: Claim) => boolean;
}

const links = new WeakMap<object, NodeLink>();

export const getNodeLink = (node: object): NodeLink => links.get(node) as NodeLink;

/** Records a node's link, and serves the claims of other processes. */
export function addNodeLink(parts: StoreParts, calls: Omit<NodeLink, "rows">): void {
  const { cluster, router, definition, machine } = parts;
  const link: NodeLink = { ...calls, rows: machine.rows };
  links.set(cluster, link);
  let code: Omit<Owner, "isYielding"> | undefined;
  router.handle(claimMethod, (claim, { peer }) => {
    try {
      cluster.checkPermission(peer, "edit");
    } catch (error) {
      throw toRpcError(error);
    }
    const ignoresText = isRunByFramework();
    code ??= { fingerprint: getRelease(definition, ignoresText).fingerprint, ignoresText };
    return { ...code, isYielding: link.onClaim?.(claim) ?? false };
  });
}
