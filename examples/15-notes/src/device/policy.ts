/** Turns each request of another device into a question for the user. */
import type { Policy } from "aura-choreography";
import type { KeyChange } from "aura-choreography/agent";
import type { RecoveryRequest } from "aura-choreography/protocols";
import { isRecoveryKit, keyFingerprint } from "aura-choreography";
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
    cooldown: `${BigInt(COOLDOWN_SECONDS)}s`,
    isWanted: (request, { signal }) => {
      recoveryCode.set(request.code);
      return ask(aboutRecovery(request), signal);
    },
  },
};

function aboutMembers({ from, added: [member], removed }: Proposal): Wording {
  const leaving = removed.map(({ id }) => id);
  if (member === undefined) return aboutRemoval(from, leaving, removed.every(isRecoveryKit));
  if (isRecoveryKit(member))
    return {
      title: "Add a recovery kit?",
      text: `${from} is making 24 words. Whoever has them can read all your notes, now and later, and remove your devices. Refuse unless you are doing this yourself.`,
      yes: "Add the kit",
      no: "Refuse",
    };
  return {
    title: `Add ${member.id} as a ${member.kind}?`,
    text: `Continue only if ${member.id} shows the same digits.`,
    digits: keyFingerprint(member),
    yes: "They match",
    no: "Refuse",
  };
}

function aboutKeys({ proposer, remove, keys, kits }: KeyChange): Wording {
  if (remove.length > 0) return aboutRemoval(proposer, remove, kits?.length === remove.length);
  if (kits === undefined) return aboutSharing(keys.flatMap(({ after }) => after.members));
  return {
    title: "Give the recovery kit your keys?",
    text: `The words that ${proposer} shows will then open your account without any of your devices.`,
    yes: "Give the keys",
    no: "Refuse",
  };
}

function aboutRemoval(proposer: string, ids: readonly string[], areKits: boolean): Wording {
  if (areKits)
    return {
      title: `Revoke ${ids.join(", ")}?`,
      text: `${proposer} asks for this. The words of that recovery kit will no longer restore your notes.`,
      yes: "Revoke",
      no: "Keep",
    };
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
function aboutRecovery({ sponsor, add, remove, code, isByKit }: RecoveryRequest): Wording {
  const plan = `replacing ${remove.join(", ")} with ${add.join(", ")}.`;
  // This app's kits have no cooldown and allow no veto, so this device can only decline to follow.
  if (isByKit)
    return {
      title: "Your recovery kit was used",
      text: `Somebody with its words is ${plan} If that is not you, they can read all your notes, and you cannot stop them.`,
      yes: "It is me",
      no: "It is not me",
    };
  const check = "Owner and guardians must all see this code. Compare it in a call.";
  return {
    title: "Recover the account?",
    text: `${sponsor} is ${plan} ${code === undefined ? "Stop it unless you asked for it." : check}`,
    digits: code,
    yes: "Recover",
    no: "Stop it",
  };
}
