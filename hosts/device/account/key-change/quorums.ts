/** Whose consent a plan needs, and who has given it. */
import { present } from "../../../../dsl/support/defined-fields.ts";
import type { KeyPlan, PlannedKey } from "../../../../protocols/key-change/context.ts";
import { equalBytes } from "../../../../runtime/crypto/hash.ts";
import { noteType } from "../../../../runtime/ledger/notes.ts";
import { boolean, optional, record, text } from "../../../../runtime/schema.ts";
import { idsOf, isSameSharing } from "../sharing.ts";
import { generatesKey, isUpgraded } from "./context.ts";
import type { KeyContext, Plan } from "./context.ts";
import { sourceOf } from "./targets.ts";

export interface Answer {
  /** The device contributes its shares. */
  readonly deals: boolean;
  /** The device votes for the result. */
  readonly votes: boolean;
  readonly reason?: string;
  /** The refusal is not the user's decision. */
  readonly isUnable?: boolean;
}

interface Reply {
  readonly plan: string;
  /** Absent while the user is being asked. */
  readonly answer?: Answer;
}

const replies = noteType(
  "keys",
  "AnswerKeyChange",
  record<Reply>({
    plan: text({ max: 64 }),
    answer: optional(
      record<Answer>({
        deals: boolean(),
        votes: boolean(),
        isUnable: optional(boolean()),
        reason: optional(text({ max: 200 })),
      }),
    ),
  }),
);

export function reply(context: KeyContext, plan: Plan, answer?: Answer): void {
  replies.write(context, { plan: plan.id, ...present({ answer }) });
}

/** By device; `undefined` for a device whose user has not answered yet. */
export function answersTo(
  { ledger }: KeyContext,
  plan: Plan,
): ReadonlyMap<string, Answer | undefined> {
  const answers = new Map<string, Answer | undefined>();
  for (const { author, payload } of replies.read(ledger)) {
    if (payload.plan === plan.id) answers.set(author, answers.get(author) ?? payload.answer);
  }
  return answers;
}

type Duty = "deals" | "votes" | "receives";

export interface Quorum {
  readonly duty: Duty;
  readonly devices: readonly string[];
  readonly count: number;
}

export type Test = (device: string, duty: Duty) => boolean;

/** The keys that are not yet shared as planned. */
export function remainingKeys(
  { packages, keys }: KeyContext,
  plan: KeyPlan,
): readonly PlannedKey[] {
  if (generatesKey(plan)) return plan.keys;
  const isEntrust = plan.operation === "entrust";
  return plan.keys.filter((key) => {
    const { keyset, before } = key;
    const hash = isEntrust ? packages.ofGuardians(keyset)?.id : keys.named(keyset)?.packageHash;
    if (hash === undefined || before === undefined || equalBytes(hash, before.packageHash))
      return true;
    return !isSameSharing(
      key,
      isEntrust ? packages.ofGuardians(keyset) : packages.ofDevices(keyset),
    );
  });
}

export function quorumsOf(context: KeyContext, plan: KeyPlan): readonly Quorum[] {
  const { voters, quorum } = context.ledger.state.constitution;
  const isEntrust = plan.operation === "entrust";
  const quorums: Quorum[] = isEntrust
    ? []
    : [{ duty: "votes", devices: idsOf(voters), count: quorum }];
  for (const { keyset, members } of remainingKeys(context, plan)) {
    const source = generatesKey(plan)
      ? { members, threshold: members.length }
      : sourceOf(context, keyset);
    if (source !== undefined)
      quorums.push({ duty: "deals", devices: source.members, count: source.threshold });
    if (!isEntrust) quorums.push({ duty: "receives", devices: members, count: members.length });
  }
  return quorums;
}

/** The devices that fail the test, in each quorum that is not reached without them. */
export function blockers(quorums: readonly Quorum[], test: Test): readonly string[] {
  const failing = quorums.flatMap(({ duty, devices, count }) => {
    const others = devices.filter((id) => !test(id, duty));
    return devices.length - others.length >= count ? [] : others;
  });
  return [...new Set(failing)].toSorted();
}

/** A format 1 device counts as consenting: it asks its user later, in the session itself. */
export function hasConsented(context: KeyContext, plan: Plan): Test {
  const answers = answersTo(context, plan);
  return (id, duty) => {
    if (!plan.params.asked.includes(id) || context.ledger.state.member(id) === undefined)
      return false;
    if (!answers.has(id)) return !isUpgraded(context, id);
    return duty === "receives" || answers.get(id)?.[duty] === true;
  };
}

/** The devices whose refusal makes the plan impossible. */
export function refusersOf(context: KeyContext, plan: Plan): readonly string[] {
  const answers = answersTo(context, plan);
  const { asked } = plan.params;
  const mayConsent: Test = (id, duty) =>
    asked.includes(id) && (duty === "receives" || answers.get(id)?.[duty] !== false);
  return blockers(quorumsOf(context, plan.params), mayConsent).filter((id) => asked.includes(id));
}

export function ownAnswer(context: KeyContext, plan: Plan): Answer | undefined {
  return answersTo(context, plan).get(context.device.id);
}
