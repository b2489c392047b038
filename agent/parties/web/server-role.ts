/** Runs the server's roles in one session, with the application's `inputs`, `save` and callbacks. */
import { ProtocolError } from "../../../dsl/errors.ts";
import type { ProtocolErrorReason } from "../../../dsl/errors.ts";
import { present } from "../../../dsl/present.ts";
import type { Participants } from "../../../dsl/role.ts";
import type { Device } from "../../../runtime/event/device.ts";
import type { SignedEvent } from "../../../runtime/event/envelope.ts";
import { rolesPlayedBy } from "../../../runtime/event/session.ts";
import type { AnyProtocol } from "../../../runtime/parties/requirements.ts";
import { makeReceipt } from "../../../runtime/receipt/make.ts";
import { abortCauseOf } from "../../../runtime/session/finish/abort-record.ts";
import type { Orphan } from "../../../runtime/session/journal/orphan.ts";
import { hasEnded } from "../../../runtime/session/journal/secret.ts";
import type { Notice } from "../../../runtime/session/observe/notices.ts";
import { DeviceAgent } from "../../../runtime/session/open/agent.ts";
import type { Invitation } from "../../../runtime/session/open/invitations.ts";
import { Cancellation, cancelled } from "../../../runtime/session/run/cancel.ts";
import type { TimeSource } from "../../../runtime/time/time-source.ts";
import { waitUntil } from "../../../runtime/time/wait-until.ts";
import { sameValue } from "../../../runtime/value/canonical.ts";
import type { PartyLedger } from "../ledger.ts";
import type { Link } from "./link.ts";
import { Reporter } from "./reporter.ts";
import { SERVER } from "./roles.ts";
import type { ServedClient, Settings } from "./serve-options.ts";

export interface ServerRoleOptions {
  readonly settings: Settings;
  /** The client's version. */
  readonly protocol: AnyProtocol;
  /** With all versions. */
  readonly served: AnyProtocol;
  readonly user: unknown;
  readonly device: Device;
  readonly time: TimeSource;
}

/** An end of which the ledger has no record, so that the client must be told. */
export interface Unrecorded {
  readonly reason: ProtocolErrorReason;
  readonly why: string;
}

type Client = ServedClient<unknown, unknown>;

const CLIENT_FAULTS: ReadonlySet<string> = new Set(["Aborted", "Timeout", "Rejected"]);
const OWN_FAULTS: ReadonlySet<unknown> = new Set(["ActionFailed", "OutcomeUnknown"]);

/** Stands in for an error of `inputs` or `save` that `onError` already has. */
class Reported extends Error {}

export class ServerRole {
  readonly #options: ServerRoleOptions;
  readonly #link: Link;
  readonly #agent: DeviceAgent;
  readonly #reporter: Reporter;
  readonly #cancelling = new AbortController();
  readonly #abandoning = new AbortController();
  #client: Client | undefined;
  #save: "unused" | "running" | "over" = "unused";

