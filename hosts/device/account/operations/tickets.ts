/**
 * Presence tickets: short-lived bearer tokens that any member can check against its ledger. The
 * issuing device publishes only the ticket's digest. A ticket is valid for one *session epoch*, a
 * counter of the account that is unrelated to time, so a quorum revokes all tickets by voting to
 * raise it.
 */
import { isBytes } from "../../../../dsl/support/built-ins.ts";
import type { Duration } from "../../../../dsl/model/duration.ts";
import { concatBytes, equalBytes, labelled } from "../../../../runtime/crypto/hash.ts";
import type { PresenceTicket } from "../../../../runtime/index.ts";
import { factEvent, factsIn } from "../../../../runtime/membership/propose.ts";
import { requireAdmitted } from "../../../../runtime/membership/cast-vote.ts";
import { epochsOfDuration } from "../../../../runtime/time/durations.ts";
import { Call, PEER_WAIT, otherVoters, requireCallable, voterIds } from "../calls.ts";
import type { CallOptions } from "../calls.ts";
import type { AccountContext } from "../context.ts";
import { findOnline, noQuorumError } from "../helpers.ts";
import { MEMBER, requireStanding, whileMember } from "../refusal.ts";
import { ON_MEMBERS } from "../follow-up.ts";

/** Options of `Home.issueTicket`. @tier everyday */
export interface TicketOptions extends CallOptions {
  /** Time until the ticket expires, such as `"10m"`. One hour by default. */
  readonly lifetime?: Duration;
}

const VERSION = 2;
/**
 * Epochs that the check of a presence ticket waits for its digest to reach the ledger, in case it
 * was issued a moment ago.
 */
const DIGEST_WAIT = 5;

export class Tickets {
  readonly #context: AccountContext;

  constructor(context: AccountContext) {
    this.#context = context;
  }

  /**
   * Votes for each revocation of tickets that another device requests. No consent is needed, since
   * a device can always issue a new ticket.
   */
  respond(): void {
    const context = this.#context;
    const { reconciler, ledger, device } = context;
    reconciler.add({
      kind: "revoke-tickets",
      on: ON_MEMBERS,
      due: () => {
        const to = ledger.state.sessionEpoch + 1;
        const request = { session: ledger.account, step: "BumpSessionEpoch", iteration: to };
        if (ledger.events(request).length === 0) return [];
        const waitingFor = missingVotes(context, to);
        const run = waitingFor.includes(device.id) ? () => voteToRevoke(context, to) : undefined;
        return [{ subject: `session epoch ${to}`, waitingFor, run }];
      },
    });
  }

  /**
   * Returns a new ticket and publishes its digest, which invalidates this device's previous ticket.
   */
  async issue(options: TicketOptions = {}): Promise<Uint8Array> {
    const { ledger, device, time } = this.#context;
    const { lifetime = "1h" } = options;
    requireCallable(this.#context, "issuing a ticket", options, ["voter", "left-behind"]);
    const expires = time.epoch() + epochsOfDuration("lifetime", lifetime, time);
    const ticket = concatBytes(Uint8Array.of(VERSION), device.random(32));
    const issued = factsIn(ledger, "CachePresenceTicket", device.id);
    const payload = {
      serial: issued.reduce((next, fact) => Math.max(next, fact.payload.serial + 1), 0),
      sessionEpoch: ledger.state.sessionEpoch,
      digest: digestOf(device.id, ticket),
      expires,
    };
    requireAdmitted(
      ledger,
      factEvent(ledger, device, "CachePresenceTicket", payload, time.epoch()),
    );
    return ticket;
  }

  /**
   * Returns the ledger's record of a valid ticket. It first waits briefly for the ledger to receive
   * the ticket's digest and reach its session epoch.
   * @throws ProtocolError `NotAdmitted` if the ticket is unknown, revoked, expired, replaced or not
   * from a current voter
   */
  async check(ticket: Uint8Array, options: CallOptions = {}): Promise<PresenceTicket> {
    const { ledger, time } = this.#context;
    // A removed device no longer hears of revocations.
    const allowed = [...MEMBER, "left-behind"] as const;
    requireStanding(this.#context, "checking a ticket", allowed);
    const call = new Call(this.#context, "the ticket", options, allowed);
    if (!isBytes(ticket))
      throw call.error(
        "InvalidInput",
        "is not a Uint8Array",
        "Pass the bytes that issueTicket returned",
      );
    const find = () =>
      factsIn(ledger, "CachePresenceTicket").findLast(({ author, payload }) =>
        equalBytes(payload.digest, digestOf(author, ticket)),
      );
    await call.waitFor(
      () => (find()?.payload.sessionEpoch ?? Infinity) <= ledger.state.sessionEpoch,
      DIGEST_WAIT,
      () => otherVoters(this.#context),
    );
    const refuse = (cause: string): never => {
      throw call.error(
        "NotAdmitted",
        cause,
        "Ask for a new ticket from an online device of the account",
      );
    };
    const { author, payload } = find() ?? refuse("is not known to this device");
    if (!voterIds(this.#context).includes(author))
      refuse(`is from ${author}, which is not a device of the account`);
    if (payload.sessionEpoch !== ledger.state.sessionEpoch) refuse(`of ${author} was revoked`);
    if (Math.max(time.epoch(), ledger.state.epoch) >= payload.expires)
      refuse(`of ${author} has expired`);
    const current = ledger.state.ticket(author);
    const isCurrent = current !== undefined && equalBytes(current.digest, payload.digest);
    return isCurrent ? current : refuse(`of ${author} was replaced by a newer one`);
  }

  /**
   * Revokes all of the account's tickets: votes for the next session epoch, and waits for a quorum.
   */
  revoke(options?: CallOptions): Promise<void> {
    return whileMember(this.#context, "revoking tickets", options?.signal, (signal) =>
      this.#revoke({ signal }),
    );
  }

  async #revoke(options: CallOptions): Promise<void> {
    const context = this.#context;
    const { state } = context.ledger;
    const call = new Call(context, "revoking tickets", options);
    const needed = state.constitution.quorum;
    await findOnline(context, call, voterIds(context), needed, "Aborted");
    const to = state.sessionEpoch + 1;
    await voteToRevoke(context, to);
    const missing = (): readonly string[] => missingVotes(context, to);
    if (!(await call.waitFor(() => state.sessionEpoch >= to, PEER_WAIT, missing)))
      throw noQuorumError(this.#context, call, "Timeout", missing(), needed);
  }
}

/**
 * Hashes a ticket together with its issuer's id, so that another device cannot claim the ticket by
 * copying its digest.
 */
function digestOf(device: string, ticket: Uint8Array): Uint8Array {
  return labelled("aura/presence-ticket/v1", device, ticket);
}

function voteToRevoke({ keeper }: AccountContext, to: number): Promise<unknown> {
  return keeper.vote(() => ({ type: "BumpSessionEpoch", payload: { to } }));
}

/**
 * Returns the voters that have not voted for session epoch `to` under the current constitution.
 * Votes under an earlier constitution must be cast again.
 */
function missingVotes({ ledger }: AccountContext, to: number): readonly string[] {
  const votes = ledger
    .events({ session: ledger.account, step: "BumpSessionEpoch", iteration: to })
    .filter(
      ({ authorization: by }) =>
        by.kind === "vote" && by.constitution === ledger.state.constitution.hash,
    );
  return voterIds({ ledger }).filter((id) => votes.every(({ author }) => author !== id));
}
