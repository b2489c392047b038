import type { ReactNode } from "react";
import type { AccountProps } from "./Members.tsx";

/**
 * Names the members that a pending account change, or a handover of the notes' keys, is waiting
 * for.
 */
export function Waiting({ home, status }: AccountProps): ReactNode {
  const ids = new Set(status.pending.flatMap(({ waitingFor }) => waitingFor));
  ids.delete(home.id);
  if (ids.size === 0) return null;
  // The notes' keys are handed over automatically, so only other pending work needs an answer.
  const mayAsk = status.pending.some(({ kind }) => kind !== "documents");
  return (
    <p className="notice">
      Waiting for {[...ids].join(", ")} to open Notes{mayAsk && " and answer"}.
    </p>
  );
}
