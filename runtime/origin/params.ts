/**
 * Validates, encodes and parses a session's params, the public arguments of its choreography. Their
 * wire form, a CBOR value, is part of the session's origin: the description whose hash is the
 * session's id. Every device parses the params from that form, even the one that supplied them, so
 * all start from the same value. The details depend on the format (version) of the generated
 * script, for which `rulesFor` returns the rules.
 */
import { ProtocolError } from "../../dsl/errors/errors.ts";
import type { Script } from "../../dsl/projection/script.ts";
import { rulesFor } from "./script-rules.ts";
import { detached } from "../event/detached.ts";
import { EVENT_LIMITS } from "../event/envelope.ts";
import { sentParams } from "../event/session.ts";
import type { Session } from "../event/session.ts";
import type { CborValue } from "../value/cbor.ts";
import { exposedSecretIssue } from "../value/outgoing.ts";
import { parse, parseAccepted } from "../value/parse.ts";
import type { Parsed, Parser, Unparsed } from "../value/parse.ts";
import { mutableCopy } from "../value/plain.ts";
import { secretsIn } from "../value/secret.ts";

/** The fields of a script that decide how a session's params are read. */
export type ScriptHeader = Pick<
  Script,
  "protocol" | "digest" | "legacyDigest" | "format" | "params" | "keys"
>;

/**
 * Validates a session's params, and encodes them for the ledger.
 * @param isShared whether every device computes the params, as for a sub-protocol call. All must
 * then produce the same bytes, even if they run different releases
 * @throws ProtocolError `InvalidInput` for params that the schema refuses or that cannot be sent
 */
export function paramsToWire(script: ScriptHeader, params: unknown, isShared = false): CborValue {
  const sending = {
    schema: script.params,
    maxBytes: EVENT_LIMITS.maxBytes,
    // The params are nested in the session's origin, which is decoded with a depth limit of 32.
    maxDepth: 31,
    isShared,
  };
  const result = rulesFor(script).encodeParams(params, sending, script.protocol);
  if ("issue" in result) throw invalidParams(script, result);
  return result.wire;
}

/**
 * Returns the params as actions see them: a copy of the decoded value, parsed by the script's
 * schema if the script's format calls for that.
 * @throws ProtocolError `InvalidInput` for params that the schema refuses
 */
export function parsedParams(script: ScriptHeader, decoded: unknown, parser?: Parser): unknown {
  const schema = rulesFor(script).parsesParams ? script.params : undefined;
  const parsed = parseParams(schema, decoded, parser);
  if ("issue" in parsed) throw invalidParams(script, parsed);
  return detached(parsed.value);
}

/**
 * Parses params with their schema, and refuses a `secret` value in them, because params are public
 * in every format.
 */
export function parseParams(schema: Script["params"], params: unknown, parser = parse): Parsed {
  const parsed = parser(schema, mutableCopy(params));
  const [path] = "value" in parsed ? secretsIn(parsed.value).values() : [];
  return path === undefined ? parsed : exposedSecretIssue(path);
}

/**
 * A parser for the params of a session that this device has already joined. It never refuses them,
 * since they were accepted before: if the schema fails on them, they are used as they were sent.
 */
export const joinedParams: Parser = (schema, value) => {
  const parsed = parseAccepted(schema, mutableCopy(value));
  return "value" in parsed ? parsed : { value };
};

/**
 * Returns the session with its params parsed again from the form in which they were sent. If the
 * schema refuses them, the session is returned unchanged, so that the device can still decline it.
 */
export function withParsedParams<S extends Pick<Session, "digest" | "params" | "origin">>(
  session: S,
  script: ScriptHeader | undefined,
  parser?: Parser,
): S {
  if (script?.params === undefined) return session;
  try {
    const header = { ...script, digest: session.digest };
    return { ...session, params: parsedParams(header, sentParams(session), parser) };
  } catch (error) {
    if (error instanceof ProtocolError) return session;
    throw error;
  }
}

export function invalidParams(
  { protocol }: Pick<ScriptHeader, "protocol">,
  { issue, todo, cause }: Unparsed,
): ProtocolError {
  return new ProtocolError({
    code: "InvalidInput",
    what: `invalid parameters: ${issue}`,
    todo: todo ?? "Pass values that match the params schema",
    where: { protocol },
    cause,
  });
}
