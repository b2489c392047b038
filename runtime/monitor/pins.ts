/**
 * Validates pins. In a `collect`, each receiver may see a different subset of the members'
 * contributions, so one role broadcasts a pin: the hashes of those that count for everyone. A
 * verdict depends only on the pin and its causal past, so all devices agree.
 */
import { Pinned } from "../../dsl/model/pinned.ts";
import type { SignedEvent } from "../event/envelope.ts";
import { readPayload } from "../event/group-signed.ts";
import { validatePayload } from "../event/record.ts";
import type { Session } from "../event/session.ts";
import { membersOf } from "../event/session.ts";
import type { Pinnable } from "../interpreter/instruction.ts";
import { isRefused } from "../value/parse.ts";
import type { Breach, Conformance } from "./rules.ts";
import type { Parser } from "../value/parse.ts";

/**
 * The session and ledger lookups needed to validate a pin, the broadcast that fixes which events of
 * a `collect` count for everyone.
 */
export interface PinContext {
  readonly session: Pick<Session, "participants">;
  readonly get: (hash: string) => SignedEvent | undefined;
  readonly judge: (event: SignedEvent) => Conformance;
  readonly parserOf?: ((event: SignedEvent) => Parser) | undefined;
}

/**
 * Checks that a pin names enough valid contributions, by distinct members and from its own causal
 * past. Returns the violation, if any.
 */
export function pinBreach(
  pin: SignedEvent,
  { collect, atLeast }: Pinnable,
  { session, get, judge, parserOf }: PinContext,
): Breach | undefined {
  const hashes = hashesIn(pin.payload);
  const seen = findInCausalPast(pin, new Set(hashes), get);
  const members = membersOf(session.participants, collect.from);
  const authors = new Set<string>();
  for (const hash of hashes) {
    const event = seen.get(hash);
    if (event === undefined) return breach("it names an event that its author had not seen");
    const { author } = event;
    const isMemberContribution =
      members.includes(author) && isContribution(event, collect, parserOf?.(event));
    if (!isMemberContribution)
      return breach(`it names an event outside this '${collect.label}'`, hash);
    if (authors.has(author)) return breach(`it names two events of ${author}`, hash);
    if (judge(event).status !== "conforms") {
      return breach(`it names an event of ${author} that breaks a rule`, hash);
    }
    authors.add(author);
  }
  if (authors.size >= atLeast) return undefined;
  return breach(`it names ${authors.size} events of '${collect.label}', and ${atLeast} are needed`);
}

function breach(what: string, ...contradicts: readonly string[]): Breach {
  return { code: "NotToPin", what, contradicts };
}

/**
 * Returns the contributions that this replica has among those named by a pin, the broadcast of
 * which ones count. They are sorted by author, like every collect's.
 */
export function pinnedBy(
  payload: unknown,
  { collect }: Pinnable,
  { get, parserOf }: Pick<PinContext, "get" | "parserOf">,
): readonly SignedEvent[] {
  return hashesIn(payload)
    .flatMap((hash) => get(hash) ?? [])
    .filter((event) => isContribution(event, collect, parserOf?.(event)))
    .sort((a, b) => (a.author < b.author ? -1 : 1));
}

/** Returns the event hashes that a pin's payload names, or none if it is malformed. */
export function hashesIn(payload: unknown): readonly string[] {
  const { value } = { value: undefined, ...validatePayload(Pinned, payload) };
  return Array.isArray(value) ? value.map(String) : [];
}

function isContribution(
  { step, iteration, type, payload }: SignedEvent,
  { label, event, ...collect }: Pinnable["collect"],
  parser: Parser | undefined,
): boolean {
  if (step !== label || iteration !== collect.iteration || type !== event.name) return false;
  return !isRefused(readPayload(event, payload, parser));
}

/**
 * Finds the given hashes in the causal past of a pin, the event that lists which contributions to a
 * `collect` count. It searches breadth first, because a pin closely follows the events that it
 * names.
 */
function findInCausalPast(
  { parents }: SignedEvent,
  hashes: ReadonlySet<string>,
  get: PinContext["get"],
): ReadonlyMap<string, SignedEvent> {
  const found = new Map<string, SignedEvent>();
  const past = new Set(parents);
  // Iterating over a `Set` also visits the entries that are added meanwhile.
  for (const hash of past) {
    if (found.size === hashes.size) break;
    const event = get(hash);
    if (event === undefined) continue;
    if (hashes.has(hash)) found.set(hash, event);
    for (const parent of event.parents) past.add(parent);
  }
  return found;
}
