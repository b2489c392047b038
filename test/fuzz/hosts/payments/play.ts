/** Plays payment stories, and checks the books after every move. */
import assert from "node:assert/strict";
import { ProtocolError } from "../../../../dsl/errors/errors.ts";
import { WITH_CHECKPOINTS } from "../../checkpoints.ts";
import { compile } from "../compile.ts";
import type { Deal } from "../compile.ts";
import type { Verdict } from "../run.ts";
import { ROOM } from "../stages/served.ts";
import { Application, BROKEN } from "./application.ts";
import { idOf } from "./books.ts";
import { choiceOf, sourceOf, stepOf } from "./contract.ts";
import type { Instalment } from "./contract.ts";
import { Route, turnOf } from "./route.ts";
import { Stage } from "./stage.ts";
import type { Move, Payment, Story } from "./story.ts";

/** Seconds that count as "at once". They cover a lease and the start of a process. */
const AT_ONCE = 30;
const MAX_ROUNDS = 60;
const compiledPlain = new Map<string, Deal>();
const compiledWithCheckpoints = new Map<string, Deal>();

export async function* verdicts(
  stories: readonly Story[],
  withCheckpoints = WITH_CHECKPOINTS,
): AsyncIterable<Verdict> {
  const compiled = withCheckpoints ? compiledWithCheckpoints : compiledPlain;
  const sources = stories
    .map(({ booking }) => sourceOf(booking))
    .filter((source) => !compiled.has(source));
  if (sources.length > 0)
    for (const entry of await compile(sources, withCheckpoints)) compiled.set(...entry);
  for (const story of stories)
    yield await new Play(story, compiled.get(sourceOf(story.booking)) ?? assert.fail()).verdict();
}

class Play {
  readonly #story: Story;
  readonly #app: Application;
  readonly #stage: Stage;
  readonly #log: string[] = [];
  readonly #states = new Set<string>();
  readonly #route = new Route();
  /** The ids of the payments that were refused for a wrong prompt. Sent again, they count as new. */
  readonly #refused = new Set<string>();
  #isCancelled = false;
  #retries = 0;

  constructor(story: Story, protocol: Deal) {
    this.#story = story;
    this.#app = new Application(story);
    this.#stage = new Stage(story, protocol, this.#app);
  }

