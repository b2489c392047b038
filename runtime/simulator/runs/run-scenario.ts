/**
 * Runs one simulated session under a *scenario* (a seed, devices, a network and faults), and checks
 * the properties of `properties.ts` on the result. The session is described by a *trial*, a fixture
 * with its scripts, params and inputs. A run has two phases. Faults are injected until the epoch
 * `Scenario.healed`. The network is then repaired, and every role of a *healthy* device, one that
 * is honest and has no permanent fault, must end.
 */
import { isBytes, isDate } from "../../../dsl/support/built-ins.ts";
import type { ProtocolError } from "../../../dsl/errors/errors.ts";
import { UNTIL_CANCELLED } from "../../../dsl/model/stream.ts";
import type { Notice } from "../../session/observe/notices.ts";
import type { SignedEvent } from "../../event/envelope.ts";
import { openedStep, readRecord } from "../../event/record.ts";
import { callSiteOf } from "../../event/session.ts";
import { parseParams } from "../../origin/params.ts";
import { isPlainObject } from "../../value/plain.ts";
import { cheatersOf } from "../cheaters.ts";
import { withLabel, writtenSteps } from "./aims.ts";
import { Coverage } from "./coverage.ts";
import { faultyWorld } from "./faults.ts";
import type { Faults } from "./faults.ts";
import { FinalityWitness } from "./finality.ts";
import { properties } from "./properties.ts";
import type { Run } from "./properties.ts";
import { QuorumWitness } from "./quorums.ts";
import type { SimulatedRole, Waiter } from "../world/role.ts";
import { healthyIn, byzantineIn } from "./scenario.ts";
import type { Scenario } from "./scenario.ts";
import type { Segments } from "./segments.ts";
import type { Simulation } from "../world/simulation.ts";
import { recorded, replayed, strategies } from "../world/strategies.ts";
import { fingerprintOf, firstDifference, wordsOf } from "./trace.ts";
import type { TraceStep } from "./trace.ts";
import type { End, Setting, Trial } from "../trial.ts";
import type { Begun } from "../world/begin-trial.ts";

/** A property that a run violates, with a description of the violation. @tier advanced */
export interface Broken {
  readonly property: string;
  readonly what: string;
}

/**
 * The outcome of one simulated run, with the data needed to replay it.
 * @tier advanced
 */
export interface Report {
  /** The scenario that was run, with each `aim.step` resolved to a label. */
  readonly scenario: Scenario;
  readonly ends: readonly End[];
  /** The violated properties. Empty if the run passed. */
  readonly broken: readonly Broken[];
  /** The ids of the devices that an honest device blamed. */
  readonly blamed: readonly string[];
  readonly trace: readonly TraceStep[];
  /** The branches that were taken and the waits that timed out, named as in `Series.notReached`. */
  readonly reached: readonly string[];
  /** A hash of the trace. Identical runs have the same fingerprint. */
  readonly fingerprint: string;
  /**
   * The index that the scheduler picked at each choice. Pass it as `Scenario.schedule` to replay
   * the run.
   */
  readonly decisions: readonly number[];
  readonly counts: {
    readonly epochs: number;
    /** The number of pieces of work that the scheduler ran. */
    readonly happenings: number;
    readonly events: number;
    readonly messages: number;
  };
}

/** Runs one scenario of a fixed trial. */
export type RunScenario = (scenario: Scenario) => Promise<Report>;

/** Callbacks that observe a run while it is in progress. @tier advanced */
export interface Onlooker {
  /**
   * Called for each thing that a role does. `written` is the event that it wrote, and `iteration`
   * counts the step's events from 0, across a whole stream.
   */
  notice(notice: Notice, written?: SignedEvent, iteration?: number): void;
  /**
   * @internal Called before each notice from a nested call, with the calls' labels, such as
   * `Stay.Appeal`.
   */
  call?(session: string, path: string): void;
  /**
   * Called with each error that a device would pass to `onError`, such as a failed `undo` or an
   * outcome in doubt.
   */
  error?(epoch: number, device: string, error: ProtocolError): void;
  /** Called when a fault starts or ends on a device, with a description such as "loses power". */
  fault(epoch: number, device: string, what: string): void;
}

