/** The sessions in which devices ask the others to sign an event of the group. */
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

/** Signing, under a name of its own: who answers for events is not asked about statements. */
export const eventSigning = Object.freeze({
  ...signing,
  name,
  params,
  scripts: {
    coordinator: { ...signingScripts.coordinator, protocol: name },
    signer: { ...signingScripts.signer, protocol: name },
  },
});

/** What the author of an event has asked the group to sign in its place, by session. */
export function askedBefore(ledger: Ledger, event: GroupEvent): ReadonlyMap<string, GroupEvent> {
  const { account, author } = event;
  const asked = recentSessions(ledger).flatMap(({ id: session, protocol }) => {
    if (protocol !== name) return [];
    const [opened] = ledger
      .events({ session, step: openedStep, authors: [author] })
      .map(readRecord);
    if (opened?.kind !== "opened" || !fits(params, opened.session.params)) return [];
    const other = { ...opened.session.params.event, account, author };
    return isSamePlace(event, other) ? [[session, other] as const] : [];
  });
  return new Map(asked);
}

/** The session whose event a session of this protocol signs. */
export function signedForSession(protocol: string, paramsOf: () => unknown): string | undefined {
  const given = protocol === name ? paramsOf() : undefined;
  return fits(params, given) ? given.event.session : undefined;
}

function isSamePlace(a: GroupEvent, b: GroupEvent): boolean {
  return a.session === b.session && a.step === b.step && a.iteration === b.iteration;
}
