/** Finds the sessions of a call on the ledger, including those in which this device has no role. */
import type { SignedEvent } from "../../event/envelope.ts";
import { openedStep } from "../../event/record.ts";
import { callSiteOf } from "../../event/session.ts";
import type { Session } from "../../event/session.ts";
import { getOrMake } from "../../get-or-make.ts";
import type { Ledger } from "../../ledger/ledger.ts";
import { recentSessions } from "../../ledger/live.ts";
import { sessionOn } from "../journal/opened-session.ts";

/** A nested session, with the place from which it was called. */
interface Callee {
  readonly session: Session;
  /** The id of the calling session. */
  readonly parent: string;
  readonly label: string;
  readonly iteration: number;
}

/**
 * Caches the callee that each opening record starts, as a list that is empty for a session that is
 * no call. Every search reads all recent sessions.
 */
const calls = new WeakMap<SignedEvent, readonly Callee[]>();

/** Returns the recent sessions that the step `label` of the session `parent` has called. */
export function calleesOf(ledger: Ledger, parent: string, label: string): readonly Callee[] {
  const all = recentSessions(ledger).flatMap(({ id }) => {
    const [opening] = ledger.events({ session: id, step: openedStep });
    if (opening === undefined) return [];
    return getOrMake(calls, opening, () => {
      const session = sessionOn(ledger, id);
      const site = session && callSiteOf(session.origin);
      return session && site ? [{ ...site, session, iteration: site.iteration ?? 0 }] : [];
    });
  });
  return all.filter((callee) => callee.parent === parent && callee.label === label);
}
