import type { RaftNode } from "@octopii/raft";
import type { DataDirectory } from "../directory/data-directory.ts";
import type { ResolvedStorageDependencies } from "../directory/storage-context.ts";
import type { AddressBook } from "../membership/address-book.ts";
import type { Peers } from "../network/peers/peers.ts";
import type { MemberConfig } from "./member-options.ts";

/** What a member has opened before it starts its bootstrap and its other background work. */
export interface MemberParts extends ResolvedStorageDependencies {
  readonly config: MemberConfig;
  readonly directory: DataDirectory;
  readonly peers: Peers;
  readonly raft: Omit<RaftNode<unknown>, "propose">;
  readonly addressBook: AddressBook;
}
