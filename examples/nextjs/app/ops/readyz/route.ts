import { store } from "../../../lib/store";

// The text of a failed check describes the cluster, so this public route returns only the status.
export async function GET(request: Request): Promise<Response> {
  const { status } = await store.monitor(request);
  return new Response(null, { status, headers: { "Cache-Control": "no-store" } });
}
