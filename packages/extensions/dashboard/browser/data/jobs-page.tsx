import { Fragment } from "preact";
import { useState } from "preact/hooks";
import { formatCompact, formatCount, formatDuration } from "../shared/format.ts";
import { Grid } from "../shared/grid.tsx";
import { type Output, useRead, write } from "./api.ts";
import {
  Action,
  Drawer,
  Empty,
  Failure,
  getPaging,
  NavLink,
  OpenableRow,
  Pager,
} from "./controls.tsx";
import { navigate, type PageProps, type Route } from "./route.ts";
import { formatJson, reveal, revealLines, Time, Value } from "./value.tsx";

type JobType = Output<"jobTypes">[number];
type Job = NonNullable<Output<"job">>;

/** The tone of each state, and the time that the list shows for it. */
const states = {
  failed: ["bad", "Failed", "finishedAt"],
  active: ["accent", "Started", "startedAt"],
  waiting: ["warn", "Enqueued", "enqueuedAt"],
  delayed: ["", "Due", "dueAt"],
  blocked: ["", "Enqueued", "enqueuedAt"],
  completed: ["good", "Completed", "finishedAt"],
  cancelled: ["", "Cancelled", "finishedAt"],
} as const;
const stateNames = Object.keys(states) as Job["state"][];
const capitalize = (text: string) => text.charAt(0).toUpperCase() + text.slice(1);

export function JobsPage(props: PageProps) {
  const { route, store } = props;
  const { data: types, error } = useRead("jobTypes", null);
  const type = types?.find(({ name }) => name === route.type) ?? types?.[0];
  return (
    <>
      <Failure error={error} />
      <Empty items={types}>This store has no job types.</Empty>
      {type && (
        <div class="split">
          <section class="list">
            <nav id="types">{types?.map((one) => renderType(one, one === type))}</nav>
          </section>
          <JobList key={type.name} {...props} type={type} />
        </div>
      )}
      {route.job !== undefined && (
        <JobDetails
          key={route.job}
          id={route.job}
          mayEdit={store.mayEdit}
          onClose={() => navigate({ ...route, job: undefined })}
        />
      )}
    </>
  );
}

function renderType({ name, counts, isPaused }: JobType, isCurrent: boolean) {
  const unfinished = counts.active + counts.waiting + counts.delayed + counts.blocked;
  return (
    <NavLink key={name} route={{ page: "jobs", type: name }} label={name} isCurrent={isCurrent}>
      {isPaused && <span class="badge warn">paused</span>}
      {counts.failed > 0 && (
        <span class="badge bad" title="Failed">
          {formatCompact(counts.failed)}
        </span>
      )}
      <small title="Unfinished">{formatCompact(unfinished)}</small>
    </NavLink>
  );
}

function JobList({ route, store, type }: PageProps & { readonly type: JobType }) {
  const { name, counts } = type;
  const [firstState] = useState(stateNames.find((one) => counts[one] > 0) ?? "waiting");
  const state = stateNames.find((one) => one === route.state) ?? firstState;
  const paging = getPaging(route, { type: name, state });
  const { data, error } = useRead("jobs", { name, state, cursor: paging.cursor });
  const [, timeHeading, timeField] = states[state];
  const isCompleted = state === "completed";
  const headings = ["Id", "#Attempts", timeHeading, isCompleted ? "Result" : "Input", ""];
  const selection = { page: "jobs", type: name, state };
  const here = paging.toRoute(paging.cursors);
  return (
    <section class="stack">
      <TypeHeader route={here} type={type} mayEdit={store.mayEdit} />
      <nav id="states" class="tabs">
        {stateNames.map((one) => (
          <NavLink
            key={one}
            route={{ ...selection, state: one }}
            label={capitalize(one)}
            isCurrent={one === state}
          >
            <span class={`badge ${counts[one] > 0 ? states[one][0] : ""}`}>
              {formatCount(counts[one])}
            </span>
          </NavLink>
        ))}
      </nav>
      <Failure error={error} />
      {Boolean(data?.jobs.length) && (
        <Grid id="jobs" headings={headings}>
          {data?.jobs.map((job) => (
            <OpenableRow
              key={job.id}
              label={job.id}
              onOpen={() => navigate({ ...here, job: job.id })}
            >
              <td class="number">{job.attempts}</td>
              <td>
                <Time time={job[timeField]} isShort />
              </td>
              <td class="wide">
                <Value value={isCompleted ? job.result : job.input} />
                {job.error && <div class="error bad">{reveal(job.error.message)}</div>}
              </td>
              <td class="actions">{store.mayEdit && renderActions(job)}</td>
            </OpenableRow>
          ))}
        </Grid>
      )}
      <Empty items={data?.jobs}>No {state} jobs.</Empty>
      <Pager {...paging} items={data?.jobs} next={data?.cursor} />
    </section>
  );
}

