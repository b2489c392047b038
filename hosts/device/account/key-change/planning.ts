/** Turns a draft of a key change into a plan, and checks that a plan fits the account. */
import { ProtocolError } from "../../../../dsl/index.ts";
import { isOutdated } from "../../../../protocols/key-change/checks.ts";
import type { KeyPlan } from "../../../../protocols/key-change/context.ts";
import { keyChangeProtocol } from "../../../../protocols/key-change/index.ts";
import { requirePace } from "../../../../runtime/session/open/arguments.ts";
import { ifDeviceIsLost, kitWithKeysOr } from "../advice.ts";
import { onlineMembers } from "../context.ts";
import type { KeyChangeOptions } from "../options.ts";
import { idsOf, requireSharing } from "../sharing.ts";
import { ROUND_TRIP, WEEK, generatesKey } from "./context.ts";
import type { KeyContext } from "./context.ts";
import { blockers, remainingKeys, requiredQuorums } from "./quorums.ts";
import type { Quorum } from "./quorums.ts";

/** The content of a key change, before the deadline and the devices to ask are added. */
export type Draft = Pick<KeyPlan, "operation" | "keys" | "remove">;

export interface ProposalOptions extends Pick<KeyChangeOptions, "signal" | "pace"> {
  /** The devices whose consent and shares may be used, besides this one. By default, all. */
  readonly devices?: readonly string[] | undefined;
  /** True if background work proposes the change, and not a user. */
  readonly automatic?: boolean;
  /**
   * Forces asking a *leaver*, a device that the plan removes. By default it is asked only if too
   * few of the other devices are online.
   */
  readonly asksLeaver?: boolean;
}

/**
 * Epochs until an automatic plan expires. Giving guardians their shares needs each of them online
 * twice, which can take weeks.
 */
const AUTOMATIC_WAIT = 12 * WEEK;

/** Throws if the available devices cannot form the quorums that the change needs. */
export function planOf(context: KeyContext, draft: Draft, options: ProposalOptions): KeyPlan {
  const { devices: listed, pace = 1, automatic = false, asksLeaver = false } = options;
  const { ledger, time, device } = context;
  const { height, devices } = ledger.state.constitution;
  requirePace(keyChangeProtocol, pace);
  const deadline =
    time.epoch() + Math.max(automatic ? AUTOMATIC_WAIT : WEEK, 2 * ROUND_TRIP * pace);
  const plan = { ...draft, asked: [], height, deadline, pace, automatic };
  requireKeysUnchanged(context, plan);

  const quorums = requiredQuorums(context, plan);
  const available = idsOf(devices).filter(
    (id) => id === device.id || (listed?.includes(id) ?? true),
  );
  for (const quorum of quorums) requireAvailable(context, quorum, available);

  const staying = available.filter((id) => id === device.id || !draft.remove.includes(id));
  const online = onlineMembers(context);
  const needsLeaver =
    asksLeaver || blockers(quorums, (id) => staying.includes(id) && online.includes(id)).length > 0;
  const newHolders = draft.keys.flatMap(({ members }) => members);
  const candidates = new Set([...(needsLeaver ? available : staying), ...newHolders]);
  const hasDuty = (id: string): boolean => quorums.some((quorum) => quorum.devices.includes(id));
  return { ...plan, asked: idsOf(devices).filter((id) => candidates.has(id) && hasDuty(id)) };
}

function requireAvailable(
  context: KeyContext,
  { duty, devices, count }: Quorum,
  available: readonly string[],
): void {
  const missing = devices.filter((id) => !available.includes(id));
  const present = devices.length - missing.length;
  if (duty === "receives" || present >= count) return;
  const needed = `${count} ${duty === "votes" ? "voting devices" : "share holders"}`;
  const found = missing.length === 0 ? `the account has ${present}` : `${present} are online`;
  throw unavailableError(
    context,
    "InvalidState",
    `the change needs ${needed}, and ${found}`,
    missing,
  );
}

/** Throws if a planned key or its intended holders have changed since the plan was made. */
export function requireKeysUnchanged(context: KeyContext, plan: KeyPlan): void {
  const { keys, ledger } = context;
  for (const key of remainingKeys(context, plan)) {
    requireSharing(ledger, key, plan.operation === "entrust" ? "guardian" : "device");
    if (!isOutdated(plan, key, keys.entryOf(key.keyset))) continue;
    if (generatesKey(plan)) throw keys.concurrentKeygenError(key.keyset);
    throw keys.stateError(
      `the ${key.keyset} key has changed meanwhile`,
      "Check status(), and try again if the change is still wanted",
    );
  }
}

export function unavailableError(
  context: KeyContext,
  code: "InvalidState" | "Timeout",
  what: string,
  missing: readonly string[],
): ProtocolError {
  const todo =
    missing.length === 0
      ? kitWithKeysOr(
          context,
          context.ledger.state.constitution.keys.map(({ keyset }) => keyset),
          "Recover the key through the guardians, or generate another with replaceKey",
        )
      : `Bring ${missing.join(", ")} online and try again, or pass pace to wait longer. ${ifDeviceIsLost(context)}`;
  return new ProtocolError({ code, what, todo, missing, where: { device: context.device.id } });
}