  async verdict(): Promise<Verdict> {
    const { seed } = this.#story;
    const title = `SEED=${seed} STORIES=1 ${JSON.stringify(this.#story)}`;
    const failure = await this.#play().then(
      () => undefined,
      (error: unknown) =>
        [title, ...this.#log, ...new Set(this.#app.errors), `! ${String(error)}`].join("\n"),
    );
    await this.#stage.close();
    return { seed, failure, states: [...this.#states, ...this.#stage.mishaps] };
  }

  async #play(): Promise<void> {
    const [stage, { books }, { nextMove, hasClient }] = [this.#stage, this.#app, this.#story];
    await stage.start();
    await stage.request((service) =>
      service.start({ id: ROOM, params: stage.params, users: hasClient ? { guest: "ann" } : {} }),
    );
    await this.#make({ kind: "visit" });
    for (let round = 0; books.outcome === "open"; round += 1) {
      assert.ok(round < MAX_ROUNDS, "the session does not end");
      await this.#make({ kind: "wait", seconds: 3000 });
      await this.#make(nextMove());
      await this.#make(nextMove());
      await this.#unblock();
    }
    for (let move = 0; move < 4; move += 1) await this.#make(nextMove());
    await this.#make({ kind: "wait", seconds: 4000 });
    assert.deepEqual(await stage.request((service) => service.list()), []);
    await this.#forget();
  }

  /** A last payment races the deletion. If the server acknowledges it, the books must have it. */
  async #forget(): Promise<void> {
    const [stage, [instalment = assert.fail()]] = [this.#stage, this.#story.booking.instalments];
    const payment = { key: "last", instalment, turn: undefined };
    this.#app.books.move = this.#log.push(`${stage.now} pay and forget`);
    const isStored = await stage.request(async (service) => {
      const answer = service.answer(ROOM, stepOf(instalment), payment.key, { key: payment.key });
      const [refusal] = await Promise.all([
        answer.catch((error: unknown) => error),
        service.forget(ROOM),
      ]);
      assert.ok(refusal instanceof ProtocolError);
      assert.match(refusal.reason ?? "", /TooLate|UnknownSession/);
      return refusal.reason === "TooLate";
    });
    if (isStored) this.#app.books.payments.set(idOf(payment), payment);
    await this.#checkBooks();
    assert.deepEqual(await stage.request((service) => service.list({ id: ROOM })), []);
  }

  #cannotForget(): Promise<void> {
    return assert.rejects(
      this.#stage.request((service) => service.forget(ROOM)),
      { code: "InvalidState" },
    );
  }

  /** The guest, the provider and the operator do what the session cannot do without. */
  async #unblock(): Promise<void> {
    const [entry] = await this.#stage.request((service) => service.list());
    if (entry?.stalled !== undefined) return this.#operate(entry.stalled.cause);
    const awaits = (name: string): boolean =>
      entry?.waiting.some(({ step }) => step === name) === true;
    if (awaits("Confirm")) await this.#make({ kind: "visit" });
    for (const instalment of this.#story.booking.instalments)
      if (instalment.shape === "choice") await this.#decide(instalment);
      else if (["required", "branch"].includes(instalment.shape) && awaits(stepOf(instalment)))
        await this.#make({ kind: "pay", payment: this.#newPayment(instalment) });
  }

  /** The provider chooses to pay and pays in a second step, or declines, perhaps after a late payment. */
  async #decide(instalment: Instalment): Promise<void> {
    const stage = this.#stage;
    const prompt = await stage.request((service) => this.#route.open(service, instalment));
    if (prompt?.step !== choiceOf(instalment)) return;
    if (stage.now > this.#story.due)
      await this.#make({ kind: "pay for the prompt", payment: this.#newPayment(instalment) });
    const pays = this.#log.length % 2 === 0 && stage.now + 20 * AT_ONCE < this.#story.due;
    const branch = pays ? stepOf(instalment) : `Decline${instalment.name}`;
    this.#app.books.move = this.#log.push(`${stage.now} choose ${branch}`);
    const options = { key: `choice${this.#log.length}`, promptId: prompt.promptId };
    await stage.request((service) => service.answer(ROOM, prompt.step, branch, options));
    if (pays) this.#app.books.billed.set(instalment, turnOf(prompt));
    await this.#check();
    if (pays) await this.#make({ kind: "pay", payment: this.#newPayment(instalment) });
  }

  #newPayment(instalment: Instalment): Payment {
    return { key: `due${this.#log.length}`, instalment, turn: undefined };
  }

  async #operate(cause: string): Promise<void> {
    const { operator, failure } = this.#story;
    assert.ok(this.#app.failure !== undefined && cause.includes(BROKEN), `it is stalled: ${cause}`);
    this.#states.add(`${failure} fails, operator ${operator}`);
    await this.#cannotForget();
    if (operator === "gives up") return this.#make({ kind: "cancel" });
    if (operator === "mends" || (this.#retries += 1) > 1) this.#app.failure = undefined;
    this.#log.push(`${this.#stage.now} retry`);
    await this.#stage.request((service) => service.retry(ROOM));
    await this.#check();
  }

  async #make(move: Move): Promise<void> {
    const mishap = this.#story.nextMishap?.();
    if (mishap !== undefined) {
      this.#log.push(`${this.#stage.now} ${JSON.stringify(mishap)}`);
      await this.#perform(mishap);
    }
    const text = JSON.stringify(move, (name, value: Payment["instalment"]) =>
      name === "instalment" ? value.name : value,
    );
    this.#app.books.move = this.#log.push(`${this.#stage.now} ${text}`);
    // An open page's heartbeats would make hours slow to simulate.
    if ("seconds" in move) await this.#stage.closePage();
    await this.#perform(move);
    await this.#check();
  }

  async #perform(move: Move): Promise<void> {
    const stage = this.#stage;
    switch (move.kind) {
      case "pay":
      case "pay and cancel":
        return this.#pay(move.payment, move.kind === "pay and cancel");
      case "pay for the prompt":
      case "pay for no prompt":
        await stage.request((service) => this.#route.open(service, move.payment.instalment));
        return this.#pay(this.#route.addressed(move.payment, move.kind === "pay for no prompt"));
      case "redeliver":
        return this.#redeliver();
      case "pay while refunds fail":
        return this.#payWithoutRefunds(move.payment);
      case "cancel":
        this.#isCancelled = true;
        return void (await stage.request((service) => service.cancel(ROOM)));
      case "wait":
        return stage.pass(move.seconds);
      case "outage":
        await this.#outage(move.seconds);
        return move.payment && this.#pay(move.payment);
      case "restart":
        return stage.outage(0, "close");
      case "crash":
        for (const { machine } of stage.servers.slice(0, 1))
          machine.killAt = { write: machine.writes.length + move.write, isStored: move.isStored };
        return;
      case "crash in action":
      case "close in action":
        for (const { life } of stage.servers)
          life.mishap = {
            calls: move.call,
            how: move.kind === "crash in action" ? "kill" : "close",
          };
        return;
      case "switch process":
        stage.servers.reverse();
        return;
      case "visit":
        return stage.visit();
      case "close page":
        return stage.closePage();
    }
  }

  async #outage(seconds: number): Promise<void> {
    const stage = this.#stage;
    const [prompts, [entry]] = await stage.request((service) =>
      Promise.all([service.prompts(), service.list()]),
    );
    await stage.outage(seconds, "kill");
    // A race's prompt ends with the other block's timer.
    const timers = (entry?.waiting ?? []).map(({ deadline }) => deadline.getTime() / 1000);
    const { due } = this.#story;
    const dated = prompts.flatMap(({ branches = [] }) =>
      branches.filter((b) => b.startsWith("Paid")),
    );
    if (due < stage.now) this.#app.reports.expired.push(...dated);
    if (!timers.some((at) => at < stage.now)) return;
    this.#app.reports.expired.push(...prompts.map(({ step }) => step));
    if (prompts.length > 0) this.#states.add("outage over a prompt");
  }

  /** Passes the latest payment of one instalment to the other, if that is open or none is. */
  async #redeliver(): Promise<void> {
    const { instalments } = this.#story.booking;
    const prompts = await this.#stage.request((service) => service.prompts());
    const instalment =
      instalments.find((each) => prompts.some(({ step }) => step === stepOf(each))) ??
      instalments.at(-1);
    const original = [...this.#app.books.payments.values()].findLast(
      (each) => each.instalment !== instalment && !this.#refused.has(idOf(each)),
    );
    if (instalment === undefined || original === undefined) return;
    const copy = { key: original.key, instalment, turn: undefined };
    const response = await this.#stage.request((service) => this.#route.send(service, copy));
    assert.equal(response, "KeyReused", `${original.key} is taken for two steps`);
    this.#states.add("KeyReused");
  }

