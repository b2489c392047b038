/**
 * Plays a story on one host. Actions answer one at a time, in the contract's order, and incidents happen while nothing
 * is in flight. So a host's speed cannot change the outcome.
 */
import { Application } from "./application.ts";
import type { Call } from "./application.ts";
import { upsetTime } from "./bank.ts";
import type { Deal } from "./compile.ts";
import { WITHIN, pathOf } from "./contract.ts";
import type { Step } from "./contract.ts";
import type { History } from "./history.ts";
import type { Host, Stage } from "./stages/stage.ts";
import { RETRY_DELAY, SERVER, clientsOf, devicesOf, incidentsOf, isServerLate } from "./story.ts";
import type { Incident, Story } from "./story.ts";

/** Seconds: for everyone to reconnect, for the waits that follow a role's end, and for all deadlines of a contract. */
const RECONNECT = 6;
const GRACE = 25;
const LONGEST_STALL = 610;
const ALL_DEADLINES = 8 * WITHIN;
/** Longer than a role waits for a running action before it undoes earlier steps. */
const LINGER = 45;
/** For a stored session that wakes: it may wait for its old lease, or ten seconds for replayed functions. */
const CATCH_UP = 12;

export async function play(story: Story, protocol: Deal, host: Host): Promise<History> {
  const app = new Application(story);
  const stage = await host.start(protocol, app);
  app.history.now = () => stage.now();
  try {
    await new Director(app, stage).run();
  } finally {
    await stage.close();
  }
  return app.history;
}

class Director {
  readonly #app: Application;
  readonly #stage: Stage;
  readonly #incidents: Set<Incident>;
  /** Its device acts only when the others have ended, or all their deadlines have passed. */
  #delay: Incident | undefined;
  /** A device has died inside an action, and has yet to come back. */
  #death: { readonly device: string; readonly stopping: Promise<void> } | undefined;

  constructor(app: Application, stage: Stage) {
    this.#app = app;
    this.#stage = stage;
    this.#incidents = new Set(incidentsOf(app.story));
    app.onAction = (device, step) => this.#mayKill(device, step);
  }

  #mayKill(device: string, step: Step): void {
    const { story, history, submitted } = this.#app;
    const [restart] = story.restarts;
    if (story.diesInActions !== true || restart?.device !== device || restart.at !== step) return;
    if (!this.#stage.canStop(device) || !this.#incidents.delete(restart)) return;
    // The reply to the answer that led to this action may die with the process.
    for (const form of submitted) history.add({ kind: "answered", ...form });
    submitted.clear();
    history.add({ kind: "stopped", device });
    this.#death = { device, stopping: this.#stage.stop(device) };
  }

  async run(): Promise<void> {
    await this.#playOut();
    const delay = this.#delay;
    if (delay === undefined) return;
    this.#delay = undefined;
    if (delay.kind === "returns late") await this.#resume(delay.device);
    // A stalled server makes its next attempt by itself.
    if (isServerLate(this.#app.story))
      await this.#answerCalls(LONGEST_STALL, () => this.#app.history.hasEnded(SERVER));
    await this.#playOut();
  }

  async #playOut(): Promise<void> {
    const { story, history } = this.#app;
    await this.#answerCalls(GRACE, () => this.#waiting().length === 0);
    if (story.isImpatient && history.has("answered", undefined, pathOf(story.contract).at(-1)))
      for (const device of this.#waiting())
        if (clientsOf(story).includes(device)) await this.#cancel(device);
    await this.#answerCalls(ALL_DEADLINES, () => this.#waiting().length === 0);
    await this.#answerCalls(GRACE);
  }

  /** Until no call has come for so many seconds, or the condition holds. */
  async #answerCalls(seconds: number, until = () => false): Promise<void> {
    for (;;) {
      // A stage's clock jumps from timer to timer, and a lingering action has none.
      const due = this.#lingersUntil();
      await this.#pass(
        due === undefined ? seconds : due - this.#stage.now(),
        () =>
          this.#death !== undefined ||
          this.#nextCall() !== undefined ||
          this.#lingersUntil() !== due ||
          until(),
      );
      if (await this.#revive()) continue;
      const call = this.#nextCall();
      if (call === undefined && this.#lingersUntil() !== due) continue;
      if (call === undefined) return;
      const { race } = this.#app.story.contract;
      const isWinning = call.step === race?.rival[1];
      const [incident] = this.#incidentsAt(isWinning ? race.upset?.at : call.step);
      const { flaky } = this.#app.story;
      const failures = this.#app.history.all("stumbled", call.device, call.step).length;
      const stumbles = flaky?.step === call.step && failures < flaky.failures;
      if (incident !== undefined && !(stumbles && flaky.isHitInPause)) {
        await this.#cause(incident);
        continue;
      }
      this.#app.calls.delete(call);
      call.finish();
      if (stumbles) await this.#passPause(RETRY_DELAY * 2 ** failures, incident);
      if (isWinning) await this.#causeAfter(call.step);
    }
  }

  /** Returns whether a device had died inside an action. */
  async #revive(): Promise<boolean> {
    const death = this.#death;
    if (death === undefined) return false;
    this.#death = undefined;
    await death.stopping;
    await this.#pass(0);
    await this.#restart(death.device);
    return true;
  }

  async #causeAfter(step: Step): Promise<void> {
    const { story, history } = this.#app;
    await this.#pass(story.onReplay === "hangs" || history.has("resumed", SERVER) ? CATCH_UP : 0);
    for (const incident of this.#incidentsAt(step)) await this.#cause(incident);
  }

  #incidentsAt(step: Step | undefined): readonly Incident[] {
    return [...this.#incidents].filter(({ at }) => at === step);
  }

  /** The rival's message waits until the main block has reached the upset. That step waits until it has lost, or its run is over. */
  #isHeld({ device, step }: Call): boolean {
    const { story, history } = this.#app;
    const { race } = story.contract;
    if (race?.upset === undefined) return false;
    if (step === race.rival[1]) return !history.has("started", undefined, race.upset.at);
    if (step !== race.upset.at) return false;
    if (upsetTime(story, history) === undefined) return history.isWaiting(device);
    return this.#lingersUntil() !== undefined;
  }

