import type { PeerIdentity } from "@octopii/interfaces";

/**
 * An operation that a peer requests from a node. Most are named after the method of `Client`.
 * - `propose` includes opening and closing a session.
 * - `join`: a node that is not a member adds its own ID as a learner.
 * - `offer`: a shipping lane transfer to the node.
 * - `fetch`: a request for a file on the shipping lane.
 * - `readFile` (`open` and `stat`), `listFiles`, `putFile`, `deleteFile`: calls on `client.files`.
 * - `edit`: an operator changes the application's state directly, such as a row of a store.
 */
export type NodeOperation =
  | "status"
  | "query"
  | "propose"
  | "offer"
  | "fetch"
  | "readFile"
  | "listFiles"
  | "putFile"
  | "deleteFile"
  | "join"
  | "snapshot"
  | "backup"
  | "edit"
  | "revoke"
  | "addLearner"
  | "addVoter"
  | "promote"
  | "demote"
  | "replace"
  | "remove"
  | "updateAddress"
  | "transfer"
  | "skip"
  | "resetTime"
  | "claimBackup"
  | "turnOffBackup";

/**
 * Returns true to permit an operation that the peer's role already permits.
 * @param name - For a call on replicated files, the file's name, or the prefix of `listFiles`.
 */
export type Authorize = (peer: PeerIdentity, operation: NodeOperation, name?: string) => boolean;
