/**
 * Lists, joins and declines the sessions that other devices have opened. The methods of
 * `DeviceAgent` document these functions.
 */
import { ProtocolError } from "../../../dsl/errors/errors.ts";
import type { HistoryIn } from "../../../dsl/application/history.ts";
import type { PromptsIn, ValuesIn } from "../../../dsl/application/prompt.ts";
import type { Protocol } from "../../../dsl/application/protocol.ts";
import type { Participants } from "../../../dsl/model/role.ts";
import { peerText } from "../../event/peer-text.ts";
import type { Session } from "../../event/session.ts";
import { sentParams } from "../../event/session.ts";
import { drive } from "../../task.ts";
import { exposureOf } from "../host/encryption.ts";
import { bindRoles, fieldOf, actionsForVersion, requireNoPrompts } from "../host/passed-actions.ts";
import type { PromptingRun, RunOptions } from "../host/run.ts";
import type { SessionHost } from "../host/session-host.ts";
import { storedInputsOf } from "../journal/secret.ts";
import { requireNoShare } from "./share-in-inputs.ts";
import { Cancellation } from "../run/cancel.ts";
import { requireParams } from "./arguments.ts";
import type { Invitation } from "./invitations.ts";
import { Invitations } from "./invitations.ts";
import { requireStreamActions } from "./stream-undos.ts";

export function invitationsOn<Params, Who extends Participants, Inputs, Result, Actions = unknown>(
  host: SessionHost,
  protocol: Protocol<Params, Who, Inputs, Result, unknown, Actions>,
  isServedElsewhere: (digest: string) => boolean = () => false,
): Invitations<Params, Who, Inputs, Result, Actions> {
  const { ledger, device, off, backlog, sessionEncryption } = host.options;
  return new Invitations(protocol, {
    ledger,
    device: device.id,
    off,
    backlog,
    sessionEncryption,
    settlement: host.settlement,
    isPlaying: (session) => host.playing.has(session),
    isServedElsewhere,
    storedInputsOf: (session) => drive(storedInputsOf(device, session)),
    refuse: (invitation, reason) => {
      try {
        declineOn(host, invitation, reason);
      } catch (error) {
        // A failed decline is harmless: no honest device can start a session with such params, so
        // none is waiting.
        if (!(error instanceof ProtocolError)) throw error;
      }
    },
  });
}

export function joinOn<Params, Who extends Participants, Inputs, Result, Actions = unknown>(
  host: SessionHost,
  invitation: Invitation<Params, Who, Inputs, Result, Actions>,
  joining: NoInfer<RunOptions<Result>>,
): PromptingRun<Result, PromptsIn<Actions>, ValuesIn<Actions>, HistoryIn<Actions>> {
  requireNotPromise(invitation, host.options.device.id);
  requireSameVersion(invitation, host.options.device.id);
  const { protocol, session } = invitation;
  if (invitation.resumed !== true) requireParams(protocol, sentParams(session));
  const { earlier } = invitation;
  // A device may have been lost or removed while the handler asked its user.
  const exposure = invitation.resumed === true ? undefined : exposureOf(host.options, invitation);
  if (exposure !== undefined) {
    const signal = AbortSignal.abort(new Cancellation("Declined", exposure));
    return host.play(protocol, earlier?.session ?? session, { signal });
  }
  const actions = earlier?.versions.actionsFor(
    protocol.scripts,
    fieldOf(joining, "actions"),
    session.params,
  );
  const run =
    earlier === undefined
      ? host.play(protocol, session, joining)
      : host.play(protocol, earlier.session, { ...joining, actions });
  const staleness = host.options.sessionEncryption?.staleness(session);
  if (staleness !== undefined) run.cancel(staleness);
  return run;
}

export function declineOn<Params, Who extends Participants, Inputs, Result, Actions = unknown>(
  host: SessionHost,
  invitation: Invitation<Params, Who, Inputs, Result, Actions>,
  reason?: string,
): void {
  requireNotPromise(invitation, host.options.device.id);
  const { protocol, session } = invitation;
  const [script] = Object.values(protocol.scripts);
  if (session.digest !== protocol.digest && script !== undefined) {
    // If erasing the session's secrets fails, the next start tries again.
    return void host.declineVersion(session, script, reason).catch(() => undefined);
  }
  host.play<Params, Who, Inputs, Result>(protocol, session, {
    signal: AbortSignal.abort(new Cancellation("Declined", reason)),
  });
}

/**
 * Checks that no action is `ask`, for a run whose prompts nobody reads.
 * @throws ProtocolError `InvalidInput` if an action is `ask`, or the actions do not fit
 */
export function refusePrompts<Params, Who extends Participants, Inputs, Result, Actions = unknown>(
  { protocol, roles, earlier }: Invitation<Params, Who, Inputs, Result, Actions>,
  joining: object,
): void {
  const actions = actionsForVersion({ ...protocol, ...earlier }, fieldOf(joining, "actions"));
  requireNoPrompts(bindRoles(protocol.scripts, roles, actions));
}

/**
 * Checks the actions and inputs for a session that this device has not begun.
 * @throws ProtocolError as `requireStreamActions` and `requireNoShare` do
 */
export function requireNewJoining<
  Params,
  Who extends Participants,
  Inputs,
  Result,
  Actions = unknown,
>(
  host: SessionHost,
  invitation: Invitation<Params, Who, Inputs, Result, Actions>,
  joining: object,
): void {
  requireNotPromise(invitation, host.options.device.id);
  const { protocol, roles, earlier, resumed, outdated } = invitation;
  if (resumed === true || outdated === true) return;
  requireStreamActions({ ...protocol, ...earlier }, roles, fieldOf(joining, "actions"));
  requireNoShare(protocol.scripts, roles, fieldOf(joining, "inputs"), host.options.keyHolder);
}

/** Rejects a promise that was passed in place of an invitation. */
function requireNotPromise(invitation: object, device: string): void {
  if ("then" in invitation) {
    throw new ProtocolError({
      code: "InvalidInput",
      what: "expected an invitation, but got a promise",
      todo: "Write await before next()",
      where: { device },
    });
  }
}

function requireSameVersion(
  invitation: {
    readonly protocol: { readonly name: string; readonly digest: string };
    readonly session: Session;
    readonly from: string;
  },
  device: string,
): void {
  const { protocol, session, from } = invitation;
  if (session.digest === protocol.digest) return;
  throw new ProtocolError({
    code: "Outdated",
    what: `${from} has another version of ${protocol.name}: ${peerText(session.digest)}, and this device has ${protocol.digest}`,
    todo: "Decline the invitation and update the older device, or serve that version too with aura freeze and withVersions",
    where: { protocol: protocol.name, device },
  });
}
