/** The same devices with real ledgers, real keys and the product's own rules, next to the model: the two never differ. */
import { plainConstitution } from "../../../runtime/account/constitution.ts";
import type { Constitution } from "../../../runtime/account/constitution.ts";
import { readFact, slotOf } from "../../../runtime/account/events.ts";
import type { AccountEventName } from "../../../runtime/account/events.ts";
import { heightKey } from "../../../runtime/crypto/voting-key.ts";
import { signEvent } from "../../../runtime/event/envelope.ts";
import type { EventBody, SignedEvent } from "../../../runtime/event/envelope.ts";
import { MemoryLedger } from "../../../runtime/ledger/memory.ts";
import type { ConsensusMove } from "../../../runtime/membership/deliberation.ts";
import { lossReports, lossesIn, signLoss } from "../../../runtime/membership/loss.ts";
import { proposalsIn, nextMoveIn } from "../../../runtime/membership/proceedings.ts";
import { modelOf, without } from "./model.ts";
import { person } from "./statements.ts";
import type { Kind, LossReport, Note, Replica, Statement } from "./statements.ts";

class Twin implements Replica {
  readonly #model: Replica;
  readonly #ledger: MemoryLedger;
  readonly #account: Account;

  constructor(account: Account, model: Replica, start: Constitution) {
    [this.#account, this.#model] = [account, model];
    const { first } = account;
    const earlier = start === first ? [] : [first];
    this.#ledger = new MemoryLedger({ account: first.hash, constitution: start, earlier });
  }

  get constitution(): Constitution {
    requireSame(this.#ledger.state.constitution.hash, this.#model.constitution.hash);
    return this.#model.constitution;
  }

  learn(statements: readonly Statement[]): void {
    this.#model.learn(statements);
    for (const one of statements) this.#ledger.append(this.#account.eventOf(one).bytes);
  }

  move(self: string, isWanted: (next: Constitution) => boolean): ConsensusMove | undefined {
    const move = this.#model.move(self, isWanted);
    const proposals = proposalsIn(this.#ledger);
    requireSame(textOf(nextMoveIn(this.#ledger, self, proposals, isWanted)), textOf(move));
    return move;
  }

  afterLoss(report: LossReport): Constitution | undefined {
    const { bytes, hash } = this.#account.reportEvent(report);
    this.#ledger.append(bytes);
    const loss = lossesIn(this.#ledger).find((one) => one.report === hash);
    const next = this.#model.afterLoss(report);
    requireSame(loss?.outcome?.constitution.hash ?? "", next?.hash ?? "");
    return next;
  }

  counts(note: Note): boolean {
    const counts = this.#model.counts(note);
    requireSame(this.#ledger.get(note.name) !== undefined, counts);
    return counts;
  }
}

function requireSame(ledger: string | boolean, model: string | boolean): void {
  if (ledger !== model) throw new Error(`the ledger says ${ledger}, and the model ${model}`);
}

function textOf(move: ConsensusMove | undefined): string {
  if (move === undefined) return "nothing";
  return move.kind === "vote"
    ? move.successor.hash
    : JSON.stringify(move.support, Object.keys(move.support).sort());
}

/** Signs what the devices of one account say. */
class Account {
  readonly first: Constitution;
  readonly #events = new WeakMap<Statement, SignedEvent>();

  constructor(first: Constitution) {
    this.first = first;
  }

  eventOf(one: Statement): SignedEvent {
    const known = this.#events.get(one) ?? this.#sign(one);
    this.#events.set(one, known);
    return known;
  }

  reportEvent({ reporter, on, lost, serial }: LossReport): SignedEvent {
    return this.#lossNote(reporter, "LossReported", { on: on.hash, lost }, serial);
  }

  #lossNote(author: string, type: string, payload: unknown, iteration = 0): SignedEvent {
    const place = { account: this.first.hash, session: lossReports.session, step: type, iteration };
    return signEvent(
      { ...plain, ...place, author, type, payload },
      person(author).signing.secretKey,
    );
  }

  #sign(one: Statement): SignedEvent {
    switch (one.kind) {
      case "loss": {
        const loss = { report: this.reportEvent(one.report).hash, lost: one.report.lost };
        return this.#lossNote(
          one.by,
          "LossSigned",
          signLoss(loss, one.next, person(one.by).voting),
        );
      }
      case "note":
        return noteEvent(this.first.hash, one);
      case "support":
        return this.#byDevice(one.by, "SupportConstitution", one.support);
      case "proposal":
        return this.#byDevice(one.by, "ProposeConstitution", {
          constitution: plainConstitution(one.next),
        });
      case "login":
        return this.#byDevice(one.by, "AdoptConstitution", {
          constitution: plainConstitution(one.next),
        });
      case "vote": {
        const { key, path, secretKey } = heightKey(person(one.by).voting, one.on.height);
        const authorization = { kind: "vote", constitution: one.on.hash, key, path } as const;
        const payload = { constitution: plainConstitution(one.next) };
        return signEvent(
          this.#body(one.by, "AdoptConstitution", payload, { authorization }),
          secretKey,
        );
      }
    }
  }

  #byDevice(by: string, type: AccountEventName, payload: unknown): SignedEvent {
    return signEvent(this.#body(by, type, payload), person(by).signing.secretKey);
  }

  #body(author: string, type: AccountEventName, payload: unknown, more: Partial<EventBody> = {}) {
    const fact = readFact(type, payload);
    if (typeof fact === "string") throw new TypeError(fact);
    const [step, iteration] = slotOf(fact);
    const { hash: account } = this.first;
    return { ...plain, account, session: account, step, iteration, author, type, payload, ...more };
  }
}

const plain = {
  ...({ version: 1, nonce: 0, epoch: 0, authorization: { kind: "device" } } as const),
  parents: [],
};

/** A step of some session. Its name is its hash, so it can be made before anybody hears of it. */
function noteEvent(account: string, { by, after, isForged }: Omit<Note, "kind" | "name">) {
  const body: EventBody = {
    ...plain,
    account,
    session: "0a",
    step: "Note",
    iteration: 0,
    author: by,
    type: "Note",
    ...(after === undefined ? {} : { previous: after }),
    payload: isForged,
  };
  return signEvent(body, person(by).signing.secretKey);
}

/** One for each life: an account has a name. */
export function ledgersBesideModel(): Kind {
  const model = modelOf(without());
  let account: Account | undefined;
  return {
    replica: (start, first) => {
      account ??= new Account(first);
      return new Twin(account, model.replica(start, first), start);
    },
    note: (note) => {
      const { hash: name } = noteEvent(account?.first.hash ?? "", note);
      return { ...note, kind: "note", name };
    },
  };
}
