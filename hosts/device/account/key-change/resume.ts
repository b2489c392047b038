/**
 * Resumes this device's own plans and resharings, after a restart and after a failure that the run
 * could not record, as on a full disk. Such a session stays open, which holds up later key changes, and
 * the device may have no peer whose timeout would end it.
 */
import type { Protocol } from "../../../../dsl/application/protocol.ts";
import type { Participants } from "../../../../dsl/model/role.ts";
import type { Invitation, SessionRun } from "../../../../runtime/index.ts";
import { respondTo } from "../context.ts";
import { ROUND_TRIP } from "./context.ts";
import type { KeyContext } from "./context.ts";

/** Watches a run, and resumes its session for as long as this device proposes it and leaves it open. */
export type KeepRunning = (run: SessionRun<unknown>) => void;

/**
 * Like `respondTo`, and also responds again to a session of this device that a failed run left open.
 * @param respond returns the run, if it has joined and may be resumed
 * @returns a function to call with each run that this device starts
 */
export function respondAndResume<Params, Who extends Participants, Inputs, Result>(
  context: KeyContext,
  protocol: Protocol<Params, Who, Inputs, Result>,
  respond: (
    invitation: Invitation<Params, Who, Inputs, Result>,
  ) => Promise<SessionRun<unknown> | undefined>,
): KeepRunning {
  const { agent, device, reconciler, time, signal, onError } = context;
  const invitations = agent.invitations(protocol);
  const answering = new Set<string>();
  const answer = async (invitation: Invitation<Params, Who, Inputs, Result>): Promise<void> => {
    const { id } = invitation.session;
    if (answering.has(id)) return;
    answering.add(id);
    const run = await respond(invitation).finally(() => answering.delete(id));
    if (run !== undefined && invitation.from === device.id) keepRunning(run);
  };
  const keepRunning: KeepRunning = ({ session: { id }, result }) => {
    const leftOpen = (): Invitation<Params, Who, Inputs, Result> | undefined =>
      // A removed device can never record the end.
      signal.aborted || context.standing().removal !== undefined
        ? undefined
        : invitations.now().find(({ session }) => session.id === id);
    const resume = async (): Promise<void> => {
      if (leftOpen() === undefined) return;
      await reconciler.until(() => false, { deadline: time.epoch() + ROUND_TRIP });
      const invitation = leftOpen();
      if (invitation !== undefined) await answer(invitation);
    };
    result.catch(resume).catch((error: unknown) => signal.aborted || onError(error));
  };
  respondTo(context, protocol, answer);
  return keepRunning;
}
