/**
 * Computes the quorums that a *plan* needs, and records and reads the devices' answers to it. A
 * plan is a key change that a device has published on the ledger for the others' consent.
 */
import { present } from "../../../../dsl/support/defined-fields.ts";
import type { KeyPlan, PlannedKey } from "../../../../protocols/key-change/context.ts";
import { equalBytes } from "../../../../runtime/crypto/hash.ts";
import { isOutdated } from "../../../../runtime/ledger/format-support.ts";
import { noteType } from "../../../../runtime/ledger/notes.ts";
import { boolean, optional, record, text } from "../../../../runtime/schema.ts";
import { idsOf, isSameSharing } from "../sharing.ts";
import { generatesKey } from "./context.ts";
import type { KeyContext, Plan } from "./context.ts";
import { dealersFor } from "./targets.ts";
import type { NoteType } from "../../../../runtime/ledger/notes.ts";

export interface Answer {
  /** True if the device agrees to contribute its key shares. */
  readonly deals: boolean;
  /** True if the device agrees to vote for the resulting constitution. */
  readonly votes: boolean;
  /** The reason for a refusal. */
  readonly reason?: string;
  /** True if the device refuses because it cannot comply, and not because its user said no. */
  readonly isUnable?: boolean;
}

interface Reply {
  readonly plan: string;
  /** Absent in the first reply, which only acknowledges the plan while the user is being asked. */
  readonly answer?: Answer;
}

export const replies: NoteType<Reply> = noteType(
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

/**
 * Publishes this device's answer to a plan, a proposed key change. Without `answer`, it only
 * acknowledges the plan.
 */
export function reply(context: KeyContext, plan: Plan, answer?: Answer): void {
  replies.write(context, { plan: plan.id, ...present({ answer }) });
}

/**
 * Returns the answers to a plan by device id. The value is `undefined` for a device that has
 * acknowledged the plan but whose user has not answered.
 */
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

/**
 * A device's part in a key change: contributing its share, voting for the new constitution, or
 * receiving a new share.
 */
type Duty = "deals" | "votes" | "receives";

/**
 * A requirement that `count` of the `devices` perform a duty in a key change: dealing, voting or
 * receiving a share.
 */
export interface Quorum {
  readonly duty: Duty;
  readonly devices: readonly string[];
  readonly count: number;
}

export type DutyTest = (device: string, duty: Duty) => boolean;

/**
 * Returns the plan's keys whose change is still to be done. A key is done once it has another
 * package than when it was planned, with the planned holders and threshold. For `entrust`, the
 * guardians' package counts. For a plan that generates keys, it always returns all of them.
 */
export function remainingKeys(
  { packages, keys }: KeyContext,
  plan: KeyPlan,
): readonly PlannedKey[] {
  if (generatesKey(plan)) return plan.keys;
  const isEntrust = plan.operation === "entrust";
  return plan.keys.filter((key) => {
    const { keyset, before } = key;
    const hash = isEntrust ? packages.ofGuardians(keyset)?.id : keys.entryOf(keyset)?.packageHash;
    if (hash === undefined || before === undefined || equalBytes(hash, before.packageHash))
      return true;
    return !isSameSharing(
      key,
      isEntrust ? packages.ofGuardians(keyset) : packages.ofDevices(keyset),
    );
  });
}

/**
 * Returns the quorums that the rest of the plan needs: voters for the new constitution and, for
 * each key, a threshold of current holders and all new holders. `entrust`, which gives shares to
 * guardians, needs only the current holders.
 */
export function requiredQuorums(context: KeyContext, plan: KeyPlan): readonly Quorum[] {
  const { voters, quorum } = context.ledger.state.constitution;
  const isEntrust = plan.operation === "entrust";
  const quorums: Quorum[] = isEntrust
    ? []
    : [{ duty: "votes", devices: idsOf(voters), count: quorum }];
  for (const { keyset, members } of remainingKeys(context, plan)) {
    const source = generatesKey(plan)
      ? { members, threshold: members.length }
      : dealersFor(context, keyset);
    if (source !== undefined)
      quorums.push({ duty: "deals", devices: source.members, count: source.threshold });
    if (!isEntrust) quorums.push({ duty: "receives", devices: members, count: members.length });
  }
  return quorums;
}

/**
 * Returns the devices that hold up a key change: those that fail `test` in each quorum where fewer
 * than `count` pass.
 */
export function blockers(quorums: readonly Quorum[], test: DutyTest): readonly string[] {
  const failing = quorums.flatMap(({ duty, devices, count }) => {
    const others = devices.filter((id) => !test(id, duty));
    return devices.length - others.length >= count ? [] : others;
  });
  return [...new Set(failing)].toSorted();
}

/**
 * Returns a test for whether a device has consented to the plan. Receiving a share needs only an
 * acknowledgement. An outdated device's answer does not count.
 */
export function hasConsented(context: KeyContext, plan: Plan): DutyTest {
  const answers = answersTo(context, plan);
  return (id, duty) => {
    if (!plan.params.asked.includes(id) || context.ledger.state.member(id) === undefined)
      return false;
    if (!answers.has(id) || isOutdated(context.ledger, id)) return false;
    return duty === "receives" || answers.get(id)?.[duty] === true;
  };
}

/** Returns the devices whose refusal makes the plan impossible. */
export function refusersOf(context: KeyContext, plan: Plan): readonly string[] {
  const answers = answersTo(context, plan);
  const { asked } = plan.params;
  const mayConsent: DutyTest = (id, duty) =>
    asked.includes(id) && (duty === "receives" || answers.get(id)?.[duty] !== false);
  return blockers(requiredQuorums(context, plan.params), mayConsent).filter((id) =>
    asked.includes(id),
  );
}

export function ownAnswer(context: KeyContext, plan: Plan): Answer | undefined {
  return answersTo(context, plan).get(context.device.id);
}
