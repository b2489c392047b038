/**
 * Implements `Home.handle`: passes invitations to the application's handlers, and joins or declines
 * as they answer. A session is among this account's members, or with *contacts*, which are devices
 * of other accounts.
 */
import { isObject } from "../../../dsl/support/built-ins.ts";
import type { Awaitable } from "../../../dsl/model/action.ts";
import { ProtocolError } from "../../../dsl/errors/errors.ts";
import { present } from "../../../dsl/support/defined-fields.ts";
import type { HistoryIn } from "../../../dsl/application/history.ts";
import type { PromptsIn, ValuesIn } from "../../../dsl/application/prompt.ts";
import type { Protocol } from "../../../dsl/application/protocol.ts";
import type { Participants } from "../../../dsl/model/role.ts";
import type { Asking } from "../../../protocols/index.ts";
import type { DeviceAgent, Invitation, Joining, Orphan, Session } from "../../../runtime/index.ts";
import { peerText } from "../../../runtime/event/peer-text.ts";
import { isOpeningStep } from "../../../runtime/event/record.ts";
import { sentParams } from "../../../runtime/event/session.ts";
import { mayUndo } from "../../../runtime/session/finish/late-abort.ts";
import { runHandlerWithRetries } from "../../../runtime/session/host/resume.ts";
import type { Join } from "../../../runtime/session/host/resume.ts";
import { answerInvitations } from "../../../runtime/session/open/answer-invitations.ts";
import { requireProtocol } from "../../../runtime/session/open/arguments.ts";
import { fieldOf } from "../../../runtime/session/host/passed-actions.ts";
import type { PromptingRun } from "../../../runtime/session/host/run.ts";
import { refusePrompts } from "../../../runtime/session/open/joining.ts";
import {
  hasUncheckedParams,
  uncheckedParamsError,
} from "../../../runtime/session/open/unchecked-params.ts";
import type { AnyProtocol } from "../../../runtime/session/parties/requirements.ts";
import { abortCauseOf } from "../../../runtime/session/role/abort-record.ts";
import { anySignal } from "../../../runtime/time/signals.ts";
import { loggableOrphan } from "../../../runtime/session/journal/orphan.ts";
import { loggable } from "../../../runtime/value/loggable.ts";
import { askWhileWanted } from "../account/asking.ts";
import type { DeviceContext } from "../context/device-context.ts";
import type { FromContact } from "../contacts/card.ts";
import { Audience, isOwn } from "./audience.ts";
import type { HandleOptions } from "./audience.ts";
import type { Contacts } from "./contacts.ts";
import { describePlayer, everyoneIn, playersOf } from "./players.ts";
import type { Players } from "./players.ts";
import type { Starts } from "./starts.ts";

/** The options of `DeviceAgent.join`, or the reason for declining, which the participants and the account's devices can read. @tier everyday */
export type HandlerAnswer<Inputs, Result, Actions = unknown> =
  | (Joining<Inputs, Result, FromContact, Actions> & {
      /** Receives the run, with its prompts. Without it, `ask` is refused, and a failure of the session goes to `onError`. */
      readonly onRun?: (
        run: PromptingRun<Result, PromptsIn<Actions>, ValuesIn<Actions>, HistoryIn<Actions>>,
      ) => Awaitable<void>;
      readonly decline?: undefined;
    })
  | {
      /** Declines the invitation with this reason, which is written to the ledger. */
      readonly decline: string;
    };

/**
 * Decides whether this device joins a session, and with which inputs: see `Home.handle`. `asking.signal` fires when the
 * answer is no longer needed.
 * @tier everyday
 */
export type Handler<Params, Who extends Participants, Inputs, Result, Actions = unknown> = (
  invitation: Invitation<Params, Who, Inputs, Result, Actions> &
    FromContact & {
      /** The players of each role. The starter chose them, so check every role that you rely on. */
      readonly players: Players<Who>;
    },
  asking: Asking,
) => Awaitable<HandlerAnswer<Inputs, Result, Actions>>;

interface AnswerContext {
  /** Fires when the handler is removed or the device closes. */
  readonly signal: AbortSignal;
  /**
   * Runs the function that joins the session. `runHandlerWithRetries` supplies it, so that it can retry a
   * run whose step has failed.
   */
  readonly join: Join;
  /** Called once this device has joined. Only a session with contacts supplies it. */
  readonly onJoined: (() => void) | undefined;
}

export class Handlers {
  readonly #open: DeviceContext;
  readonly #contacts: Contacts;
  readonly #starts: Starts;
  readonly #handledProtocols = new Set<string>();
  /** The digests of the versions whose lack of a params schema has been reported. */
  readonly #reportedVersions = new Set<string>();

  constructor(open: DeviceContext, contacts: Contacts, starts: Starts) {
    this.#starts = starts;
    this.#contacts = contacts;
    this.#open = open;
  }

