/**
 * A receipt of a session: who said what, in which order, and who cheated. All that it says follows from the signed
 * events that it holds, so that whoever has it can work it out again.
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
import { changesOf } from "./history.ts";
import type { History } from "./history.ts";
import { inCausalOrder, openedBy, treeOf } from "./sessions.ts";
import type { SessionInTree } from "./sessions.ts";
import { currentWording } from "./wording.ts";
import type { Wording } from "./wording.ts";
import { valueInWords, eventInWords } from "./words.ts";

export interface ReceiptEvent {
  /** Id of the device or guardian. */
  readonly author: string;
  /** When its author says that it was. */
  readonly epoch: number;
  /** Inside a call, it begins with the call's: `Stay.Dispute`. */
  readonly step: string;
  /** The number of its session in `calls`, from 1. Absent outside calls. */
  readonly call?: number;
  /** Of a recursion, from 0. */
  readonly turn: number;
  readonly says: string;
  /** Numbers of the events that its author had seen last; the first event has number 1. */
  readonly after: readonly number[];
  /** How many others it had seen last that are not here. */
  readonly missing: number;
  /** Hex hash of its bytes. */
  readonly hash: string;
}

/** Whoever takes part, and the key that signs for them. */
interface ReceiptMember extends Pick<Member, "id" | "kind"> {
  /** Ed25519 public key, hex. */
  readonly key: string;
}

interface ReceiptOutcome {
  readonly status: SessionOutcome["status"];
  /** Devices whose records say so. */
  readonly by: readonly string[];
  /** Why it was given up, where it was. */
  readonly reason?: string;
}

/** The session of a call. A call in a loop has one for each iteration, and a call with `each` one for each member. */
interface ReceiptCall extends Pick<
  Receipt,
  "session" | "protocol" | "digest" | "params" | "participants" | "outcome"
> {
  /** The calling step, such as `Stay`, or `Stay.Appeal` for a call inside that one. */
  readonly step: string;
  /** The iteration of that step, from 0. */
  readonly turn: number;
  readonly calledBy: string;
}

export interface Receipt {
  /** The version of the format. Releases up to 0.3 made version 1, which has other wording and no `calls`. */
  readonly version: 1 | 2;
  /** Hex hash of the account's first constitution. */
  readonly account: string;
  /** How the account came to have these members. */
  readonly history: readonly AccountChange[];
  readonly members: readonly ReceiptMember[];
  /** Hex hash of what the session is: protocol, digest, parameters and participants among it. */
  readonly session: string;
  /** The session that called this one, where one did. */
  readonly calledBy?: string;
  readonly protocol: string;
  readonly digest: string;
  readonly params: string;
  readonly participants: Participants;
  readonly expires?: number;
  /** Also the calls inside calls. Absent if there are none. */
  readonly calls?: readonly ReceiptCall[];
  /** Those of its calls too, in causal order: none stands before one that its author had seen. */
  readonly events: readonly ReceiptEvent[];
  readonly outcome: ReceiptOutcome;
  readonly faults: readonly ReceiptFault[];
  /** Why it says less than it could: clauses. None where all is here. */
  readonly doubts: readonly string[];
  /** Ids of the members whose keys no votes lead to. Unless you know these keys yourself, believe nothing that they say. */
  readonly unproved: readonly string[];
  /** Hex: where the account stood, the votes that led there, and the events of the session and its calls, all as they were signed. */
  readonly proof: {
    readonly roster: string;
    readonly votes: readonly string[];
    readonly events: readonly string[];
  };
}

/** What a receipt is made of. */
export interface Proof extends History {
  readonly events: readonly SignedEvent[];
}

/** One session of a receipt, with its events in order. */
interface Part extends SessionInTree {
  readonly events: readonly SignedEvent[];
}

/**
 * The receipt that follows from the proof.
 *
 * @throws ProtocolError `NotAdmitted` for the first thing that does not hold
 */
export function receiptOf(proof: Proof, wording: Wording = currentWording): Receipt {
  const history = changesOf(proof);
  if (typeof history === "string") throw doesNotHold(history);
  return receiptWith(proof, history, wording);
}