function TypeHeader(props: { route: Route; type: JobType; mayEdit: boolean }) {
  const { name, counts, isPaused, attempts, oldestWaitingMs } = props.type;
  const action = isPaused ? "resume" : "pause";
  const facts = [
    `${formatCount(attempts.failed)} of ${formatCount(attempts.ended)} attempts failed`,
    attempts.ended > 0 && `mean ${formatDuration(attempts.durationMs / attempts.ended)}`,
    oldestWaitingMs > 0 && `oldest waiting ${formatDuration(oldestWaitingMs)}`,
  ];
  return (
    <div class="toolbar">
      <h2>
        {reveal(name)} <small>{facts.filter(Boolean).join(" · ")}</small>
      </h2>
      <input
        aria-label="Job id"
        placeholder="Open a job by id"
        onChange={({ currentTarget: input }) => {
          navigate({ ...props.route, job: input.value.trim() || undefined });
          input.value = "";
        }}
      />
      {props.mayEdit && counts.failed > 0 && (
        <Action label="Retry all failed" isDestructive run={() => write("retryJobs", { name })} />
      )}
      {props.mayEdit && !name.startsWith("timer:") && (
        <Action
          label={capitalize(action)}
          run={() => write("controlJob", { action, target: name })}
        />
      )}
    </div>
  );
}

function renderActions({ id, state }: Job) {
  const isFinished = state === "completed" || state === "cancelled";
  const actions = state === "failed" ? (["retry", "delete"] as const) : undefined;
  return (actions ?? [isFinished ? ("delete" as const) : ("cancel" as const)]).map((action) => (
    <Action
      key={action}
      label={capitalize(action)}
      isDestructive={action !== "retry"}
      run={() => write("controlJob", { action, target: id })}
    />
  ));
}

function JobDetails(props: { id: string; mayEdit: boolean; onClose: () => void }) {
  const { data: job, error } = useRead("job", { id: props.id });
  return (
    <Drawer title={`Job ${props.id}`} onClose={props.onClose}>
      <Failure error={error} />
      {job === null && <p class="empty">This job does not exist, or is no longer kept.</p>}
      {job && props.mayEdit && <div class="toolbar">{renderActions(job)}</div>}
      {job && <JobFacts job={job} />}
    </Drawer>
  );
}

function JobFacts({ job }: { readonly job: Job }) {
  const { state, error, input, progress, result } = job;
  const renderTime = (time: number | undefined) => time && <Time time={time} />;
  const facts = {
    Type: reveal(job.name),
    State: <span class={`badge ${states[state][0]}`}>{state}</span>,
    Attempts: job.attempts,
    Priority: job.priority,
    Group: job.group && reveal(job.group),
    Key: job.key && reveal(job.key),
    Enqueued: renderTime(job.enqueuedAt),
    Due: renderTime(job.dueAt),
    Started: renderTime(job.startedAt),
    Finished: renderTime(job.finishedAt),
  };
  const format = (value: unknown) => (value === undefined ? undefined : formatJson(value));
  const blocks = {
    Error: error && revealLines([error.code, error.message].filter(Boolean).join(": ")),
    Stack: error?.stack && revealLines(error.stack),
    Input: format(input),
    Progress: format(progress),
    Result: format(result),
  };
  const isPresent = ([, content]: [string, unknown]) => content !== undefined;
  return (
    <>
      <dl>
        {Object.entries(facts)
          .filter(isPresent)
          .map(([name, content]) => (
            <Fragment key={name}>
              <dt>{name}</dt>
              <dd>{content}</dd>
            </Fragment>
          ))}
      </dl>
      {Object.entries(blocks)
        .filter(isPresent)
        .map(([name, text]) => (
          <div key={name}>
            <h3>{name}</h3>
            <pre class={name === "Error" ? "bad" : ""}>{text}</pre>
          </div>
        ))}
    </>
  );
}