  constructor(options: ServerRoleOptions, link: Link, party: PartyLedger) {
    const { device, time, settings } = options;
    const { observe } = settings;
    const reporter = new Reporter(settings);
    [this.#options, this.#link, this.#reporter] = [options, link, reporter];
    this.#agent = new DeviceAgent({
      device,
      ledger: party.ledger,
      time,
      backlog: link.backlog,
      isVolatile: true,
      onError: (error) => reporter.error(error, this.#client),
      ...present({
        observe:
          observe && ((notice: Notice) => void reporter.call(() => observe(notice), this.#client)),
      }),
    });
  }

  /** Whether a `once` action or `save` has begun. */
  get hasActed(): boolean {
    return this.#save !== "unused" || this.#agent.effects.hasBegun;
  }

  get isSaving(): boolean {
    return this.#save === "running";
  }

  /** No action starts after this. */
  cancel(reason: ProtocolErrorReason, why: string): void {
    this.#cancelling.abort(new Cancellation(reason, why));
  }

  /** Stops waiting for the actions and the `save` that still run, and reports the orphans. */
  abandon(why: string): void {
    this.cancel("OutcomeUnknown", why);
    this.#agent.effects.abandon();
    this.#abandoning.abort();
  }

  /** Plays the session that the client has opened. Never rejects. */
  async play(expected: Participants): Promise<Unrecorded | undefined> {
    const { protocol, served, user } = this.#options;
    const [{ backlog }, { signal }] = [this.#link, this.#cancelling];
    await waitUntil(() => !backlog.isUnread(), { watch: backlog.watch, signal });
    if (signal.aborted) return undefined;
    const [invitation] = this.#agent.invitations(served).now();
    if (invitation === undefined)
      return { reason: "Declined", why: "its params are invalid, or it was cancelled" };
    const { id, params, participants, pace, digest } = invitation.session;
    const isAgreed = sameValue({ ...participants }, expected);
    if (!isAgreed || pace !== undefined || digest !== protocol.digest)
      return { reason: "Rejected", why: "it does not match the client's greeting" };
    const client = (this.#client = { user, params, session: id, participants: expected });
    try {
      await this.#join(invitation, client);
      return undefined;
    } catch (error) {
      return this.#fail(error, client);
    }
  }

  /** Call once `play` has returned. Resolves when no action and no callback runs. */
  async conclude(): Promise<void> {
    const [{ onReceipt }, client] = [this.#options.settings, this.#client];
    if (client !== undefined && onReceipt !== undefined)
      void this.#reporter.call(
        () => onReceipt(makeReceipt(this.#agent.ledger, client.session), client),
        client,
      );
    const [{ effects }, { signal }] = [this.#agent, this.#abandoning];
    await waitUntil(() => !effects.isBusy, { watch: effects.changes.watch, signal });
    await this.#reporter.idle();
  }

  async #join(
    invitation: Invitation<unknown, Participants, unknown, unknown>,
    client: Client,
  ): Promise<void> {
    const [{ onOrphan }, { signal }] = [this.#options.settings, this.#cancelling];
    const joining: object = {
      inputs: await this.#option("inputs", client),
      actions: await this.#option("actions", client),
      isUnattended: true,
      signal,
      save: (result: unknown) => this.#saveResult(result, client),
      ...present({
        onOrphan:
          onOrphan &&
          ((orphan: Orphan) =>
            this.#reporter.track(() => onOrphan({ ...orphan, user: client.user }, client))),
      }),
    };
    await this.#agent.join(invitation, joining).result;
  }

  /** An option that can be a function of the client. */
  async #option(name: "inputs" | "actions", client: Client): Promise<unknown> {
    const [option, { ledger }, { session }] = [this.#options.settings[name], this.#agent, client];
    if (typeof option !== "function") return option;
    // The session may have ended while the other option was computed.
    const { signal } = this.#cancelling;
    if (signal.aborted) throw cancelled(signal.reason, { protocol: this.#options.protocol.name });
    // No role runs yet that would notice the client's abort.
    const onEvent = (event: SignedEvent): void => {
      const cause = abortCauseOf(event);
      if (cause !== undefined) this.#cancelling.abort(new Cancellation(cause.reason, cause.detail));
    };
    const stop = ledger.subscribe(onEvent, { session });
    const call = (): unknown => Reflect.apply(option, undefined, [client]);
    return this.#callUntil(signal, call).finally(stop);
  }

  async #saveResult(result: unknown, client: Client): Promise<void> {
    const { settings } = this.#options;
    if (settings.save === undefined) return;
    this.#save = "running";
    await this.#callUntil(this.#abandoning.signal, () => settings.save?.(result, client)).finally(
      () => (this.#save = "over"),
    );
  }

  /** Calls the application's function, and stops waiting when the signal fires. Its error is reported even after that. */
  #callUntil(signal: AbortSignal, call: () => unknown): Promise<unknown> {
    const { name: protocol } = this.#options.protocol;
    return new Promise((resolve, reject) => {
      const stop = (): void => reject(cancelled(this.#cancelling.signal.reason, { protocol }));
      signal.addEventListener("abort", stop);
      new Promise((answer) => answer(call())).then(resolve, (error: unknown) => {
        this.#reporter.error(error, this.#client);
        reject(new Reported());
      });
    });
  }

  #hasEnded({ session, participants }: Client): boolean {
    const place = { device: SERVER, ledger: this.#agent.ledger };
    return rolesPlayedBy(participants, SERVER).every((role) => hasEnded(place, session, role));
  }

  #fail(error: unknown, client: Client): Unrecorded | undefined {
    const isKnown = this.#hasEnded(client) || this.#cancelling.signal.aborted;
    const isRoutine =
      isKnown &&
      error instanceof ProtocolError &&
      CLIENT_FAULTS.has(error.code) &&
      !OWN_FAULTS.has(error.reason);
    if (!(error instanceof Reported)) this.#reporter.error(error, client, isRoutine);
    if (isKnown) return undefined;
    return this.#save === "unused"
      ? { reason: "ActionFailed", why: "it could not start its role" }
      : { reason: "SaveFailed", why: "it could not save the result" };
  }
}
