/**
 * Builds a receipt: a session's transcript, outcome and faults, with warnings (`doubts`) about
 * anything that it cannot prove. Every field is derived from the signed events in its proof, so a
 * verifier can rebuild it.
 */
import { ProtocolError } from "../../dsl/errors/errors.ts";
import { present } from "../../dsl/support/defined-fields.ts";
import type { Participants } from "../../dsl/model/role.ts";
import type { Constitution, Member } from "../account/constitution.ts";
import { sessionOutcome } from "../account/outcome.ts";
import type { SessionOutcome } from "../account/outcome.ts";
import { encodeRoster } from "../account/roster-encoding.ts";
import { toHex } from "../crypto/hash.ts";
import { isSignedBy } from "../event/envelope.ts";
import { TEXT_DIGITS, computedStep, isComputedPayload } from "../event/computed.ts";
import type { SignedEvent } from "../event/envelope.ts";
import { isConfirmation, openedStep, recordStep } from "../event/record.ts";
import { getOrMake } from "../get-or-make.ts";
import { membersOf } from "../event/session.ts";
import { printable } from "../event/show.ts";
import { SessionIndex } from "../ledger/session-index.ts";
import { lastProved, memberOf } from "./changes.ts";
import type { AccountChange } from "./changes.ts";
import { faultsOf } from "./faults.ts";
import type { ReceiptFault } from "./faults.ts";
import { verifyHistory } from "./history.ts";
import type { History } from "./history.ts";
import { ENCRYPTED_VERSION, isUnreadOpening, keysIn } from "./keys.ts";
import { inCausalOrder, openedBy, treeOf } from "./sessions.ts";
import type { SessionInTree } from "./sessions.ts";
import { currentWording } from "./wording.ts";
import type { Wording } from "./wording.ts";
import { valueInWords, eventInWords } from "./words.ts";

/** @tier advanced */
export interface ReceiptEvent {
  /** Id of the device or guardian. */
  readonly author: string;
  /** The epoch at which the author claims to have written the event. */
  readonly epoch: number;
  /** The event's step. Inside a call it is prefixed by the call's label, as in `Stay.Dispute`. */
  readonly step: string;
  /** The position of the event's session in `calls`, from 1. Absent outside calls. */
  readonly call?: number;
  /** The loop iteration, from 0. */
  readonly turn: number;
  /** The event in words, as a phrase that follows its author's name. */
  readonly says: string;
  /** The numbers of the event's parents in the receipt. The first event has number 1. */
  readonly after: readonly number[];
  /** The number of the event's parents that are not in the receipt. */
  readonly missing: number;
  /** The event's hash, in hex. */
  readonly hash: string;
}

/** A participant or author in a receipt, with its signing key. */
interface ReceiptMember extends Pick<Member, "id" | "kind"> {
  /** Ed25519 public key, hex. */
  readonly key: string;
}

interface ReceiptOutcome {
  readonly status: SessionOutcome["status"];
  /** The devices whose signed records decided the session's outcome. */
  readonly by: readonly string[];
  /** The reason for the abort, if the session was aborted. */
  readonly reason?: string;
}

/** The session of a call. A call in a loop has one for each iteration, and a call with `each` one for each member. */
interface ReceiptCall extends Pick<
  Receipt,
  "session" | "protocol" | "digest" | "params" | "participants" | "outcome"
> {
  /** The calling step, such as `Stay`, or `Stay.Appeal` for a call inside that one. */
  readonly step: string;
  /** The iteration of the calling step, from 0. */
  readonly turn: number;
  readonly calledBy: string;
}

