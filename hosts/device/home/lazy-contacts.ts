/** Loads the code for sessions with contacts when a device first needs it. */
import type { PromptsIn, ValuesIn } from "../../../dsl/prompt.ts";
import type { GivenParams, Protocol } from "../../../dsl/protocol.ts";
import type { Participants } from "../../../dsl/role.ts";
import type { Starting } from "../../../runtime/index.ts";
import type { PromptingRun } from "../../../runtime/session/open/session-runner.ts";
import { fieldOf, requireActions } from "../../../runtime/session/open/passed-actions.ts";
import type { Contacts } from "./contacts.ts";
import { INBOXES_RECORD } from "../contacts/identity.ts";
import { openWithContacts, pendingRun } from "../contacts/opening.ts";
import type { OpenDevice } from "./lifecycle.ts";
import { loadOnDemand } from "./load.ts";
import type { Starts } from "./starts.ts";

export class LazyContacts {
  loaded: Contacts | undefined;
  readonly #open: OpenDevice;
  readonly #starts: Starts;
  readonly #waiting: ((contacts: Contacts) => void)[] = [];

  constructor(open: OpenDevice, starts: Starts) {
    [this.#open, this.#starts] = [open, starts];
  }

  whenLoaded(use: (contacts: Contacts) => void): void {
    if (this.loaded === undefined) this.#waiting.push(use);
    else use(this.loaded);
  }

  async resume(): Promise<void> {
    if (this.#open.storage.store.has(INBOXES_RECORD)) await this.load();
  }

  async load(): Promise<Contacts> {
    const code = await loadOnDemand();
    this.#open.requireOpen();
    if (this.loaded !== undefined) return this.loaded;
    const contacts = new code.Contacts(this.#open, this.#starts);
    this.#open.onClose(() => contacts.close());
    for (const use of this.#waiting.splice(0)) use(contacts);
    return (this.loaded = contacts);
  }

  start<Params, Who extends Participants, Inputs, Result, Input, Actions>(
    protocol: Protocol<Params, Who, Inputs, Result, Input, Actions>,
    starting: Starting<GivenParams<Params, Input>, Who, Inputs, Result, Actions>,
  ): PromptingRun<Result, PromptsIn<Actions>, ValuesIn<Actions>> {
    const opening = openWithContacts(protocol, starting, this.#open.device, this.#open.time);
    requireActions(
      protocol,
      opening.session.participants,
      this.#open.device.id,
      fieldOf(starting, "actions"),
    );
    return pendingRun<Result, Actions>(opening.session, async (cancelled, progress) => {
      const signal = AbortSignal.any([cancelled, starting.signal ?? cancelled]);
      const joining = { ...starting, signal, progress };
      return (await this.load()).start<Params, Who, Inputs, Result, Actions>(
        protocol,
        opening,
        joining,
      );
    });
  }
}