  /**
   * Registers a protocol's handler for the sessions of this account and of contacts. It starts
   * listening again when a restored device has caught up. Returns a function that removes the
   * handler.
   */
  add<Params, Who extends Participants, Inputs, Result, Actions = unknown>(
    protocol: Protocol<Params, Who, Inputs, Result, unknown, Actions>,
    handler: Handler<Params, Who, Inputs, Result, Actions>,
    options: HandleOptions,
  ): () => void {
    const open = this.#open;
    open.requireOpen();
    requireProtocol(protocol);
    const audience = new Audience(protocol.name, options, open.options.onError);
    if (audience.includes("contact") && protocol.uncheckedParams === true)
      throw uncheckedParamsError(protocol.name, "a contact");
    const name = `${protocol.name} ${protocol.digest}`;
    if (this.#handledProtocols.has(name))
      throw open.error(
        "InvalidState",
        `${protocol.name} already has a handler`,
        "Remove it first, by calling the function that handle returned",
      );
    this.#handledProtocols.add(name);
    let listening = new AbortController();
    let current: DeviceAgent | undefined;
    const answer = (
      agent: DeviceAgent,
      invitation: Invitation<Params, Who, Inputs, Result, Actions> & FromContact,
      stopped: AbortSignal,
      onJoined?: () => void,
    ): Promise<void> => {
      const signal = anySignal([stopped, open.closing]);
      return runHandlerWithRetries(agent.host, invitation, {
        signal,
        onError: open.options.onError,
        attempt: async (join) => {
          if (!hasJoined(agent, invitation)) {
            const players = await everyoneIn(invitation, agent, open, signal);
            if (signal.aborted || agent.host.playing.has(invitation.session.id)) return;
            const refusal = audience.refusal(players, agent);
            if (refusal !== undefined) return agent.decline(invitation, refusal);
            if (this.#declinesParams(agent, protocol, invitation)) return;
          }
          await this.#answer(agent, invitation, handler, { signal, join, onJoined });
        },
      });
    };
    const listen = (agent: DeviceAgent, signal: AbortSignal): Promise<void> =>
      answerInvitations(agent, protocol, {
        answer: (invitation) => answer(agent, invitation, signal),
        onError: (error) => agent === this.#activeAgent() && open.options.onError(error),
        signal,
      });
    const attach = (): void => {
      if (current === this.#activeAgent()) return;
      listening.abort();
      current = this.#activeAgent();
      listening = new AbortController();
      if (current !== undefined) listen(current, listening.signal).catch(open.options.onError);
    };
    const unwatch = open.watch(attach);
    attach();
    const removed = new AbortController();
    this.#contacts.listen(protocol, removed.signal, answer);
    return () => {
      if (!listening.signal.aborted) this.#handledProtocols.delete(name);
      unwatch();
      removed.abort();
      listening.abort();
    };
  }

  /**
   * Returns the agent that runs the account's sessions, or `undefined` while the device is closed
   * or catching up after a restore.
   */
  #activeAgent(): DeviceAgent | undefined {
    const open = this.#open;
    return open.isClosed || open.standing().restoring !== undefined
      ? undefined
      : open.account.agent;
  }

  /**
   * Declines a new session if another user's device has chosen params that no schema checks, and
   * returns true if so. The application is told once for each version.
   */
  #declinesParams(
    agent: DeviceAgent,
    current: AnyProtocol,
    invitation: Invitation<unknown, Participants, unknown, unknown> & FromContact,
  ): boolean {
    const { session, from, protocol, outdated } = invitation;
    if (outdated === true || isOwn(describePlayer(from, agent, invitation, this.#open), agent))
      return false;
    if (!hasUncheckedParams(current, protocol, sentParams(session))) return false;
    agent.decline(invitation, "its version of the protocol has no schema for the params");
    if (this.#reportedVersions.has(protocol.digest)) return true;
    this.#reportedVersions.add(protocol.digest);
    this.#open.options.onError(uncheckedParamsError(protocol.name, "another user's device"));
    return true;
  }

  /**
   * Asks the handler about one invitation, and joins or declines as it answers. A session that has
   * already failed on this device is skipped.
   *
   * A new session is also declined if the handler throws, the starter runs another version of the
   * protocol, or this device has only an `outline` of its role: the steps without their code. A
   * resumed or interrupted session is not declined for a failure, so that it stays open for the
   * next attempt or a corrected program.
   *
   * If the protocol can undo side effects, `Starts.follow` makes sure that the ledger records how
   * this role ended, since a peer waits for that record without a deadline.
   */
  async #answer<Params, Who extends Participants, Inputs, Result, Actions = unknown>(
    agent: DeviceAgent,
    invitation: Invitation<Params, Who, Inputs, Result, Actions> & FromContact,
    handler: Handler<Params, Who, Inputs, Result, Actions>,
    { signal, join, onJoined }: AnswerContext,
  ): Promise<void> {
    const { session, from, outdated, resumed } = invitation;
    if (this.#starts.hasFailed(session.id)) return;
    let run:
      | PromptingRun<Result, PromptsIn<Actions>, ValuesIn<Actions>, HistoryIn<Actions>>
      | undefined;
    try {
      if (outdated === true) {
        const what = `${from} runs version ${peerText(session.digest)} of ${session.protocol}, which this device does not handle`;
        throw new ProtocolError({
          code: "Outdated",
          reason: "Declined",
          what,
          todo: "Upgrade the older device, or serve both versions with withVersions",
          where: { device: this.#open.device.id },
        });
      }
      const roleWithoutCode = invitation.roles.find(
        (role) => invitation.protocol.scripts[role]?.outline,
      );
      if (roleWithoutCode !== undefined && resumed !== true)
        return agent.decline(invitation, `it has no actions for the role ${roleWithoutCode}`);
      const players = playersOf(session.participants, (id) =>
        describePlayer(id, agent, invitation, this.#open),
      );
      const asked = await askUntilEnd(agent, invitation, signal, (asking) =>
        handler(loggable({ ...invitation, players }), asking),
      );
      if (asked === undefined) return;
      const { answer } = asked;
      if (!isObject(answer))
        throw this.#open.error(
          "InvalidInput",
          `the handler of ${session.protocol} returned no object`,
          "Return { actions }, { inputs } or {} to join, or { decline: reason }",
        );
      if (answer.decline !== undefined) return agent.decline(invitation, answer.decline);
      // The starter chose the roles, so decline a role that the answer's `actions` omits, even if
      // it needs no action. An answer that lists no role accepts any.
      const listed = Object.keys(invitation.protocol.roles).filter(
        (role) => fieldOf(fieldOf(answer, "actions"), role) !== undefined,
      );
      const unlisted = invitation.roles.find((role) => !listed.includes(role));
      if (listed.length > 0 && unlisted !== undefined && resumed !== true)
        return agent.decline(invitation, `it has no actions for the role ${unlisted}`);
      const { onOrphan = this.#open.options.onOrphan } = answer;
      if (answer.onRun === undefined) refusePrompts(invitation, answer);
      const joining = { ...answer, onOrphan };
      run = join(() =>
        agent.join(invitation, withContact<Inputs, Result, Actions>(joining, invitation)),
      );
      const { scripts } = invitation.protocol;
      if (Object.values(scripts).some(mayUndo)) this.#starts.follow({ agent, scripts, run });
      onJoined?.();
      await (answer.onRun === undefined ? run.result : answer.onRun(run));
    } catch (error) {
      if (run === undefined && resumed !== true && !signal.aborted)
        agent.decline(
          invitation,
          outdated === true ? "it runs another version of the protocol" : "its handler failed",
        );
      throw error;
    }
  }
}

/**
 * Wraps `onOrphan`, so that each orphan (a side effect that no session's result accounts for) also
 * names the session's contacts.
 */
function withContact<Inputs, Result, Actions>(
  joining: Joining<Inputs, Result, FromContact, Actions>,
  { contact, contacts }: FromContact,
): Joining<Inputs, Result, unknown, Actions> {
  const { onOrphan } = joining;
  if (onOrphan === undefined) return joining;
  const about = present({ contact, contacts });
  return { ...joining, onOrphan: (orphan: Orphan) => onOrphan(loggableOrphan(orphan, about)) };
}

/**
 * Checks whether this device has taken part in the session. A decline that a crash has cut short
 * also leaves an event, and must not let the session in as a resumed one.
 */
function hasJoined(
  { ledger, device }: DeviceAgent,
  { session, resumed, undoes }: Invitation<unknown, Participants, unknown, unknown>,
): boolean {
  const own = ledger
    .events({ session: session.id, authors: [device.id] })
    .filter(({ step }) => !isOpeningStep(step))
    .map(abortCauseOf);
  const hasOnlyDeclined = own.length > 0 && own.every((cause) => cause?.reason === "Declined");
  return undoes === true || (resumed === true && !hasOnlyDeclined);
}

/**
 * Calls the handler. Returns `undefined` if the session aborts or expires, or `closing` fires,
 * before the handler answers. An invitation that only `undoes` side effects is for an ended
 * session, so only `closing` cancels it.
 */
async function askUntilEnd<Answer>(
  { ledger, time }: DeviceAgent,
  {
    session: { id, expires = -Infinity },
    undoes,
  }: { readonly session: Session; readonly undoes?: true },
  closing: AbortSignal,
  ask: (asking: Asking) => Awaitable<Answer>,
): Promise<{ readonly answer: Answer } | undefined> {
  const hasSessionFailed = (): boolean =>
    undoes === undefined &&
    ["Aborted", "TimedOut"].includes(ledger.state.session(id)?.status ?? "");
  const expiry = new AbortController();
  // Set no timer for a session that has already expired. It is still answered, so that this
  // device's role records its end.
  const cancel =
    undoes === undefined && expires > time.epoch()
      ? time.at(expires, () => expiry.abort())
      : undefined;
  const signal = anySignal([closing, expiry.signal]);
  try {
    const asked = await askWhileWanted(
      { ledger, signal, isLate: hasSessionFailed },
      async (asking) => ({
        answer: await ask(asking),
      }),
    );
    return signal.aborted || hasSessionFailed() ? undefined : asked;
  } finally {
    cancel?.();
  }
}
