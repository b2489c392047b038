/** Turns each request of another device into a question for the user. */
import type { Policy } from "aura-choreography";
import type { KeyChange } from "aura-choreography/agent";
import type { RecoveryRequest } from "aura-choreography/protocols";
import { keyFingerprint } from "aura-choreography";
import type { Proposal } from "aura-choreography/runtime";
import { COOLDOWN_SECONDS } from "../settings.ts";
import { Store } from "../ui/store.ts";
import { ask } from "./questions.ts";
import type { Wording } from "./questions.ts";

/** The recovery code. It stays on the new device's screen for guardians who call later. */
export const recoveryCode = new Store<string | undefined>(undefined);

export const policy: Policy = {
  change: (proposal, { signal }) => ask(aboutMembers(proposal), signal),
  keyChange: (change, { signal }) => ask(aboutKeys(change), signal),
  reshare: ({ members }, { signal }) => ask(aboutSharing(members), signal),
  recovery: {
    cooldown: COOLDOWN_SECONDS,
    isWanted: (request, { signal }) => {
      recoveryCode.set(request.code);
      return ask(aboutRecovery(request), signal);
    },
  },
};

function aboutMembers({ from, added: [member], removed }: Proposal): Wording {
  const leaving = removed.map(({ id }) => id);
  if (member === undefined) return aboutRemoval(from, leaving);
  return {
    title: `Add ${member.id} as a ${member.kind}?`,
    text: `Continue only if ${member.id} shows the same digits.`,
    digits: keyFingerprint(member),
    yes: "They match",
    no: "Refuse",
  };
}

function aboutKeys({ proposer, remove, keys }: KeyChange): Wording {
  if (remove.length > 0) return aboutRemoval(proposer, remove);
  return aboutSharing(keys.flatMap(({ after }) => after.members));
}

function aboutRemoval(proposer: string, ids: readonly string[]): Wording {
  return {
    title: `Remove ${ids.join(", ")}?`,
    text: `${proposer} asks for this. A removed device gets no new notes.`,
    yes: "Remove",
    no: "Keep",
  };
}

function aboutSharing(ids: readonly string[]): Wording {
  return {
    title: "Share the recovery key?",
    text: `It will be held by ${ids.join(", ")}.`,
    yes: "Share",
    no: "Refuse",
  };
}

/**
 * Words the question about a recovery. Only guardians and the new device have a code. On the
 * owner's other devices, "no" is a veto.
 */
function aboutRecovery({ sponsor, add, remove, code }: RecoveryRequest): Wording {
  const plan = `${sponsor} is replacing ${remove.join(", ")} with ${add.join(", ")}.`;
  const check = "Owner and guardians must all see this code. Compare it in a call.";
  return {
    title: "Recover the account?",
    text: `${plan} ${code === undefined ? "Stop it unless you asked for it." : check}`,
    digits: code,
    yes: "Recover",
    no: "Stop it",
  };
}
