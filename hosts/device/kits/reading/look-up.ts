/** Reads an account from a relay with nothing but a recovery kit's words. */
import { ProtocolError } from "../../../../dsl/errors/errors.ts";
import { recoveryParams } from "../../../../protocols/recovery/context.ts";
import { toHex } from "../../../../runtime/crypto/hash.ts";
import { openedStep, readRecord } from "../../../../runtime/event/record.ts";
import { MemoryLedger } from "../../../../runtime/index.ts";
import type { AccountRoster, Device, SignedEvent } from "../../../../runtime/index.ts";
import type { Note } from "../../../../runtime/ledger/notes.ts";
import { rosterWithOverride } from "../../../../runtime/membership/by-hand.ts";
import { endorsements } from "../../../../runtime/membership/endorsement.ts";
import { fits } from "../../../../runtime/schema.ts";
import type { KitCard } from "../../account/kit-records.ts";
import type { KitFindings } from "./open-keys.ts";
import type { KitSecrets } from "../paper/secrets.ts";
import { SUCCESSION_LOG, encodeLink, follow } from "../stored/succession.ts";
import { isVoted, linksFrom, provenLink, readLink } from "../stored/succession.ts";
import type { SuccessionLink } from "../stored/succession.ts";
import { rosterAfter } from "../../account/recovery-log.ts";
import { NOTICES_LOG } from "../../network/channel/board.ts";
import { MOVES_LOG, MoveList } from "../../network/channel/moves.ts";
import type { Move } from "../../network/channel/moves.ts";
import { readNotice } from "../../network/channel/notice.ts";
import { logIdOf } from "../../network/channel/relay-channel.ts";
import { MEMBERSHIP_LOG, RECORDS_LOG } from "../../network/channel/stored-sets.ts";
import type { AccountPlace } from "../../transport/place.ts";
import { CARD_LOG, findCard, openChannelKeys } from "../stored/card-log.ts";
import { channelsOf, votersSince } from "./channels.ts";
import type { Channels } from "./channels.ts";
import { RelayVisit } from "./relay-visit.ts";
import type { VisitOptions } from "./relay-visit.ts";
import type { RecoveryParams } from "../../../../protocols/recovery/context.ts";

/** An account as a kit finds it. `ledger` is at the latest constitution that the kit can verify. */
export interface KitView extends KitFindings, Pick<Channels, "ahead" | "shutOutBy"> {
  readonly ledger: MemoryLedger;
  readonly place: AccountPlace;
  /** The links that the succession at the relay has after the kit's anchor. */
  readonly path: readonly SuccessionLink[];
  /** Every channel key that is sealed to the kit, whoever chose it. */
  readonly channelKeys: readonly Uint8Array[];
  /** Appends the links that lead to the ledger's constitution, and then this one. Returns the new `path`. */
  readonly extend: (link: SuccessionLink) => Promise<readonly SuccessionLink[]>;
  /** Reads the events in the account's mailbox, without admitting them. */
  readonly readMailbox: () => Promise<readonly SignedEvent[]>;
  /** Set if a move away from this relay was announced, and no device has completed it. */
  readonly departure?: Departure;
}

interface Departure extends Move {
  /** Announces the move again, in this device's name. */
  readonly repeat: (device: Device) => Promise<unknown>;
}

/** A relay that sends the kit on to another. */
interface Stop {
  readonly view: KitView;
  readonly departure: Move;
}

const MAX_MOVES = 16;
const MAX_LOOK_UPS = 5;

/**
 * Calls `use` with the kit's account, at the relay that it has last moved to.
 * @throws ProtocolError `NotAdmitted` if the relay has no such kit, or it is revoked; `InvalidState`
 * with the reason `Disconnected` or `WrongToken`
 */
export async function withKitView<Result>(
  url: string,
  secrets: KitSecrets,
  options: VisitOptions,
  use: (view: KitView) => Promise<Result>,
): Promise<Result> {
  const visits: RelayVisit[] = [];
  const visit = async (at: string, moves: number, previous?: Stop): Promise<KitView> => {
    const opened = await RelayVisit.open(at, options);
    visits.push(opened);
    const view = await lookUpSteadily(opened, secrets);
    const departure = moves < MAX_MOVES ? await departureOf(view, opened) : undefined;
    if (departure === undefined) return view;
    const stop = { view: { ...view, departure }, departure };
    // No device has completed the return to this relay, so its records are out of date.
    if (previous !== undefined && isEarlier(stop, previous)) return previous.view;
    return visit(departure.to, moves + 1, stop).catch((error: unknown) => {
      // The device that announced the move may have been lost before it reached the new relay.
      if (error instanceof ProtocolError && error.reason === "UnknownKit") return stop.view;
      throw error;
    });
  };
  try {
    return await use(await visit(url, 0));
  } finally {
    await Promise.all(visits.map((one) => one.close()));
  }
}