  async #pay(given: Payment, cancels = false): Promise<void> {
    const [{ books }, id] = [this.#app, idOf(given)];
    const known = books.payments.get(id);
    const isNew =
      known === undefined || (this.#refused.has(id) && books.stateOf(known) === "early");
    const payment = isNew ? given : known;
    const [hasEnded, wasTaken] = [books.outcome !== "open", books.stateOf(payment) === "taken"];
    this.#isCancelled ||= cancels;
    const [response] = await this.#stage.request((service) =>
      Promise.all([this.#route.send(service, payment), cancels && service.cancel(ROOM)]),
    );
    assert.notEqual(response, "KeyReused", `${id} is refused for a key that is its own`);
    books.payments.set(id, payment);
    if (response === "refused") this.#refused.add(id);
    else this.#refused.delete(id);
    if (wasTaken || (isNew && hasEnded))
      assert.equal(response, wasTaken ? "stored" : "TooLate", `${id} has the wrong response`);
    if (isNew && payment.promptId !== undefined) this.#noteResponse(payment, response);
    this.#states.add(
      isNew ? books.stateOf(payment) + (hasEnded ? " after the end" : "") : "repeated",
    );
  }

  /** A payment that is too late for the prompt that it names is owed back at once, even if its step is not over. */
  #noteResponse(payment: Payment, response: string): void {
    const { books } = this.#app;
    if (response === "refused") this.#states.add("wrong prompt");
    if (response !== "TooLate" || books.stateOf(payment) !== "early") return;
    books.missed.add(idOf(payment));
    if (payment.instalment.shape === "choice" && this.#stage.now > this.#story.due)
      this.#states.add("expired branch");
  }

  /** The operator must see the failure, and the server must try again by itself. */
  async #payWithoutRefunds(payment: Payment): Promise<void> {
    const [app, stage] = [this.#app, this.#stage];
    app.areRefundsDown = true;
    await this.#pay(payment);
    await stage.pass(AT_ONCE);
    if (app.books.violations().some((text) => text.endsWith("refunded"))) {
      const [entry] = await stage.request((service) => service.list());
      // A session that a failed step has stalled too is listed only as stalled.
      assert.ok(
        (entry?.blocked ?? entry?.stalled)?.cause.includes(BROKEN) === true,
        "a refund is due, and the session is not listed as blocked",
      );
      this.#states.add("refund fails");
      await this.#cannotForget();
    }
    app.areRefundsDown = false;
    await stage.pass(4 * AT_ONCE);
  }

  async #check(): Promise<void> {
    await this.#checkBooks();
    const [entry] = await this.#stage.request((service) => service.list({ id: ROOM }));
    const violations = this.#app.reports.violations(entry?.reports ?? []);
    assert.ok(violations.length === 0, violations.join("; "));
    for (const { reason } of entry?.reports ?? []) this.#states.add(reason);
  }

