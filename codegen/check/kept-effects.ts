/**
 * Finds a required message whose loss does not undo a session's side effects (AURA1435). Among
 * peers, only the records of required roles decide that, and a family or a role with an optional
 * message is not one (`runtime/session/role/required-roles.ts`). In `Hold . Offer . Note? . Pay`,
 * the shop completes after its `Offer`, and so keeps the buyer's `Hold` even if `Pay` never comes.
 */
import { allSteps, canBeMissing, isEventStep, roleKind } from "../../dsl/model/global.ts";
import type { Callee } from "../../dsl/model/global.ts";
import { isRace } from "../../dsl/model/races.ts";
import { allMoves, follow, hasEffect, isCall, isOptional, movesOf, withFacts } from "./flow.ts";
import type { Facts, Move } from "./flow.ts";
import { movesBeforeCommit } from "./late-commits.ts";
import type { Risk } from "./risks.ts";

/** Returns at most one risk for each role that is not required, at its last such message. */
export function keptEffectRisks(global: Callee): readonly Risk[] {
  const moves = movesOf(global);
  const all = allMoves(moves);
  const effects = all.filter(({ step }) => hasEffect(step));
  if (effects.length === 0) return [];
  const roles = Object.keys(global.roles);
  const required = roles.filter((role) => whyNotRequired(role, global) === undefined);
  const deciders = required.length > 0 ? required : roles;
  const open = effects.map((effect) => ({ effect, until: movesBeforeCommit(moves, effect) }));
  const riskAt = (message: Move, why: string): Risk | [] => {
    const kept = blockedWithout(message, moves, required).flatMap((blocked) =>
      open
        .filter(({ effect, until }) => until.has(message) || blocked.has(ran(all.indexOf(effect))))
        .flatMap(({ effect }) =>
          // A role with an undo of its own waits for the later steps before it completes.
          deciders
            .filter((role) => !blocked.has(role) && !effect.roles.includes(role))
            .map((completer) => ({ effect, completer })),
        ),
    )[0];
    return kept === undefined ? [] : describe(message, why, kept.effect, kept.completer);
  };
  return roles.flatMap((role) => {
    const why = whyNotRequired(role, global);
    if (why === undefined) return [];
    const messages = all.filter((move) => move.roles.includes(role) && isRequiredMessage(move));
    return messages.flatMap((message) => riskAt(message, why)).slice(-1);
  });
}

function whyNotRequired(role: string, global: Callee): string | undefined {
  if (roleKind(role, global) === "many") return `'${role}' is a family`;
  const optional = allSteps(global.steps).find(
    (step) => isEventStep(step) && step.by === role && canBeMissing(step),
  );
  return optional && `'${role}' has the optional message '${optional.label}'`;
}

/** The record of a race's winner is a required message, in place of those in its blocks. */
function isRequiredMessage(move: Move): boolean {
  return move.receivers.length > 0 && !isOptional(move) && !move.within.some(isRace);
}

/** The fact that the effect with this index among all moves runs without the missing message. */
const ran = (index: number): string => `ran ${index}`;

/**
 * Returns the roles that fail if `message` is missing, for each path to the end on which no
 * required role is left with a message to send. Such a role's abort would undo the session.
 */
function blockedWithout(
  message: Move,
  moves: readonly Move[],
  required: readonly string[],
): readonly Facts[] {
  const all = allMoves(moves);
  return follow(moves, {
    origin: message,
    start: new Set([...message.roles, ...message.receivers]),
    after: (move, blocked) => {
      const { step, roles, receivers, within } = move;
      if (!roles.some((role) => blocked.has(role))) {
        // One effect is enough, and more would multiply the paths.
        const isFirst = hasEffect(step) && ![...blocked].some((fact) => fact.includes(" "));
        return isFirst ? withFacts(blocked, [ran(all.indexOf(move))]) : blocked;
      }
      if (!isRequiredMessage(move)) return blocked;
      // A message in a call belongs to the callee's session, so the caller's records do not show it.
      const isMissed = roles.some((role) => required.includes(role)) && !within.some(isCall);
      return isMissed ? undefined : withFacts(blocked, receivers);
    },
  });
}

function describe(message: Move, why: string, effect: Move, completer: string): Risk {
  const { step, roles, receivers, within } = message;
  const [receiver] = [...receivers.filter((role) => !roles.includes(role)), ...roles];
  const missing = isRace(step) ? "the race has no winner" : `'${step.label}' never comes`;
  return {
    code: "AURA1435",
    step: within.find(isCall) ?? step,
    what: `among peers, '${effect.step.label}' is kept even if ${missing}: ${why}, so its messages do not count, and '${completer}' can complete without it`,
    todo: `After it, let '${receiver}' send a required message to everyone, such as a receipt`,
    unless: "a server always plays a single-device role, and so decides",
  };
}
