/** A per-session cache that the roles of one device share. */

/** The part of an action's context that identifies the device's session. */
export interface InSession {
  readonly session: string;
  /** The device's private inputs to the session. Only the object's identity is used. */
  readonly device: object;
}

/**
 * Returns a getter for a value that is created on first use in each session. The value is keyed
 * weakly by the device's inputs object, so no other device sees it, and it is freed with the
 * inputs. It does not survive a restart, so an action must give the same result without it.
 * @param maxSessions how many of the latest sessions keep their value, if they share one inputs
 * object
 */
export function sessionMemo<Value>(
  make: () => Value,
  maxSessions: number = 1,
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
    byInputs.set(device, [{ session, value }, ...latest].slice(0, maxSessions));
    return value;
  };
}