  async #checkBooks(): Promise<void> {
    const [app, stage] = [this.#app, this.#stage];
    await stage.pass(AT_ONCE);
    const [ended] = await stage.request((service) => service.list({ ended: true }));
    if (ended !== undefined) app.books.outcome = ended.error === undefined ? "completed" : "failed";
    if (ended !== undefined) await this.#readLedger();
    if (ended?.error !== undefined) app.calls.checkRan(ended.ran);
    assert.ok(app.calls.violations.size === 0, [...app.calls.violations].join("; "));
    const mayFail = this.#isCancelled || (this.#story.processes === "memory" && app.hasFailed);
    assert.ok(
      mayFail || ended?.error === undefined,
      `the server gave up by itself: ${ended?.error?.message}`,
    );
    // A timer may have fired in the last second.
    if (app.books.violations().length > 0) await stage.pass(AT_ONCE);
    const violations = app.books.violations();
    assert.ok(violations.length === 0, violations.join("; "));
  }

  /** A cancellation can overtake a commit point, so only the ledger shows which were sent. */
  async #readLedger(): Promise<void> {
    const entries = await this.#stage.request((service) => service.history(ROOM));
    this.#app.calls.readAll("the ledger", entries);
    for (const instalment of this.#story.booking.instalments) {
      const last = entries.findLast(({ step }) => step === `Keep${instalment.name}`);
      if (last !== undefined) this.#app.books.committed.set(instalment, last.turn + 1);
    }
  }
}
