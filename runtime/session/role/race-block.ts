/**
 * The state of one block of a running race. The blocks run concurrently, and one role, the arbiter,
 * records which has ended first. The runtime's stages look a block up by a step's label.
 */
import type { ProtocolError } from "../../../dsl/errors/errors.ts";
import type { InterpreterState, Wanted } from "../../interpreter/instruction.ts";
import type { Task } from "../../task.ts";
import { fire } from "../../wait/fire.ts";
import type { BlockId } from "../journal/lost-blocks.ts";

/** The reason why a block asks to proceed: to start an action, or to abort the session. */
export type Occasion = "action" | "abort";

interface RaceBlockOptions {
  readonly id: BlockId;
  /** The block of an outer race that contains this race, in this session or in a caller. */
  readonly outer: RaceBlock | undefined;
  /** True if this role decides the race. */
  readonly isArbiter: boolean;
  /** The label of the role's last step in the block. */
  readonly lastStep: string | undefined;
  /** Called when the role reaches a step of the block, or its end. */
  readonly onStep: (state: InterpreterState) => void;
  /**
   * Waits until the block can start an action or abort the session without overtaking a block that
   * should end first.
   */
  readonly awaitPermission: (occasion: Occasion) => Task<void>;
  /**
   * Suspends the block until the race is decided, after a step has timed out or too few of its
   * messages were accepted. Returns true if the step's wait is to be repeated: the block wins
   * nevertheless, or the arbiter sends one of the `awaited` events after all.
   */
  readonly suspend: (failure: ProtocolError, awaited?: readonly Wanted[]) => Task<boolean>;
}

export class RaceBlock {
  readonly options: RaceBlockOptions;
  /** The ids of this race block and of the blocks around it. */
  readonly ids: readonly BlockId[];
  /** Signals that fire when this block or one around it loses. */
  readonly signals: readonly AbortSignal[];
  /**
   * The epoch of the race block's latest event or sleep. It breaks the tie if the arbiter, the role
   * that decides the race, finds that several blocks have ended.
   */
  epoch = 0;
  /** The epoch at which the enclosing block reached this race, or 0 if there is none. */
  readonly #start: number;
  readonly #lost = new AbortController();
  readonly #cleanups: (() => void)[] = [];

  constructor(options: RaceBlockOptions) {
    const { id, outer } = (this.options = options);
    this.#start = outer?.due ?? 0;
    this.ids = [id, ...(outer?.ids ?? [])];
    this.signals = [this.#lost.signal, ...(outer?.signals ?? [])];
  }

  get isLost(): boolean {
    return this.signals.some(({ aborted }) => aborted);
  }

  /**
   * Registers a cleanup for when the block loses. Devices stop at different points of a losing
   * block, so each stage must forget its state from it.
   */
  onLoss(cleanup: () => void): void {
    this.#cleanups.push(cleanup);
  }

  /**
   * Marks the block as having lost its race: fires its signal, and runs its cleanups, the latest
   * first.
   */
  lose(): void {
    fire(this.#lost);
    for (const cleanup of this.#cleanups.splice(0).toReversed()) cleanup();
  }

  /** The epoch at which this race block's next step became due. */
  get due(): number {
    return Math.max(this.epoch, this.#start);
  }

  /** Checks whether the block wins its race once the role has performed this step. */
  winsAfter(session: string, label: string): boolean {
    const { id, isArbiter, lastStep } = this.options;
    return isArbiter && id.session === session && lastStep === label;
  }

  /** Advances the time of this block, and of the blocks around it, to `epoch`. */
  reach(epoch: number): void {
    this.epoch = Math.max(this.epoch, epoch);
    this.options.outer?.reach(epoch);
  }

  /**
   * Waits until this race block, and each block around it, can start an action or abort without
   * overtaking a block that should end first.
   */
  *awaitPermission(occasion: Occasion): Task<void> {
    const { awaitPermission, outer } = this.options;
    yield* awaitPermission(occasion);
    if (outer !== undefined) yield* outer.awaitPermission(occasion);
  }
}
