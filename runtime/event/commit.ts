/**
 * The records behind commit points. All are `SessionComputed` records, which the monitor allows at any point, and a protocol
 * without a commit point has none.
 */

/**
 * `past` precedes a message, and has the clock of the side effects before it. `commit` takes its place at a commit point.
 * `seen` is a server's acknowledgement of a client's commit point.
 */
type Kind = "past" | "commit" | "seen";

/** Just before its abort, a server records the clock of all that is final. No later commit point counts. */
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