/**
 * Returns a runner that runs each scenario twice, and reports a violation of `determinism` if the
 * traces differ.
 */
export function runTwice(trial: Trial): RunScenario {
  return async (scenario) => {
    const report = await runScenario(trial, scenario);
    const again = await runScenario(trial, scenario);
    const what = firstDifference(report.trace, again.trace);
    if (what === undefined) return report;
    return { ...report, broken: [{ property: "determinism", what }, ...report.broken] };
  };
}

/**
 * After the faults have healed, a role that has waited this many epochs counts as stuck, unless a
 * deadline is still ahead.
 */
const STUCK_AFTER = 1000;

/** A deadline further away than ten years counts as none. They count from the latest date in the params. */
const MAX_WAIT = 10 * 365 * 86_400;

/**
 * Runs one session of a trial under a scenario's faults, and reports the outcomes and any violated
 * properties.
 * @throws ProtocolError `InvalidInput`, or the trial's own error, if the session cannot start
 * @tier everyday
 */
export async function runScenario(
  trial: Trial,
  scenario: Scenario,
  onlooker?: Onlooker,
): Promise<Report> {
  const { seed, strategy, schedule, threshold } = scenario;
  const decisions: number[] = [];
  const decide = schedule === undefined ? strategies[strategy](seed) : replayed(schedule);
  const observer = new RunObserver(trial, scenario, onlooker);
  const steps = writtenSteps(trial.scripts);
  const aimed = { ...scenario, faults: scenario.faults.map((fault) => withLabel(fault, steps)) };
  const { world, faults, heal } = faultyWorld(
    aimed,
    (device, text) => observer.fault(device, text),
    {
      strategy: recorded(decide, decisions),
      notice: (notice) => observer.take(notice),
      onError: (error, device) => onlooker?.error?.(world.scheduler.epoch, device, error),
      drawn: (device, bytes) => void observer.secrets.push({ device, bytes }),
    },
    scenario.faults.some(({ cheater }) => cheater !== undefined) ? cheatersOf(trial) : [],
  );
  observer.world = world;
  observer.segments = faults.segments;
  const roles = await world.start(observer.watch(trial), threshold);
  const healthyIds = healthyIn(scenario);
  const healthyRoles = roles.filter(({ place }) => healthyIds.includes(place.device));
  await world.run(healthyRoles, scenario.healed);
  if (scenario.awaitsFaults === true)
    await world.run(roles, Math.max(0, ...scenario.faults.map(({ at }) => at)));
  heal();
  const stuck = await runUntilEndedOrStuck(world, healthyRoles, faults, observer.latestDate);
  const { trace, blames, secrets, honest, replays } = observer;
  const ends = roles.flatMap(({ end }) => end ?? []);
  const healthy = world.devices.filter(({ id }) => healthyIds.includes(id));
  const events = eventsIn(world);
  const honestEvents = events.filter(({ author }) => honest.has(author));
  const quorums = await observer.quorums.differing(honestEvents);
  const run: Run = {
    trial,
    ends,
    honest,
    healthy,
    stuck,
    blames,
    secrets,
    events,
    quorums,
    replays,
    // Skip finality with a Byzantine device. It can omit other roles' steps from the vector clocks
    // that it forwards, which say which steps a commit point makes final.
    revoked: byzantineIn(scenario).size === 0 ? observer.finality.violations(events) : [],
  };
  const { epoch: epochs, steps: happenings } = world.scheduler;
  return {
    scenario: aimed,
    ends,
    trace,
    decisions,
    reached: [...observer.coverage.reached],
    broken: violatedProperties(run),
    fingerprint: fingerprintOf(trace),
    blamed: [...new Set(blames.map(({ device }) => device))].toSorted(),
    counts: { epochs, happenings, events: events.length, messages: world.networkStats().sent },
  };
}

function violatedProperties(run: Run): readonly Broken[] {
  return Object.entries(properties).flatMap(([property, brokenIn]) =>
    brokenIn(run).map((what) => ({ property, what })),
  );
}

/**
 * Runs the healed simulation until all the given roles have ended or are stuck, and returns the
 * stuck waits. A wait is stuck once it has lasted `STUCK_AFTER` epochs, unless it is a sleep or
 * some role's deadline can still end it.
 */
