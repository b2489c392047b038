/**
 * The *succession*: an account's changes of constitution with their proofs, which a recovery kit
 * follows from the constitution that added it. They are stored in one permanent log at the relay.
 * Of several proven successors the first in that log counts, because a removed device or a revoked
 * kit can still prove a successor of a past constitution.
 */
import * as v from "valibot";
import { recoveryProtocol } from "../../../../protocols/index.ts";
import { recoveryParams } from "../../../../protocols/recovery/context.ts";
import { successionFault } from "../../../../runtime/account/amendment.ts";
import { constitutionDocument } from "../../../../runtime/account/constitution-schema.ts";
import { constitutionOf, plainConstitution } from "../../../../runtime/account/constitution.ts";
import { isPayloadOf } from "../../../../runtime/account/events.ts";
import { successorIn } from "../../../../runtime/account/successor.ts";
import { isBytes } from "../../../../dsl/support/built-ins.ts";
import {
  EVENT_LIMITS,
  eventHash,
  isSignedBy,
  readEvent,
} from "../../../../runtime/event/envelope.ts";
import { openedStep, readRecord } from "../../../../runtime/event/record.ts";
import { membersOf } from "../../../../runtime/event/session.ts";
import { getOrMake } from "../../../../runtime/get-or-make.ts";
import type { Constitution, Ledger, SignedEvent } from "../../../../runtime/index.ts";
import { copiedBy } from "../../../../runtime/ledger/kept-notes.ts";
import { endorsements, endorsingQuorum } from "../../../../runtime/membership/endorsement.ts";
import { isKitId } from "../../../../runtime/account/kit.ts";
import { lossProof, lossReports } from "../../../../runtime/membership/loss.ts";
import { isVoteFor } from "../../../../runtime/receipt/history.ts";
import { fits } from "../../../../runtime/schema.ts";
import { encode, readCbor } from "../../../../runtime/value/cbor.ts";
import { nestedResharing } from "../../account/nested-resharing.ts";
import { idsOf, lineageOf } from "../../account/sharing.ts";

/** One change: a constitution, or the two of a recovery. A constitution that a card names needs no proof. */
export interface SuccessionLink {
  readonly admitted?: Constitution | undefined;
  readonly result: Constitution;
  readonly proof: readonly SignedEvent[];
}

/** The name of the succession's log in the board's relay channel. */
export const SUCCESSION_LOG = "succession";

const schema = v.strictObject({
  version: v.literal(2),
  admitted: v.exactOptional(constitutionDocument),
  result: constitutionDocument,
  proof: v.array(v.custom<Uint8Array>(isBytes)),
});

/** Caches whether a link is proven. That depends only on its predecessor, which it names by hash. */
const verdicts = new WeakMap<SuccessionLink, boolean>();

/** Caches `isVoteFor` by the two constitutions' hashes, since a device builds the missing links after every event. */
const checkedVotes = new WeakMap<SignedEvent, Map<string, boolean>>();

/** The change of each vote that a ledger has admitted. Admission has checked both the vote and the change. */
const admittedVotes = new WeakMap<SignedEvent, string>();

export function encodeLink({ admitted, result, proof }: SuccessionLink): Uint8Array {
  return encode({
    version: 2,
    ...(admitted && { admitted: plainConstitution(admitted) }),
    result: plainConstitution(result),
    proof: proof.map(({ bytes }) => bytes),
  });
}

/** @param ledger has already decoded and verified most of the votes */
export function readLink(message: Uint8Array, ledger?: Ledger): SuccessionLink | undefined {
  const reading = readCbor(message, { maxBytes: message.length, maxDepth: 8 });
  const parsed = v.safeParse(schema, reading.ok ? reading.value : undefined);
  if (!parsed.success) return undefined;
  const { admitted, result, proof } = parsed.output;
  return {
    admitted: admitted && constitutionOf(admitted),
    result: constitutionOf(result),
    proof: proof.flatMap((bytes) => (ledger && admittedVote(ledger, bytes)) ?? eventsIn([bytes])),
  };
}

/** Returns the ledger's own object for a vote on a constitution. */
function admittedVote(ledger: Ledger, bytes: Uint8Array): SignedEvent | undefined {
  const vote = ledger.get(eventHash(bytes));
  if (vote?.type !== "AdoptConstitution" || vote.authorization.kind !== "vote") return undefined;
  const before = ledger.state.past(vote.authorization.constitution);
  if (before !== undefined && isPayloadOf(vote.type, vote.payload)) {
    const after = successorIn(vote.payload, () => before);
    admittedVotes.set(vote, changeKey(before, after));
  }
  return vote;
}

function changeKey(before: Constitution, after: Constitution): string {
  return before.hash + after.hash;
}

/** Decodes the well-formed events, without checking their signatures. */
export function eventsIn(encoded: readonly Uint8Array[]): readonly SignedEvent[] {
  return encoded.flatMap((bytes) => {
    const reading = readEvent(bytes, EVENT_LIMITS);
    return reading.ok ? reading.event : [];
  });
}

