/**
 * Finds empty messages that look like a decision, such as an optional `Cancel`, but are always
 * sent (AURA1631). A message without a payload needs no action, so unless the role passes one, it
 * is sent as soon as its step is reached.
 */
import { allSteps, isEventStep, ownerOf, partsOf } from "../../dsl/model/global.ts";
import type { EventStep, GlobalStep, GlobalType, Steps } from "../../dsl/model/global.ts";
import { isRace } from "../../dsl/model/races.ts";
import type { SourceCode } from "../read/source.ts";
import { allMoves, movesOf } from "./flow.ts";
import type { Risk } from "./risks.ts";

/**
 * An empty message that is always sent but probably not meant to be, with the consequence for the
 * error's text.
 */
interface Suspect {
  readonly step: GlobalStep<SourceCode>;
  /** The clause that ends the error, and says why always sending the message is surprising. */
  readonly effect: string;
}

/** The labels that only say that a message has arrived, or that its sender is online. */
const RECEIPT =
  /^(?:(?!No[nt]?[A-Z]|Un|Neg)(?:\w*[a-z])?Ack(?:ed|nowledged?|nowledge?ment)?|ACK|Ping|Pong|(?:Keep|Still)?Alive|Heartbeat(?:Reply)?|Online)\d*$/;
/** The labels that say so in a reply, and may be a decision elsewhere. */
const REPLY =
  /^(?:Received|Receipt|Got|GotIt|Seen|Noted|Thanks|Ok|OK|Done|Ready|Read|Stored|Saved|Written|Applied|Synced|Here|Present)\d*$/;

export function emptyMessageRisks(global: GlobalType<SourceCode>): readonly Risk[] {
  const { steps } = global;
  return [...optionalSteps(steps), ...instantRaceWinners(steps)].flatMap(
    ({ step, effect }): Risk | [] => {
      if (!isEventStep(step) || step.payload.isEmpty !== true) return [];
      if (isAcknowledgement(step, global) || isDelayedBySender(step, steps)) return [];
      return {
        code: "AURA1631",
        step,
        what: `the message is empty, so without an action '${step.by}' always sends it at once, ${effect}`,
        todo: "Give it a schema, which makes the action required",
        unless: `it is an acknowledgement or '${step.by}' passes an action for it`,
      };
    },
  );
}

/**
 * An acknowledgement is meant to be sent at once. Only its label tells it from a decision:
 * `Offer . Ack?` and `Offer . Cancel?` have the same steps.
 */
function isAcknowledgement(step: EventStep<SourceCode>, global: GlobalType<SourceCode>): boolean {
  if (step.interrupts === true) return false;
  // A family votes on such a message to learn whether its sender is online.
  if ("failover" in step) return true;
  const moves = allMoves(movesOf(global));
  const isReply = moves
    .slice(
      0,
      moves.findIndex((move) => move.step === step),
    )
    .some((move) => isEventStep(move.step) && move.receivers.includes(step.by));
  return RECEIPT.test(step.label) || (isReply && REPLY.test(step.label));
}

/**
 * Returns whether the message, or the race that it opens, directly follows a `local` or `wait` of
 * its sender. The duration of that step then decides whether the message is in time, unless the
 * sender is the race's arbiter, whose other blocks start just as late.
 */
function isDelayedBySender(step: EventStep<SourceCode>, steps: Steps<SourceCode>): boolean {
  const isStep = (each: GlobalStep<SourceCode>): boolean =>
    each === step ||
    (isRace(each) &&
      each.first !== step.by &&
      each.blocks.some(({ steps: [first] }) => first === step));
  const lists = [
    steps,
    ...allSteps(steps).flatMap((each) => partsOf(each).map((part) => part.steps)),
  ];
  return lists.some((list) => {
    const before = list[list.findIndex(isStep) - 1];
    return (before?.verb === "local" || before?.verb === "wait") && before.at === step.by;
  });
}

function optionalSteps(steps: Steps<SourceCode>): readonly Suspect[] {
  return allSteps(steps)
    .filter((step) => "onTimeout" in step)
    .map((step) => ({ step, effect: "although it is optional" }));
}

/**
 * Returns the empty messages that would win a race at once. Each is the first step of a block whose
 * other steps wait for nobody's decision: they are all required empty messages, or all replies by
 * the race's arbiter (the role that records the winner).
 */
function instantRaceWinners(all: Steps<SourceCode>): readonly Suspect[] {
  const isRequiredEmpty = (step: GlobalStep<SourceCode>): boolean =>
    isEventStep(step) && step.payload.isEmpty === true && step.onTimeout === undefined;
  return allSteps(all)
    .filter(isRace)
    .flatMap(({ blocks, first: arbiter }) =>
      blocks.flatMap(({ steps: [first, ...rest] }) => {
        if (first === undefined || !isRequiredEmpty(first)) return [];
        const hasOnlyArbiterReplies =
          ownerOf(first) !== arbiter && rest.every((step) => ownerOf(step) === arbiter);
        return hasOnlyArbiterReplies || rest.every(isRequiredEmpty) ? first : [];
      }),
    )
    .map((step) => ({ step, effect: "and its block ends the race" }));
}
