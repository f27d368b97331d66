"use client";

import { LiveError } from "@octopii/live/client";
import { useMutation, useQuery } from "@tanstack/react-query";
import { api, live } from "../lib/clients";
import type { store } from "../lib/store";
import { Header } from "./header";
import { Notice } from "./notice";

type NoteList = Awaited<ReturnType<typeof store.queries.notes>>;

export function Notes({ user, initial }: { user: string; initial: NoteList }) {
  // `initialData` is optional. It puts the list in the server's HTML.
  const notes = useQuery({ ...live.notes.queryOptions(), initialData: { result: initial } });
  const add = useMutation({ mutationFn: (text: string) => api.addNote.mutate(text) });
  const signOut = useMutation({ mutationFn: () => api.signOut.mutate() });

  if (notes.error instanceof LiveError && notes.error.code === "SIGNED_OUT")
    return <Notice title="You are signed out" link="Sign in again" />;
  if (notes.error) return <Notice title="The notes are unavailable" link="Try again" />;
  return (
    <>
      <Header>
        <small>{user}</small>
        <form action={() => signOut.mutate()}>
          <button type="submit" className="plain">
            Sign out
          </button>
        </form>
      </Header>
      <main>
        {signOut.error && <p role="alert">Signing out failed. Try again.</p>}
        <form className="card row" action={(form) => add.mutate(String(form.get("text")))}>
          <label>
            New note
            <input name="text" autoComplete="off" required maxLength={1000} />
          </label>
          <button type="submit">Add</button>
        </form>
        {add.error && <p role="alert">This note may not have been saved: {add.variables}</p>}
        <section className="card">
          <div className="row">
            <h2>Latest notes</h2>
            <span role="status" className={notes.failureReason ? "badge bad" : "badge good"}>
              {notes.failureReason ? "Reconnecting…" : "Live"}
            </span>
          </div>
          {notes.data.length === 0 ? (
            <p className="empty">No notes yet. Add one, and it appears in every open window.</p>
          ) : (
            <ul>
              {notes.data.map((note) => (
                <Note key={note.id} {...note} />
              ))}
            </ul>
          )}
        </section>
      </main>
    </>
  );
}

function Note({ text, createdAt, isMailed }: NoteList[number]) {
  return (
    <li className="row">
      <div>
        <p>{text}</p>
        {/* The server and the browser must render the same text, so this uses no locale. */}
        <small>{createdAt.toUTCString().slice(5, 22)} UTC</small>
      </div>
      <span className={isMailed ? "badge good" : "badge"}>{isMailed ? "Mailed" : "Mailing…"}</span>
    </li>
  );
}
