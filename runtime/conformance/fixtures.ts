/**
 * Fixtures of the ledger conformance suite: five devices with fixed keys, two of them voters, and
 * helpers that sign their events.
 */
import { amendConstitution } from "../account/amendment.ts";
import { plainConstitution } from "../account/constitution.ts";
import type { Constitution, ConstitutionChange, Member } from "../account/constitution.ts";
import { authorizationOf, readFact, slotOf } from "../account/events.ts";
import type { AccountEventName, AccountPayload } from "../account/events.ts";
import { sha256 } from "../crypto/hash.ts";
import { type SignatureKeyPair, signatures } from "../crypto/signature.ts";
import { heightKey, makeVotingSecret, votingKeyOf } from "../crypto/voting-key.ts";
import type { VotingSecret } from "../crypto/voting-key.ts";
import { type EventBody, type SignedEvent, signEvent } from "../event/envelope.ts";
import { type AccountRoster, accountRoster } from "../account/authority.ts";
import { openSession } from "../origin/new-session.ts";

export const DEVICES = ["alice", "bob", "carol", "dave", "erin"] as const;
/** The name of the lock that the tests use. */
export const OPERATION = "resharing";
/** The id of the counter that the tests use. */
export const COUNTER_ID = "ab".repeat(32);

const pairs = new Map<string, SignatureKeyPair>();

function keyPairFor(name: string): SignatureKeyPair {
  const pair =
    pairs.get(name) ?? signatures.keyPair(sha256(new TextEncoder().encode(`suite ${name}`)));
  pairs.set(name, pair);
  return pair;
}

export function memberKeys(name: string) {
  const { publicKey } = keyPairFor(name);
  return { signingKey: publicKey };
}

export const VOTERS = ["alice", "bob"] as const;
/** The number of successive membership configurations that a voting key can sign for. */
const HEIGHTS = 16;
const votingSecrets = new Map<string, VotingSecret>(
  VOTERS.map((name) => {
    const seed = sha256(new TextEncoder().encode(`suite vote ${name}`));
    return [name, makeVotingSecret(seed, 0, HEIGHTS)];
  }),
);

export const ROSTER: AccountRoster = accountRoster(
  DEVICES.map((id) => {
    const secret = votingSecrets.get(id);
    const voting = secret === undefined ? {} : { votingKey: votingKeyOf(secret) };
    return { id, kind: "device", ...memberKeys(id), ...voting };
  }),
);

/** The id of a session without an opening record, for plain steps. */
export const SESSION = "5e".repeat(32);
export const OTHER_SESSION = "07".repeat(32);

/**
 * A session that can be opened on the ledger. Its id is the hash of its `origin`, the payload of
 * its opening record, so its opening and ending records count.
 */
export const OPENED_SESSION = openSession({
  roster: ROSTER,
  script: { protocol: "conformance", digest: "00" },
  params: {},
  participants: { leader: "alice", crowd: ["bob", "carol"] },
  nonce: Uint8Array.of(1),
  expires: 40,
});

export const SESSIONS = [ROSTER.account, SESSION, OTHER_SESSION, OPENED_SESSION.id] as const;

/** The event fields that a test sets. The others get defaults. */
export interface EventFields extends Partial<EventBody> {
  /** The member whose key signs the event, if that is not the author. */
  readonly signer?: string;
}

export function bodyOf(fields: Partial<EventBody> = {}): EventBody {
  return {
    version: 1,
    account: ROSTER.account,
    session: SESSION,
    step: "Commit",
    iteration: 0,
    author: "alice",
    nonce: 0,
    parents: [],
    epoch: 1,
    type: "RecordCommitment",
    payload: { value: 1 },
    authorization: { kind: "device" },
    ...fields,
  };
}

/** Returns a signed protocol event of a device. */
export function stepBy(
  author: string,
  { signer = author, ...fields }: EventFields = {},
): SignedEvent {
  return signEvent(bodyOf({ author, ...fields }), keyPairFor(signer).secretKey);
}

/**
 * Returns a signed account event, in the step and iteration that its type and payload require. If
 * the type needs a vote, the event is the author's vote.
 */
export function accountEvent<Name extends AccountEventName>(
  type: Name,
  payload: AccountPayload<Name>,
  { on = ROSTER.constitution, ...fields }: VoteFields = {},
): SignedEvent {
  const fact = readFact(type, payload);
  if (typeof fact === "string") throw new TypeError(fact);
  const [step, iteration] = slotOf(fact);
  const { account: session } = ROSTER;
  const author = fields.author ?? "alice";
  const all = { session, step, iteration, type, payload, ...fields };
  if (authorizationOf(type) !== "vote") return stepBy(author, all);
  const secret = votingSecrets.get(fields.signer ?? author);
  if (secret === undefined) throw new TypeError(`${author} has no vote`);
  const { signer: _, ...named } = all;
  const { key, path, secretKey } = heightKey(secret, on.height);
  const authorization = { kind: "vote", constitution: on.hash, key, path } as const;
  return signEvent(bodyOf({ authorization, ...named, author }), secretKey);
}

interface VoteFields extends EventFields {
  /** The constitution under which the vote is cast. */
  readonly on?: Constitution;
}

/** Returns the votes of a quorum for one account event. */
export function decision<Name extends AccountEventName>(
  type: Name,
  payload: AccountPayload<Name>,
  fields: VoteFields = {},
): readonly SignedEvent[] {
  return VOTERS.map((author) => accountEvent(type, payload, { ...fields, author }));
}

/** A constitution, and the votes that put it in force. */
export interface Adoption {
  readonly next: Constitution;
  readonly votes: readonly SignedEvent[];
}

/**
 * Returns the membership configuration that results from a change, with the votes that adopt it.
 * @param last the hashes of each removed member's last valid events, by member id
 */
export function adopted(
  change: ConstitutionChange,
  on: Constitution = ROSTER.constitution,
  last: Readonly<Record<string, string | readonly string[]>> = {},
): Adoption {
  const next = amendConstitution(on, change, (id) => [last[id] ?? []].flat());
  return {
    next,
    votes: decision("AdoptConstitution", { constitution: plainConstitution(next) }, { on }),
  };
}

export function deviceMember(id: string): Member {
  return { id, kind: "device", ...memberKeys(id) };
}

export function guardianMember(id: string): Member {
  return { id, kind: "guardian", ...memberKeys(id) };
}
