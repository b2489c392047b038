/** Checks the members that a call wants to remove. */
import { ProtocolError } from "../../../dsl/errors/errors.ts";
import { quotedInput } from "../../../dsl/errors/quoted-input.ts";
import { isKitId } from "../../../runtime/account/kit.ts";
import type { Ledger } from "../../../runtime/index.ts";
import { idsOf, liveMembers } from "./sharing.ts";

interface Caller {
  readonly ledger: Ledger;
  readonly device: { readonly id: string };
}

/**
 * Requires present or former devices and guardians. A kit is refused, since only `revokeKit` keeps
 * one that is the last way to a key, and waits until its words have stopped working.
 */
export function requireRemovable(caller: Caller, ids: readonly string[]): void {
  const { constitution } = caller.ledger.state;
  const known = idsOf([...constitution.members, ...constitution.former]);
  for (const id of ids) {
    if (!known.includes(id)) throw unknownDeviceError(caller, id);
    if (isKitId(constitution, id))
      throw new ProtocolError({
        code: "InvalidInput",
        what: `${id} is a recovery kit`,
        todo: `Call revokeKit for it (in aura device: revoke-kit ${id})`,
        where: { device: caller.device.id },
      });
  }
}

export function unknownDeviceError({ ledger, device }: Caller, id: string): ProtocolError {
  const others = idsOf(liveMembers(ledger)).filter((one) => one !== device.id);
  return new ProtocolError({
    code: "InvalidInput",
    reason: "UnknownDevice",
    what: `${quotedInput(id)} is not another member of the account`,
    todo: `Name one of the other members: ${others.join(", ") || "there are none"}`,
    where: { device: device.id },
  });
}
