import { useEffect, useState } from "preact/hooks";
import { getMessage } from "./format.ts";

/** The last result, which stays while later attempts fail. */
export interface Polled<Data> {
  readonly data?: Data | undefined;
  readonly error?: string | undefined;
}

/** Returns the result of `read`, and renders again if an event of this type has changed it. */
export function useEventValue<Value>(type: string, read: () => Value): Value {
  const [value, setValue] = useState(read);
  useEffect(() => {
    const update = () => setValue(read);
    addEventListener(type, update);
    update();
    return () => removeEventListener(type, update);
  }, []);
  return value;
}

/**
 * Calls `load` again after each result.
 * @param id - Identifies what `load` returns. A new one discards the result.
 */
export function usePoll<Data>(
  id: string,
  load: (signal: AbortSignal) => Promise<Data>,
  getIntervalMs: (data: Data | undefined) => number = () => 1_000,
): Polled<Data> {
  const [state, setState] = useState<Polled<Data> & { id: string }>({ id });
  // A hidden tab makes no requests.
  const isVisible = useEventValue("visibilitychange", () => !document.hidden);
  useEffect(() => {
    if (!isVisible) return undefined;
    const controller = new AbortController();
    const { signal } = controller;
    const poll = async (): Promise<void> => {
      if (signal.aborted) return;
      const result: Polled<Data> = await load(signal).then(
        (data) => ({ data, error: undefined }),
        (error: unknown) => ({ error: getMessage(error) }),
      );
      if (signal.aborted) return;
      setState((old) => ({ ...(old.id === id && old), id, ...result }));
      setTimeout(() => void poll(), getIntervalMs(result.data));
    };
    void poll();
    return () => controller.abort();
  }, [id, isVisible]);
  return state.id === id ? state : {};
}

/** Resolves a path below the page, which may be mounted at any prefix. */
export const locate = (path: string): string =>
  location.origin + location.pathname.replace(/\/?$/, `/${path}`);
