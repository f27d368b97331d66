import { useEventValue } from "../shared/use-poll.ts";
import type { Output } from "./api.ts";

/** The page and its selection. It is in the fragment of the URL, so that a reload keeps it. */
export type Route = Readonly<Record<string, string | undefined>>;

/** What every page receives. */
export interface PageProps {
  readonly route: Route;
  readonly store: Output<"describe">;
}

export function toHref(route: Route): string {
  const entries = Object.entries(route).filter(([, value]) => value !== undefined);
  return `#${new URLSearchParams(entries as [string, string][])}`;
}

export function navigate(route: Route): void {
  location.hash = toHref(route);
}

export function useRoute(): Route {
  const hash = useEventValue("hashchange", () => location.hash);
  return Object.fromEntries(new URLSearchParams(hash.slice(1)));
}