/** As {@link receiptOf}, for a proof whose votes are known to give this history. */
export function receiptWith(
  { roster, votes, events }: Proof,
  history: readonly AccountChange[],
  wording: Wording = currentWording,
): Receipt {
  const { account, constitution } = roster;
  // An index would take a copy for a second event that its author has signed under one number.
  if (new Set(events.map(({ hash }) => hash)).size < events.length)
    throw doesNotHold("it contains a duplicate event");
  const tree = sessionsIn(events);
  const ordered = tree.length > 1 ? inCausalOrder(events, tree) : indexOf(events).ordered(events);
  const numbers = new Map(ordered.map(({ hash }, at) => [hash, at + 1]));
  const parts = partsOf(tree, ordered);
  for (const { id: session, events: own } of parts)
    for (const event of own) check(event, { account, session, constitution, numbers });
  const [root, ...calls] = parts;
  const { id, protocol, digest, params, participants, expires, site } = root;
  const named = devicesIn(participants, ordered);
  // Every author is a member by now. The new device of a failed recovery has a role, but no events that count.
  const members = named.flatMap((device) => memberOf(constitution, device) ?? []);
  const devices = members.map((member) => member.id);
  const outsiders = named.filter((device) => !devices.includes(device));
  const places = new Map(
    calls.map((part, at) => [part.id, { call: at + 1, prefix: prefixOf(part) }]),
  );
  const said = ordered.map((event) => {
    const { call, prefix = "" } = places.get(event.session) ?? {};
    return {
      ...inReceipt(event, numbers, wording),
      step: prefix + event.step,
      ...present({ call }),
    };
  });
  const proved = lastProved(roster, history);
  const unproved = devices.filter((device) => memberOf(proved, device) === undefined);
  return {
    version: wording.version,
    account,
    history,
    members: members.map(inMembers),
    session: id,
    ...present({ calledBy: site?.parent }),
    protocol,
    digest,
    params: valueInWords(params, wording),
    participants,
    ...present({ expires }),
    ...(calls.length > 0 && { calls: calls.map((call) => inCalls(call, wording)) }),
    events: said,
    outcome: outcomeOf(sessionOutcome(root.events, participants, () => true)),
    faults: parts.flatMap((part) =>
      faultsOf(indexOf(part.events), part.events, numbers, prefixOf(part), wording),
    ),
    doubts: [
      ...doubtsOnKeys(history, unproved, wording),
      ...outsiders.map(doubtOnOutsider),
      ...parts.flatMap((part) => doubtsOnPart(part, numbers, wording)),
    ],
    unproved,
    proof: inHex({ roster, votes, events: ordered }),
  };
}

function inHex({ roster, votes, events }: Proof): Receipt["proof"] {
  return {
    roster: toHex(encodeRoster(roster)),
    votes: votes.map(({ bytes }) => toHex(bytes)),
    events: events.map(({ bytes }) => toHex(bytes)),
  };
}

function indexOf(events: readonly SignedEvent[]): SessionIndex {
  const index = new SessionIndex();
  for (const event of events) index.add(event);
  return index;
}

/** Whoever takes part, and whoever has written something. */
export function devicesIn(participants: Participants, events: readonly SignedEvent[]) {
  const players = Object.keys(participants).flatMap((role) => membersOf(participants, role));
  return [...new Set([...players, ...events.map(({ author }) => author)])].toSorted();
}

function inMembers({
  id,
  kind,
  signingKey,
}: Pick<Member, "id" | "kind" | "signingKey">): ReceiptMember {
  return { id, kind, key: toHex(signingKey) };
}

function inReceipt(
  event: SignedEvent,
  numbers: ReadonlyMap<string, number>,
  wording: Wording,
): ReceiptEvent {
  const { author, epoch, step, iteration: turn, hash, parents } = event;
  const after = parents.flatMap((parent) => numbers.get(parent) ?? []).toSorted((a, b) => a - b);
  const missing = parents.length - after.length;
  return { author, epoch, step, turn, says: eventInWords(event, wording), after, missing, hash };
}

