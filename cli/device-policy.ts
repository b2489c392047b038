/** The words in which `aura device` asks its holder. */
import type { Policy } from "../agent/index.ts";
import { accepted, rejected } from "../dsl/index.ts";
import type { Asking } from "../protocols/index.ts";
import { keyFingerprint } from "../runtime/index.ts";
import type { Proposal } from "../runtime/index.ts";

export type Ask = (question: string, asking: Asking) => Promise<boolean>;

/** In seconds. In an app, it is days: so long, a device that is not lost can object to a recovery. */
const COOLDOWN = 60;

/** @param own the device's id, once it is on: what was typed there is not asked again */
export function askedPolicy(ask: Ask, own: () => string): Policy {
  const verdict = async (question: string, asking: Asking) =>
    (await ask(question, asking)) ? accepted : rejected("Refused", "its holder says no");
  return {
    change: (proposal, asking) => ask(aboutChange(proposal), asking),
    derive: ({ coordinator, application, context }, asking) =>
      verdict(`${coordinator} wants to derive the key of ${application} ${context}.`, asking),
    recovery: {
      cooldown: COOLDOWN,
      isWanted: ({ sponsor, add, code }, asking) =>
        ask(
          code === undefined
            ? `${sponsor} gives the account to ${add.join(", ")}, and this device is to leave. Is that right?`
            : `${sponsor} gives the account to ${add.join(", ")}. Do the new device and all guardians show ${code}?`,
          asking,
        ),
    },
    sign: ({ coordinator, purpose, message }, asking) => {
      const text = JSON.stringify(new TextDecoder().decode(message));
      return verdict(`${coordinator} wants the account to sign ${purpose}: ${text}.`, asking);
    },
    reshare: ({ proposer, keyset, members, threshold, replaces }, asking) => {
      if (proposer === own()) return accepted;
      const who = `any ${threshold} of ${members.join(", ")}`;
      const key = replaces
        ? `another ${keyset} key: what was derived from the present one cannot be derived again`
        : `the ${keyset} key`;
      return verdict(`${proposer} wants ${who} to use ${key}.`, asking);
    },
  };
}

function aboutChange({ from, added, removed, keys }: Proposal): string {
  const changes = [
    ...added.map(
      (one) => `take ${one.id} in as a ${one.kind}, which must show ${keyFingerprint(one)}`,
    ),
    ...removed.map(({ id }) => `leave ${id} out`),
    ...keys.map(({ keyset }) => `have a new ${keyset} key`),
  ];
  return `${from} wants the account to ${changes.join(" and ")}.`;
}
