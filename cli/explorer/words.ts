/** Describes a choreography's steps in plain English, for readers who do not know the notation. */
import { amountText } from "../../dsl/model/code.ts";
import { isEventStep } from "../../dsl/model/global.ts";
import type { GlobalStep, GlobalType, Rec, Send } from "../../dsl/model/global.ts";
import { everyone } from "../../dsl/index.ts";
import { secondsOf } from "../../dsl/model/duration.ts";
import { UNTIL_CANCELLED } from "../../dsl/model/stream.ts";
import { durationText } from "../output/duration.ts";

/** Maps each role to "one", or to "many" for a *family*, a role that several devices play. */
type RoleKinds = GlobalType<unknown>["roles"];

/** Describes a step in one sentence, without its full stop. */
export function sentenceOf(step: GlobalStep<unknown>, kinds: RoleKinds): string {
  const sentence = verbText(step, kinds);
  if (!isEventStep(step)) return sentence;
  if (step.interrupts === true) return `${sentence}, at any time while another block can end`;
  return step.until === undefined ? sentence : `${sentence}, at any time ${untilText(step.until)}`;
}

function verbText(step: GlobalStep<unknown>, kinds: RoleKinds): string {
  const the = (role: string) => roleText(role, kinds);
  switch (step.verb) {
    case "broadcast":
      return `${senderText(step, kinds)} broadcasts${step.failover ? `; a majority of ${step.by} decides whether it counts` : ""}`;
    case "send":
      return `${senderText(step, kinds)} sends to ${receiverText(step, kinds)}${sealedText(step)}`;
    case "collect":
      return `${the(step.by)} broadcasts; ${quorumText(step.atLeast)}`;
    case "distribute":
      return `${the(step.by)} sends a separate message to ${the(step.to)}${sealedText(step)}; ${quorumText(step.atLeast)}`;
    case "local":
      return step.at === everyone
        ? "everyone computes the same value"
        : `${the(step.at)} computes it`;
    case "wait":
      return `${the(step.at)} sleeps ${step.until === undefined ? `for ${timeSpan(step.epochs)}` : untilText(step.until)}${vetoText(step)}`;
    case "check":
      return `${the(step.at)} checks for ${step.of} without waiting`;
    case "choice":
      return `${senderText(step, kinds)} chooses ${step.by === everyone ? "the same" : "a"} branch`;
    case "rec":
      return loopText(step);
    case "again":
      return `back to the start of ${step.label}`;
    case "parallel":
      if (step.first !== undefined)
        return `these blocks race, and ${step.first} records the first to end`;
      return "these blocks run in parallel";
    case "call": {
      const each =
        step.each === undefined
          ? ""
          : `, once for each ${step.each}; the quorum is ${amountText(step.atLeast)}`;
      return `calls ${step.callee.name}, ${roleMappingText(step.roles)}${each}`;
    }
    case "acquire":
    case "release":
      return `calls ${step.callee.name}, ${roleMappingText(step.roles)}`;
    case "abort":
      return `${the(step.by)} aborts: ${step.reason}`;
  }
}

/** Returns a role's name for use in a sentence, with "each" before a family. */
function roleText(role: string, kinds: RoleKinds): string {
  return kinds[role] === "many" ? `each ${role}` : role;
}

function senderText(
  { by, only }: { readonly by: string; readonly only?: unknown },
  kinds: RoleKinds,
) {
  return only === undefined ? roleText(by, kinds) : `one selected ${by}`;
}

function receiverText({ by, to, toOnly }: Send<unknown>, kinds: RoleKinds): string {
  if (toOnly !== undefined) return `one selected ${to}`;
  return by === to ? `each other ${to}` : roleText(to, kinds);
}

function sealedText({ sealed }: { readonly sealed?: true }): string {
  return sealed === true ? ", encrypted" : "";
}

function quorumText(atLeast: unknown): string {
  return atLeast === "all" ? "receivers wait for all" : `the quorum is ${amountText(atLeast)}`;
}

/** Formats a duration, or the expression that it depends on. An epoch counts as a second. */
export function timeSpan(amount: unknown): string {
  const text = amountText(amount);
  if (secondsOf(amount) !== undefined) return text;
  return /^\d+$/.test(text) ? durationText(Number(text)) : `${text} seconds`;
}

/**
 * Formats an `until` date by the expression that its function returns, as in
 * `until params.checkIn`.
 */
export function untilText(until: unknown): string {
  return `until ${amountText(until).replace(/^\([^()]*\) => (?!\{)/, "")}`;
}

function vetoText({
  vetoedBy,
  atLeast = 1,
}: {
  readonly vetoedBy?: string;
  readonly atLeast?: unknown;
}): string {
  return vetoedBy === undefined
    ? ""
    : `, during which ${amountText(atLeast)} of ${vetoedBy} can veto`;
}

function roleMappingText(roles: Readonly<Record<string, string>>): string {
  return Object.entries(roles)
    .map(([theirs, ours]) => (theirs === ours ? `with ${ours}` : `${ours} as ${theirs}`))
    .join(", ");
}

function loopText({ atMost, checkpointEvery }: Rec<unknown>): string {
  const bound =
    atMost === UNTIL_CANCELLED ? "until cancelled" : `up to ${amountText(atMost)} times`;
  return `repeats ${bound}${checkpointEvery === undefined ? "" : `, with a checkpoint every ${checkpointEvery}`}`;
}
