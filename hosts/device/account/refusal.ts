/** Refuses the calls that this device's standing rules out, with advice for that standing. */
import { ProtocolError } from "../../../dsl/errors/errors.ts";
import { isKitId } from "../../../runtime/account/kit.ts";
import { anySignal } from "../../../runtime/time/signals.ts";
import { WORDS_STOLEN, kitOr, repeatRecovery } from "./advice.ts";
import { onlineMembers } from "./context.ts";
import type { AccountContext } from "./context.ts";
import { guardiansOf, idsOf } from "./sharing.ts";
import type { Standing } from "./standing.ts";

/** The standings for a call that needs the help or the votes of other devices. */
export const VOTER: readonly Standing[] = ["voter"];
/** The standings of a member that is up to date. */
export const MEMBER: readonly Standing[] = ["voter", "guardian", "awaiting-recovery"];
/** The standings for a call that needs only this device's data keys. */
export const WITH_DATA_KEYS: readonly Standing[] = ["voter", "left-behind", "removed"];

export const REJOIN = "join again from a new folder under a new name";

/**
 * Returns those of the members, which may include this device, that still work with it after its
 * removal: all but the voters that the removal has left. So the owner keeps the use of the keys
 * after an unwanted recovery, and can reach a guardian. A device that a vote has removed cannot
 * write even to its own ledger.
 */
export function partnersAmong(
  context: AccountContext,
  members: readonly string[],
): readonly string[] {
  const { removal } = context.standing();
  if (removal === undefined || removal.by === "vote") return [];
  return members.filter((id) => !removal.remaining.includes(id));
}

/** Returns `removed` as a further allowed standing if `count` partners among these members are online. */
export function ifStillTogether(
  context: AccountContext,
  members: readonly string[],
  count: number = new Set(members).size,
): readonly Standing[] {
  if ((context.standing().removal?.by ?? "vote") === "vote") return [];
  const partners = partnersAmong(context, members);
  const together = onlineMembers(context).filter((id) => partners.includes(id));
  return together.length >= count ? ["removed"] : [];
}

/**
 * Throws unless the device has one of the `allowed` standings. A device that is left behind must
 * have an allowed membership too.
 * @param name the subject of the error message, for example "signing"
 */
export function requireStanding(
  context: AccountContext,
  name: string,
  allowed: readonly Standing[] = VOTER,
): void {
  const { name: standing, restoring, missedChange } = context.standing();
  if (standing === "closed") throw closedError(context, name);
  const refusal = standing === "restoring" ? undefined : refusalOf(context, name, allowed);
  if (refusal !== undefined) throw refusal;
  if (restoring === undefined) return;
  if (missedChange === undefined) throw restoring.error;
  // A backup that has missed a change of members cannot catch up without following it.
  const { what, where } = restoring.error;
  throw new ProtocolError({ code: "Storage", what, todo: missedChange.todo, where });
}

export function closedError({ device }: AccountContext, name: string): ProtocolError {
  return new ProtocolError({
    code: "Aborted",
    reason: "Closed",
    what: `${name} stopped because the device was closed`,
    todo: "Try again on the open device",
    where: { device: device.id },
  });
}

/**
 * Runs the work with a signal that also fires if this device is removed meanwhile, since the other
 * members then stop answering it. A device that is left behind may yet catch up, so its work goes
 * on. But if that work then lacks answers, the error gives the real cause.
 * @throws ProtocolError `InvalidState` if the work fails for either reason
 */
export async function whileMember<Result>(
  context: AccountContext,
  name: string,
  signal: AbortSignal | undefined,
  work: (signal: AbortSignal) => Promise<Result>,
): Promise<Result> {
  const removal = new AbortController();
  const isRemoved = (): boolean => context.standing().membership === "removed";
  // A call that has started on a removed device needs none of the remaining voters.
  const stop = isRemoved()
    ? undefined
    : context.reconciler.watch(() => isRemoved() && removal.abort());
  try {
    return await work(signal === undefined ? removal.signal : anySignal([signal, removal.signal]));
  } catch (cause) {
    const lacksAnswers =
      cause instanceof ProtocolError && (cause.code === "Timeout" || cause.reason === "NoQuorum");
    const isExplained = removal.signal.aborted || lacksAnswers;
    throw (isExplained ? refusalOf(context, name, MEMBER, cause) : undefined) ?? cause;
  } finally {
    stop?.();
  }
}

/** @param cause the failure of a call that had begun */
function refusalOf(
  context: AccountContext,
  name: string,
  allowed: readonly Standing[],
  cause?: unknown,
): ProtocolError | undefined {
  const obstacle = obstacleTo(context, allowed);
  if (obstacle === undefined) return undefined;
  const { what, todo, missing = [] } = obstacle;
  return new ProtocolError({
    code: "InvalidState",
    what: `${name} ${cause === undefined ? "is not possible" : "cannot finish"} here: ${what}`,
    todo,
    missing,
    where: { device: context.device.id },
    ...(cause !== undefined && { cause }),
  });
}

interface Obstacle {
  readonly what: string;
  readonly todo: string;
  readonly missing?: readonly string[];
}

function obstacleTo(context: AccountContext, allowed: readonly Standing[]): Obstacle | undefined {
  const { ledger, device } = context;
  const voters = idsOf(ledger.state.constitution.voters);
  const { name, membership, removal, missedChange } = context.standing();
  if (allowed.includes(membership)) {
    // A stolen voter can announce a change that never happened. It must not be able to stop the
    // honest devices that still reach each other.
    const hasOtherVoter = (): boolean =>
      onlineMembers(context).some((id) => id !== device.id && voters.includes(id));
    const isRuledOut = name === "left-behind" && !allowed.includes("left-behind");
    return isRuledOut && !hasOtherVoter() ? missedChange : undefined;
  }
  const guardians = guardiansOf(ledger);
  const elsewhere = allowed.includes("voter")
    ? `Use one of the account's devices: ${(removal?.remaining ?? voters).join(", ")}`
    : `Call it on a guardian's device: ${guardians.join(", ") || "the account has none"}`;
  switch (membership) {
    case "voter":
      return {
        what: `${device.id} is not a guardian`,
        todo: guardians.length > 0 ? elsewhere : kitOr(context, elsewhere),
      };
    case "guardian":
      return { what: `${device.id} is a guardian`, todo: elsewhere };
    case "awaiting-recovery":
      return {
        what: `${device.id} has no vote yet`,
        todo: `Wait for its recovery, which status().recoveries shows. If that has failed, ${repeatRecovery(ledger)}`,
      };
    case "removed": {
      const replacement = removal?.by === "recovery" ? removal.recovery : undefined;
      const recovery = `by a recovery to ${replacement?.add.join(", ")}`;
      const how = { vote: "from the account", loss: "as lost", recovery }[removal?.by ?? "vote"];
      const remedy = isKitId(ledger.state.constitution, replacement?.sponsor ?? "")
        ? WORDS_STOLEN
        : kitOr(context, "contact the guardians", removal?.remaining);
      const alarm = removal?.by === "vote" ? "" : `. If you did not ask for that, ${remedy}`;
      const partners = partnersAmong(context, voters).filter((id) => id !== device.id);
      const keys =
        partners.length === 0
          ? ""
          : `. Only derive, sign and start still work here, while enough of these are connected: ${partners.join(", ")}`;
      const todo = `${elsewhere}. To use this one, ${REJOIN}${alarm}${keys}`;
      return { what: `${device.id} was removed ${how}`, todo };
    }
  }
}
