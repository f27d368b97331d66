interface Page extends EventTarget {
  readonly document?: { readonly hidden: boolean };
}

/**
 * Calls `listener` with whether the page is visible, now and after each change. Outside a browser
 * it is always visible.
 * @returns A function that undoes this call.
 */
export function watchVisibility(listener: (isVisible: boolean) => void): () => void {
  const page = globalThis as unknown as Page;
  const { document } = page;
  const types = document ? ["visibilitychange", "pagehide", "pageshow"] : [];
  const onEvent = ({ type }: Event): void => listener(type !== "pagehide" && !document?.hidden);
  for (const type of types) page.addEventListener(type, onEvent);
  listener(!document?.hidden);
  return () => {
    for (const type of types) page.removeEventListener(type, onEvent);
  };
}
