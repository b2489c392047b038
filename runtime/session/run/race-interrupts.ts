/**
 * Handles interrupts at a race's arbiter, the role that decides the race. An interrupt is a message
 * without a deadline, such as a cancellation, that begins a block. Normally a race lasts while any
 * block can still win. An unsent interrupt must not prolong it for ever, so such a block keeps the
 * race open only once its message has been sent. For example, in a race between a payment with a
 * deadline and a cancellation, the race fails at that deadline unless the cancellation was sent.
 */
import { membersOf } from "../../event/session.ts";
import type { ScriptBody } from "../../../dsl/projection/script.ts";
import { leading } from "../../interpreter/frames.ts";
import type { RaceBlock } from "../role/race-block.ts";
import type { RoleEnv } from "../role/role-env.ts";

/** The period in which one block keeps its race open. */
export interface Timespan {
  /**
   * The epoch from which the block keeps the race open. Absent while it waits for its interrupt, a
   * first message without a deadline.
   */
  openedAt?: number | undefined;
  /** The epoch at which the block timed out or failed, unless that was before a restart. */
  failedAt?: number | undefined;
}

/**
 * Returns the blocks that keep the race open: those in `open` that are not waiting for an
 * interrupt. Returns none if all of their interrupts were sent after the other blocks had failed,
 * which an arbiter can find when it catches up after a restart.
 * @param open the blocks that have not failed
 * @param all all blocks of the race
 */
export function keepingOpen<Block extends Timespan>(
  open: readonly Block[],
  all: readonly Block[],
): readonly Block[] {
  const losses = all.filter((block) => !open.includes(block));
  const lastLoss = Math.max(...losses.map(({ failedAt = Infinity }) => failedAt));
  const opened = open.filter(({ openedAt }) => openedAt !== undefined);
  const isInTime = ({ openedAt = 0 }: Block): boolean => openedAt <= Math.max(0, lastLoss);
  return losses.length === 0 || opened.some(isInTime) ? opened : [];
}

/**
 * Returns the epoch at which a block's interrupt was sent. Returns 0 if the sender runs on this
 * host: the host runs its own roles' steps in order, so their interrupts are never too late.
 */
export function interruptedAt(env: RoleEnv, body: ScriptBody, block: RaceBlock): number {
  const { session, device, backlog, time } = env;
  const authors = leading(body).flatMap((node) =>
    "from" in node ? membersOf(session.participants, node.from) : [],
  );
  const isSentByThisHost =
    backlog?.lateness?.isOwn(authors) ?? authors.every((id) => id === device.id);
  return isSentByThisHost ? 0 : Math.min(block.epoch, time.epoch());
}
