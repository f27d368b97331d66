import type { ComponentChildren, RefObject } from "preact";
import { useLayoutEffect, useRef, useState } from "preact/hooks";
import { getMessage } from "../shared/format.ts";
import { useEventValue } from "../shared/use-poll.ts";
import { navigate, type Route, toHref } from "./route.ts";
import { formatJson, reveal, revealLines } from "./value.tsx";

export function Failure({ error }: { readonly error: string | undefined }) {
  if (error === undefined) return null;
  return (
    <div class="notice bad" role="alert">
      {revealLines(error)}
    </div>
  );
}

/** The last action's error. It is not kept in the action's row, which may vanish meanwhile. */
let actionError: string | undefined;

function setActionError(error: string | undefined): void {
  actionError = error;
  dispatchEvent(new Event("actionerror"));
}
const clearActionError = (): void => setActionError(undefined);
addEventListener("hashchange", clearActionError);

/** Shows the error of an action at the bottom of the view, wherever its list is scrolled to. */
export function ActionFailure() {
  const error = useEventValue("actionerror", () => actionError);
  if (error === undefined) return null;
  return (
    <div class="notice bad pinned">
      <div role="alert">{revealLines(error)}</div>
      <button type="button" onClick={clearActionError}>
        Dismiss
      </button>
    </div>
  );
}

/** Explains an empty list, or one that has not arrived. */
export function Empty(props: {
  readonly items: readonly unknown[] | undefined;
  readonly children: ComponentChildren;
}) {
  if (props.items?.length) return null;
  return <p class="empty">{props.items === undefined ? "Loading…" : props.children}</p>;
}

export function NavLink(props: {
  readonly route: Route;
  readonly isCurrent: boolean;
  readonly label: string;
  readonly children?: ComponentChildren;
}) {
  return (
    <a href={toHref(props.route)} aria-current={props.isCurrent}>
      <span>{reveal(props.label)}</span>
      {props.children}
    </a>
  );
}

/** About how long a person needs to notice that the target of a click has changed. */
const settleMs = 500;

/**
 * Whether a button has stayed in place for `settleMs`. Lists follow the store, so the button of
 * another row can move under the pointer just before a click. A dialog shows only one item.
 */
function useIsSettled(button: RefObject<HTMLButtonElement | null>): boolean {
  const [isSettled, setIsSettled] = useState(false);
  const last = useRef<{ top: number; timer: ReturnType<typeof setTimeout> } | undefined>(undefined);
  useLayoutEffect(() => {
    if (button.current?.closest("dialog") !== null) return setIsSettled(true);
    const top = button.current.getBoundingClientRect().top + scrollY;
    if (last.current !== undefined && Math.abs(last.current.top - top) < 2) return;
    clearTimeout(last.current?.timer);
    last.current = { top, timer: setTimeout(() => setIsSettled(true), settleMs) };
    setIsSettled(false);
  });
  return isSettled;
}

/** The first click of a double click may have moved another row under the pointer. */
const isRepeated = (event: MouseEvent): boolean => event.detail > 1;

/** A button that runs a write. With `isDestructive`, it takes a second click to confirm. */
export function Action(props: {
  readonly label: string;
  readonly run: () => Promise<unknown>;
  readonly isDestructive?: boolean;
  readonly isPrimary?: boolean;
}) {
  const [state, setState] = useState<"idle" | "confirming" | "running">("idle");
  const button = useRef<HTMLButtonElement>(null);
  // The first click of a confirmation has already chosen the row.
  const isReady = useIsSettled(button) || state === "confirming";
  const click = (event: MouseEvent): void => {
    event.stopPropagation();
    if (isRepeated(event) || !isReady) return;
    if (props.isDestructive && state === "idle") return setState("confirming");
    setState("running");
    clearActionError();
    void props
      .run()
      .catch((error: unknown) => setActionError(`${props.label}: ${getMessage(error)}`))
      .finally(() => setState("idle"));
  };
  return (
    <button
      type="button"
      class={props.isDestructive ? "bad" : props.isPrimary ? "primary" : ""}
      ref={button}
      disabled={state === "running"}
      aria-disabled={!isReady}
      onClick={click}
      onBlur={() => state === "confirming" && setState("idle")}
    >
      {state === "confirming" ? `Confirm: ${props.label.toLowerCase()}` : props.label}
    </button>
  );
}