async function runUntilEndedOrStuck(
  world: Simulation,
  roles: readonly SimulatedRole[],
  faults: Faults,
  latestDate: number,
): Promise<readonly Waiter[]> {
  const isOver = () => roles.every(({ end }) => end !== undefined);
  for (;;) {
    // Deliver the messages in flight, even if all roles have ended.
    await world.advanceTime(0);
    while (faults.due !== undefined) await world.advanceTime(faults.due - world.scheduler.epoch);
    if (isOver()) return [];
    const { epoch } = world.scheduler;
    const waiting = withoutStreamWaits(roles.flatMap((role) => role.waiting()));
    // After a fault has made one wait time out, other waits may have to time out too.
    const mayLastLong = ({ kind, epoch: end }: Waiter): boolean =>
      kind === "EpochReached" ||
      (faults.hasHeld && end >= epoch - STUCK_AFTER && Number.isFinite(end));
    const stuck = waiting.filter((each) => !mayLastLong(each) && each.since + STUCK_AFTER <= epoch);
    // A step's deadline may be days away. It will still end its own wait, and thereby those of
    // other roles.
    const withDeadline = waiting.filter(
      ({ since, epoch: end }) =>
        end >= epoch - STUCK_AFTER && end - Math.max(since, latestDate) <= MAX_WAIT,
    );
    if (stuck.length > 0 && withDeadline.length === 0) return stuck;
    if (waiting.length === 0) throw new TypeError("a role neither waits nor ends");
    // Jump to the next deadline, but by at least one epoch, because a device's clock may be behind.
    const next = Math.max(
      epoch + 1,
      Math.min(...(stuck.length > 0 ? withDeadline : waiting).map((each) => each.epoch)),
    );
    const until = stuck.length > 0 || waiting.every(mayLastLong) ? next : epoch + STUCK_AFTER;
    await world.run(roles, until);
    if (!isOver()) world.scheduler.advanceTo(until);
  }
}

/**
 * Drops the waits for the end of an unbounded loop, which are not stuck while another role can
 * still end it. Their deadline is finite, but at least `UNTIL_CANCELLED`.
 */
function withoutStreamWaits(waiting: readonly Waiter[]): readonly Waiter[] {
  const others = waiting.filter(({ epoch }) => epoch < UNTIL_CANCELLED || epoch === Infinity);
  return others.length > 0 ? others : waiting;
}

function eventsIn({ devices }: Simulation): readonly SignedEvent[] {
  const all = devices
    .flatMap(({ ledgers }) => [...ledgers.values()])
    .flatMap((ledger) => ledger.sessions().flatMap((session) => ledger.events({ session })));
  return [...new Map(all.map((event) => [event.hash, event])).values()];
}

/** Collects the observations of a run that the properties need. */
class RunObserver {
  readonly trace: TraceStep[] = [];
  readonly blames: Run["blames"][number][] = [];
  readonly secrets: Run["secrets"][number][] = [];
  readonly replays: string[] = [];
  readonly quorums = new QuorumWitness();
  readonly coverage: Coverage;
  readonly finality: FinalityWitness;
  readonly honest: ReadonlySet<string>;
  world: Simulation | undefined;
  segments: Segments | undefined;
  /** The epoch of the latest date in the params. The clock starts in 1970, decades before a real date. */
  latestDate = 0;
  readonly #onlooker: Onlooker | undefined;

  constructor(trial: Trial, scenario: Scenario, onlooker?: Onlooker) {
    this.finality = new FinalityWitness(trial);
    this.coverage = new Coverage(trial.scripts, ({ device, session }) =>
      this.#openingOf(device, session),
    );
    this.#onlooker = onlooker;
    const byzantine = byzantineIn(scenario);
    this.honest = new Set(scenario.devices.filter((device) => !byzantine.has(device)));
  }

