/**
 * Observes which step values a user's function reads from its context, even if it reads them in a
 * helper. The runtime learns from this whether a result depends on a value that is secret, or that
 * can differ between devices.
 */
import type { Facts } from "../../interpreter/instruction.ts";

/**
 * Makes a context call `onRead` when one of `labels` is read, directly or from `last`, and freezes
 * it. It modifies the context in place unless that is already frozen, because a copy costs several
 * times as much as building one.
 * @param withAbsent if true, looking up a label that the context lacks also counts as a read
 */
export function watchReads(
  context: Facts,
  labels: ReadonlySet<string>,
  onRead: (label: string) => void,
  withAbsent = false,
): Facts {
  if (labels.size === 0) return context;
  const isCopy = Object.isFrozen(context);
  // Copying descriptors leaves lazy getters such as `signal` unread.
  const fields: PropertyDescriptorMap = isCopy ? Object.getOwnPropertyDescriptors(context) : {};
  for (const label of labels) {
    const field = Object.getOwnPropertyDescriptor(context, label);
    if (field === undefined && !withAbsent) continue;
    const get = (): unknown => {
      onRead(label);
      return field?.get === undefined ? field?.value : field.get();
    };
    fields[label] = { enumerable: field !== undefined, get };
  }
  const { last } = context;
  if (typeof last === "object") {
    fields["last"] = { enumerable: true, value: watchLast({ ...last }, labels, onRead) };
  }
  return Object.freeze(Object.defineProperties(isCopy ? {} : context, fields));
}

/**
 * Watches reads of `last`, the previous iteration's values. Looking up an absent value counts as a
 * read too.
 */
function watchLast(
  last: Facts,
  labels: ReadonlySet<string>,
  onRead: (label: string) => void,
): Facts {
  const watched = { ...last };
  for (const label of labels) {
    const get = (): unknown => {
      onRead(label);
      return last[label];
    };
    Object.defineProperty(watched, label, { enumerable: Object.hasOwn(last, label), get });
  }
  return Object.freeze(watched);
}