/** The signed record of one session, as plain data. Anyone can verify it with `checkReceipt`. @tier everyday */
export interface Receipt {
  /** The version of the format. Releases up to 0.3 made version 1, which has other wording and no `calls`. Version 3 is that of an encrypted session. */
  readonly version: 1 | 2 | 3;
  /** The account id: the hex hash of the account's first constitution. */
  readonly account: string;
  /** The account's membership changes, up to the one that includes these members. */
  readonly history: readonly AccountChange[];
  readonly members: readonly ReceiptMember[];
  /** The session id: a hex hash that covers the protocol, digest, parameters and participants. */
  readonly session: string;
  /** The id of the session that called this one, if any. */
  readonly calledBy?: string;
  readonly protocol: string;
  /** The hash that identifies the protocol's version, in hex. */
  readonly digest: string;
  /** The session's parameters, as text. */
  readonly params: string;
  readonly participants: Participants;
  /** The first epoch in which the session has expired. Absent if it never expires. */
  readonly expires?: number;
  /** The sessions that this one called, to any depth. Absent if there are none. */
  readonly calls?: readonly ReceiptCall[];
  /** The events of the session and its calls, in causal order. */
  readonly events: readonly ReceiptEvent[];
  readonly outcome: ReceiptOutcome;
  readonly faults: readonly ReceiptFault[];
  /**
   * Warnings about anything that the receipt cannot prove, such as missing events. Read them from
   * the result of `checkReceipt`, which adds those about omitted calls and long loops.
   */
  readonly doubts: readonly string[];
  /**
   * Ids of the members whose keys no chain of votes proves. `checkReceipt` throws unless you
   * pass these keys.
   */
  readonly unproved: readonly string[];
  /**
   * The data that the receipt is derived from, in hex: the roster, the votes that led to it, and
   * the signed events of the session and its calls.
   */
  readonly proof: {
    readonly roster: string;
    readonly votes: readonly string[];
    readonly events: readonly string[];
    /** The keys of the session and its calls, by session id, if they are encrypted. They open no other session. */
    readonly keys?: Readonly<Record<string, string>>;
  };
}

/** The membership history and signed events from which a receipt is built. */
export interface Proof extends History {
  readonly events: readonly SignedEvent[];
}

/** One session of a receipt, either its own or a call, with its events in order. */
interface Part extends SessionInTree {
  readonly events: readonly SignedEvent[];
}

/**
 * Verifies a proof and builds its receipt.
 * @param wording the phrases of one version of the receipt format
 * @throws ProtocolError `NotAdmitted` for the first check that fails
 */
export function receiptOf(proof: Proof, wording: Wording = currentWording): Receipt {
  const history = verifyHistory(proof, wording);
  if (typeof history === "string") throw invalidReceipt(history);
  return receiptWith(proof, history, wording);
}

/**
 * Like {@link receiptOf}, for a proof whose membership history is already verified. It still
 * verifies the events.
 */
export function receiptWith(
  { roster, votes, events }: Proof,
  history: readonly AccountChange[],
  wording: Wording = currentWording,
): Receipt {
  const { account, constitution } = roster;
  // The session index would mistake a duplicate event for a fork by its author.
  if (new Set(events.map(({ hash }) => hash)).size < events.length)
    throw invalidReceipt("it contains a duplicate event");
  if (events.some(isUnreadOpening)) throw invalidReceipt("it lacks the key of a session");
  const tree = sessionsIn(events);
  const ordered =
    tree.length > 1 ? inCausalOrder(events, tree) : buildIndex(events).ordered(events);
  const numbers = new Map(ordered.map(({ hash }, at) => [hash, at + 1]));
  const parts = groupBySession(tree, ordered);
  for (const { id: session, events: own } of parts)
    for (const event of own) verifyEvent(event, { account, session, constitution, numbers });
  const [root, ...calls] = parts;
  const { id, protocol, digest, params, participants, expires, site } = root;
  const named = devicesIn(participants, ordered);
  // All authors were checked to be members. A participant may not be one: the new device of a
  // failed recovery has a role, but no valid events.
  const members = named.flatMap((device) => memberOf(constitution, device) ?? []);
  const devices = members.map((member) => member.id);
  const outsiders = named.filter((device) => !devices.includes(device));
  const places = new Map(
    calls.map((part, at) => [part.id, { call: at + 1, prefix: prefixOf(part) }]),
  );
  const receiptEvents = ordered.map((event) => {
    const { call, prefix = "" } = places.get(event.session) ?? {};
    return {
      ...toReceiptEvent(event, numbers, wording),
      step: prefix + event.step,
      ...present({ call }),
    };
  });
  const lastProvedConstitution = lastProved(roster, history);
  const unproved = devices.filter(
    (device) => memberOf(lastProvedConstitution, device) === undefined,
  );
  const proof = encodeProof({ roster, votes, events: ordered });
  return {
    version: proof.keys === undefined ? wording.version : ENCRYPTED_VERSION,
    account,
    history,
    members: members.map(toReceiptMember),
    session: id,
    ...present({ calledBy: site?.parent }),
    protocol,
    digest,
    params: valueInWords(params, wording),
    participants,
    ...present({ expires }),
    ...(calls.length > 0 && { calls: calls.map((call) => toReceiptCall(call, wording)) }),
    events: receiptEvents,
    outcome: outcomeOf(sessionOutcome(root.events, participants, () => true)),
    faults: parts.flatMap((part) =>
      faultsOf(buildIndex(part.events), part.events, numbers, prefixOf(part), wording),
    ),
    doubts: [
      ...doubtsOnKeys(history, unproved, wording),
      ...outsiders.map(doubtOnOutsider),
      ...parts.flatMap((part) => doubtsOnPart(part, numbers, wording)),
    ],
    unproved,
    proof,
  };
}

