/**
 * Handles interrupts at a race's arbiter, the role that decides the race. An interrupt is a message
 * without a deadline, such as a cancellation, that may be sent while another block can still end. A
 * block that begins with one keeps its race open only once that message has been sent.
 */
import { membersOf } from "../../event/session.ts";
import type { ScriptBody } from "../../../dsl/projection/script.ts";
import { leading } from "../../interpreter/frames.ts";
import type { RaceBlock } from "../role/race-block.ts";
import type { RoleEnv } from "../role/role-env.ts";

export interface Timespan {
  /** The epoch from which the block keeps the race open. Absent while it waits for its interrupt. */
  openedAt?: number | undefined;
  /** The epoch at which the block timed out or failed, unless that was before a restart. */
  failedAt?: number | undefined;
}

/**
 * Returns the blocks that keep the race open. An arbiter that is catching up may find an interrupt
 * sent after the other blocks had timed out, which does not count.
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
 * Returns the epoch at which a block's interrupt was sent. It is 0 for the host's own roles, whose
 * steps it takes in order, so they are never too late.
 */
export function interruptedAt(env: RoleEnv, body: ScriptBody, block: RaceBlock): number {
  const { session, device, backlog, time } = env;
  const authors = leading(body).flatMap((node) =>
    "from" in node ? membersOf(session.participants, node.from) : [],
  );
  const isOwn = backlog?.lateness?.isOwn(authors) ?? authors.every((id) => id === device.id);
  return isOwn ? 0 : Math.min(block.epoch, time.epoch());
}
