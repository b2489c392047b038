/** The branches that a role took at choices by everyone, in its session and its calls. No event shows them. */
import type { Script } from "../../../dsl/projection/script.ts";
import type { Session } from "../../event/session.ts";
import { getOrMake } from "../../get-or-make.ts";
import { hasStream } from "../../monitor/local-types.ts";
import type { Hosting } from "../journal/hosting.ts";

/** Without a role on a server, all devices must decide alike, from the ledger. A stream's choices have no bound. */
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

  /** One branch for each iteration so far. */
  at(session: string, choice: string): readonly string[] {
    return this.#taken.get(`${session} ${choice}`) ?? [];
  }
}
