/** For the lease's holder: calls `onPrompt` for each open prompt, and reports each unused answer, until that has succeeded. */
import { ProtocolError } from "../../../dsl/errors.ts";
import { stallPause } from "../../../runtime/session/host/stall.ts";
import { sessionOn } from "../../../runtime/session/journal/erase.ts";
import { loggableOrphan, withSecrets } from "../../../runtime/session/journal/orphan.ts";
import { loggable } from "../../../runtime/value/loggable.ts";
import { restore } from "../../../runtime/value/snapshot.ts";
import { Callbacks } from "../../../runtime/wait/callbacks.ts";
import { secondAfter } from "../../wire/seconds.ts";
import { askedSecrets } from "../options/asked-steps.ts";
import { assigneeAt } from "../state/head.ts";
import type { Inbox, Notice, StoredAnswer, StoredPrompt } from "../state/head.ts";
import { holderChange, openPrompts, withoutAnswer } from "../state/inbox.ts";
import type { SessionCopy } from "../roles/run-scope.ts";
import { clientOf, shownPrompt } from "../views.ts";
import type { Client } from "../views.ts";

type Item = StoredPrompt | StoredAnswer;

const CALLBACK_SECONDS = 60;

export class InboxNotices {
  readonly callbacks = new Callbacks();
  readonly #copy: SessionCopy;
  /** The attempts that have begun, and that the stored head still shows as due. */
  #begun: ReadonlySet<string> = new Set();
  /** For each running callback, how to cancel its timer. */
  readonly #running = new Set<() => void>();

  constructor(copy: SessionCopy) {
    this.#copy = copy;
  }

  get isBusy(): boolean {
    return this.#running.size > 0;
  }

  /** Tells only of what is stored. */
  update(now: number): void {
    const { head } = this.#copy.replica;
    if (head.inbox === undefined) return;
    const [before, begun] = [this.#begun, new Set<string>()];
    this.#begun = begun;
    for (const item of [...openPrompts(head), ...head.inbox.answers]) {
      if (item.notice === undefined || item.notice.at > now) continue;
      const attempt = `${nameOf(item)} ${item.notice.failures}`;
      begun.add(attempt);
      if (!before.has(attempt)) void this.#attempt(item, item.notice);
    }
  }

  stop(): void {
    for (const cancel of this.#running) cancel();
  }

  async #attempt(item: Item, { failures }: Notice): Promise<void> {
    const { replica, context, onChange } = this.#copy;
    const { time, reporter } = context;
    let cancel = (): void => undefined;
    const late = new Promise((_, reject) => {
      cancel = time.at(secondAfter(time, CALLBACK_SECONDS), () => reject(this.#tooSlow(item)));
    });
    let next: Notice | undefined;
    this.#running.add(cancel);
    try {
      const returned = "ticket" in item ? this.#tellUnused(item) : this.#tellOpen(item);
      await Promise.race([late, this.callbacks.follow(context.id, returned)]);
    } catch (error) {
      reporter.error(error, this.#client());
      next = { at: secondAfter(time, stallPause(nameOf(item), failures)), failures: failures + 1 };
    }
    cancel();
    this.#running.delete(cancel);
    replica.update(holderChange(replica.draft, (inbox) => withNotice(inbox, item, next)));
    onChange();
  }

  #tellOpen(prompt: StoredPrompt): unknown {
    const { replica, context } = this.#copy;
    const shown = shownPrompt(context, context.id, replica.head, prompt);
    return context.settings.onPrompt?.(loggable(shown, ["user", "context"]));
  }

  #tellUnused(answer: StoredAnswer): unknown {
    const { replica, context, events } = this.#copy;
    const { role, step, ticket, key: idempotencyKey = ticket, value } = answer;
    const [{ onOrphan }, client] = [context.settings, this.#client()];
    const session = client && sessionOn(events.ledger, client.session);
    const assignee = assigneeAt(replica.head, answer);
    const user = assignee === undefined ? client?.user : restore(assignee.user);
    const end = {
      status: "answered",
      answer: restore(value),
      once: false,
      resumes: false,
    } as const;
    const orphan = withSecrets(
      { role, step, idempotencyKey, user, ...end },
      askedSecrets(context.served, step),
    );
    if (onOrphan !== undefined && client !== undefined && session !== undefined)
      return onOrphan(loggableOrphan(orphan, { session }), client);
    const error = new ProtocolError({
      code: "Aborted",
      reason: "Orphaned",
      what: `session ${JSON.stringify(replica.head.start?.id ?? context.id)} has stored an answer that no prompt took`,
      todo: "Settle it with its sender. This error's field orphan has the answer, and onOrphan gets those of sessions that have begun",
      where: { protocol: context.served.name, role, step },
    });
    Object.defineProperty(error, "orphan", { value: loggableOrphan(orphan, { session }) });
    return context.reporter.error(error, client);
  }

  #client(): Client | undefined {
    const { replica, context, events } = this.#copy;
    return replica.head.isOpened === true
      ? clientOf(context, replica.head, events.ledger)
      : undefined;
  }

  #tooSlow(item: Item): ProtocolError {
    return new ProtocolError({
      code: "Timeout",
      what: `${"ticket" in item ? "onOrphan" : "onPrompt"} did not return within ${CALLBACK_SECONDS} s, and is called again`,
      todo: "Give its requests a timeout, and do not wait for the session in it",
      where: { protocol: this.#copy.context.served.name, role: item.role, step: item.step },
    });
  }
}

function nameOf(item: Item): string {
  return "ticket" in item ? item.ticket : item.id;
}

/** An answer that has been reported is dropped. */
function withNotice(inbox: Inbox, item: Item, notice: Notice | undefined): Inbox {
  if ("ticket" in item && notice === undefined) return withoutAnswer(inbox, item.ticket);
  const noted = <Each extends Item>(each: Each): Each =>
    nameOf(each) === nameOf(item) ? { ...each, notice } : each;
  return { ...inbox, prompts: inbox.prompts.map(noted), answers: inbox.answers.map(noted) };
}
