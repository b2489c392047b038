/**
 * Step names for events that are addressed to one member of a family (a role that several devices
 * play): the label, a dot and the receiver's id, as in `Deal.alice`. Each receiver needs its own
 * step name, because two different events by one author in the same step and iteration would count
 * as an equivocation.
 */

/**
 * Matches an addressed step. A label starts with a capital, which distinguishes `Deal.alice` from
 * the record `completed.alice`.
 */
const ADDRESSED = /(?:^|\/)[A-Z][A-Za-z0-9_]*\.([a-z0-9][a-z0-9-]{0,31})$/;

/** Returns the ledger step of an event that is addressed to one member of a family. */
export function addressedStep(label: string, device: string): string {
  return `${label}.${device}`;
}

/** Returns the receiver that a step names, or `undefined` if the step is not addressed. */
export function addresseeOf(step: string): string | undefined {
  return ADDRESSED.exec(step)?.[1];
}

/** The label of an event's step, without the receiver that {@link addressedStep} adds. */
export function labelOf(step: string): string {
  const dot = step.indexOf(".");
  return dot < 0 ? step : step.slice(0, dot);
}
