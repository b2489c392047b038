/**
 * Checks that a protocol can run between parties: a server and its clients, or contacts, which
 * share no account.
 */
import { ProtocolError } from "../../../dsl/errors/errors.ts";
import type { Protocol } from "../../../dsl/application/protocol.ts";
import type { Participants } from "../../../dsl/model/role.ts";
import { nodesWithin } from "../../monitor/local-types.ts";
import { GIVE_LOCK, TAKE_LOCK } from "../calls/session-locks.ts";
import { requireProtocol } from "../open/arguments.ts";

export type AnyProtocol = Protocol<unknown, Participants, unknown, unknown>;

const LOCKS: ReadonlySet<string> = new Set([TAKE_LOCK, GIVE_LOCK]);

/**
 * Rejects a protocol that uses an account's locks or group signatures.
 * @throws ProtocolError `InvalidInput` if a step needs an account
 */
export function requireAccountless(protocol: Pick<AnyProtocol, "name" | "scripts">): void {
  requireProtocol(protocol);
  const refuse = (step: string, needs: string): never => {
    throw new ProtocolError({
      code: "InvalidInput",
      what: `'${step}' needs ${needs}, and parties share no account`,
      todo: "Run this protocol between the devices of one account, or remove the step if you can do without its protection",
      where: { protocol: protocol.name },
    });
  };
  if (LOCKS.has(protocol.name)) refuse(protocol.name, "an account's lock");
  for (const node of nodesWithin(Object.values(protocol.scripts))) {
    if (node.instruction === "RunSubProtocol" && LOCKS.has(node.script.protocol))
      refuse(node.label, "an account's lock");
    if ("event" in node && node.event.authorization !== "device")
      refuse(node.label, `an account's ${node.event.authorization} signature`);
  }
}