/** A modal panel with the details of one item. */
export function Drawer(props: {
  readonly title: string;
  readonly onClose: () => void;
  readonly children: ComponentChildren;
}) {
  const dialog = useRef<HTMLDialogElement>(null);
  useLayoutEffect(() => {
    dialog.current?.showModal();
    clearActionError();
    return clearActionError;
  }, []);
  return (
    <dialog ref={dialog} onClose={props.onClose} aria-label={reveal(props.title)}>
      <div class="stack">
        <div class="toolbar">
          <h2>{reveal(props.title)}</h2>
          <button type="button" onClick={() => dialog.current?.close()}>
            Close
          </button>
        </div>
        {props.children}
      </div>
      <ActionFailure />
    </dialog>
  );
}

/** A drawer with the whole of a value that its list shortens. */
export function ValueDrawer(props: {
  readonly title: string;
  readonly label: string;
  readonly value: unknown;
  readonly onClose: () => void;
}) {
  return (
    <Drawer title={props.title} onClose={props.onClose}>
      <div>
        <h3>{props.label}</h3>
        <pre>{props.value === undefined ? "None" : formatJson(props.value)}</pre>
      </div>
    </Drawer>
  );
}

/** A row that opens its details. Its first cell is a button, for the keyboard. */
export function OpenableRow(props: {
  readonly label: string;
  readonly onOpen: () => void;
  readonly class?: string;
  readonly children: ComponentChildren;
}) {
  return (
    <tr
      class={`opens ${props.class ?? ""}`}
      onClick={(event) => isRepeated(event) || props.onOpen()}
    >
      <td>
        <button type="button" class="link key">
          {reveal(props.label)}
        </button>
      </td>
      {props.children}
    </tr>
  );
}

/** The cursors of the pages up to the current one. */
interface Paging {
  readonly cursor: string | undefined;
  readonly cursors: readonly string[];
  /** Returns the route of the page at the last of these cursors. */
  readonly toRoute: (cursors: readonly string[]) => Route;
}

/**
 * Reads the cursors from the route, so that a reload keeps the page.
 * @param shown - What the page has selected. If the route names something else, such as a table
 *   that no longer exists, its cursors do not apply.
 */
export function getPaging(route: Route, shown: Route = {}): Paging {
  const isShown = Object.entries(shown).every(([name, value]) => route[name] === value);
  const cursors = isShown && route.after ? route.after.split(" ") : [];
  const toRoute = (next: readonly string[]): Route => ({
    ...route,
    ...shown,
    after: next.join(" ") || undefined,
  });
  return { cursor: cursors.at(-1), cursors, toRoute };
}

/** Returns to the previous page when the last one has become empty. */
export function Pager(
  props: Paging & { items: readonly unknown[] | undefined; next: string | undefined },
) {
  const { cursors, toRoute, items, next } = props;
  useLayoutEffect(() => {
    // The empty page leaves the history, because Back would otherwise return here at once.
    if (items?.length === 0 && next === undefined && cursors.length > 0)
      location.replace(toHref(toRoute(cursors.slice(0, -1))));
  });
  if (cursors.length === 0 && next === undefined) return null;
  return (
    <div class="toolbar">
      <span class="muted end">Page {cursors.length + 1}</span>
      <button
        type="button"
        disabled={cursors.length === 0}
        onClick={() => navigate(toRoute(cursors.slice(0, -1)))}
      >
        Previous
      </button>
      <button
        type="button"
        disabled={next === undefined}
        onClick={() => navigate(toRoute([...cursors, next as string]))}
      >
        Next
      </button>
    </div>
  );
}
