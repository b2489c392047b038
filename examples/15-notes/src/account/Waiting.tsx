import type { ReactNode } from "react";
import type { AccountProps } from "./Members.tsx";

/** Names the members that hold up a change of the account. */
export function Waiting({ home, status }: AccountProps): ReactNode {
  const ids = new Set(status.pending.flatMap(({ waitingFor }) => waitingFor));
  ids.delete(home.id);
  if (ids.size === 0) return null;
  return <p className="notice">Waiting for {[...ids].join(", ")} to open Notes and answer.</p>;
}
