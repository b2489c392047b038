import type { ReactNode } from "react";

/** A screen with one purpose. */
export function Card({ title, children }: { title: string; children?: ReactNode }): ReactNode {
  return (
    <main className="card alone">
      <h1>{title}</h1>
      {children}
    </main>
  );
}
