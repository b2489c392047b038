/**
 * Remembers the branches that a role took at choices that every role computes for itself, in its
 * session and its calls. No message announces such a choice, so the ledger does not show it.
 */
import type { Script } from "../../../dsl/projection/script.ts";
import type { Session } from "../../event/session.ts";
import { getOrMake } from "../../get-or-make.ts";
import { hasStream } from "../../monitor/local-types.ts";
import type { Hosting } from "../journal/hosting.ts";

/**
 * Returns a record of choices if the server has a role. Otherwise all devices must decide alike
 * from the ledger. A stream gets none, because its choices are unbounded.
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