/** Returns the links that lead from `anchor` to the latest constitution, given the log's links in order. */
export function follow(
  anchor: Constitution,
  links: readonly SuccessionLink[],
): readonly SuccessionLink[] {
  const byPredecessor = new Map<string | undefined, SuccessionLink[]>();
  for (const link of links)
    getOrMake(byPredecessor, (link.admitted ?? link.result).previous, () => []).push(link);
  const path: SuccessionLink[] = [];
  for (;;) {
    const at = path.at(-1)?.result ?? anchor;
    const next = byPredecessor
      .get(at.hash)
      ?.find((link) => getOrMake(verdicts, link, () => isProven(at, link)));
    if (next === undefined) return path;
    path.push(next);
  }
}

export function isVoted({ admitted, proof }: SuccessionLink): boolean {
  return admitted === undefined && proof.every(({ type }) => type === "AdoptConstitution");
}

/**
 * Builds the links from the constitution with the hash `from` to the ledger's current one, as far
 * as the ledger can prove them.
 */
export function linksFrom(ledger: Ledger, from: string): readonly SuccessionLink[] {
  const chain = lineageOf(ledger).toReversed();
  const links: SuccessionLink[] = [];
  for (let at = chain.findIndex(({ hash }) => hash === from); ;) {
    const [before, next, afterNext] = at < 0 ? [] : chain.slice(at, at + 3);
    if (before === undefined || next === undefined) return links;
    const link =
      provenLink(ledger, before, { result: next }) ??
      (afterNext && provenLink(ledger, before, { admitted: next, result: afterNext }));
    if (link === undefined) return links;
    links.push(link);
    at += link.admitted === undefined ? 1 : 2;
  }
}

/** Adds to a change the proof that the ledger has for it, also among its members' copies. */
export function provenLink(
  ledger: Ledger,
  before: Constitution,
  change: Omit<SuccessionLink, "proof">,
): SuccessionLink | undefined {
  const copied = copiedBy(ledger, idsOf(ledger.state.constitution.members));
  const eventsOf = (session: string): readonly SignedEvent[] => [
    ...(session === ledger.account
      ? ledger.events({ session, type: "AdoptConstitution", iteration: before.height + 1 })
      : ledger.events({ session })),
    ...copied.filter((event) => event.session === session),
  ];
  const proof = proofAmong(eventsOf, ledger.account, before, change);
  return proof.length > 0 ? { ...change, proof } : undefined;
}

function isProven(before: Constitution, link: SuccessionLink): boolean {
  const { admitted, result, proof } = link;
  const eventsOf = (session: string): readonly SignedEvent[] =>
    proof.filter((event) => event.session === session);
  const next = admitted ?? result;
  const isChecked = proof.some((vote) => admittedVotes.get(vote) === changeKey(before, next));
  return (
    (isChecked || successionFault(before, next) === undefined) &&
    (admitted === undefined || successionFault(admitted, result) === undefined) &&
    proofAmong(eventsOf, proof[0]?.account ?? "", before, link).length > 0
  );
}

type EventsOf = (session: string) => readonly SignedEvent[];

/** Selects the events that prove a change. Returns none if they are incomplete. */
function proofAmong(
  eventsOf: EventsOf,
  account: string,
  before: Constitution,
  { admitted, result }: Omit<SuccessionLink, "proof">,
): readonly SignedEvent[] {
  if (admitted !== undefined) return recoveryProof(eventsOf, before, result);
  const change = changeKey(before, result);
  const all = eventsOf(account).filter((vote) => {
    if (admittedVotes.get(vote) === change) return true;
    const checked = getOrMake(checkedVotes, vote, () => new Map<string, boolean>());
    return getOrMake(checked, change, () => isVoteFor(vote, before, result));
  });
  const voters = idsOf(before.voters).filter((id) => all.some(({ author }) => author === id));
  const votes = voters.flatMap((id) => all.find(({ author }) => author === id) ?? []);
  if (votes.length >= Math.max(before.quorum, 1)) return votes.slice(0, before.quorum);
  const loss = lossProof(eventsOf(lossReports.session), before, result, voters);
  return loss.length > 0 ? [...votes, ...loss] : [];
}

/**
 * Returns a recovery's endorsements, and its opening record, which members need to follow it.
 * Guardians endorse before they deal, so their recovery also needs the sponsor's `Finalize`.
 */
function recoveryProof(
  eventsOf: EventsOf,
  base: Constitution,
  recovered: Constitution,
): readonly SignedEvent[] {
  const quorum = endorsingQuorum(eventsOf(endorsements.session), base, recovered);
  const isByKit = quorum.some(({ author }) => isKitId(base, author));
  const sessions = quorum.filter(endorsements.matches).map(({ payload }) => payload.session);
  for (const opening of sessions.flatMap(eventsOf).filter(({ step }) => step === openedStep)) {
    const record = readRecord(opening);
    if (record.kind !== "opened" || !fits(recoveryParams, record.session.params)) continue;
    const [sponsor] = membersOf(record.session.participants, "sponsor");
    const key = base.members.find(({ id }) => id === sponsor)?.signingKey;
    if (key === undefined || !isSignedBy(opening, key)) continue;
    if (isByKit) return [...quorum, opening];
    const session = { ...record.session, origin: record.origin, account: opening.account };
    const nested = nestedResharing(session, recoveryProtocol, record.session.params);
    const commit = (nested === undefined ? [] : eventsOf(nested.id)).find(
      (event) => event.step === "Finalize" && isSignedBy(event, key),
    );
    if (commit !== undefined) return [...quorum, opening, commit];
  }
  return [];
}
