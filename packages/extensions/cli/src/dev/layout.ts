import { join } from "node:path";

/** The paths of a certificate and its private key. */
export interface KeyPairPaths {
  readonly certificate: string;
  readonly privateKey: string;
}

/** The files of one node. */
export interface NodePaths extends KeyPairPaths {
  readonly config: string;
  /** The node's data directory. */
  readonly data: string;
  /** The stdout and stderr of the node's process, appended across restarts. */
  readonly log: string;
}

/** The files of a development cluster. */
export interface Layout {
  readonly directory: string;
  readonly manifest: string;
  readonly authority: KeyPairPaths;
  readonly client: KeyPairPaths & { readonly config: string };
  node(id: number): NodePaths;
}

/** @param directory - An absolute path. */
export function createLayout(directory: string): Layout {
  // The names match those of `octopii certs`, so that it can issue more certificates from this
  // cluster's authority.
  const keyPair = (name: string): KeyPairPaths => getKeyPairPaths(join(directory, name), name);
  return {
    directory,
    manifest: join(directory, "cluster.json"),
    authority: keyPair("authority"),
    client: { ...keyPair("client"), config: join(directory, "client.json") },
    node: (id) => {
      const folder = join(directory, `node-${id}`);
      return {
        ...keyPair(`node-${id}`),
        config: join(folder, "config.json"),
        data: join(folder, "data"),
        log: join(folder, "log.txt"),
      };
    },
  };
}

/** Returns the paths of `NAME.pem` and `NAME.key` in `directory`. */
export function getKeyPairPaths(directory: string, name: string): KeyPairPaths {
  return {
    certificate: join(directory, `${name}.pem`),
    privateKey: join(directory, `${name}.key`),
  };
}