function encodeProof({ roster, votes, events }: Proof): Receipt["proof"] {
  return {
    roster: toHex(encodeRoster(roster)),
    votes: votes.map(({ bytes }) => toHex(bytes)),
    events: events.map(({ bytes }) => toHex(bytes)),
    ...present({ keys: keysIn(events) }),
  };
}

function buildIndex(events: readonly SignedEvent[]): SessionIndex {
  const index = new SessionIndex();
  for (const event of events) index.add(event);
  return index;
}

/** Returns the sorted ids of all participants and authors. */
export function devicesIn(participants: Participants, events: readonly SignedEvent[]) {
  const players = Object.keys(participants).flatMap((role) => membersOf(participants, role));
  return [...new Set([...players, ...events.map(({ author }) => author)])].toSorted();
}

function toReceiptMember({
  id,
  kind,
  signingKey,
}: Pick<Member, "id" | "kind" | "signingKey">): ReceiptMember {
  return { id, kind, key: toHex(signingKey) };
}

function toReceiptEvent(
  event: SignedEvent,
  numbers: ReadonlyMap<string, number>,
  wording: Wording,
): ReceiptEvent {
  const { author, epoch, step, iteration: turn, hash, parents } = event;
  const after = parents.flatMap((parent) => numbers.get(parent) ?? []).toSorted((a, b) => a - b);
  const missing = parents.length - after.length;
  return { author, epoch, step, turn, says: eventInWords(event, wording), after, missing, hash };
}

/** Converts an outcome for a receipt. Its accusations are left out, because `faults` lists them. */
function outcomeOf(outcome: SessionOutcome): ReceiptOutcome {
  const { status } = outcome;
  if (status === "open") return { status, by: [] };
  const { by } = outcome;
  return status === "aborted" ? { status, by, reason: printable(outcome.reason) } : { status, by };
}

/** Returns a warning for each membership change that has no proof. */
function doubtsOnKeys(
  history: readonly AccountChange[],
  unproved: readonly string[],
  wording: Wording,
): readonly string[] {
  const consequence =
    unproved.length === 0 ? "" : `, so anybody could have signed as ${unproved.join(", ")}`;
  return history
    .filter(({ height, votedBy }) => height > 0 && votedBy.length === 0)
    .map(({ says }) => wording.noVotes(says) + consequence);
}

function doubtOnOutsider(device: string): string {
  return `${device} has a role in the session, but is not shown to belong to the account`;
}

function doubtsOnEvents(
  events: readonly ReceiptEvent[],
  participants: Participants,
  wording: Wording,
): readonly string[] {
  const missing = events.reduce((sum, event) => sum + event.missing, 0);
  const players = devicesIn(participants, []);
  const eventsWithoutRole = events.filter(
    ({ author, step }) => step !== openedStep && !players.includes(author),
  );
  return [
    ...new Set(eventsWithoutRole.map(({ author }) => wording.noRole(author))),
    ...(missing === 0 ? [] : [wording.missingEvents(missing)]),
  ];
}

export const DIFFERENT_RESULTS = "devices committed to different results";

/**
 * Returns a warning if the participants ended with different results. Each role publishes a hash of
 * the values that all must agree on when it confirms its last step.
 */
