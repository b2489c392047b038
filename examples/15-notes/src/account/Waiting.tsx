import type { ReactNode } from "react";
import type { AccountProps } from "./Members.tsx";

/** Names the members that hold up a change of the account, or its notes. */
export function Waiting({ home, status }: AccountProps): ReactNode {
  const ids = new Set(status.pending.flatMap(({ waitingFor }) => waitingFor));
  ids.delete(home.id);
  if (ids.size === 0) return null;
  // Keys to the notes are handed over without a question.
  const mayAsk = status.pending.some(({ kind }) => kind !== "documents");
  return (
    <p className="notice">
      Waiting for {[...ids].join(", ")} to open Notes{mayAsk && " and answer"}.
    </p>
  );
}
