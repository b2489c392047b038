/**
 * Passes a stored answer that no prompt took to its step's `undo`, or to `onOrphan`. Such an answer
 * may stand for a side effect, such as a payment whose webhook came too late. This does not require
 * running the roles. A *slot* names a step of one party's role, and a `once` step is one that has a
 * side effect.
 */
import { ProtocolError } from "../../../dsl/errors/errors.ts";
import { present } from "../../../dsl/support/defined-fields.ts";
import { printable } from "../../../runtime/event/show.ts";
import { callAuthor } from "../../../runtime/interpreter/instruction.ts";
import type { Facts } from "../../../runtime/interpreter/instruction.ts";
import { bindRoles, actionsForVersion } from "../../../runtime/session/host/passed-actions.ts";
import { fromKept, keptForm } from "../../../runtime/session/journal/kept-orphan.ts";
import { sessionOn } from "../../../runtime/session/journal/opened-session.ts";
import {
  KEPT_ADVICE,
  loggableOrphan,
  withSecrets,
} from "../../../runtime/session/journal/orphan.ts";
import type { Orphan } from "../../../runtime/session/journal/orphan.ts";
import {
  MissingValue,
  answeredStep,
  fateOfUnused,
  lateContext,
} from "../../../runtime/session/undo/unused-answer.ts";
import type { AnsweredStep } from "../../../runtime/session/undo/unused-answer.ts";
import { restore } from "../../../runtime/value/snapshot.ts";
import { askedSecrets } from "../options/asked-steps.ts";
import type { SessionCopy } from "../roles/run-scope.ts";
import type { Slot, StoredAnswer, StoredOrphan } from "../state/manifest.ts";
import { askedAt, isRefused, labelOf } from "../state/inbox.ts";
import { withOrphan } from "../state/orphans.ts";
import { senderOf } from "../state/reassignments.ts";
import { clientOf } from "../views.ts";
import type { Client } from "../views.ts";
import { orphanArguments } from "./orphan-arguments.ts";

export type CallbackName = "actions" | "inputs" | "undo" | "onOrphan" | "onPrompt";

/** Calls one of the application's functions, with a time limit. */
export type Call = (
  name: CallbackName,
  callback: (signal: AbortSignal) => unknown,
) => Promise<unknown>;

export class UnusedAnswers {
  readonly #copy: SessionCopy;

  constructor(copy: SessionCopy) {
    this.#copy = copy;
  }

  /**
   * The session's description for the application's functions. Absent if the session never began.
   */
  get client(): Client | undefined {
    const { replica, context, events } = this.#copy;
    return replica.manifest.isOpened === true
      ? clientOf(context, replica.manifest, events.ledger)
      : undefined;
  }

  /** Returns true if the step has a side effect (`once`), or if that cannot be ruled out. */
  async mayBeOnce(slot: Slot, call: Call): Promise<boolean> {
    if (this.#isKnownOnce(slot)) return true;
    const step = await this.#stepAt(slot, call).catch(() => undefined);
    return step?.once ?? true;
  }

  /**
   * Passes a stored answer that no prompt took to its step's `undo`, or to `onOrphan`. Rejects if
   * that must be retried.
   */
  async settle(answer: StoredAnswer, call: Call): Promise<void> {
    const { context, replica } = this.#copy;
    // If this process lacks the protocol version that the session runs, the current version's
    // `undo` runs. It may get only an answer that was refused as late, since only that was
    // validated against the current version.
    const fitsUndoSchema =
      context.protocol !== undefined || isRefused(replica.manifest, answer.ticket);
    const shouldUndo = fitsUndoSchema && fateOfUnused(answer) === "undo";
    const step = await this.#stepAt(answer, call).catch((error: unknown) =>
      shouldUndo ? Promise.reject(error) : undefined,
    );
    if (shouldUndo && step !== undefined && (await this.#undo(answer, step, call))) return;
    await call("onOrphan", () => this.#report(answer, step?.once ?? this.#isKnownOnce(answer)));
  }

  /** Returns the error to pass to `onError` when the answer's `undo` has thrown. */
  undoError(answer: StoredAnswer, cause: unknown): ProtocolError {
    return new ProtocolError({
      code: "Aborted",
      reason: "Orphaned",
      what: `the undo of a late answer failed, in ${this.#describeSession(answer)}`,
      todo: "See this error's cause. Until the undo succeeds, it is called again, or the answer goes to onOrphan",
      where: { protocol: this.#copy.context.served.name, role: answer.role, step: answer.step },
      cause,
    });
  }

  #describeSession({ key }: StoredAnswer): string {
    const { replica, context } = this.#copy;
    const session = `session ${JSON.stringify(replica.manifest.start?.id ?? context.id)}`;
    return printable(key === undefined ? session : `${session} (key ${JSON.stringify(key)})`);
  }

  /**
   * Returns true if the choreography itself or the step's last prompt shows that the step is
   * `once`. This needs no call of the application's `actions`.
   */
  #isKnownOnce(slot: Slot): boolean {
    const { context, replica } = this.#copy;
    const script = (context.protocol ?? context.served).scripts[slot.role];
    if (askedAt(replica.manifest, slot)?.once === true) return true;
    return script !== undefined && answeredStep(script, script, slot.step.split(".")).once;
  }

  /**
   * Looks up the answered step with its actions. Returns `undefined` if actions are created per
   * session and this session never began.
   */
  async #stepAt(slot: Slot, call: Call): Promise<AnsweredStep | undefined> {
    const { context, replica } = this.#copy;
    const { served, settings, protocol: { scripts } = served } = context;
    if (typeof settings.actions === "function" && this.client === undefined) return undefined;
    try {
      const actions = actionsForVersion(
        { ...served, scripts },
        await this.#resolveOption("actions", call),
      );
      const script = scripts[slot.role];
      const [bound] = bindRoles(scripts, [slot.role], actions);
      return script && bound && answeredStep(script, bound, slot.step.split("."));
    } catch (error) {
      // Tolerate the failure for a step without side effects, since an application may be unable to
      // create the actions of an ended session.
      if (askedAt(replica.manifest, slot)?.once === false) return { once: false };
      throw error;
    }
  }

  async #resolveOption(name: "actions" | "inputs", call: Call): Promise<unknown> {
    const option: unknown = this.#copy.context.settings[name];
    if (typeof option !== "function") return option;
    return call(name, () => Reflect.apply(option, undefined, [this.client]));
  }