function doubtsOnResults(
  events: readonly SignedEvent[],
  participants: Participants,
): readonly string[] {
  const commitments = events.flatMap(({ author, step, payload }) => {
    const { kind, role = "" } = recordStep(step) ?? {};
    if (kind !== "confirmed" || !membersOf(participants, role).includes(author)) return [];
    if (!isConfirmation(payload) || payload.result === undefined) return [];
    const record = events.find(
      (each) => each.author === author && each.step === computedStep(step),
    );
    const hashes = isComputedPayload(record?.payload) ? record.payload.hashes : {};
    const exact = hashes["result"]?.slice(0, TEXT_DIGITS);
    return [{ author, hash: toHex(payload.result), exact, isTouched: "touched" in hashes }];
  });
  // Each confirmation holds a plain hash of the result. A role may also publish an `exact` hash in
  // a separate record, and those decide if all roles have one. But a role that mutated a value
  // (`touched`), as by filling a cache, can have a different exact hash harmlessly. Equal plain
  // hashes then suffice.
  const plainHashesAgree = commitments.every(({ hash }) => hash === commitments[0]?.hash);
  if (plainHashesAgree && commitments.some(({ isTouched }) => isTouched)) return [];
  const isExact = commitments.every(({ exact }) => exact !== undefined);
  const groups = new Map<string | undefined, Set<string>>();
  for (const { author, hash, exact } of commitments)
    getOrMake(groups, isExact ? exact : hash, () => new Set()).add(author);
  const sides = [...groups.values()].map((devices) => [...devices].toSorted().join(", "));
  return sides.length < 2 ? [] : [`${DIFFERENT_RESULTS}: ${sides.toSorted().join(" against ")}`];
}

/** Returns the root session of these events, followed by its calls. */
function sessionsIn(events: readonly SignedEvent[]): readonly [SessionInTree, ...SessionInTree[]] {
  const opened = openedBy(events);
  const ids = new Set(opened.map(({ id }) => id));
  const first = opened.find(({ site }) => site === undefined || !ids.has(site.parent));
  const [root, ...calls] = first === undefined ? [] : treeOf(first, opened);
  if (root === undefined) throw invalidReceipt("the session's opening event is missing");
  return [root, ...calls];
}

/**
 * Groups the events by session: the root first, and then the calls in the order of their first
 * events. An event that belongs to no known call goes to the root.
 */
function groupBySession(
  [root, ...calls]: ReturnType<typeof sessionsIn>,
  ordered: readonly SignedEvent[],
): readonly [Part, ...Part[]] {
  const known = new Map(calls.map((session) => [session.id, session]));
  const own: SignedEvent[] = [];
  const called = new Map<SessionInTree, SignedEvent[]>();
  for (const event of ordered) {
    const session = known.get(event.session);
    (session === undefined ? own : getOrMake(called, session, () => [])).push(event);
  }
  return [
    { ...root, events: own },
    ...[...called].map(([session, events]) => ({ ...session, events })),
  ];
}

function toReceiptCall(
  { path, site, id, protocol, digest, params, participants, events }: Part,
  wording: Wording,
): ReceiptCall {
  return {
    step: printable(path.join(".")),
    turn: site?.iteration ?? 0,
    session: id,
    calledBy: site?.parent ?? "",
    protocol,
    digest,
    params: valueInWords(params, wording),
    participants,
    outcome: outcomeOf(sessionOutcome(events, participants, () => true)),
  };
}

/**
 * Returns the prefix for the step names of a call's session. It is sanitised, because the device
 * that opened the call chose its label.
 */
function prefixOf({ path }: SessionInTree): string {
  return printable(path.map((label) => `${label}.`).join(""));
}

function doubtsOnPart(
  part: Part,
  numbers: ReadonlyMap<string, number>,
  wording: Wording,
): readonly string[] {
  const { events, participants, path } = part;
  const receiptEvents = events.map((event) => toReceiptEvent(event, numbers, wording));
  const place = path.length === 0 ? "" : ` (in the call ${printable(path.join("."))})`;
  return [
    ...doubtsOnEvents(receiptEvents, participants, wording),
    ...doubtsOnResults(events, participants),
  ].map((doubt) => doubt + place);
}

interface EventContext {
  readonly account: string;
  readonly session: string;
  readonly constitution: Constitution;
  readonly numbers: ReadonlyMap<string, number>;
}

function verifyEvent(
  event: SignedEvent,
  { account, session, constitution, numbers }: EventContext,
): void {
  const { author, hash } = event;
  const name = `event ${numbers.get(hash) ?? 0}, of ${author},`;
  const member = memberOf(constitution, author);
  if (event.account !== account || event.session !== session)
    throw invalidReceipt(`${name} belongs to another session`);
  if (member === undefined) throw invalidReceipt(`${name} has an author outside the account`);
  if (event.authorization.kind !== member.kind || !isSignedBy(event, member.signingKey))
    throw invalidReceipt(`${name} is not signed with the key of ${author}`);
}

export function invalidReceipt(what: string): ProtocolError {
  return new ProtocolError({
    code: "NotAdmitted",
    what: `invalid receipt: ${printable(what)}`,
    todo: "Do not trust it. Request a new one from a participant of the session",
  });
}
