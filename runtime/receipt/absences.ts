/**
 * Adds warnings (`doubts`) to the receipt of a completed session in which some participants did not
 * complete. A session can complete without the members of a family, a role with several devices.
 * Its opener chooses which roles are families, and so could complete a session that the others
 * never agreed to. A receipt's warnings are part of its stored format, so these are added when
 * a receipt is checked, and not when it is made.
 */
import { abortedStep, completedStep } from "../event/record.ts";
import { membersOf } from "../event/session.ts";
import { printable } from "../event/show.ts";
import type { Receipt } from "./receipt.ts";

export function hasCompleted({ events }: Receipt, role: string, device: string): boolean {
  return events.some(({ author, step }) => author === device && step === completedStep(role));
}

/**
 * Returns the receipt with a warning for each participant that did not complete.
 * @param scope `"roles"` warns only of a family whose members all signed nothing or aborted,
 * because an honest receipt is often made before the members' completions have arrived. `"devices"`
 * warns of every device that did not complete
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
