/**
 * Detects a flaw of format 1: an author sends its schema's output, so receivers apply the schema's
 * transform a second time. Format 1 is the wire format of an earlier release of this library.
 *
 * For example, if a schema converts euros to cents, a format 1 author turns 5 into 500 and sends
 * that. A receiver parses it again, and would continue with 50,000.
 */
import type { Contribution } from "../../../dsl/model/action.ts";
import { ProtocolError } from "../../../dsl/errors/errors.ts";
import type { AnyEvent } from "../../../dsl/model/event.ts";
import type { Device } from "../../event/device.ts";
import { formatOf } from "../../ledger/format-support.ts";
import type { Ledger } from "../../ledger/ledger.ts";
import { sameValue } from "../../value/canonical.ts";
import { parse } from "../../value/parse.ts";
import { mutableCopy } from "../../value/plain.ts";

/**
 * Parses each payload from a format 1 author once more. If that changes the value, the transform is
 * not idempotent, and this device's value may differ from the author's.
 * @throws ProtocolError `Outdated` in that case, without blame
 */
export function refuseDoubleTransform(
  events: readonly Contribution<unknown>[],
  event: AnyEvent,
  { ledger, device }: { readonly ledger: Ledger; readonly device: Device },
): void {
  for (const { author, payload } of events) {
    if (author === device.id || formatOf(ledger, author) > 1) continue;
    const reparsed = parse(event.schema, mutableCopy(payload));
    if ("issue" in reparsed || sameValue(reparsed.value, payload)) continue;
    throw new ProtocolError({
      code: "Outdated",
      what: `${author} runs a version that applies the transform of ${event.name} twice`,
      todo: `Upgrade aura-choreography on ${author}`,
      missing: [author],
    });
  }
}
