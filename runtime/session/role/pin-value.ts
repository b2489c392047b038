/**
 * Computes the value of a pin, for its author and its receivers alike. A pin is a broadcast that
 * fixes which contributions of a `collect` count for everyone, and its value is those
 * contributions.
 */
import type { Awaitable, Contribution } from "../../../dsl/model/action.ts";
import { ProtocolError } from "../../../dsl/errors/errors.ts";
import type { SignedEvent } from "../../event/envelope.ts";
import { readPayload } from "../../event/group-signed.ts";
import type { Pinnable } from "../../interpreter/instruction.ts";
import { pinnedBy } from "../../monitor/pins.ts";
import { allOf, andThen } from "../../task.ts";
import { awaited } from "../../value/parse.ts";
import { checkBeforeRepeat } from "../../wait/aborts.ts";
import type { RoleEnv } from "./role-env.ts";

/**
 * Reads and parses the contributions that a pin names.
 * @param pin the payload of the pin's message
 * @param pins describes the `collect` whose contributions are pinned
 * @throws ProtocolError `Aborted` if an asynchronous schema rejects one on this device, because a
 * pin is adopted whole or not at all
 */
export function pinnedContributions(
  pin: unknown,
  pins: Pinnable,
  { ledger, readings }: Pick<RoleEnv, "ledger" | "readings">,
): Awaitable<readonly Contribution<unknown>[]> {
  const read = ({
    author,
    step,
    iteration,
    hash,
    payload,
  }: SignedEvent): Awaitable<Contribution<unknown>> =>
    andThen(
      awaited(readPayload(pins.collect.event, payload, readings.at({ author, step, iteration }))),
      (reading) => {
        if ("value" in reading) return Object.freeze({ author, payload: reading.value, hash });
        const what = `the pin names an event of ${author} that this device cannot read: ${reading.issue}`;
        throw new ProtocolError({
          code: "Aborted",
          reason: "Failed",
          what,
          todo: checkBeforeRepeat,
          cause: reading.cause,
        });
      },
    );
  const events = pinnedBy(pin, pins, {
    get: (hash) => ledger.get(hash),
    parserOf: (event) => readings.at(event),
  });
  return allOf(events.map(read));
}
