/**
 * Decides which failures make a block of a race lose, instead of ending the session. The runtime
 * and the model checker share this rule.
 */
import type { ProtocolError } from "../../dsl/errors/errors.ts";

/** Whether a step failed because too few of its messages counted, in this session or in a call. */
export function isUncounted({ reason }: ProtocolError): boolean {
  return reason === "NoQuorum";
}

/**
 * Whether a failure only makes its block lose: a timeout, or a missed quorum. Any other failure
 * ends the session.
 */
export function losesBlock(error: ProtocolError): boolean {
  return error.reason === "Timeout" || isUncounted(error);
}
