/** A session's params: their wire form, and the value that every device reads from it. */
import { ProtocolError } from "../../dsl/errors.ts";
import type { Script } from "../../dsl/projection/script.ts";
import { isFormat1 } from "../compat/format1/script.ts";
import { outgoing } from "../value/outgoing.ts";
import type { Outgoing, Sending } from "../value/outgoing.ts";
import { parse } from "../value/parse.ts";
import { mutableCopy } from "../value/plain.ts";
import type { CborValue } from "../value/cbor.ts";
import { detached } from "../event/detached.ts";
import { EVENT_LIMITS } from "../event/envelope.ts";

/** The fields of a script that decide how a session's params are read. */
export type ScriptHead = Pick<Script, "protocol" | "digest" | "legacyDigest" | "format" | "params">;

/** @throws ProtocolError `InvalidInput` for params that the schema refuses or that cannot be sent */
export function paramsToWire(script: ScriptHead, params: unknown): CborValue {
  const sending = { schema: script.params, maxBytes: EVENT_LIMITS.maxBytes, maxDepth: 31 };
  const result = isFormat1(script) ? unparsed(script, params, sending) : outgoing(params, sending);
  if ("issue" in result) throw invalidParams(script, result);
  return result.wire;
}

/** Format 1 sends params as they are given, and must derive the same id for a nested session. */
function unparsed(script: ScriptHead, params: unknown, sending: Sending): Outgoing {
  const result = outgoing(params, { ...sending, schema: undefined, format1: true });
  if ("wire" in result) return result;
  const current = outgoing(params, { ...sending, schema: undefined });
  if ("issue" in current) return current;
  return {
    ...result,
    todo: `Run aura generate for ${script.protocol}, and update all its devices`,
  };
}

/**
 * The params as actions see them. Format 1 only validates them, so its sessions keep the decoded value.
 *
 * @throws ProtocolError `InvalidInput` for params that the schema refuses
 */
export function parsedParams(script: ScriptHead, decoded: unknown): unknown {
  const parsed = parse(isFormat1(script) ? undefined : script.params, mutableCopy(decoded));
  if ("issue" in parsed) throw invalidParams(script, parsed);
  return detached(parsed.value);
}

export function invalidParams(
  { protocol }: Pick<ScriptHead, "protocol">,
  { issue, todo, cause }: Extract<Outgoing, { readonly issue: string }>,
): ProtocolError {
  return new ProtocolError({
    code: "InvalidInput",
    what: `invalid parameters: ${issue}`,
    todo: todo ?? "Pass values that match the params schema",
    where: { protocol },
    cause,
  });
}
