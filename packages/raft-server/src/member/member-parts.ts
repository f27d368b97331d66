import type { RaftNode } from "@octopii/raft";
import type { DataDirectory } from "../directory/data-directory.js";
import type { ResolvedStorageDependencies } from "../directory/storage-context.js";
import type { AddressBook } from "../membership/address-book.js";
import type { Peers } from "../network/peers/peers.js";
import type { MemberConfig } from "./member-options.js";

/** What a member has opened before it starts its bootstrap and its other background work. */
export interface MemberParts extends ResolvedStorageDependencies {
  readonly config: MemberConfig;
  readonly directory: DataDirectory;
  readonly peers: Peers;
  readonly raft: Omit<RaftNode<unknown>, "propose">;
  readonly addressBook: AddressBook;
}
