/** Refuses locks and counts on a device that a recovery has removed. */
import { ProtocolError } from "../../../../dsl/index.ts";
import type { KeyContext } from "../key-change/context.ts";
import type { RecoveryOutcomes } from "./outcome.ts";

/**
 * A device that a recovery has removed keeps its old constitution, by which it could give out the same values and
 * tokens as the new devices.
 */
export function requireNotReplaced(
  { recoveries, device }: KeyContext,
  outcomes: RecoveryOutcomes,
  action: string,
): void {
  const attempt = recoveries.sessions
    .all()
    .find(
      (one) =>
        one.params.remove.some((each) => each.device === device.id) && outcomes.isAuthentic(one),
    );
  if (attempt === undefined) return;
  const { add } = recoveries.request(attempt);
  throw new ProtocolError({
    code: "InvalidState",
    what: `this device cannot ${action}, because a recovery to ${add.join(", ")} has removed it`,
    todo: "Use one of the account's devices, or join again from a new folder under a new name",
    where: { device: device.id },
  });
}
