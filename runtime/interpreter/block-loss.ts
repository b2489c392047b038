/** Which failures only make a block of a race lose. The runtime and the model checker both take the rule from here. */
import type { ProtocolError } from "../../dsl/errors/errors.ts";

/** Whether a step failed because too few of its messages counted, in this session or in a call. */
export function isUncounted({ reason }: ProtocolError): boolean {
  return reason === "NoQuorum";
}

/** Any other failure in a block ends the session. */
export function losesBlock(error: ProtocolError): boolean {
  return error.reason === "Timeout" || isUncounted(error);
}
