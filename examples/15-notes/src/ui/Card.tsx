import type { ReactNode } from "react";

interface Props {
  title: string;
  /** For a screen that would not fit otherwise. */
  isWide?: boolean;
  children?: ReactNode;
}

/** A screen that consists of a single card with a title. */
export function Card({ title, isWide = false, children }: Props): ReactNode {
  return (
    <main className={isWide ? "card alone wide" : "card alone"}>
      <h1>{title}</h1>
      {children}
    </main>
  );
}