  #lingersUntil(): number | undefined {
    const { story, history } = this.#app;
    if (story.contract.race?.upset?.action !== "lingers") return undefined;
    const end = (upsetTime(story, history) ?? -Infinity) + LINGER;
    return end > this.#stage.now() ? end : undefined;
  }

  /** No other action answers before the next attempt has started. */
  async #passPause(seconds: number, incident: Incident | undefined): Promise<void> {
    const end = this.#stage.now() + seconds + 1;
    await this.#pass(0);
    if (incident !== undefined) await this.#cause(incident);
    await this.#pass(end - this.#stage.now());
  }

  #nextCall(): Call | undefined {
    const order = ({ step, device }: Call): string => step.label + device;
    return [...this.#app.calls]
      .filter(({ device, step }) => device !== this.#delay?.device || step !== this.#delay.at)
      .filter((call) => !this.#isHeld(call))
      .toSorted((a, b) => order(a).localeCompare(order(b)))[0];
  }

  #waiting(): readonly string[] {
    const { story, history } = this.#app;
    return devicesOf(story).filter((device) => history.isWaiting(device));
  }

  /** Throwing and rejecting are left to the application's functions. */
  async #cause(incident: Incident): Promise<void> {
    const { kind, device } = incident;
    this.#incidents.delete(incident);
    if (kind === "answers late" || kind === "returns late") this.#delay = incident;
    if (kind === "cancels") await this.#cancel(device);
    if (kind === "leaves" || kind === "returns late" || kind === "restarts")
      await this.#stop(device);
    if (kind === "returns late") await this.#misdeploy(device);
    if (kind === "restarts") await this.#restart(device);
  }

  async #restart(device: string): Promise<void> {
    await this.#misdeploy(device);
    await this.#resume(device);
    await this.#pass(RECONNECT);
  }

  async #cancel(device: string): Promise<void> {
    if (this.#app.history.hasEnded(device)) return;
    this.#app.history.add({ kind: "cancelled", device });
    this.#stage.cancel(device);
    await this.#pass(0);
  }

  async #stop(device: string): Promise<void> {
    if (!this.#stage.canStop(device)) return;
    this.#app.history.add({ kind: "stopped", device });
    await this.#stage.stop(device);
    await this.#pass(0);
  }

  async #misdeploy(device: string): Promise<void> {
    const { story, history } = this.#app;
    if (story.defect === undefined) return;
    if (history.isAway(device)) await this.#stage.misdeploy?.(device, story.defect);
    await this.#pass(RECONNECT);
  }

  async #resume(device: string): Promise<void> {
    if (!this.#app.history.isAway(device)) return;
    if (this.#app.story.defect !== undefined) await this.#stage.stop(device);
    this.#app.history.add({ kind: "resumed", device });
    await this.#stage.resume(device);
  }

  /** A wait on the real clock takes none of the stage's time. It can end just as the stage comes to rest, which must then settle again. */
  async #pass(seconds: number, until = () => false): Promise<void> {
    const { fetches } = this.#app;
    const end = this.#stage.now() + seconds;
    for (;;) {
      const { endedFetches } = this.#app;
      const hasFetched = (): boolean => fetches.size > 0 || this.#app.endedFetches > endedFetches;
      await this.#stage.pass(Math.max(0, end - this.#stage.now()), () => hasFetched() || until());
      this.#app.history.calls.settle();
      if (!hasFetched()) return;
      await Promise.allSettled(fetches);
    }
  }
}
