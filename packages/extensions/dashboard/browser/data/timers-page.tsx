import { useState } from "preact/hooks";
import { formatCompact } from "../shared/format.ts";
import { Grid } from "../shared/grid.tsx";
import { type Output, useRead, write } from "./api.ts";
import {
  Action,
  Empty,
  Failure,
  getPaging,
  NavLink,
  OpenableRow,
  Pager,
  ValueDrawer,
} from "./controls.tsx";
import type { PageProps, Route } from "./route.ts";
import { reveal, Time, Value } from "./value.tsx";

const labels = { retry: "Run now", cancel: "Cancel", pause: "Pause", resume: "Resume" };

export function TimersPage({ route, store }: PageProps) {
  const { data: commands, error } = useRead("timerCommands", null);
  const current = commands?.find(({ command }) => command === route.command) ?? commands?.[0];
  return (
    <>
      <Failure error={error} />
      <Empty items={commands}>No timer is pending.</Empty>
      {current && (
        <div class="split">
          <section class="list">
            <nav id="commands">
              {commands?.map(({ command, isPaused, pending }) => (
                <NavLink
                  key={command}
                  route={{ page: "timers", command }}
                  label={command}
                  isCurrent={command === current.command}
                >
                  {isPaused && <span class="badge warn">paused</span>}
                  <small>{formatCompact(pending) + (pending >= 10_000 ? "+" : "")}</small>
                </NavLink>
              ))}
            </nav>
          </section>
          <TimerList key={current.command} {...current} route={route} mayEdit={store.mayEdit} />
        </div>
      )}
    </>
  );
}

function TimerList(
  props: Output<"timerCommands">[number] & { readonly route: Route; readonly mayEdit: boolean },
) {
  const { command, isPaused, isProtected } = props;
  const paging = getPaging(props.route, { command });
  const [opened, setOpened] = useState<{ title: string; value: unknown }>();
  const { data, error } = useRead("timers", { command, cursor: paging.cursor });
  const renderAction = (action: keyof typeof labels, target: string | undefined) =>
    props.mayEdit &&
    !isProtected &&
    target !== undefined && (
      <Action
        label={labels[action]}
        isDestructive={action === "cancel"}
        run={() => write("controlTimer", { action, target })}
      />
    );
  return (
    <section class="stack">
      <div class="toolbar">
        <h2>
          {reveal(command)} {isProtected && <small>managed by a module</small>}
        </h2>
        {renderAction(isPaused ? "resume" : "pause", command)}
      </div>
      <Failure error={error} />
      <Grid id="timers" headings={["Key", "Due", "#Attempts", "Input", ""]}>
        {data?.timers.map(({ key, dueAt, attempts, input }, index) => (
          <OpenableRow
            key={key ?? index}
            label={key ?? "–"}
            onOpen={() => setOpened({ title: `Timer ${key ?? command}`, value: input })}
          >
            <td>
              <Time time={dueAt} isShort />
            </td>
            <td class="number">{attempts}</td>
            <td class="wide">
              <Value value={input} />
            </td>
            <td class="actions">
              {renderAction("retry", key)}
              {renderAction("cancel", key)}
            </td>
          </OpenableRow>
        ))}
      </Grid>
      <Empty items={data?.timers}>No timer is pending.</Empty>
      <Pager {...paging} items={data?.timers} next={data?.cursor} />
      {opened && <ValueDrawer {...opened} label="Input" onClose={() => setOpened(undefined)} />}
    </section>
  );
}
