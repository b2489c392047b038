/** What a session is about, and what each device brings to it. */
import { ProtocolError } from "../../dsl/index.ts";
import type { ActionContext } from "../../dsl/index.ts";
import type { Participants } from "../../dsl/model/role.ts";
import type { HandKeys, NameKey } from "./events.ts";
import type { Keyring } from "./keyring.ts";

export interface RewrapParams {
  /** Hex hash of the constitution that holds. */
  readonly constitution: string;
}

export interface RewrapDevice {
  /** One for as long as the process lives, whatever sessions come and go. */
  readonly ring: Keyring;
}

export type RewrapContext = ActionContext<
  RewrapParams,
  RewrapDevice,
  Participants<"keeper", "member">
>;

export interface Named extends RewrapContext {
  readonly Name: NameKey;
}

export interface Handed extends Named {
  readonly Hand: HandKeys;
}

/**
 * Keys are for the devices of the constitution that holds, and for no guardian.
 *
 * @throws ProtocolError `Outdated` where the members have changed; `InvalidInput` for one who is to have none
 */
export function requirePresent({ account, params, self }: RewrapContext, to = self): void {
  if (account.constitution !== params.constitution) {
    throw new ProtocolError({
      code: "Outdated",
      what: "the session is for other members than the account has, as far as this device has heard",
      todo: "Start a new session with the current constitution",
      where: { device: self },
    });
  }
  const isDevice = account.members.some(({ id, kind }) => id === to && kind === "device");
  if (isDevice) return;
  throw new ProtocolError({
    code: "InvalidInput",
    what: `${to} is no device of the account`,
    todo: "List only devices as members: guardians do not receive these keys",
    where: { device: self },
  });
}
