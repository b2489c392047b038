import type { ReactNode } from "react";

/** A screen that consists of a single card with a title. */
export function Card({ title, children }: { title: string; children?: ReactNode }): ReactNode {
  return (
    <main className="card alone">
      <h1>{title}</h1>
      {children}
    </main>
  );
}
