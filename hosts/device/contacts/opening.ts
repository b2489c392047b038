/**
 * The synchronous part of starting a session with contacts (devices of other accounts, each named
 * by its signed *card*). It validates the participants and builds the session, so that `Home.start`
 * can return at once.
 */
import type { HistoryIn } from "../../../dsl/application/history.ts";
import type { PromptsIn, ValuesIn } from "../../../dsl/application/prompt.ts";
import type { Duration } from "../../../dsl/model/duration.ts";
import { ProtocolError } from "../../../dsl/errors/errors.ts";
import { present } from "../../../dsl/support/defined-fields.ts";
import type { Participants } from "../../../dsl/model/role.ts";
import type { Device } from "../../../runtime/event/device.ts";
import { openSession } from "../../../runtime/origin/new-session.ts";
import type { Session } from "../../../runtime/event/session.ts";
import { Progress } from "../../../runtime/session/observe/progress.ts";
import type { PromptingRun } from "../../../runtime/session/host/run.ts";
import {
  openingParams,
  requirePace,
  requireRoles,
} from "../../../runtime/session/open/arguments.ts";
import { keysToPin, pinFault } from "../../../runtime/session/keys/pin.ts";
import type { KeyHolder } from "../../../runtime/session/role/key-holder.ts";
import { requireRunnable } from "../../../runtime/session/run/preconditions.ts";
import { isSealed } from "../../../runtime/session/sealing/offers.ts";
import { deadlineOf } from "../../../runtime/time/durations.ts";
import type { TimeSource } from "../../../runtime/time/time-source.ts";
import { PARTY_KEY, rosterOf } from "../../../runtime/session/parties/roster.ts";
import { requireAccountless } from "../../../runtime/session/parties/requirements.ts";
import type { AnyProtocol } from "../../../runtime/session/parties/requirements.ts";
import { redacted } from "../../../runtime/value/loggable.ts";
import { CARD_PREFIX, parseCard } from "./card.ts";
import type { Card } from "./card.ts";
import { partyDevice } from "./identity.ts";
import { drawNonce } from "./session-nonce.ts";

interface SessionOptions {
  readonly participants: Participants;
  readonly params?: unknown;
  readonly expires?: number | Duration;
  readonly pace?: number;
  readonly keys?: unknown;
}

/** A session that is ready to start, with the cards of its parties other than this device. */
export interface Opening {
  readonly session: Session;
  readonly others: readonly Card[];
}

export function hasContacts(participants: Participants = {}): boolean {
  return Object.values(participants).flat().some(isCard);
}

function isCard(name: unknown): boolean {
  return typeof name === "string" && name.startsWith(CARD_PREFIX);
}

/**
 * Builds the session, with each card among the participants replaced by its contact's id. Returns
 * it with the other parties' cards.
 */
export function buildOpening(
  protocol: AnyProtocol,
  { participants, params = {}, expires: given, pace, keys: givenKeys }: SessionOptions,
  device: Device,
  time: TimeSource,
  keyHolder: KeyHolder,
): Opening {
  const { epochMs = 1000 } = time;
  const expires = deadlineOf("expires", given, time);
  const refuse = (what: string, todo: string): never => {
    throw new ProtocolError({
      code: "InvalidInput",
      what,
      todo,
      where: { protocol: protocol.name },
    });
  };
  requireAccountless(protocol);
  requireRoles(protocol, participants);
  requirePace(protocol, pace);
  const self = partyDevice(device);
  const others = new Map<string, Card>();
  const idOf = (name: string): string => {
    if (name === device.id) return self.id;
    if (!isCard(name))
      refuse(
        `'${name}' is neither this device nor a contact`,
        "Name every other participant by contact(card), also devices of this account",
      );
    const card = parseCard(name);
    if (card.id !== self.id) others.set(card.id, card);
    return card.id;
  };
  const playersByRole = Object.entries(participants).map(
    ([role, who]) => [role, typeof who === "string" ? idOf(who) : who.map(idOf)] as const,
  );
  if (!playersByRole.flatMap(([, who]) => who).includes(self.id))
    refuse(`${device.id} plays no role in the session`, "Name home.id among the participants");
  const parties = [{ id: self.id, key: self.signing.publicKey }, ...others.values()];
  const scripts = Object.values(protocol.scripts);
  const keys = keysToPin(protocol, givenKeys, keyHolder, true);
  const named = [{ id: self.id, name: device.id }, ...others.values()];
  const session = openSession({
    keys,
    deviceNames: keys && Object.fromEntries(named.map(({ id, name }) => [id, name])),
    roster: rosterOf(parties),
    script: { ...scripts[0], protocol: protocol.name, digest: protocol.digest },
    params: openingParams(protocol, params),
    participants: Object.fromEntries(playersByRole),
    nonce: drawNonce(self),
    ...present({
      pace,
      // Sessions with contacts count seconds, whatever the length of the account's epochs.
      expires: expires === undefined ? undefined : Math.ceil((expires * epochMs) / 1000),
    }),
    // Encrypted messages need each party's key id. A party has one such key, with a fixed id.
    sealingKeys: isSealed(scripts)
      ? Object.fromEntries(parties.map(({ id }) => [id, PARTY_KEY]))
      : undefined,
  });
  const fault = scripts[0] && pinFault(session, scripts[0], keyHolder, true);
  if (fault !== undefined) refuse(fault, "Pass the cards of the key's holders, each once");
  requireRunnable(scripts, session);
  return { session, others: [...others.values()] };
}

/**
 * Returns a run handle immediately, which forwards to the real run once `start` has set that up.
 */
export function pendingRun<Result, Actions>(
  session: Session,
  start: (cancelled: AbortSignal, progress: Progress) => Promise<PromptingRun<Result>>,
): PromptingRun<Result, PromptsIn<Actions>, ValuesIn<Actions>, HistoryIn<Actions>>;
export function pendingRun(
  session: Session,
  start: (cancelled: AbortSignal, progress: Progress) => Promise<PromptingRun<unknown>>,
): PromptingRun<unknown> {
  const cancelling = new AbortController();
  const progress = new Progress();
  const starting = start(cancelling.signal, progress);
  const result = starting.then((started) => started.result);
  result.then(progress.end, progress.end);
  return redacted<PromptingRun<unknown>>({
    ...progress.followed,
    session,
    result,
    latest: () => progress.latest,
    cancel: (reason) => cancelling.abort(reason),
    async *events() {
      yield* (await starting).events();
    },
  });
}
