/**
 * Calls the `undo` functions of a role, each with the context that its action had. The functions
 * are part of the role's scripts, so a role that is recovered from its journal alone has no
 * `Undoer`.
 */
import { callAuthor } from "../../interpreter/instruction.ts";
import { stored } from "../../task.ts";
import type { Task } from "../../task.ts";
import { epochsIn } from "../../time/durations.ts";
import { abortWatch } from "../../wait/aborts.ts";
import { awaitUserFunction } from "../../wait/user-function.ts";
import type { Watch } from "../../wait/watch.ts";
import type { Finishing } from "../finish/complete.ts";
import type { ActionCall } from "../journal/effect.ts";
import { loggableOrphan } from "../journal/orphan.ts";
import type { ActionEnd, Orphan } from "../journal/orphan.ts";
import { Scopes } from "./scopes.ts";
import { Sites } from "./undo-contexts.ts";
import type { UndoableStep } from "./steps.ts";
import type { Facts } from "../../interpreter/instruction.ts";
import { withShares } from "../keys/shares.ts";

/** The seconds that an `undo` or a repeated action gets to answer. */
const UNDO_WITHIN = 600;

export class Undoer {
  readonly role: Finishing;
  /** The contexts of the actions that may have to be undone. */
  readonly sites: Sites;
  /** The sessions, outermost or nested, in which the role's undoable actions ran. */
  readonly scopes: Scopes;
  /** The steps that have an `undo`, by the name in `ActionCall.undo`. */
  readonly #steps: ReadonlyMap<string, UndoableStep>;
  /** The errors of reading a share that the session may no longer use. */
  readonly #staleKeys = new Set<unknown>();

  constructor(role: Finishing, steps: ReadonlyMap<string, UndoableStep>) {
    this.role = role;
    this.sites = new Sites(role.env);
    this.scopes = new Scopes(role);
    this.#steps = steps;
  }

  /**
   * Checks whether an action can be undone. It cannot if a deployment has removed the step's
   * `undo`.
   */
  canUndo({ key, undo }: ActionCall): boolean {
    return this.#steps.has(String(undo)) && this.sites.has(key);
  }

  /**
   * Repeats an action that a crash interrupted, with the same idempotency key, because `undo` needs
   * its answer. If the host suspects such an action of having caused the crash, it returns the
   * status `unknown` without calling it.
   */
  *finish(call: ActionCall): Task<ActionEnd> {
    const { effects, hosting, secret } = this.role.env;
    if (hosting.settings.distrustsCutOff === true) return { status: "unknown" };
    const end = yield* this.#call(call, ({ action }, signal, keys) =>
      callAuthor(action, this.sites.contextAt(call.key, signal, keys)),
    );
    if (end.status !== "answered") return end;
    effects.answered(call.key, end.answer);
    yield* secret.journal.flush();
    return end;
  }

  /** Makes one attempt at an `undo`. Returns the cause if it fails, and whether no later attempt can succeed. */
  *undo(
    call: ActionCall,
    orphan: Orphan & { readonly status: "answered" },
  ): Task<{ readonly cause: unknown; readonly isFinal?: boolean } | undefined> {
    const end = yield* this.#call(call, ({ undo }, signal, keys) => {
      const extra = { ...keys, [call.step]: orphan.answer };
      const context = this.sites.contextAt(call.key, signal, extra);
      return callAuthor(undo, context, loggableOrphan(orphan));
    });
    if (end.status === "threw") {
      const { revocation } = this.role.env.secret;
      const needsSeed = revocation !== undefined && end.error === revocation;
      return { cause: end.error, isFinal: needsSeed || this.#staleKeys.has(end.error) };
    }
    if (end.status === "unknown")
      return { cause: new Error(`it did not return within ${UNDO_WITHIN} seconds`) };
    this.role.notices.tell(call.step, { kind: "computed", undone: true });
    return undefined;
  }

  /**
   * Returns the settings for a wait at the step `label` that only the device's shutdown interrupts.
   * The role's abort does not, because undoing continues after it.
   */
  watchAt(label: string): Watch<never, never> {
    const { off } = this.role.env.effects.options;
    const watch = abortWatch(this.role.abort.waitAt(label));
    return { ...watch, signals: off === undefined ? [] : [off], check: () => undefined };
  }

  /**
   * Calls the step's action or `undo` through `run`, and waits up to `UNDO_WITHIN` seconds. The
   * status is `unknown` if it has not returned by then.
   */
  *#call(
    call: ActionCall,
    run: (step: UndoableStep, signal: () => AbortSignal, keys: Facts) => unknown,
  ): Task<ActionEnd> {
    const { effects, secret, time } = this.role.env;
    const step = this.#steps.get(String(call.undo));
    if (step === undefined) throw new TypeError("a step without an undo was to be undone");
    // A page that has taken the session over may have kept the step, or undone it already.
    yield* stored(secret.journal.checkFence());
    const invoke = (signal: () => AbortSignal): unknown =>
      withShares(
        this.role.env,
        call.step,
        (keys) => run(step, signal, keys),
        (error) => void (error.reason === "StaleKey" && this.#staleKeys.add(error)),
      );
    const end = yield* awaitUserFunction((signal) => effects.follow(invoke(signal)), {
      ...this.watchAt(call.step),
      deadline: time.epoch() + epochsIn(UNDO_WITHIN, time),
      atDeadline: () => "late",
    });
    return end.status === "over" ? { status: "unknown" } : end;
  }
}
