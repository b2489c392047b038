/** The loop that answers a protocol's invitations. */
import type { Awaitable } from "../../../dsl/model/action.ts";
import type { Protocol } from "../../../dsl/application/protocol.ts";
import type { Participants } from "../../../dsl/model/role.ts";
import type { DeviceAgent } from "./agent.ts";
import type { Invitation } from "./invitations.ts";

export interface AnswerOptions<
  Params,
  Who extends Participants,
  Inputs,
  Result,
  Actions = unknown,
> {
  readonly answer: (
    invitation: Invitation<Params, Who, Inputs, Result, Actions>,
  ) => Awaitable<unknown>;
  /** Receives the error of a failed answer. The loop continues. */
  readonly onError: (error: unknown) => void;
  /** Stops the taking of invitations when it fires. Answers in progress continue. */
  readonly signal: AbortSignal | undefined;
  /** Waits for each answer before taking the next invitation. By default, answers run concurrently. */
  readonly isSequential?: boolean;
}

/**
 * Answers each invitation once, including those to sessions that a restart interrupted.
 *
 * @throws if the invitations cannot be read, for example after a storage failure
 */
export async function answerInvitations<
  Params,
  Who extends Participants,
  Inputs,
  Result,
  Actions = unknown,
>(
  agent: DeviceAgent,
  protocol: Protocol<Params, Who, Inputs, Result, unknown, Actions>,
  {
    answer,
    onError,
    signal,
    isSequential,
  }: NoInfer<AnswerOptions<Params, Who, Inputs, Result, Actions>>,
): Promise<void> {
  for await (const invitation of agent.invitations(protocol).until(signal)) {
    const answered = (async () => answer(invitation))().catch(onError);
    if (isSequential === true) await answered;
  }
}
