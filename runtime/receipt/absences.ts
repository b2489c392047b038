/**
 * Doubts about a completed session in which some participants did not complete. A family does not decide the outcome,
 * and the opener chooses which roles are families. Released verifiers refuse new doubts, so only checking adds these.
 */
import { abortedStep, completedStep } from "../event/record.ts";
import { membersOf } from "../event/session.ts";
import { printable } from "../event/show.ts";
import type { Receipt } from "./receipt.ts";

export function hasCompleted({ events }: Receipt, role: string, device: string): boolean {
  return events.some(({ author, step }) => author === device && step === completedStep(role));
}

/**
 * @param scope `"roles"` doubts only a family of which every member signed nothing or aborted. An honest receipt is
 *   often made before the members' completions have arrived
 */
export function withAbsences(receipt: Receipt, scope: "roles" | "devices"): Receipt {
  const { outcome, participants, events, doubts } = receipt;
  if (outcome.status !== "completed") return receipt;
  const absences = Object.keys(participants).flatMap((role) => {
    const members = membersOf(participants, role);
    const absent = members.filter((device) => !hasCompleted(receipt, role, device));
    const takesPart = (device: string): boolean => {
      const own = events.filter(({ author }) => author === device);
      return own.length > 0 && own.every(({ step }) => step !== abortedStep(role));
    };
    if (scope === "roles" && members.some(takesPart)) return [];
    return absent.map((device) => {
      const fault = events.some(({ author }) => author === device)
        ? "did not complete"
        : "signed nothing";
      return printable(`${device}, in the role '${role}', ${fault}`);
    });
  });
  return { ...receipt, doubts: [...new Set([...doubts, ...absences])] };
}