/** Serial numbers order only the moves under one channel key. */
function isEarlier(one: Stop, other: Stop): boolean {
  const byKey = one.view.place.left - other.view.place.left;
  return (byKey || one.departure.serial - other.departure.serial) < 0;
}

async function departureOf(
  { ledger, place }: KitView,
  visit: RelayVisit,
): Promise<Departure | undefined> {
  const moves = new MoveList(ledger, logIdOf(place.channelKey, MOVES_LOG));
  moves.add(await visit.read(place.channelKey, MOVES_LOG));
  const move = moves.departure(place.url);
  if (move === undefined) return undefined;
  const repeat = (device: Device): Promise<unknown> =>
    visit.append(place.channelKey, MOVES_LOG, moves.sign(device, "departure", move));
  return { ...move, repeat };
}

/**
 * The logs are read one after another, and a device may meanwhile put the records under a key that
 * the kit has not read. So an outcome that speaks against the kit counts only once two look-ups
 * have read the same.
 */
async function lookUpSteadily(visit: RelayVisit, secrets: KitSecrets): Promise<KitView> {
  let previous: string | undefined;
  for (let count = 1; ; count += 1) {
    const isSteady = (): boolean => {
      const before = previous;
      previous = visit.takeDigest();
      return previous === before || count === MAX_LOOK_UPS;
    };
    try {
      const view = await lookUp(visit, secrets);
      if (view.ahead.length === 0 || isSteady()) return view;
    } catch (error) {
      const isRefusal = error instanceof ProtocolError && error.code === "NotAdmitted";
      if (!isRefusal || isSteady()) throw error;
    }
  }
}

async function lookUp(visit: RelayVisit, secrets: KitSecrets): Promise<KitView> {
  const atAddress = await visit.read(secrets.address, CARD_LOG);
  const card = findCard(atAddress, secrets);
  if (card === undefined) throw unknownKit(visit, "has no kit with these words");
  const keys = await openChannelKeys(atAddress, card, secrets);
  const boardKey = keys[0]?.boardKey;
  if (boardKey === undefined) throw unknownKit(visit, "has lost part of this kit's account");
  const [links, announced, votes] = await Promise.all([
    readLinks(visit, boardKey),
    // Members repeat an announcement until the log is as long as its serial number requires.
    visit.read(boardKey, NOTICES_LOG, "repeated"),
    visit.readEvents(boardKey, MEMBERSHIP_LOG),
  ]);
  const start = startingRoster(card, links);
  if (start === undefined) throw unknownKit(visit, "has lost part of this kit's account");
  const path = follow(start.constitution, links);
  const ledger = ledgerAlong(start, path);
  const events = new Map(path.flatMap(({ proof }) => proof).map((event) => [event.hash, event]));
  const receive = (more: readonly SignedEvent[]): void => {
    for (const event of more) events.set(event.hash, event);
    ledger.receive(bytesOf(more), []);
  };
  receive(votes);
  const notices = announced.flatMap((message) => readNotice(message) ?? []);
  const read = new Map<Uint8Array, readonly SignedEvent[]>();
  for (;;) {
    if (ledger.state.member(card.author) === undefined) throw revoked(card.author);
    const { valid, readable, ...unverified } = channelsOf(ledger, notices, keys, boardKey);
    const unread = readable.filter((channelKey) => !read.has(channelKey));
    for (const channelKey of unread) {
      const records = await visit.readEvents(channelKey, RECORDS_LOG);
      read.set(channelKey, records);
      receive(records);
    }
    if (followRecovery(ledger) || unread.length > 0) continue;
    const [channel] = valid;
    if (!events.has(card.hash) && unverified.shutOutBy.length > 0)
      throw revoked(card.author, unverified.shutOutBy);
    if (channel === undefined || !events.has(card.hash))
      throw unknownKit(visit, "has lost part of this kit's account");
    // Until the set is under a later key, only the lost devices may have wrapped the data keys.
    const filled = valid.find(({ channelKey }) =>
      (read.get(channelKey) ?? []).some(({ hash }) => hash === card.hash),
    );
    const tip = path.at(-1)?.result ?? start.constitution;
    return {
      id: card.author,
      sealing: secrets.sealing,
      ledger,
      events: [...events.values()],
      devices: votersSince(ledger, (filled ?? channel).left),
      path,
      place: { url: visit.url, ...channel },
      channelKeys: keys.map(({ channelKey }) => channelKey),
      ...unverified,
      extend: async (link) => {
        for (const one of [...linksFrom(ledger, tip.hash), link])
          await visit.append(boardKey, SUCCESSION_LOG, encodeLink(one));
        return follow(start.constitution, await readLinks(visit, boardKey));
      },
      readMailbox: () => visit.readEvents(channel.channelKey, "events"),
    };
  }
}

