/**
 * Remembers the branches that a role took at choices by `everyone`, in its session and its calls.
 * Each role computes such a choice for itself, so the ledger does not show it.
 * `finish/ledger-view.ts` uses the branches to work out how far the other roles have progressed.
 */
import type { Script } from "../../../dsl/projection/script.ts";
import type { Session } from "../../event/session.ts";
import { getOrMake } from "../../get-or-make.ts";
import { hasStream } from "../../monitor/local-types.ts";
import type { Hosting } from "../journal/hosting.ts";

/**
 * Returns an empty record of choices if the server plays a role. A session without a server gets
 * none, because all of its devices must compute the same progress, and so use only the ledger.
 * Neither does a script with a stream (an unbounded loop), whose record would grow without limit.
 */
export function choicesFor(
  script: Script,
  { participants }: Session,
  { rule }: Hosting,
): SharedChoices | undefined {
  const hasServer = Object.values(participants).some((player) => player === rule.server);
  return hasServer && !hasStream(script) ? new SharedChoices() : undefined;
}

export class SharedChoices {
  readonly #taken = new Map<string, string[]>();

  note(session: string, choice: string, branch: string): void {
    getOrMake(this.#taken, `${session} ${choice}`, (): string[] => []).push(branch);
  }

  /** Returns the branch taken in each iteration of a choice so far. */
  at(session: string, choice: string): readonly string[] {
    return this.#taken.get(`${session} ${choice}`) ?? [];
  }
}
