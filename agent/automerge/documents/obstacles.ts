/** Why a device cannot sync documents at all. */
import type { ProtocolError } from "../../../dsl/errors.ts";
import type { OpenDevice } from "../../home/lifecycle.ts";

const OBSTACLES = {
  removed: [
    "this device was removed from the account",
    "Its copies stay readable. To sync again, join the account as a new device",
  ],
  guardian: ["a guardian has no keys for them", "Use documents on the account's devices"],
  noRelay: ["this account has no relay", "Pass `relay` to Home.open to give it one"],
  noLogs: [
    "they need a relay of version 0.2 or later, not an Automerge sync server or a `relayAdapter`",
    "Start one with `aura relay`, and call moveRelay",
  ],
} as const;

export interface Obstacle {
  readonly kind: keyof typeof OBSTACLES;
  readonly error: ProtocolError;
}

/** Returns `before` while it still holds, so that its error is reported once. */
export function obstacleOf(open: OpenDevice, before: Obstacle | undefined): Obstacle | undefined {
  const kind = kindOf(open);
  if (kind === undefined) return undefined;
  if (kind === before?.kind) return before;
  const [why, todo] = OBSTACLES[kind];
  return { kind, error: open.error("InvalidState", `documents are not syncing: ${why}`, todo) };
}

function kindOf({ ledger: { state }, device, relay }: OpenDevice): Obstacle["kind"] | undefined {
  if (state.constitution.former.some(({ id }) => id === device.id)) return "removed";
  if (state.member(device.id)?.kind === "guardian") return "guardian";
  if (relay === undefined) return "noRelay";
  return relay.client.logs?.() === undefined ? "noLogs" : undefined;
}
