/** How far a device has written in a session, kept up incrementally because a loop asks in every iteration. */
import type { SignedEvent } from "../../event/envelope.ts";
import { getOrMake } from "../../get-or-make.ts";
import type { Session } from "../../event/session.ts";
import type { Ledger } from "../../ledger/ledger.ts";

interface Progress {
  readonly author: string;
  readonly latest: Map<string, number>;
  nextNonce: number;
}

const known = new WeakMap<Ledger, WeakMap<Session, Progress>>();

/** The author's highest iteration of each step, by its full name and by its label. */
export function latestIterations(
  ledger: Ledger,
  session: Session,
  author: string,
): ReadonlyMap<string, number> {
  const sessions = getOrMake(known, ledger, () => new WeakMap<Session, Progress>());
  const cached = sessions.get(session);
  if (cached?.author === author && cached.nextNonce === ledger.nextNonce(author, session.id))
    return cached.latest;
  const progress: Progress = { author, latest: new Map(), nextNonce: 0 };
  for (const event of ledger.events({ session: session.id, authors: [author] }))
    add(progress, event);
  sessions.set(session, progress);
  return progress.latest;
}

export function noteWritten(ledger: Ledger, session: Session, event: SignedEvent): void {
  const progress = known.get(ledger)?.get(session);
  if (progress?.author === event.author && progress.nextNonce === event.nonce) add(progress, event);
}

function add(progress: Progress, { step, iteration, nonce }: SignedEvent): void {
  for (const name of [step, step.split(".", 1)[0] ?? ""])
    progress.latest.set(name, Math.max(progress.latest.get(name) ?? 0, iteration));
  progress.nextNonce = Math.max(progress.nextNonce, nonce + 1);
}
