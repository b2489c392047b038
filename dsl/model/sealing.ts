/** Turns the option `sealed` of a step and of its header into the fields of the step's node. */

export interface Sealing {
  readonly sealed?: true;
  readonly isReadable?: true;
}

/**
 * Returns the fields of a message or a call. The header's `true` seals only a `send` or `distribute`
 * with a payload.
 * @param given the names of the step's options
 */
export function sealingOf(
  verb: string,
  given: readonly string[],
  ofStep: unknown,
  ofHeader: unknown,
): Sealing {
  if ((ofStep ?? ofHeader) === false) return { isReadable: true };
  const hasPayload = given.includes("schema") || given.includes("event");
  const isAddressed = verb === "send" || verb === "distribute";
  return ofStep === true || (ofHeader === true && isAddressed && hasPayload)
    ? { sealed: true }
    : {};
}
