"use client";

import { useMutation, useQuery } from "@tanstack/react-query";
import { api, live } from "../lib/clients";
import type { store } from "../lib/store";

export function Notes({ initial }: { initial: Awaited<ReturnType<typeof store.queries.notes>> }) {
  // `initialData` is optional. It puts the list in the server's HTML.
  const notes = useQuery({ ...live.notes.queryOptions(), initialData: { result: initial } });
  const add = useMutation({ mutationFn: (text: string) => api.addNote.mutate(text) });
  const signOut = useMutation({ mutationFn: () => api.signOut.mutate() });

  if (notes.error)
    return (
      <p role="alert">
        You are signed out. <a href="/">Sign in again</a>
      </p>
    );
  return (
    <>
      <form action={(form) => add.mutate(String(form.get("text")))}>
        <label>
          New note
          <input name="text" required maxLength={1000} />
        </label>
        <button type="submit">Add</button>
        <button type="submit" formAction={() => signOut.mutate()} formNoValidate>
          Sign out
        </button>
      </form>
      {add.error && <p role="alert">This note may not have been saved: {add.variables}</p>}
      {signOut.error && <p role="alert">Signing out failed. Try again.</p>}
      {notes.failureReason && <p role="status">Reconnecting…</p>}
      <ul>
        {notes.data.map(({ id, text, createdAt, isMailed }) => (
          <li key={id}>
            {text}
            <small>
              {createdAt.toUTCString()}, {isMailed ? "mailed" : "waiting for the mail job"}
            </small>
          </li>
        ))}
      </ul>
    </>
  );
}
