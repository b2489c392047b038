/** What stands on the ledger of the question what comes after a constitution. */
import { successionFault } from "../account/amendment.ts";
import type { Constitution, FormerMember, GroupKey, Member } from "../account/constitution.ts";
import { isPayloadOf } from "../account/events.ts";
import type { SignedEvent } from "../event/envelope.ts";
import { getOrMake } from "../get-or-make.ts";
import { show } from "../event/show.ts";
import type { Ledger } from "../ledger/ledger.ts";
import { factsIn } from "./propose.ts";
import { nextSaying } from "./deliberation.ts";
import type { Saying } from "./deliberation.ts";
import { successorIn } from "../account/successor.ts";

/** A proposed change of members or keys, as passed to `policy.change`. @tier advanced */
export interface Proposal {
  /** Id of the device that proposes it. */
  readonly from: string;
  /** The constitution that would result. */
  readonly next: Constitution;
  /** New members, and devices that had no vote and get one. */
  readonly added: readonly Member[];
  /** The members that would leave. */
  readonly removed: readonly FormerMember[];
  /** The keys that would be added or changed. */
  readonly keys: readonly GroupKey[];
  /** Set when two devices of three remove this one without a quorum. Approve only if it really is lost. */
  readonly lost?: string;
}

const type = "ProposeConstitution";

/** By what they were to follow: a device can propose thousands, and all are looked at whenever anybody says something. */
const read = new WeakMap<Constitution, WeakMap<SignedEvent, readonly Proposal[]>>();

/** What was proposed to come after the constitution that holds. */
export function proposalsIn(ledger: Ledger): readonly Proposal[] {
  return proposalEventsIn(ledger).map(({ proposal }) => proposal);
}

export interface ProposalEvent {
  /** Hash of the event. */
  readonly event: string;
  readonly proposal: Proposal;
}

export function proposalEventsIn(ledger: Ledger): readonly ProposalEvent[] {
  const on = ledger.state.constitution;
  const known = getOrMake(read, on, () => new WeakMap<SignedEvent, readonly Proposal[]>());
  return ledger
    .events({ session: ledger.account, type, iteration: on.height + 1 })
    .flatMap((event) =>
      getOrMake(known, event, () => proposalIn(event, on)).map((proposal) => ({
        event: event.hash,
        proposal,
      })),
    );
}

/** The successors of the current constitution that a device has voted for: at most one, if it is honest. */
export function votedBy(ledger: Ledger, voter: string): readonly Constitution[] {
  return factsIn(ledger, "AdoptConstitution", voter)
    .map(({ payload }) => successorIn(payload, (hash) => ledger.state.past(hash)))
    .filter(({ previous }) => previous === ledger.state.constitution.hash);
}

/** The event's proposal, where it can come after that constitution. */
function proposalIn({ author, payload }: SignedEvent, on: Constitution): readonly Proposal[] {
  if (!isPayloadOf(type, payload)) return [];
  const next = successorIn(payload, () => on);
  return successionFault(on, next) === undefined ? [proposalOf(author, on, next)] : [];
}

export function proposalOf(from: string, on: Constitution, next: Constitution): Proposal {
  const before = new Set(on.members.map((member) => member.id));
  const asTheyWere = new Set(on.members.map(show));
  const keys = new Set(on.keys.map(show));
  return Object.freeze({
    from,
    next,
    added: next.members.filter((member) => !asTheyWere.has(show(member))),
    removed: next.former.filter(({ id }) => before.has(id)),
    keys: next.keys.filter((key) => !keys.has(show(key))),
  });
}

/**
 * What a device says next; nothing where others have to speak first.
 *
 * @param self the device's id
 * @param proposals those that {@link proposalsIn} gives
 * @param isWanted whether its holder wants that constitution
 */
export function sayingIn(
  ledger: Ledger,
  self: string,
  proposals: readonly Proposal[],
  isWanted: (next: Constitution) => boolean,
  isWithdrawn: (hash: string) => boolean = () => false,
): Saying | undefined {
  const on = ledger.state.constitution;
  const voters = new Set(on.voters.map(({ id }) => id));
  const said = factsIn(ledger, "SupportConstitution")
    .filter(({ author, payload }) => payload.on === on.hash && voters.has(author))
    .map(({ author, payload }) => ({ ...payload, by: author }));
  const proposed = new Map(proposals.map(({ next }) => [next.hash, next]));
  const wanted = new Set([...proposed.values()].filter(isWanted).map(({ hash }) => hash));
  return nextSaying({ self, on, quorum: on.quorum, said, proposed, wanted, isWithdrawn });
}
