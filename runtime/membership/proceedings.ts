/**
 * Reads from the ledger the proposals, consensus messages and votes on the next constitution
 * (membership configuration). The consensus itself is in `deliberation.ts`.
 */
import { namesGuardians, successionFault } from "../account/amendment.ts";
import type {
  Constitution,
  FormerMember,
  GroupKey,
  Member,
  NamedGuardians,
} from "../account/constitution.ts";
import { isPayloadOf } from "../account/events.ts";
import type { SignedEvent } from "../event/envelope.ts";
import { getOrMake } from "../get-or-make.ts";
import { show } from "../event/show.ts";
import type { Ledger } from "../ledger/ledger.ts";
import { factsIn } from "./propose.ts";
import { nextMove } from "./deliberation.ts";
import type { ConsensusMove } from "./deliberation.ts";
import { successorIn } from "../account/successor.ts";
import { present } from "../../dsl/support/defined-fields.ts";

/** A proposed change of members or keys, as passed to `policy.change`. @tier advanced */
export interface Proposal {
  /** Id of the proposing device. */
  readonly from: string;
  /** The constitution (membership configuration) that the proposal would produce. */
  readonly next: Constitution;
  /** New members, and devices that had no vote and get one. */
  readonly added: readonly Member[];
  /** The members that the proposal would remove from the account. */
  readonly removed: readonly FormerMember[];
  /** The group keys that the proposal would add or change. */
  readonly keys: readonly GroupKey[];
  /** Set if the proposal names the guardians who can recover the account without a key. It then changes nothing else. */
  readonly guardians?: NamedGuardians;
  /**
   * Set if two of three devices remove the third as lost, without a quorum: the id of that device.
   * Approve only if it really is lost.
   */
  readonly lost?: string;
}

const type = "ProposeConstitution";

/**
 * Caches parsed proposals, by constitution and event. A device can propose thousands, and all are
 * examined after every account event.
 */
const parsedProposals = new WeakMap<Constitution, WeakMap<SignedEvent, readonly Proposal[]>>();

/** Returns the valid proposals for the successor of the current constitution. */
export function proposalsIn(ledger: Ledger): readonly Proposal[] {
  return proposalEventsIn(ledger).map(({ proposal }) => proposal);
}

export interface ProposalEvent {
  /** Hash of the proposal's event. */
  readonly event: string;
  readonly proposal: Proposal;
}

/** Like {@link proposalsIn}, with the hash of each proposal's event. */
export function proposalEventsIn(ledger: Ledger): readonly ProposalEvent[] {
  const on = ledger.state.constitution;
  const known = getOrMake(
    parsedProposals,
    on,
    () => new WeakMap<SignedEvent, readonly Proposal[]>(),
  );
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

/** Returns the event's proposal if it is a valid successor of `on`, and otherwise an empty list. */
function proposalIn({ author, payload }: SignedEvent, on: Constitution): readonly Proposal[] {
  if (!isPayloadOf(type, payload)) return [];
  const next = successorIn(payload, () => on);
  return successionFault(on, next) === undefined ? [proposalOf(author, on, next)] : [];
}

/** Describes the change from the constitution `on` to `next`, as proposed by the device `from`. */
export function proposalOf(from: string, on: Constitution, next: Constitution): Proposal {
  const before = new Set(on.members.map((member) => member.id));
  const currentMemberEntries = new Set(on.members.map(show));
  const keys = new Set(on.keys.map(show));
  return Object.freeze({
    from,
    next,
    added: next.members.filter((member) => !currentMemberEntries.has(show(member))),
    removed: next.former.filter(({ id }) => before.has(id)),
    keys: next.keys.filter((key) => !keys.has(show(key))),
    ...(namesGuardians(on, next) && present({ guardians: next.guardians })),
  });
}

/**
 * Returns a device's next move in the consensus, given the ledger, or `undefined` if it must wait
 * for others.
 * @param self the device's id
 * @param proposals the result of {@link proposalsIn}
 * @param isWanted whether the device's user has agreed to that constitution
 * @param isWithdrawn whether the proposal of the constitution with that hash has been withdrawn
 */
export function nextMoveIn(
  ledger: Ledger,
  self: string,
  proposals: readonly Proposal[],
  isWanted: (next: Constitution) => boolean,
  isWithdrawn: (hash: string) => boolean = () => false,
): ConsensusMove | undefined {
  const on = ledger.state.constitution;
  const voters = new Set(on.voters.map(({ id }) => id));
  const said = factsIn(ledger, "SupportConstitution")
    .filter(({ author, payload }) => payload.on === on.hash && voters.has(author))
    .map(({ author, payload }) => ({ ...payload, by: author }));
  const proposed = new Map(proposals.map(({ next }) => [next.hash, next]));
  const wanted = new Set([...proposed.values()].filter(isWanted).map(({ hash }) => hash));
  return nextMove({ self, on, quorum: on.quorum, said, proposed, wanted, isWithdrawn });
}
