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

/** The verdict of one policy function. If that is missing or returns something else, the rejection's reason says so. */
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

/** Ledger notes hold a reason of at most 200 characters. */
function refusal(reason: string): Verdict {
  return rejected(reason.slice(0, 200), reason);
}

/** For a refused recovery's reason: names the policy function if it is missing, and is empty otherwise. */
export function recoveryPolicyNote({ policy }: Options): string {
  return policy?.recovery?.isWanted === undefined ? ": it has no policy.recovery.isWanted" : "";
}

/** `policy.recovery.cooldown` in epochs. Numbers have a wider range than durations: released programs may pass any. */
export function cooldownOf({ policy, time }: Options): number | undefined {
  const cooldown = policy?.recovery?.cooldown ?? undefined;
  if (cooldown === undefined || (typeof cooldown === "number" && cooldown >= 0)) return cooldown;
  // A veto triples it, and the protocol's limit is 2^32.
  return epochsOf("policy.recovery.cooldown", cooldown, time, { max: 2 ** 30 });
}

/** @throws ProtocolError `InvalidInput` */
export function checkPolicy(options: Options): void {
  if (typeof (options.policy ?? {}) !== "object")
    throw new ProtocolError({
      code: "InvalidInput",
      what: "policy is not an object",
      todo: "Pass functions such as { change, keyChange, derive }, or omit it to refuse everything",
    });
  cooldownOf(options);
}
