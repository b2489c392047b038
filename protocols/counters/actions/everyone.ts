/** Computations that every role of the counter protocol performs identically. */
import type { CountedValues, Proposed } from "../context.ts";
import type { Count } from "../rules.ts";

/** Returns the counter values that the current proposal asks for. */
export function valuesOf({
  params,
  participants,
  Propose,
}: Pick<Proposed, "params" | "participants" | "Propose">): CountedValues {
  const { first, expires } = Propose;
  const device = participants.counter;
  const { range } = params;
  return range === undefined
    ? { first, size: 1, device }
    : { first, size: range.size, device, expires };
}

/** Returns the account event that voters sign to grant the proposed counter values. */
export function countOf(context: Proposed): Count {
  const { params, session } = context;
  const { first, size, device, expires } = valuesOf(context);
  const about = { relationship: params.relationship, session, device };
  return expires === undefined
    ? { type: "IncrementCounter", payload: { ...about, previous: first - 1 } }
    : { type: "ReserveCounterRange", payload: { ...about, start: first, size, expires } };
}
