/** Everything that a browser can call. The rest of the store is private to the server. */
import { isRejection } from "@octopii/store";
import { initTRPC } from "@trpc/server";
import { z } from "zod";
import { getSession, signIn, signOut } from "./session";
import { store } from "./store";

export const createContext = async () => ({ session: await getSession() });

const t = initTRPC.context<typeof createContext>().create({
  // A browser sees only an error's code, because a message can name the server's hosts and paths.
  errorFormatter({ shape, error: { code, cause } }) {
    if (!isRejection(cause)) return { ...shape, message: code };
    return { ...shape, message: cause.code, data: { ...shape.data, httpStatus: 409 } };
  },
});

export const liveRouter = t.router({
  notes: t.procedure.subscription(({ ctx }) => store.live.notes(ctx.session)),
});

// Unlike a Server Action, a mutation keeps its address in the next build, so an open page keeps
// working after a deploy.
export const apiRouter = t.router({
  signIn: t.procedure
    .input(z.object({ user: z.string().min(1).max(100), password: z.string().min(8).max(200) }))
    .mutation(({ input }) => signIn(input.user, input.password)),
  signOut: t.procedure.mutation(signOut),
  addNote: t.procedure
    .input(z.string().min(1).max(1000))
    .mutation(({ ctx, input }) => store.commands.addNote({ session: ctx.session, text: input })),
});
