import type { HomeStatus } from "aura-choreography";
import type { ReactNode } from "react";
import { useUnchecked } from "./unchecked.ts";

/** Warns for as long as the loss of this account's devices could lose notes. */
export function AtRisk({ status, onFix }: { status: HomeStatus; onFix: () => void }): ReactNode {
  const risk = riskOf(status, useUnchecked());
  if (risk === undefined) return null;
  return (
    <footer className="at-risk" role="status">
      <strong>{risk}</strong>
      <button onClick={onFix}>Review</button>
    </footer>
  );
}

function riskOf(status: HomeStatus, unchecked: readonly string[]): string | undefined {
  const { kits, guardians, recoverable } = status;
  if (kits.some(({ id }) => unchecked.includes(id)))
    return "Your recovery kit is not checked. Check its words, or replace it if you do not have them.";
  if (recoverable) return undefined;
  return kits.length === 0 && guardians.length === 0
    ? "You have no recovery kit. If you lose your devices, you lose your notes."
    : "A recovery would not bring back all your notes right now.";
}
