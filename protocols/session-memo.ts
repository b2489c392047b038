/** Results that one device computes once in a session, and that its roles share. */

/** The part of an action's context that identifies the device's session. */
export interface InSession {
  readonly session: string;
  readonly device: object;
}

/**
 * A lookup for a value that is made at its first use in a session. The value is held through the device's private
 * inputs, so no other device sees it, and it is released with them. It does not survive a restart: an action must give
 * the same answer without it.
 *
 * @param sessions how many of the latest sessions keep their value, if they share one object of inputs
 */
export function sessionMemo<Value>(
  make: () => Value,
  sessions: number = 1,
): (context: InSession) => Value {
  const byInputs = new WeakMap<
    object,
    readonly { readonly session: string; readonly value: Value }[]
  >();
  return ({ session, device }) => {
    const latest = byInputs.get(device) ?? [];
    const kept = latest.find((entry) => entry.session === session);
    if (kept !== undefined) return kept.value;
    const value = make();
    byInputs.set(device, [{ session, value }, ...latest].slice(0, sessions));
    return value;
  };
}
