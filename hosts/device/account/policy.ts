/** Calls the application's policy. Only `true` and an accepting verdict count as consent. */
import { ProtocolError, accepted, rejected, uncounted } from "../../../dsl/index.ts";
import type { Verdict } from "../../../dsl/index.ts";
import type { Asking } from "../../../protocols/index.ts";
import { epochsOf } from "../../../runtime/time/durations.ts";
import type { AccountDeviceOptions, Policy } from "./options.ts";

type Functions = Required<Omit<Policy, "recovery">>;
type Requests = { readonly [Name in keyof Functions]: Parameters<Functions[Name]>[0] };
type Questions = {
  readonly [Name in keyof Requests]?: (request: Requests[Name], asking: Asking) => unknown;
};
type Options = Pick<AccountDeviceOptions, "policy" | "time">;

/**
 * Calls one policy function and returns its verdict. If the function is missing or returns an
 * invalid value, the result is a rejection that says so.
 */
export async function askPolicy<Name extends keyof Requests>(
  policy: Questions | undefined,
  name: Name,
  request: Requests[Name],
  asking: Asking,
): Promise<Verdict> {
  const ask = policy?.[name];
  const fallback = name === "reshare" && policy?.keyChange === undefined ? " or keyChange" : "";
  if (typeof ask !== "function") return refusal(`it has no policy.${name}${fallback} function`);
  const answer: unknown = await Reflect.apply(ask, policy, [request, asking]);
  return (
    verdictOf(answer) ?? refusal(`its policy.${name} returned neither a boolean nor a verdict`)
  );
}

export function verdictOf(answer: unknown): Verdict | undefined {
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
export function recoveryPolicyNote({ policy }: Options): string {
  return policy?.recovery?.isWanted === undefined ? ": it has no policy.recovery.isWanted" : "";
}

/**
 * Returns `policy.recovery.cooldown` in epochs. Any non-negative number is accepted without the
 * limit on durations, since existing programs may pass one.
 */
export function cooldownOf({ policy, time }: Options): number | undefined {
  const cooldown = policy?.recovery?.cooldown ?? undefined;
  if (cooldown === undefined || (typeof cooldown === "number" && cooldown >= 0)) return cooldown;
  // The limit is 2^30 because a veto triples the cooldown, and the protocol accepts at most 2^32.
  return epochsOf("policy.recovery.cooldown", cooldown, time, { max: 2 ** 30 });
}

/**
 * Validates the `policy` option.
 * @throws ProtocolError `InvalidInput` if it is not an object, or its cooldown is invalid
 */
export function checkPolicy(options: Options): void {
  if (typeof (options.policy ?? {}) !== "object")
    throw new ProtocolError({
      code: "InvalidInput",
      what: "policy is not an object",
      todo: "Pass functions such as { change, keyChange, derive }, or omit it to refuse everything",
    });
  cooldownOf(options);
}
