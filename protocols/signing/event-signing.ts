/**
 * The variant of the signing protocol in which a device asks the others to sign a group event: a
 * ledger event that needs the account's threshold signature.
 */
import { fits, anything, bytes, integer, record, text } from "../../runtime/schema.ts";
import type { Schema } from "../../runtime/schema.ts";
import type { GroupEvent } from "../../runtime/event/group-signed.ts";
import { openedStep, readRecord } from "../../runtime/event/record.ts";
import type { Ledger } from "../../runtime/index.ts";
import type { EventAsked, SigningParams } from "./context.ts";
import { signing } from "./generated/signing.protocol.ts";
import { signingScripts } from "./sign-threshold.ts";
import { recentSessions } from "../../runtime/ledger/live.ts";

type EventParams = Extract<SigningParams, { readonly event: EventAsked }>;

const params: Schema<EventParams> = record<EventParams>({
  packageHash: bytes(32),
  threshold: integer({ min: 2, max: 64 }),
  attempts: integer({ min: 1, max: 64 }),
  event: record<EventAsked>({
    session: text(),
    step: text(),
    iteration: integer({ min: 0 }),
    type: text(),
    payload: anything(),
  }),
});

const name = "event-signing";

/**
 * The signing protocol under a separate name, so that invitations to sign events and to sign
 * statements reach different handlers.
 */
export const eventSigning = Object.freeze({
  ...signing,
  name,
  params,
  /** Its session is encrypted if that of the event is. */
  carriesPayloads: true,
  scripts: {
    coordinator: { ...signingScripts.coordinator, protocol: name },
    signer: { ...signingScripts.signer, protocol: name },
  },
});

/**
 * Returns the events that the author has recently asked the group to sign for the same session,
 * step and iteration as `event`, keyed by the id of the signing session. Signers sign only one
 * content for such a slot, and this is how they and the author remember it after a restart.
 */
export function askedBefore(ledger: Ledger, event: GroupEvent): ReadonlyMap<string, GroupEvent> {
  const { account, author } = event;
  const asked = recentSessions(ledger).flatMap(({ id: session, protocol }) => {
    if (protocol !== name) return [];
    const [opened] = ledger
      .events({ session, step: openedStep, authors: [author] })
      .map(readRecord);
    if (opened?.kind !== "opened" || !fits(params, opened.session.params)) return [];
    const other = { ...opened.session.params.event, account, author };
    return isSameSlot(event, other) ? [[session, other] as const] : [];
  });
  return new Map(asked);
}

/**
 * For an event-signing session, returns the id of the session that the signed event belongs to.
 * Returns `undefined` for other protocols.
 */
export function signedForSession(protocol: string, paramsOf: () => unknown): string | undefined {
  const given = protocol === name ? paramsOf() : undefined;
  return fits(params, given) ? given.event.session : undefined;
}

function isSameSlot(a: GroupEvent, b: GroupEvent): boolean {
  return a.session === b.session && a.step === b.step && a.iteration === b.iteration;
}
