/**
 * Calls the application's `policy`, the callbacks through which a device asks its user to approve a
 * request such as signing or adding a member. It turns their answers into verdicts, and fails
 * closed: only `true` or an accepting verdict is consent, and a missing callback or any other value
 * refuses.
 */
import { ProtocolError, accepted, rejected, uncounted } from "../../../dsl/index.ts";
import type { Verdict } from "../../../dsl/index.ts";
import type { Asking } from "../../../protocols/index.ts";
import { epochsOfDuration } from "../../../runtime/time/durations.ts";
import type { AccountDeviceOptions, Policy } from "./options.ts";

type PolicyFunctions = Required<Omit<Policy, "recovery">>;
/** The type of the request that each policy function receives, by the function's name. */
type PolicyRequests = {
  readonly [Name in keyof PolicyFunctions]: Parameters<PolicyFunctions[Name]>[0];
};
/** A policy whose functions may be missing or return anything, as one written in JavaScript can. */
type UntrustedPolicy = {
  readonly [Name in keyof PolicyRequests]?: (
    request: PolicyRequests[Name],
    asking: Asking,
  ) => unknown;
};
type PolicyOptions = Pick<AccountDeviceOptions, "policy" | "time">;

/**
 * Calls one policy function and returns its verdict. If the function is missing or returns an
 * invalid value, the result is a rejection that says so.
 */
export async function askPolicy<Name extends keyof PolicyRequests>(
  policy: UntrustedPolicy | undefined,
  name: Name,
  request: PolicyRequests[Name],
  asking: Asking,
): Promise<Verdict> {
  const ask = policy?.[name];
  const fallback = name === "reshare" && policy?.keyChange === undefined ? " or keyChange" : "";
  if (typeof ask !== "function") return refusal(`it has no policy.${name}${fallback} function`);
  const answer: unknown = await Reflect.apply(ask, policy, [request, asking]);
  return (
    toVerdict(answer) ?? refusal(`its policy.${name} returned neither a boolean nor a verdict`)
  );
}

/**
 * Converts a policy function's answer to a verdict, or returns `undefined` if it is neither a
 * boolean nor a verdict. A refusal that gives no reason becomes `uncounted`, a rejection that
 * blames nobody.
 */
export function toVerdict(answer: unknown): Verdict | undefined {
  if (typeof answer === "boolean") return answer ? accepted : uncounted;
  const verdict: { readonly accepted?: unknown; readonly reason?: unknown } = answer ?? {};
  if (verdict.accepted === true) return accepted;
  if (verdict.accepted !== false) return undefined;
  return typeof verdict.reason === "string" ? refusal(verdict.reason) : uncounted;
}

/**
 * Builds a rejection whose public reason is cut to 200 characters, the most that a ledger note
 * holds.
 */
function refusal(reason: string): Verdict {
  return rejected(reason.slice(0, 200), reason);
}

/**
 * Returns a suffix for the reason of a refused recovery, which says that `policy.recovery.isWanted`
 * is missing. It is empty if the function exists.
 */
export function missingRecoveryPolicyHint({ policy }: PolicyOptions): string {
  return policy?.recovery?.isWanted === undefined ? ": it has no policy.recovery.isWanted" : "";
}

/**
 * Returns `policy.recovery.cooldown`, the time during which the owner's devices can veto a
 * recovery, in epochs.
 */
export function recoveryCooldown({ policy, time }: PolicyOptions): number | undefined {
  const cooldown = policy?.recovery?.cooldown ?? undefined;
  if (cooldown === undefined) return undefined;
  // The limit is 2^30 because a veto triples the cooldown, and the protocol accepts at most 2^32.
  return epochsOfDuration("policy.recovery.cooldown", cooldown, time, { min: 0, max: 2 ** 30 });
}

/**
 * Validates the `policy` option.
 * @throws ProtocolError `InvalidInput` if it is not an object, or its cooldown is invalid
 */
export function checkPolicy(options: PolicyOptions): void {
  if (typeof (options.policy ?? {}) !== "object")
    throw new ProtocolError({
      code: "InvalidInput",
      what: "policy is not an object",
      todo: "Pass functions such as { change, keyChange, derive }, or omit it to refuse everything",
    });
  recoveryCooldown(options);
}
