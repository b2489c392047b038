/**
 * Determines, for a session's message history, whether a message can still be discarded although
 * its receiver accepted it. Two constructs discard messages:
 *
 * - A race runs blocks of steps concurrently, and one role, the arbiter, records which ended first.
 *   The messages of the other blocks are discarded.
 * - An optional call is a nested session whose caller continues if it fails. Its messages are then
 *   discarded.
 *
 * A message is `discarded` if any race or optional call around it has discarded it, also in a
 * calling session. Otherwise it is `provisional` while one is undecided, and then `settled`.
 */
import { isRaceNode } from "../../../dsl/projection/race-node.ts";
import { allNodes } from "../../../dsl/projection/script.ts";
import type { SignedEvent } from "../../event/envelope.ts";
import { blockIn, lostStep, wonStep } from "../../event/race.ts";
import { membersOf } from "../../event/session.ts";
import { scriptFacts } from "../../interpreter/script-facts.ts";
import { recordsIn } from "../../ledger/role-records.ts";
import { abortCauseOf } from "../role/abort-record.ts";
import { hasLost } from "../journal/lost-blocks.ts";
import type { Message } from "./message.ts";
import type { Caller, HistoryScope } from "./scope.ts";
import { isRepeated, racesAround } from "./steps.ts";
import type { RaceSite } from "./steps.ts";

type Finality = "discarded" | "provisional" | "settled";

export function finalityOf(message: Message): Finality {
  const all = new Set([...finalityInOwnRaces(message), ...finalityInCallers(message.scope)]);
  if (all.has("discarded")) return "discarded";
  return all.has("provisional") ? "provisional" : "settled";
}

/** Returns a message's finality in each race of its own session. */
export function finalityInOwnRaces({ event, scope, races }: Message): readonly Finality[] {
  return races.map((site) =>
    finalityInRace(scope, site, scope.positions.get(event.hash) ?? Infinity),
  );
}

function finalityInCallers(scope: HistoryScope): readonly Finality[] {
  const { caller } = scope;
  if (caller === undefined) return [];
  const races = racesAround(caller.scope.scripts, caller.label);
  return [
    caller.isOptional ? finalityInOptionalCall(scope) : "settled",
    ...races.map((site) => finalityOfCall(scope, caller, site)),
    ...finalityInCallers(caller.scope),
  ];
}

/**
 * Returns the finality of the messages in an optional call: settled if the call completed, and
 * discarded if it failed. An abort takes precedence over a completion. A role that already has its
 * quorum of members' calls aborts the other calls, even one that its member has completed.
 */
function finalityInOptionalCall(scope: HistoryScope): Finality {
  const { ledger, session, caller } = scope;
  const { status } = ledger.state.session(session.id) ?? {};
  const singles = Object.entries(session.participants).filter(([, id]) => typeof id === "string");
  const isAborted = status === "Aborted" || singles.some(([role]) => hasAborted(scope, role));
  if (isAborted || status === "TimedOut") return "discarded";
  if (status === "Completed") return "settled";
  // A device that has aborted the calling session may have left the nested one without an abort
  // record.
  const isAbandoned = singles.some(
    ([role]) => caller !== undefined && hasAborted(caller.scope, caller.roles[role] ?? role),
  );
  return isAbandoned ? "discarded" : "provisional";
}

/**
 * Returns the finality of a message in one block of a race. It is provisional until the arbiter,
 * the role that decides the race, records that the block has won or lost, or aborts.
 * @param position the message's position in the history, which selects the iteration of a repeated
 * race
 */
function finalityInRace(scope: HistoryScope, site: RaceSite, position: number): Finality {
  const { ledger, session } = scope;
  const { race, block, iteration = raceIterationAt(scope, site, position) } = site;
  const arbiter = membersOf(session.participants, race.first).join();
  if (hasLost(ledger, { session: session.id, race: race.label, iteration, block, arbiter }))
    return "discarded";
  const won = { session: session.id, step: wonStep(race.label), iteration, authors: [arbiter] };
  if (ledger.events(won).length > 0) return "settled";
  if (!hasAborted(scope, race.first)) return "provisional";
  return hasAbortStepRun(scope, site) ? "settled" : "discarded";
}

/**
 * Checks whether an `abort` step in this block ended the session, which decides the race for the
 * block.
 */
