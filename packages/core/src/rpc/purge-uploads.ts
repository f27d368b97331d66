import type { NodeParts } from "../context/node-parts.ts";
import type { UploadCollector } from "../files/leader/upload-collector.ts";
import { collectUploadsMethod } from "../protocol/file-methods.ts";
import type { AttemptLimits } from "../protocol/retry.ts";
import type { PurgedUploads } from "../types/files.ts";
import type { Forwarder } from "./forwarder.ts";

interface PurgeParts extends NodeParts {
  readonly forwarder: Forwarder;
  readonly uploads: UploadCollector | undefined;
}

/** Makes the leader run {@link UploadCollector.purge}. Makes one attempt. */
export async function purgeUploads(
  { group, forwarder, uploads }: PurgeParts,
  ignoreGrace: boolean,
  limits: AttemptLimits,
): Promise<PurgedUploads> {
  await group.raft.readIndex(limits);
  // A leader of an older release lacks the method, but its cluster has no uploads either.
  if (uploads === undefined || group.stateMachine.files.uploadCount === 0)
    return { deletedCount: 0, youngCount: 0 };
  const call = {
    method: collectUploadsMethod,
    request: ignoreGrace,
    runHere: (left: AttemptLimits) => uploads.purge(ignoreGrace, left),
    context: undefined,
    onLeaderChange: "abandon",
  } as const;
  return forwarder.run(call, limits);
}