/** Whom the records blame is said under faults. */
function outcomeOf(outcome: SessionOutcome): ReceiptOutcome {
  const { status } = outcome;
  if (status === "open") return { status, by: [] };
  const { by } = outcome;
  return status === "aborted" ? { status, by, reason: printable(outcome.reason) } : { status, by };
}

function doubtsOnKeys(
  history: readonly AccountChange[],
  unproved: readonly string[],
  wording: Wording,
): readonly string[] {
  const so =
    unproved.length === 0 ? "" : `, so anybody could have signed as ${unproved.join(", ")}`;
  return history
    .filter(({ height, votedBy }) => height > 0 && votedBy.length === 0)
    .map(({ says }) => wording.noVotes(says) + so);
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
  const unasked = events.filter(
    ({ author, step }) => step !== openedStep && !players.includes(author),
  );
  return [
    ...new Set(unasked.map(({ author }) => wording.noRole(author))),
    ...(missing === 0 ? [] : [wording.missingEvents(missing)]),
  ];
}

export const DIFFERENT_RESULTS = "devices committed to different results";

/** Participants whose public commitments to the agreed values differ. */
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
  // As on the devices, exact hashes win, unless a role changed its copy and the other hashes agree.
  const isAlike = commitments.every(({ hash }) => hash === commitments[0]?.hash);
  if (isAlike && commitments.some(({ isTouched }) => isTouched)) return [];
  const isExact = commitments.every(({ exact }) => exact !== undefined);
  const groups = new Map<string | undefined, Set<string>>();
  for (const { author, hash, exact } of commitments)
    getOrMake(groups, isExact ? exact : hash, () => new Set()).add(author);
  const sides = [...groups.values()].map((devices) => [...devices].toSorted().join(", "));
  return sides.length < 2 ? [] : [`${DIFFERENT_RESULTS}: ${sides.toSorted().join(" against ")}`];
}

/** The session that no other of these has called, and its calls. */
function sessionsIn(events: readonly SignedEvent[]): readonly [SessionInTree, ...SessionInTree[]] {
  const opened = openedBy(events);
  const ids = new Set(opened.map(({ id }) => id));
  const first = opened.find(({ site }) => site === undefined || !ids.has(site.parent));
  const [root, ...calls] = first === undefined ? [] : treeOf(first, opened);
  if (root === undefined) throw doesNotHold("the session's opening event is missing");
  return [root, ...calls];
}

/** The sessions in the order of their first events, the root first. An event of no call counts as the root's. */
function partsOf(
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

function inCalls(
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

/** The start of the names of a session's steps. Whoever opened a call chose its label. */
function prefixOf({ path }: SessionInTree): string {
  return printable(path.map((label) => `${label}.`).join(""));
}

function doubtsOnPart(
  part: Part,
  numbers: ReadonlyMap<string, number>,
  wording: Wording,
): readonly string[] {
  const { events, participants, path } = part;
  const said = events.map((event) => inReceipt(event, numbers, wording));
  const place = path.length === 0 ? "" : ` (in the call ${printable(path.join("."))})`;
  return [
    ...doubtsOnEvents(said, participants, wording),
    ...doubtsOnResults(events, participants),
  ].map((doubt) => doubt + place);
}

interface Surroundings {
  readonly account: string;
  readonly session: string;
  readonly constitution: Constitution;
  readonly numbers: ReadonlyMap<string, number>;
}

function check(
  event: SignedEvent,
  { account, session, constitution, numbers }: Surroundings,
): void {
  const { author, hash } = event;
  const name = `event ${numbers.get(hash) ?? 0}, of ${author},`;
  const member = memberOf(constitution, author);
  if (event.account !== account || event.session !== session)
    throw doesNotHold(`${name} belongs to another session`);
  if (member === undefined) throw doesNotHold(`${name} has an author outside the account`);
  if (event.authorization.kind !== member.kind || !isSignedBy(event, member.signingKey))
    throw doesNotHold(`${name} is not signed with the key of ${author}`);
}

export function doesNotHold(what: string): ProtocolError {
  return new ProtocolError({
    code: "NotAdmitted",
    what: `invalid receipt: ${printable(what)}`,
    todo: "Do not trust it. Request a new one from another device of the account",
  });
}
