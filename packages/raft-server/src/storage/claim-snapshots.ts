import { createArgumentError } from "@octopii/common";
import type { FileSystem, NodeId } from "@octopii/interfaces";
import type { GroupId } from "@octopii/raft";
import { readTextFile, replaceTextFile } from "./files.ts";
import { SnapshotError } from "./snapshot-format.ts";

const formatVersion = 1;

interface Claim {
  readonly group: GroupId;
  readonly id: NodeId;
  readonly initialVoters: readonly NodeId[] | undefined;
}

const getFileName = (group: GroupId, id: NodeId): string => `group-${group}.node-${id}.owner`;

/**
 * Reserves a group of an existing snapshot directory with the file `group-G.node-N.owner`. Two
 * nodes would restore each other's state, and delete each other's snapshots. A lock would not
 * prevent that, because they may use the directory in turn.
 *
 * The name identifies the owner, so a damaged file locks nobody out. The file holds JSON: `format`,
 * and the `initialVoters` of the node's last start.
 * @returns The voters that were recorded before, or null.
 */
export async function claimSnapshots(
  fileSystem: FileSystem,
  directory: string,
  { group, id, initialVoters }: Claim,
): Promise<readonly NodeId[] | null> {
  const name = getFileName(group, id);
  const pattern = new RegExp(`^group-${group}\\.node-(\\d+)\\.owner$`);
  const findRival = async (): Promise<string | undefined> =>
    (await fileSystem.readDirectory(directory))
      .map((one) => pattern.exec(one)?.[1])
      .find((owner) => owner !== undefined && owner !== `${id}`);
  let rival = await findRival();
  if (rival === undefined) {
    const text = await readTextFile(fileSystem, `${directory}/${name}`);
    const { format, initialVoters: stored } = parseClaim(text);
    if (typeof format === "number" && format > formatVersion)
      throw new SnapshotError(
        "OCTOPII_RAFT_SNAPSHOT_VERSION_UNKNOWN",
        `${directory}/${name} has format ${format}, but this release reads format ${formatVersion}. Run the release that wrote it, or a newer one.`,
        { details: { path: `${directory}/${name}`, version: format } },
      );
    const next = `${JSON.stringify({ format: formatVersion, initialVoters })}\n`;
    if (text === null || (initialVoters !== undefined && text !== next))
      await replaceTextFile(fileSystem, directory, name, next);
    if (text !== null) return format === formatVersion && Array.isArray(stored) ? stored : null;
    // Of two nodes that start at once, at least the later one now sees both files.
    rival = await findRival();
    if (rival === undefined) return null;
    await fileSystem.remove(`${directory}/${name}`);
  }
  throw createArgumentError(
    "FileSnapshotStorage",
    `the snapshots of group ${group} in ${directory} belong to node ${rival}, not to node ${id}. Give each node its own directory. If node ${id} has taken over the whole storage of node ${rival}, delete ${getFileName(group, Number(rival))} there`,
  );
}

/** A missing or damaged file has no fields. */
function parseClaim(text: string | null): { format?: unknown; initialVoters?: unknown } {
  try {
    return JSON.parse(text ?? "") ?? {};
  } catch {
    return {};
  }
}
