/** Writes an event that needs the threshold signature of the account's devices, the group. */
import { ProtocolError } from "../../../dsl/errors/errors.ts";
import type { AnyEvent } from "../../../dsl/model/event.ts";
import { readSigned, authorPayload } from "../../event/group-signed.ts";
import type { GroupEvent } from "../../event/group-signed.ts";
import { anything } from "../../schema.ts";
import type { Task } from "../../task.ts";
import { abortWatch } from "../../wait/aborts.ts";
import type { SessionWait } from "../../wait/aborts.ts";
import { awaitUserFunction } from "../../wait/user-function.ts";
import type { RoleEnv } from "../role/role-env.ts";
import { judgeOf } from "./draft-approval.ts";
import type { Group, PollingGroup } from "./group.ts";
import type { EventWriter, StepContent } from "./write.ts";

/** The services with which a role signs and writes its messages. */
export interface Outlet {
  readonly writer: Pick<EventWriter, "writeStep">;
  readonly group: Group | undefined;
  /** The options of the waits for the receiver's sealing key and for the group's signature. */
  readonly wait: SessionWait;
}

/**
 * Gets the group's signature and writes the event, unless an earlier run has written it.
 * @returns the payload on the ledger, without the signature
 */
export function* writeForGroup(content: StepContent, env: RoleEnv, outlet: Outlet): Task<unknown> {
  const { event, step, iteration, wire } = content;
  const { session, device, ledger } = env;
  const slot = { session: session.id, step, iteration };
  const [earlier] = ledger.events({ ...slot, authors: [device.id] });
  const draft = {
    ...slot,
    account: session.account,
    author: device.id,
    type: event.name,
    payload: wire,
  };
  // Drop the schema: the payload is already validated, and the signature check cannot wait for an
  // asynchronous one.
  const type = { ...event, schema: anything() };
  const signed = earlier?.payload ?? (yield* signedByGroup(type, draft, env, outlet));
  return authorPayload(outlet.writer.writeStep({ ...content, wire: signed }).payload);
}

/**
 * Gets the group's signature for an event that this device is about to write.
 *
 * @returns the signed payload
 * @throws ProtocolError `InvalidState` if the agent has no group signer or gets an invalid signature; the signer's
 *   error; `Aborted` if the session ends meanwhile
 */
function* signedByGroup(
  type: AnyEvent,
  event: GroupEvent,
  { session, scripts }: RoleEnv,
  { group, wait }: { readonly group: Group | PollingGroup | undefined; readonly wait: SessionWait },
): Task<unknown> {
  const refused = (what: string, todo: string): Error =>
    new ProtocolError({ code: "InvalidState", what, todo, where: wait.place });
  if (group === undefined) {
    const what = `${type.name} needs a threshold signature, but this agent has no group signer`;
    throw refused(what, "Use Home, or pass group: countersigning(…) to the DeviceAgent");
  }
  const judge = judgeOf(event, { session, scripts });
  if ("awaitApproval" in group) yield* group.awaitApproval({ event, session, judge, wait });
  const end = yield* awaitUserFunction(
    (signal) => group.sign(event, session, signal(), judge),
    abortWatch(wait),
  );
  if (end.status !== "answered") throw end.status === "over" ? end.over : end.error;
  const payload = end.answer;
  // Verify the signature, because peers would blame this device for an invalid one.
  const reading = readSigned(type, { ...event, payload }, session.groupKey);
  if ("value" in reading) return payload;
  throw refused(
    `the group signer returned an invalid signature for ${type.name}`,
    "Check the agent's group option",
  );
}
