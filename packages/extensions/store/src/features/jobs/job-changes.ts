import { cancelTimer, retryTimer } from "../timers/queue.ts";
import type { GroupRow } from "./job-groups.ts";
import { isFinished, type JobRow, type JobWriter } from "./job-rows.ts";
import { countStartsLeft } from "./rate-limit.ts";
import { deadLetterKeyPrefix, timerPrefix } from "./shared.ts";

/** Changes one job. Returns false if the change does not apply to its state. */
type JobChange = (writer: JobWriter, id: string, job: JobRow) => boolean;

export type JobAction = "cancel" | "retry" | "promote" | "delete";

/** The changes that `JobTable` applies to one job, and `JobClient` also to all jobs of a type. */
export const jobChanges: Readonly<Record<JobAction, JobChange>> = {
  cancel(writer, id, job) {
    if (isFinished(job)) return false;
    if (job.state === "active") writer.update(id, job, { isCancelled: true });
    else writer.finish(id, job, "cancelled");
    return true;
  },

  retry(writer, id, job) {
    if (job.state !== "failed") return false;
    const { name, priority, key, traceContext, dueAt = 0 } = job;
    const [group, , limits] = job.group ?? [];
    const { tx } = writer;
    writer.remove(id, job, true);
    const kept = {
      ...(priority && { priority }),
      ...(key && { key }),
      ...(traceContext && { traceContext }),
    };
    if (name.startsWith(timerPrefix))
      retryTimer(tx, id, name.slice(timerPrefix.length), key as string);
    else {
      // A pending `onDeadLetter` command could otherwise record a failure after the job succeeds.
      cancelTimer(tx, deadLetterKeyPrefix + id);
      if (group !== undefined && limits !== undefined && !writer.groups.get(group))
        writer.setLimits(group, limits);
      writer.add(id, { name, at: Math.max(tx.now, dueAt), attempts: 0, ...kept }, group);
    }
    return true;
  },

  promote(writer, id, job) {
    if (job.state !== "delayed") return false;
    const { now } = writer.tx;
    if (job.group !== undefined) {
      const [groupId] = job.group;
      const { starts, limits } = writer.groups.get(groupId) as GroupRow;
      if (countStartsLeft({ starts }, limits.rateLimit, now) === 0) return false;
      // End the waits of a `RetryAfterError` too, or they would keep the job from being claimed.
      delete writer.groups.edit(groupId).limitedUntil;
    }
    delete writer.editType(job.name).limitedUntil;
    writer.requeue(id, job, now);
    return true;
  },

  delete(writer, id, job) {
    if (isFinished(job)) writer.remove(id, job);
    return isFinished(job);
  },
};