  /** Returns the record that opened a session, from any of the device's ledgers. */
  #openingOf(device: string, session: string): SignedEvent | undefined {
    return [...(this.world?.device(device).ledgers.values() ?? [])]
      .flatMap((ledger) => ledger.events({ session, step: openedStep }))
      .at(0);
  }

  /**
   * Returns the labels of the nested calls that lead to a session. A stream's segment adds no
   * label.
   */
  #pathOf(device: string, session: string): readonly string[] {
    const opening = this.#openingOf(device, session);
    const record = opening && readRecord(opening);
    const site = record?.kind === "opened" ? callSiteOf(record.origin) : undefined;
    if (site === undefined) return [];
    return [...this.#pathOf(device, site.parent), ...("segment" in site ? [] : [site.label])];
  }

  /**
   * Appends a step to the trace. `event` is the hash of the event that the device wrote, if any.
   */
  say(device: string, text: string, event?: string): void {
    const epoch = this.world?.scheduler.epoch ?? 0;
    this.trace.push(event === undefined ? { epoch, device, text } : { epoch, device, text, event });
  }

  fault(device: string, what: string): void {
    this.#onlooker?.fault(this.world?.scheduler.epoch ?? 0, device, what);
    this.finality.fault(device);
    this.say(device, what);
  }

  /** Passes a role's progress notice to the checks, the onlooker and the trace. */
  take(notice: Notice): void {
    const { kind, device, step } = notice;
    // Ignore a device whose disk has lost power, because nothing that it does will persist.
    if (this.world?.device(device).disk?.hasPower === false) return;
    this.coverage.take(notice);
    this.finality.take(notice);
    if (kind === "blamed" && this.honest.has(device)) {
      this.blames.push({ by: device, ...notice.blame });
    }
    if (kind === "computed" && notice.diverged !== undefined && this.honest.has(device)) {
      this.replays.push(
        `${step} answered differently after ${device} restarted, and its answer could not be journalled: ${notice.diverged}`,
      );
    }
    const written =
      kind === "wrote"
        ? this.segments?.events(notice, { step, authors: [device] }).at(-1)
        : undefined;
    const path = this.#onlooker?.call && this.#pathOf(device, notice.session).join(".");
    if (path !== undefined && path !== "") this.#onlooker?.call?.(notice.session, path);
    this.#onlooker?.notice(notice, written, written && this.segments?.iterationOf(written));
    const words = wordsOf(notice);
    if (words !== undefined) this.say(device, words, written?.hash);
  }

  /**
   * Wraps the trial to record its devices' keys and inputs as secrets, and to track quorums and
   * coverage.
   */
  watch(trial: Trial): Trial {
    const begin = async (setting: Setting) => {
      for (const { id: device, signing } of setting.devices) {
        this.secrets.push({ device, bytes: signing.secretKey });
      }
      const begun = (await trial.begin?.(setting)) ?? {};
      this.latestDate = latestDateIn(trial, begun.params);
      const inputs: Begun["inputs"] = (device, time, keeper) => {
        const brought = begun.inputs?.(device, time, keeper) ?? {};
        this.secrets.push(...secretsIn(brought).map((bytes) => ({ device: device.id, bytes })));
        return brought;
      };
      return { ...begun, inputs };
    };
    const scripts = Object.entries(this.quorums.watch(trial.scripts)).map(
      ([role, script]) => [role, this.coverage.watch(script)] as const,
    );
    return { ...trial, begin, scripts: Object.fromEntries(scripts) };
  }
}

function latestDateIn({ scripts }: Trial, params: unknown): number {
  const parsed = parseParams(Object.values(scripts)[0]?.params, params);
  const parts = new Set("value" in parsed ? [parsed.value] : []);
  for (const part of parts)
    if (Array.isArray(part) || isPlainObject(part))
      for (const field of Object.values(part)) parts.add(field);
  const epochs = [...parts].filter(isDate).map((date) => date.getTime() / 1000);
  return Math.max(0, ...epochs.filter(Number.isFinite));
}

/**
 * The minimum length of a tracked secret. Shorter byte strings could appear in an event by chance.
 */
const SECRET_BYTES = 16;

/**
 * Finds the byte strings in a device's private inputs, except under fields whose name starts with
 * `public`.
 */
function secretsIn(value: unknown): readonly Uint8Array[] {
  const parts = new Set([value]);
  for (const part of parts) {
    if (typeof part !== "object" || part === null || isBytes(part)) continue;
    for (const [name, field] of Object.entries(part))
      if (!name.startsWith("public")) parts.add(field);
  }
  return [...parts].filter(isBytes).filter(({ length }) => length >= SECRET_BYTES);
}
