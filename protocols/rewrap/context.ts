/**
 * The parameters, inputs and action contexts of rewrap, in which one device (the `keeper`) sends
 * the account's symmetric data keys to the others. Each constitution (membership configuration) has
 * its own data key.
 */
import { ProtocolError } from "../../dsl/index.ts";
import type { ActionContext } from "../../dsl/index.ts";
import type { Participants } from "../../dsl/model/role.ts";
import type { HandKeys, NameKey } from "./events.ts";
import type { Keyring } from "./keyring.ts";

/** @tier advanced */
export interface RewrapParams {
  /** Hex hash of the current constitution. */
  readonly constitution: string;
}

/** @tier advanced */
export interface RewrapDevice {
  /** The device's keyring. Use one instance for all sessions of a process. */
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
 * Checks that the session is for the current constitution, and that `to` is one of its devices.
 * Guardians get no data keys.
 * @throws ProtocolError `Outdated` if the constitution has changed; `InvalidInput` if `to` is not a
 * device
 */
export function requireCurrentDevice({ account, params, self }: RewrapContext, to = self): void {
  if (account.constitution !== params.constitution) {
    throw new ProtocolError({
      code: "Outdated",
      what: "the session's members differ from the account's members as this device knows them",
      todo: "Start a new session with the current membership",
      where: { device: self },
    });
  }
  const isDevice = account.members.some(({ id, kind }) => id === to && kind === "device");
  if (isDevice) return;
  throw new ProtocolError({
    code: "InvalidInput",
    what: `${to} is not a device of the account`,
    todo: "List only devices as members: guardians do not receive these keys",
    where: { device: self },
  });
}
