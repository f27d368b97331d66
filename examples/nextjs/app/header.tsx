import type { ReactNode } from "react";

export function Header({ children }: { children?: ReactNode }) {
  return (
    <header className="row">
      <h1>Notebook</h1>
      {children}
    </header>
  );
}
