import type { Index, SnapshotStorage } from "@octopii/raft";
import { memberGroup } from "@octopii/raft-server/internal";

type Secure = (index: Index) => Promise<void>;

/** Delays the commit of a snapshot until the files in the log before it are saved. */
export class SnapshotGate {
  readonly #secure = Promise.withResolvers<Secure>();
  readonly #mayHaveFiles: (index: Index) => boolean;

  /** @param mayHaveFiles - Whether the log up to an index may have a file that has no copy. */
  constructor(mayHaveFiles: (index: Index) => boolean) {
    this.#mayHaveFiles = mayHaveFiles;
  }

  /** Raft starts before the node's features, so a snapshot may have to wait for this call. */
  attach(secure: Secure): void {
    this.#secure.resolve(secure);
  }

  wrap(storage: SnapshotStorage): SnapshotStorage {
    return {
      create: async (group, metadata) => {
        const writer = await storage.create(group, metadata);
        return {
          write: (chunk) => writer.write(chunk),
          commit: async () => {
            if (group === memberGroup && this.#mayHaveFiles(metadata.index)) {
              const secure = await this.#secure.promise;
              await secure(metadata.index);
            }
            await writer.commit();
          },
          abort: () => writer.abort(),
        };
      },
      list: (group) => storage.list(group),
      read: (group, index) => storage.read(group, index),
      removeBelow: (group, index) => storage.removeBelow(group, index),
    };
  }
}
