/**
 * The rules for messages that a bystander can read: a participant that has the session's ledger,
 * but that the message is not for. `chain/sealing.ts` has the same rules for the compiler.
 */
import type { GlobalType } from "../model/global.ts";

export const bystanderRules = /* @__PURE__ */ Object.freeze({
  AURA1831: {
    rule: "source",
    title: "A message with a bystander says who may read it.",
    explanation:
      "Every participant has the whole ledger of its session. The types hide a send or distribute " +
      "from a third role and from the other members of a family, but only sealed: true, which " +
      "encrypts it to its receiver, keeps them from reading it. With sealed: false they may. The " +
      "header can give the value for all steps. false is not part of the digest.",
  },
  AURA1832: {
    rule: "source",
    title: "A call with a bystander says who may read its messages.",
    explanation:
      "A role that takes no part in a call still has the call's events, and so do the other " +
      "members in a call with each. Make each of the callee's messages a send or distribute with " +
      "sealed: true, or allow them to read it with sealed: false on the call, or in the header " +
      "of the caller or the callee. false is not part of the digest.",
  },
} as const);

/** Returns true unless a choreography has at most two devices, which then send or receive every message. */
export function hasBystanders({ roles }: Pick<GlobalType<unknown>, "roles">): boolean {
  const kinds = Object.values(roles);
  return kinds.length > 2 || kinds.includes("many");
}