function hasAbortStepRun(
  { ledger, session, scripts }: HistoryScope,
  { race, block }: RaceSite,
): boolean {
  const records = recordsIn(ledger, session.id);
  return Object.values(scripts).some((script) => {
    const own = scriptFacts(script)
      .raced.filter(isRaceNode)
      .filter(({ label }) => label === race.label);
    const steps = allNodes(own.flatMap(({ blocks }) => blocks[block] ?? []));
    const { abort } = records.endOf(
      script.role,
      membersOf(session.participants, script.role).join(),
    );
    const cause = abort && abortCauseOf(abort);
    return steps.some(
      (node) =>
        node.instruction === "Abort" &&
        cause?.reason === "AbortStep" &&
        cause.detail === node.reason,
    );
  });
}

/**
 * Returns the finality of a nested session in a race around its call. In a repeated race, the call's
 * position can suggest too late an iteration, because a device that has not yet seen a ruling still
 * opens the call.
 */
function finalityOfCall(scope: HistoryScope, caller: Caller, site: RaceSite): Finality {
  const { position, session } = scope;
  const atPosition = raceIterationAt(caller.scope, site, position);
  const mayBeLate = atPosition > 0 && session.segment === undefined;
  if (mayBeLate && hasTimedOut(scope)) return "discarded";
  const iteration = Math.min(atPosition, mayBeLate ? lastIterationFor(caller, site) : Infinity);
  return finalityInRace(caller.scope, { ...site, iteration }, position);
}

/**
 * Checks whether a single role has aborted this call with `Timeout`. In a race, the call's block has
 * then lost: a role that leaves a losing block records that code, and a real timeout makes it lose.
 * A family can do without one member.
 */
function hasTimedOut({ ledger, session }: HistoryScope): boolean {
  const records = recordsIn(ledger, session.id);
  return Object.entries(session.participants).some(([role, id]) => {
    const abort = typeof id === "string" ? records.endOf(role, id).abort : undefined;
    return abort !== undefined && abortCauseOf(abort)?.code === "Timeout";
  });
}

/**
 * Returns the last iteration of a race that a call can belong to. That follows from the call's own
 * iteration: a block that loses skips `stride` of those, and one that wins uses at least one,
 * unless the call is in a branch. The messages in the race can show that more iterations of the
 * call were used.
 */
function lastIterationFor({ scope, label, iteration }: Caller, site: RaceSite): number {
  const { race, block } = site;
  const leastPerWin = race.blocks[block]?.some((node) => node.label === label) === true ? 1 : 0;
  const usedBefore = (run: number): number => scope.places.callsBefore(label, race.label, run);
  let used = 0;
  // A block that has timed out can have a second ruling, which names the winner.
  const rulings = new Map(rulingsOn(scope, site).map((each) => [each.iteration, each]));
  for (const [raceIteration, { step, payload }] of rulings) {
    const hasWon = step === wonStep(race.label) && blockIn(payload) === block;
    used = Math.max(used, usedBefore(raceIteration)) + (hasWon ? leastPerWin : race.stride);
    if (iteration < Math.max(used, usedBefore(raceIteration + 1))) return raceIteration;
  }
  return Infinity;
}

/** Returns the arbiter's records that decide this block's fate, in the order of the iterations. */
function rulingsOn({ ledger, session }: HistoryScope, { race, block }: RaceSite): SignedEvent[] {
  const authors = membersOf(session.participants, race.first);
  return [wonStep(race.label), lostStep(race.label, block)]
    .flatMap((step) => ledger.events({ session: session.id, step, authors }))
    .toSorted((a, b) => a.nonce - b.nonce);
}

/** Returns the iteration of a race that was open at this position in the history. */
function raceIterationAt(scope: HistoryScope, site: RaceSite, position: number): number {
  const { scripts, positions } = scope;
  if (!isRepeated(scripts, site.race.label)) return 0;
  const rulings = rulingsOn(scope, site);
  const next = rulings.find(({ hash }) => (positions.get(hash) ?? Infinity) > position);
  return next?.iteration ?? (rulings.at(-1)?.iteration ?? -1) + 1;
}

/**
 * Checks whether every device in the role has aborted. A role that leaves a stream may record that
 * only in the session where the stream began.
 */
export function hasAborted(scope: HistoryScope, role: string): boolean {
  const { ledger, session, caller } = scope;
  const records = recordsIn(ledger, session.id);
  const devices = membersOf(session.participants, role);
  if (devices.every((device) => records.endOf(role, device).abort !== undefined)) return true;
  return session.segment !== undefined && caller !== undefined && hasAborted(caller.scope, role);
}
