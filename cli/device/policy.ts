/**
 * The `Policy` of `aura device`, which asks the user to approve each request. A policy is the set
 * of callbacks that decide whether this device takes part in an operation of its account: changing
 * the members, generating, resharing or using a threshold key, linking with another account, or a
 * recovery.
 */
import type { KeyChange, Policy } from "../../hosts/device/index.ts";
import { accepted, rejected } from "../../dsl/index.ts";
import type { Asking, RecoveryRequest } from "../../protocols/index.ts";
import { keyFingerprint } from "../../runtime/index.ts";
import type { Member, Proposal } from "../../runtime/index.ts";
import { cooldownOfKit, isRecoveryKit } from "../../runtime/account/kit.ts";
import { toBase64Url } from "./command.ts";
import type { Ask } from "./command.ts";
import { durationInWords, kitRecoveryQuestion, recoveryQuestion } from "./recovery.ts";
import { signBytesQuestion } from "./sign-bytes.ts";
import { thresholdText } from "./status.ts";
import { ACCOUNT_DATA } from "../../hosts/device/account/stand-in.ts";

interface PolicyOptions {
  readonly ask: Ask;
  /**
   * Returns this device's id, or "" until it is open. A link or reshare that this device started
   * itself needs no approval.
   */
  readonly own: () => string;
  /**
   * The time during which a recovery can be vetoed, in epochs. In `aura device`, an epoch is one
   * second.
   */
  readonly cooldown: number;
  /** Called when the user answers no to a recovery, but not when the question is withdrawn. */
  readonly onDeclined: (request: RecoveryRequest) => void;
}

export function interactivePolicy({ ask, own, cooldown, onDeclined }: PolicyOptions): Policy {
  const verdict = async (question: string, asking: Asking) =>
    (await ask(question, asking)) ? accepted : rejected("Refused", "its user refused");
  return {
    change: (proposal, asking) => ask(membershipQuestion(proposal), asking),
    derive: ({ coordinator, application, context, devices }, asking) =>
      verdict(
        `${coordinator} wants to derive the key of ${application} ${context}. This device will learn the key, as will ${devices.filter((id) => id !== own()).join(", ")}.`,
        asking,
      ),
    keyChange: (change, asking) => ask(keyChangeQuestion(change), asking),
    link: ({ coordinator, peer, groupKey }, asking) =>
      coordinator === own()
        ? accepted
        : verdict(
            `${coordinator} wants to link with account ${peer}, whose key is ${toBase64Url(groupKey)}.`,
            asking,
          ),
    recovery: {
      cooldown: `${BigInt(cooldown)}s`,
      isWanted: async (request, { signal }) => {
        const question = request.isByKit ? kitRecoveryQuestion : recoveryQuestion;
        const isWanted = await ask(question(request), { signal, isRepeated: true });
        if (!isWanted && !signal.aborted) onDeclined(request);
        return isWanted;
      },
    },
    sign: ({ coordinator, purpose, message }, asking) => {
      const text = JSON.stringify(new TextDecoder().decode(message));
      return verdict(`${coordinator} wants the account to sign ${purpose}: ${text}.`, asking);
    },
    signBytes: (asked, asking) => verdict(signBytesQuestion(asked), asking),
    reshare: ({ proposer, keyset, members, threshold, replaces }, asking) => {
      if (proposer === own()) return accepted;
      const who = `any ${threshold} of ${members.join(", ")}`;
      const key = replaces
        ? `a new ${keyset} key, so that keys derived from the old one are lost`
        : `the ${keyset} key`;
      return verdict(`${proposer} wants ${who} to use ${key}.`, asking);
    },
  };
}

function keyChangeQuestion({ operation, proposer, keys, remove, kits = [] }: KeyChange): string {
  if (operation === "entrust" && remove.length === 0 && kits.length > 0) {
    const present = keys.map(({ keyset }) => `the ${keyset} key and `).join("");
    return `${proposer} wants to entrust ${present}every later key to the recovery kit ${kits.join(", ")}. Whoever has its words can use them without any device.`;
  }
  const changes = keys.map(({ keyset, before, after, guardians }) => {
    const key =
      operation === "replace"
        ? `a new ${keyset} key, so that keys derived from the old one are lost`
        : keyset === ACCOUNT_DATA
          ? "the account and its data"
          : `the ${keyset} key`;
    const now = before === undefined ? "" : ` (now ${thresholdText(before)})`;
    const entrusted = guardians === undefined ? "" : `, recoverable by ${thresholdText(guardians)}`;
    return `${thresholdText(after)} to ${operation === "entrust" ? "be able to recover" : "use"} ${key}${now}${entrusted}`;
  });
  return `${proposer} wants ${[...remove.map((id) => `to ${removal(id, kits.includes(id))}`), ...changes].join("; and ")}.`;
}

function membershipQuestion({ from, added, removed, keys, lost }: Proposal): string {
  if (lost !== undefined)
    return `${from} reports ${lost} as lost, and wants to remove it for good. Is it really lost?`;
  const changes = [
    ...added.map(addition),
    ...removed.map((one) => removal(one.id, isRecoveryKit(one))),
    ...keys.map(({ keyset }) => `have a new ${keyset} key`),
  ];
  return `${from} wants the account to ${changes.join(" and ")}.`;
}

function addition(member: Member): string {
  const { id, kind } = member;
  if (!isRecoveryKit(member))
    return `add ${id} as a ${kind}, which must show ${keyFingerprint(member)}`;
  const cooldown = cooldownOfKit(id);
  const veto = cooldown === 0 ? "at once" : `unless one vetoes within ${durationInWords(cooldown)}`;
  return `add the recovery kit ${id}, whose words can read every key and document, and remove all devices ${veto}`;
}

function removal(id: string, isKit: boolean): string {
  return isKit
    ? `revoke the recovery kit ${id}, so that its words no longer bring the account back`
    : `remove ${id}`;
}
