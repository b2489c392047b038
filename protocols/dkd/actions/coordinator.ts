/**
 * Actions of the `coordinator` role in deterministic key derivation (DKD): the device that asks for
 * a key. The key is the value of a pseudorandom function (PRF) on the request, under a secret that
 * is shared among the account's devices. The coordinator publishes the PRF's input only *blinded*,
 * that is, multiplied by a secret scalar, so that ledger readers cannot tell which key it wants.
 */
import { ProtocolError } from "../../../dsl/index.ts";
import { blindInput } from "../blinded-input.ts";
import type { DerivedKey, DkdContext } from "../context.ts";
import type { BlindedInput, DescribeDkdSession, FinalizeDkdSession } from "../events.ts";
import { checkValueOf } from "../prf.ts";

/** Opens the session with the coordinator's own blinded input. */
export function initiate(context: DkdContext): BlindedInput {
  return blindInput(context, describe(context));
}

/**
 * Returns the request that is sent encrypted to each participant: the application and context to
 * derive a key for, and the random `mask` without which the blinding proofs cannot be verified.
 * Every call in a session returns the same mask.
 */
export function describe({ device, entropy, self }: DkdContext): DescribeDkdSession {
  const { request } = device;
  if (request !== undefined) return { ...request, mask: entropy("mask", { shared: true })(32) };
  throw new ProtocolError({
    code: "InvalidInput",
    what: "the coordinator has no derivation request",
    todo: "Pass request: { application, context } in its inputs",
    where: { device: self },
  });
}

/**
 * Publishes a check value with which the participants compare their derived keys, without revealing
 * the key.
 */
export function finalize({
  session,
  Aggregate,
}: {
  readonly session: string;
  readonly Aggregate: DerivedKey;
}): FinalizeDkdSession {
  return { checkValue: checkValueOf(Aggregate.secretKey, session) };
}
