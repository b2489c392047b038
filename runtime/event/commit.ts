/**
 * Step names of the records that implement commit points. When a session aborts, its roles undo
 * their side effects, such as a payment. A commit point is a message with `commits`, which makes
 * the effects that causally precede it final instead.
 * To identify those effects, each gets an entry in a vector clock, and a sender writes its clock in
 * a record just before its message. These records have the type `SessionComputed`, so the monitor,
 * which checks events against their author's script, allows them at any point.
 *
 * For example, a role charges a card and then sends `Paid`, which has `commits`. Just before it,
 * the role writes the record `computed.#commit.Paid`, whose clock includes the charge. Once that
 * commit point has taken effect, an abort does not undo the charge.
 */

/**
 * The kinds of record that accompany a message. `past` precedes an ordinary message, and carries
 * the vector clock of the side effects before it. `commit` does the same for a commit point. With
 * `seen`, a session's server tells a client that its commit point has taken effect.
 */
type Kind = "past" | "commit" | "seen";

/**
 * The step of the record that a session's server writes just before it aborts. It holds the clock
 * of all committed side effects, and so fixes which commit points have taken effect. A later one
 * makes nothing final.
 */
export const FINAL_STEP = "computed.#final";

/** Returns the step name of the record of this kind that accompanies the message of `step`. */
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

/** Whether the step is {@link FINAL_STEP} or comes from {@link clockStep}. */
export function isClockStep(step: string): boolean {
  return step.startsWith("computed.#");
}