function ledgerAlong(start: AccountRoster, path: readonly SuccessionLink[]): MemoryLedger {
  const ledger = new MemoryLedger(start);
  for (const link of path) {
    ledger.receive(bytesOf(link.proof), []);
    const unvoted = isVoted(link) ? [] : [link.admitted ?? [], link.result].flat();
    if (unvoted.length > 0) ledger.adopt(unvoted.reduce(rosterWithOverride, ledger.state.roster));
  }
  return ledger;
}

function bytesOf(events: readonly SignedEvent[]): readonly Uint8Array[] {
  return events.map(({ bytes }) => bytes);
}

async function readLinks(
  visit: RelayVisit,
  boardKey: Uint8Array,
): Promise<readonly SuccessionLink[]> {
  return (await visit.read(boardKey, SUCCESSION_LOG)).flatMap((message) => readLink(message) ?? []);
}

/** Returns the roster that the card names, if the succession has its first constitution and its anchor. */
function startingRoster(
  card: Note<KitCard>,
  links: readonly SuccessionLink[],
): AccountRoster | undefined {
  const named = card.payload.roster.map(
    (hash) => links.find(({ result }) => result.hash === toHex(hash))?.result,
  );
  const constitution = named.pop();
  const earlier = named.filter((one) => one !== undefined);
  const isWhole = constitution !== undefined && earlier.some(({ hash }) => hash === card.account);
  return isWhole ? { account: card.account, constitution, earlier } : undefined;
}

/** Adopts a committed recovery by guardians whose new device has not added it to the succession. */
function followRecovery(ledger: MemoryLedger): boolean {
  const base = ledger.state.constitution;
  const endorsed = endorsements.read(ledger).filter(({ payload }) => payload.base === base.hash);
  for (const session of new Set(endorsed.map(({ payload }) => payload.session)))
    for (const record of ledger.events({ session, step: openedStep }).map(readRecord)) {
      if (record.kind !== "opened" || !fits(recoveryParams, record.session.params)) continue;
      const roster = recoveredOrNone(ledger, record.session.params);
      if (roster === undefined) continue;
      const change = { admitted: roster.earlier.at(-1), result: roster.constitution };
      if (provenLink(ledger, base, change) === undefined) continue;
      ledger.adopt(roster);
      return true;
    }
  return false;
}

/** Returns `undefined` if the recovery does not fit the ledger's constitution. */
function recoveredOrNone(ledger: MemoryLedger, params: RecoveryParams): AccountRoster | undefined {
  try {
    return rosterAfter(ledger, params, ledger.state.constitution);
  } catch (error) {
    if (!(error instanceof ProtocolError)) throw error;
    return undefined;
  }
}

function unknownKit({ url }: RelayVisit, problem: string): ProtocolError {
  return new ProtocolError({
    code: "NotAdmitted",
    reason: "UnknownKit",
    what: `the relay at ${new URL(url).host} ${problem}`,
    todo: "Pass the URL of the relay that the account used last. If that has lost its data, open a remaining device, which posts it again",
  });
}

/** @param by the devices on whose word alone the kit takes itself for revoked */
export function revoked(id: string, by: readonly string[] = [], advice = ""): ProtocolError {
  const source = by.length > 0 ? `, after a change by ${by.join(", ")} that it cannot verify` : "";
  return new ProtocolError({
    code: "NotAdmitted",
    reason: "Revoked",
    what: `the recovery kit ${id} was revoked${source}`,
    todo: `Use the words of a later kit, or have a guardian call recover${advice}`,
    missing: by,
  });
}