  /**
   * Calls the step's `undo` with the answer. Resolves with false if there is no `undo` that can
   * take it. One that is written in the choreography (`isInline`) cannot if the session never
   * began, or if it reads a value that only a running role has (`MissingValue`).
   */
  async #undo(
    answer: StoredAnswer,
    { undo, isInline }: AnsweredStep,
    call: Call,
  ): Promise<boolean> {
    const { context, events } = this.#copy;
    const { client } = this;
    if (undo === undefined || (isInline === true && client === undefined)) return false;
    const session = (client && sessionOn(events.ledger, client.session)) ?? { id: context.id };
    const undone = loggableOrphan(this.#orphan(answer, true), { session, step: labelOf(answer) });
    const known = isInline === true ? await this.#inlineFields(answer, call) : {};
    try {
      await call("undo", (signal) => callAuthor(undo, lateContext({ ...known, signal }), undone));
      return true;
    } catch (error) {
      if (!(error instanceof MissingValue)) throw error;
      context.reporter.error(error, client);
      return false;
    }
  }

  /**
   * Rebuilds as much of an action's context as is known without the role, for an `undo` that is
   * written in the choreography.
   */
  async #inlineFields(answer: StoredAnswer, call: Call): Promise<Facts> {
    const { party: self, step, key: idempotencyKey, turn, value } = answer;
    const { session, params, participants } = this.client ?? {};
    return {
      // Omit these inside a called choreography, which has its own params and participants.
      ...(step === labelOf(answer) && { params, participants }),
      ...present({ session, self, idempotencyKey, turn }),
      device: await this.#resolveOption("inputs", call),
      epoch: this.#copy.context.time.epoch(),
      [labelOf(answer)]: restore(value),
    };
  }

  /** Passes a kept orphan to `onOrphan`. Returns false if this process has none. */
  async handOver(orphan: StoredOrphan, call: Call): Promise<boolean> {
    const { onOrphan } = this.#copy.context.settings;
    if (onOrphan === undefined) return false;
    const given = orphanArguments(this.#copy, fromKept(orphan), orphan.sender);
    await call("onOrphan", () => onOrphan(...given));
    return true;
  }

  /**
   * Passes the answer to `onOrphan`. Without one, `onError` is told, and a store keeps an answer that
   * may stand for a side effect, because its step is `once` or it has a key.
   */
  #report(answer: StoredAnswer, once: boolean): unknown {
    const { replica, context } = this.#copy;
    const { onOrphan } = context.settings;
    const sender = senderOf(replica.manifest, answer);
    const unused = this.#orphan(answer, once);
    const [orphan, client] = orphanArguments(this.#copy, unused, sender);
    if (onOrphan !== undefined) return onOrphan(orphan, client);
    const isKept = context.store.isDurable && (once || answer.key !== undefined);
    if (isKept) replica.update(withOrphan({ ...keptForm(unused), id: answer.ticket, sender }));
    const error = new ProtocolError({
      code: "Aborted",
      reason: "Orphaned",
      what: `${this.#describeSession(answer)} has stored an answer that no prompt took`,
      todo: isKept
        ? KEPT_ADVICE
        : "Settle it with its sender. This error's field orphan has the answer",
      where: { protocol: context.served.name, role: answer.role, step: answer.step },
    });
    Object.defineProperty(error, "orphan", { value: orphan });
    return context.reporter.error(error, this.client);
  }

  #orphan(answer: StoredAnswer, once: boolean): Omit<Orphan & { status: "answered" }, "session"> {
    const { role, step, ticket, key: idempotencyKey = ticket, value } = answer;
    return withSecrets(
      {
        role,
        step,
        idempotencyKey,
        status: "answered",
        answer: restore(value),
        once,
        resumes: false,
      },
      askedSecrets(this.#copy.context.served, step),
    );
  }
}
