/**
 * Step names of the records that implement commit points. A commit point is a message after which
 * earlier side effects are never undone. The records carry vector clocks that identify those side
 * effects. All are `SessionComputed` records, which the monitor allows at any point.
 */

/**
 * The kinds of clock record. `past` precedes a message, and carries the vector clock of the side
 * effects before it. `commit` replaces `past` at a commit point. `seen` is a server's
 * acknowledgement of a client's commit point.
 */
type Kind = "past" | "commit" | "seen";

/**
 * The step of the record that a server writes just before it aborts. It holds the clock of all
 * committed side effects, and no later commit point counts.
 */
export const FINAL_STEP = "computed.#final";

/**
 * Returns the step name of the record that carries the vector clock of side effects for the message
 * of `step`.
 */
export function clockStep(kind: Kind, step: string): string {
  return `computed.#${kind}.${step}`;
}

/**
 * The inverse of {@link clockStep}: returns the message's step, or `undefined` if `step` is not a
 * record of this kind.
 */
export function clockedStep(kind: Kind, step: string): string | undefined {
  const prefix = clockStep(kind, "");
  return step.startsWith(prefix) ? step.slice(prefix.length) : undefined;
}

export function isClockStep(step: string): boolean {
  return step.startsWith("computed.#");
}
