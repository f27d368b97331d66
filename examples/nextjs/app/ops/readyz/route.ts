import { store } from "../../../lib/store";

// The same handler serves /ops/metrics and the dashboard at /ops. Add those routes only behind an
// administrator's sign-in.
export const GET = store.monitor;
