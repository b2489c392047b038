/** An account's everyday history, written to a ledger without an archive: the reference for those that have one. */
import { accountRoster } from "../../../../runtime/account/authority.ts";
import { amendConstitution } from "../../../../runtime/account/amendment.ts";
import { plainConstitution } from "../../../../runtime/account/constitution.ts";
import type { AccountEventName, AccountPayload } from "../../../../runtime/account/events.ts";
import { seededEntropy } from "../../../../runtime/crypto/entropy.ts";
import { toHex } from "../../../../runtime/crypto/hash.ts";
import { makeVotingSecret, votingKeyOf } from "../../../../runtime/crypto/voting-key.ts";
import { deviceOf, drawDeviceSecrets, publicSide } from "../../../../runtime/event/device.ts";
import { type EventBody, type SignedEvent, signEvent } from "../../../../runtime/event/envelope.ts";
import { completedStep } from "../../../../runtime/event/record.ts";
import { openSession } from "../../../../runtime/origin/new-session.ts";
import type { KeepPolicy } from "../../../../runtime/ledger/archive/finished.ts";
import { MemoryLedger } from "../../../../runtime/ledger/memory.ts";
import { factEvent, voteEvent } from "../../../../runtime/membership/propose.ts";
import { present } from "../../../../dsl/support/defined-fields.ts";

export const random = seededEntropy(1, "workload");
const voter = (id: string) => ({
  ...deviceOf(id, drawDeviceSecrets(random)),
  voting: makeVotingSecret(random(32), 0, 2),
});
export const [alice, bob] = [voter("alice"), voter("bob")];
export const roster = accountRoster(
  [alice, bob].map((one) => ({ ...publicSide(one), votingKey: votingKeyOf(one.voting) })),
);
export const policy: KeepPolicy = {
  now: 10_000,
  keepsSession: () => false,
  isPermanent: () => false,
  keepsOffer: () => false,
  keepsNote: () => true,
};

export class Workload {
  readonly ledger = new MemoryLedger(roster);
  readonly events: Uint8Array[] = [];
  readonly sessions: string[] = [];

  constructor(from?: Workload) {
    this.ledger.subscribe(({ bytes }) => this.events.push(bytes));
    this.ledger.receive(from?.events ?? [], []);
    this.sessions.push(...(from?.sessions ?? []));
  }

  get epoch(): number {
    return this.sessions.length;
  }

  /** Each round has a session, a lock, a counter value and a ticket: nine events. */
  run(rounds: number): this {
    const { ledger } = this;
    for (let left = rounds; left > 0; left -= 1) {
      const { id: session, origin } = openSession({
        roster,
        script: { protocol: "test", digest: "00" },
        params: {},
        participants: { leader: "alice", crowd: ["bob"] },
        nonce: random(8),
      });
      const epoch = this.sessions.push(session);
      this.write(alice, { session, step: "opened", type: "SessionOpened", payload: origin });
      this.write(bob, { session, payload: `confidential ${epoch}.` });
      this.write(alice, {
        session,
        step: completedStep("leader"),
        type: "SessionCompleted",
        payload: { role: "leader", blamed: [] },
      });
      const lock = { operation: "backup", token: epoch };
      this.vote("GrantOperationLock", {
        ...lock,
        holder: "alice",
        session,
        from: epoch,
        lease: 50_000,
      });
      ledger.append(factEvent(ledger, alice, "ReleaseOperationLock", lock, epoch).bytes);
      this.vote("IncrementCounter", {
        relationship: "aa",
        session,
        previous: epoch - 1,
        device: "bob",
      });
      const ticket = { serial: epoch, sessionEpoch: 0, digest: random(32), expires: epoch + 5 };
      ledger.append(factEvent(ledger, bob, "CachePresenceTicket", ticket, epoch).bytes);
    }
    return this;
  }

  write(
    { id, signing }: typeof alice,
    fields: Partial<EventBody> & { session: string },
  ): SignedEvent {
    const { ledger, epoch } = this;
    const body: EventBody = {
      version: 1,
      account: ledger.account,
      step: "Say",
      iteration: 0,
      author: id,
      epoch,
      type: "Say",
      payload: 0,
      nonce: ledger.nextNonce(id, fields.session),
      parents: ledger.heads(fields.session),
      authorization: { kind: "device" },
      ...present({ previous: ledger.ends(id)[0] }),
      ...fields,
    };
    const event = signEvent(body, signing.secretKey, signing);
    ledger.append(event.bytes);
    return event;
  }

  vote<Name extends AccountEventName>(type: Name, payload: AccountPayload<Name>): void {
    for (const each of [alice, bob])
      this.ledger.append(voteEvent(this.ledger, each, type, payload, this.epoch).bytes);
  }

  /** Removes bob, whose last valid event is the one in this round's session. */
  removeBob(round: number): void {
    const last = this.ledger.events({ session: this.sessions[round] ?? "", authors: ["bob"] });
    const next = amendConstitution(this.ledger.state.constitution, { remove: ["bob"] }, () =>
      last.map(({ hash }) => hash),
    );
    this.vote("AdoptConstitution", { constitution: plainConstitution(next) });
  }
}

/** What two replicas of the same events must agree on. */
export function summary(ledger: MemoryLedger) {
  const members = ledger.state.constitution.members.map(({ id }) => id);
  return {
    size: ledger.size,
    epoch: ledger.epoch,
    state: toHex(ledger.state.hash()),
    digest: toHex(ledger.shared().digest()),
    token: ledger.state.nextToken("backup"),
    members: members.map((id) => [ledger.ends(id), ledger.nextNonce(id, ledger.account)]),
    events: ledger
      .sessions()
      .flatMap((session) => ledger.events({ session }).map(({ hash }) => hash))
      .sort()
      .join(),
  };
}
