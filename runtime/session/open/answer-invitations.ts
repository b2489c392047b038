/** The loop that answers a protocol's invitations. */
import type { Awaitable } from "../../../dsl/action.ts";
import type { Protocol } from "../../../dsl/protocol.ts";
import type { Participants } from "../../../dsl/role.ts";
import type { DeviceAgent } from "./agent.ts";
import type { Invitation } from "./invitations.ts";

export interface AnswerOptions<Params, Who extends Participants, Inputs, Result> {
  readonly answer: (invitation: Invitation<Params, Who, Inputs, Result>) => Awaitable<unknown>;
  /** Receives the error of a failed answer. The loop continues. */
  readonly onError: (error: unknown) => void;
  /** Ends the loop. Answers in progress continue. */
  readonly signal: AbortSignal | undefined;
  /** Waits for each answer before taking the next invitation. By default, answers run concurrently. */
  readonly isSequential?: boolean;
}

/**
 * Answers each invitation once, including those to sessions that a restart interrupted.
 *
 * @throws if the invitations cannot be read, for example after a storage failure
 */
export async function answerInvitations<Params, Who extends Participants, Inputs, Result>(
  agent: DeviceAgent,
  protocol: Protocol<Params, Who, Inputs, Result>,
  { answer, onError, signal, isSequential }: NoInfer<AnswerOptions<Params, Who, Inputs, Result>>,
): Promise<void> {
  for await (const invitation of agent.invitations(protocol).until(signal)) {
    const answered = (async () => answer(invitation))().catch(onError);
    if (isSequential === true) await answered;
  }
}
