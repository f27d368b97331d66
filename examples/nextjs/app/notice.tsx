import { Header } from "./header";

/** A page with a message, and a link that reloads the application. */
export function Notice({ title, link }: { title: string; link: string }) {
  return (
    <>
      <Header />
      <main className="card notice">
        <h2>{title}</h2>
        <a href="/">{link}</a>
      </main>
    </>
  );
}
