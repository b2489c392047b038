/** Reports a role's progress to its observer, and each blame once. */
import type { Blame } from "../../../dsl/errors/errors.ts";
import { plainBlames } from "../../event/record.ts";
import type { WakeCondition } from "../../task.ts";
import type { RoleEnv } from "../role/role-env.ts";
import { warnOnce } from "../../warning.ts";

/**
 * A progress report on one step of a role on this device. Notices contain no payloads.
 * @tier everyday
 */
export type Notice = NoticePlace &
  /**
   * An action has run. `diverged` is set if it answered differently than before a restart, and says
   * why that answer was not journalled. `undone` is set if the step's `undo` ran.
   */
  (
    | { readonly kind: "computed"; readonly diverged?: string; readonly undone?: true }
    | { readonly kind: "wrote"; readonly event: string }
    /**
     * The role is waiting. `from` lists the missing devices, and `have` of the `need` events have
     * arrived.
     */
    | {
        readonly kind: "waiting";
        readonly from: readonly string[];
        readonly have: number;
        readonly need: number;
        readonly deadline: number;
        /**
         * Set if the step's action has thrown: the number of the next attempt, which starts at
         * `deadline`.
         */
        readonly attempt?: number;
      }
    /**
     * A wait has ended. At a race, `winner` is the block that the arbiter recorded, and `stopped`
     * lists the role's steps in the other blocks.
     */
    | {
        readonly kind: "received";
        readonly from: readonly string[];
        readonly winner?: string;
        readonly stopped?: readonly string[];
      }
    | { readonly kind: "slept"; readonly epochs: number }
    | { readonly kind: "blamed"; readonly blame: Blame }
    /**
     * The role has completed. `uncompared` lists the steps whose values could not be fully compared
     * with the other devices'.
     */
    | { readonly kind: "returned"; readonly uncompared?: readonly string[] }
    | { readonly kind: "aborted"; readonly reason: string }
  );

/** The session, role, step and time of a notice. */
export interface NoticePlace {
  readonly session: string;
  readonly protocol: string;
  readonly device: string;
  readonly role: string;
  /** The step's label. */
  readonly step: string;
  readonly epoch: number;
}

/**
 * Receives each notice of a role's progress, synchronously.
 * @tier everyday
 */
export type Observer = (notice: Notice) => void;

interface NoticesHooks {
  readonly observe: Observer | undefined;
  /**
   * Supplies the faults for which the role blames other devices. `changes` increases whenever they
   * may have changed.
   */
  readonly collectors: { readonly changes: number; blamed(): readonly Blame[] };
  /** Called whenever the role begins to wait, even without an observer. */
  readonly onWaiting: () => void;
}

export class Notices {
  readonly #env: RoleEnv;
  readonly #hooks: NoticesHooks;
  readonly #reported = new Set<string>();
  /** The value of the counter `collectors.changes` when blame was last reported. */
  #reportedAt = -1;
  #inherited: readonly Blame[] = [];

  constructor(env: RoleEnv, hooks: NoticesHooks) {
    this.#env = env;
    this.#hooks = hooks;
  }

  tell(step: string, what: DistributiveOmit<Notice, keyof NoticePlace>): void {
    const { observe } = this.#hooks;
    if (observe === undefined) return;
    const { session, script, device, time } = this.#env;
    const { protocol, role } = script;
    const epoch = time.epoch();
    observe({ session: session.id, protocol, device: device.id, role, step, epoch, ...what });
  }

  /**
   * Reports that the role has returned. Uncompared values also cause a warning, once per process,
   * since most applications have no observer.
   */
  tellReturned(step: string, uncompared: readonly string[]): void {
    const { script } = this.#env;
    const isComplete = uncompared.length === 0;
    this.tell(step, { kind: "returned", ...(!isComplete && { uncompared }) });
    const warning = `${script.protocol}: the values of ${uncompared.join(", ")} were not compared completely between devices. Use plain data or classes with toJSON, and the same release on all devices.`;
    if (!isComplete) warnOnce(warning);
  }

  /** Before a wait pauses, tells the observer which devices it waits for. */
  waiting(condition: () => WakeCondition): void {
    this.#hooks.onWaiting();
    if (this.#hooks.observe === undefined) return;
    const { kind, step, from, have, need, epoch } = condition();
    if (kind === "EpochReached") return;
    this.tellBlame(step);
    this.tell(step, { kind: "waiting", from, have, need, deadline: epoch });
  }

  tellBlame(step: string): void {
    const { changes } = this.#hooks.collectors;
    if (this.#hooks.observe === undefined || this.#reportedAt === changes) return;
    this.#reportedAt = changes;
    for (const blame of this.blamed()) {
      const key = `${blame.device} ${blame.reason}`;
      if (this.#reported.has(key)) continue;
      this.#reported.add(key);
      this.tell(step, { kind: "blamed", blame });
    }
  }

  /** Returns the blame so far, with evidence. */
  blamed(): readonly Blame[] {
    const blamed = this.#hooks.collectors.blamed();
    return blamed.length === 0 ? [] : plainBlames(blamed);
  }

  /** Adds the blame of a bounded loop's segments to that of the session in which the loop begins. */
  inherit(blamed: readonly Blame[]): void {
    this.#inherited = plainBlames([...this.#inherited, ...blamed]);
  }

  /** Returns `blamed` together with the inherited blame, whose evidence is in other sessions. */
  allBlamed(): readonly Blame[] {
    const own = this.blamed();
    return this.#inherited.length === 0 ? own : plainBlames([...own, ...this.#inherited]);
  }
}

type DistributiveOmit<T, K extends PropertyKey> = T extends unknown ? Omit<T, K> : never;
