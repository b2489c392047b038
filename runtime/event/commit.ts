/**
 * Step names of the records that implement commit points, after which side effects are no longer
 * undone. All are `SessionComputed` records, which the monitor allows at any point. A protocol
 * without a commit point has none.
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

export function clockStep(kind: Kind, step: string): string {
  return `computed.#${kind}.${step}`;
}

/** The step of the message that a record of this kind belongs to. */
export function clockedStep(kind: Kind, step: string): string | undefined {
  const prefix = clockStep(kind, "");
  return step.startsWith(prefix) ? step.slice(prefix.length) : undefined;
}

export function isClockStep(step: string): boolean {
  return step.startsWith("computed.#");
}
