/**
 * Builds the stages of one role, connects their hooks, and subscribes them to the ledger. A stage
 * is an object that does one part of the role's work, such as calling actions, receiving or writing
 * events.
 */
import { rulesFor } from "../../origin/script-rules.ts";
import { openedStep } from "../../event/record.ts";
import { ownEnd } from "../../ledger/role-records.ts";
import { SessionMonitor } from "../../monitor/monitor.ts";
import { epochsIn } from "../../time/durations.ts";
import { Describer } from "../../value/exact.ts";
import { Actions } from "../actions/actions.ts";
import { Views } from "../actions/views.ts";
import { Calls } from "../calls/calls.ts";
import { RoleAbort } from "../finish/abort.ts";
import type { Finishing } from "../finish/complete.ts";
import { Confirmation } from "../finish/confirmation.ts";
import { EndRecords } from "../finish/end-records.ts";
import { ResultCheck } from "../finish/result-check.ts";
import { recordProgress } from "../finish/sent.ts";
import { vetoesAgainst } from "../finish/veto.ts";
import { journalledDeadlines } from "../journal/deadlines.ts";
import type { Effect } from "../journal/effect.ts";
import { ACTION_GRACE_SECONDS, Effects } from "../journal/effects.ts";
import { Readings } from "../journal/readings.ts";
import { EffectTable } from "../journal/effect-table.ts";
import type { RoleSecret } from "../journal/secret.ts";
import { sharedRun } from "../journal/shared-run.ts";
import { Notices } from "../observe/notices.ts";
import { Collectors } from "../receive/collectors.ts";
import { Receiver } from "../receive/receive.ts";
import { StepWaits } from "../receive/step-waits.ts";
import { CausalPast } from "../role/causal-past.ts";
import type { RoleEnv } from "../role/role-env.ts";
import { choicesFor } from "../role/choices.ts";
import { ComputedValues } from "../role/computed.ts";
import { clockFrom, lastEpoch } from "../role/written.ts";
import { EventWriter } from "../send/write.ts";
import { recordFinal } from "../undo/commit-thread.ts";
import { commitPointsOf } from "../undo/commit-rule.ts";
import { requestTallies } from "../undo/message-counts.ts";
import { followMessage } from "../undo/dependencies.ts";
import { callHold, holdOf } from "../undo/hold.ts";
import { hasOnlyIdleSteps } from "../undo/follows-server.ts";
import { RoleSettlement } from "../undo/role-settlement.ts";
import type { NamedScript } from "../undo/steps.ts";
import { Undoer } from "../undo/undoer.ts";
import { obeySignals } from "./cancel.ts";
import type { DriverOptions } from "./options.ts";
import { mayAct } from "./session-end.ts";

/** The runtime state of one role in one session. A call or a stream's segment has its own. */
export interface Stages extends Finishing {
  readonly options: DriverOptions;
  readonly actions: Actions;
  /** Tracks the values that depend on message timing, and so can differ between honest devices. */
  readonly views: Views;
  readonly waits: StepWaits;
  readonly receiver: Receiver;
  readonly calls: Calls;
  /** Settles the side effects of the outermost role and of its calls. */
  readonly settlement: RoleSettlement;
  readonly caller: Stages | undefined;
  /**
   * The stages of the completed calls. Their events are confirmed (compared with the peers' views)
   * together with this role's, at its end.
   */
  readonly callees: Stages[];
  /** The label of the step that the role reached last. */
  step: string;
  /** Functions that end the role's subscriptions and timers. */
  readonly stops: (() => void)[];
}

/**
 * Builds a role's stages, the objects that call its actions and receive and write its events, and
 * subscribes them to the ledger. The `beforeRecord` hook lets a server list the commit points that
 * have taken effect, just before its abort record.
 * @param caller the stages of the calling role, for a nested session
 * @param undoable the steps with an `undo`, for an outermost role that has some
 */
export function openStages(
  options: DriverOptions,
  secret: RoleSecret,
  caller?: Stages,
  undoable?: NamedScript["steps"],
): Stages {
  const { observe, drafts } = options;
  const env = roleEnv(options, secret, caller?.env);
  const stopped = new AbortController();
  // For a segment of an unbounded loop, the role's runtime state in the session in which the loop
  // begins.
  const base = env.session.segment && caller;
  const views = new Views();
  const collectors: Collectors = new Collectors(
    env,
    { views, signal: stopped.signal, waitAt: (label) => abort.waitAt(label) },
    base?.collectors,
  );
  const notices = new Notices(env, { observe, collectors, onWaiting: () => drafts?.wake() });
  const records = new EndRecords(env);
  const confirmation = new Confirmation(env);
  const results = new ResultCheck(env, { notices });
  const writer = new EventWriter(env, {
    requireOpen: (step, iteration, where) => records.requireOpen(step, iteration, where),
    counted: () => collectors.counted(),
    onWritten: () => confirmation.noteConfirmed(),
  });
  const beforeRecord = (): void => recordBeforeAbort(stages);
  const abort = new RoleAbort(
    env,
    { records, writer, notices, stopped, beforeRecord },
    caller?.abort,
  );
  const waits = new StepWaits(env, {
    collectors,
    notices,
    waitAt: (label, from) => abort.waitAt(label, from),
    vetoes: (label, family) => vetoesAgainst(label, abort, family),
    onAgreed: (events, deadline) => confirmation.noteAgreed(events, deadline),
  });
  const role: Omit<Stages, "settlement"> = {
    options,
    env,
    actions: createActions({ options, env, notices, waits, abort, results }, () => stages),
    views,
    writer,
    collectors,
    waits,
    receiver: new Receiver(env, { collectors, waits, notices }),
    calls: new Calls(env, caller?.calls),
    records,
    confirmation,
    results,
    abort,
    notices,
    caller,
    callees: [],
    hold: () =>
      caller ? callHold(stages, settlement.undoer?.scopes.get(env.session.id)) : holdOf(stages),
    step: openedStep,
    stops: [],
  };
  subscribe(role);
  const settlement = caller?.settlement ?? createSettlement(role, undoable);
  const stages: Stages = Object.assign(role, { settlement });
  if (caller !== undefined) return stages;
  settlement.start();
  stages.stops.push(obeySignals(options, abort, () => stages.step));
  return stages;
}

/** Writes the records that peers must have read before they act on the role's abort record. */
function recordBeforeAbort(stages: Stages): void {
  const { env, writer, settlement } = stages;
  recordProgress(env, writer);
  if (settlement.commits) recordFinal(stages, settlement.commits);
}

/**
 * Builds the stage that runs a role's actions.
 * @param stages returns all of the role's stages, once they are built
 */
function createActions(
  built: Pick<Stages, "options" | "env" | "notices" | "waits" | "abort" | "results">,
  stages: () => Stages,
): Actions {
  const { options, env, notices, waits, abort, results } = built;
  return new Actions(env, {
    notices,
    waits,
    sessions: abort.sessions,
    mayAct: (label, kind) => mayAct(stages(), label, kind, options.off),
    waitAt: (label) => abort.waitAt(label),
    failure: () => abort.failure,
    abort: (error) => void abort.abort(error),
    onAgreed: (call, label, value) => results.note(call, label, value),
    prepareUndo: (key, site) => stages().settlement.prepareUndo(key, site),
    onPayload: (effect, site) => followMessage(stages(), effect, site),
    requestTallies: () => requestTallies(stages()),
    promptHost: {
      progress: options.progress,
      epochMs: options.time.epochMs,
      callees: () => stages().callees.map((callee) => callee.env.session.id),
    },
  });
}

function createSettlement(
  role: Finishing,
  undoable: NamedScript["steps"] | undefined,
): RoleSettlement {
  const { ledger, device, time, effects } = role.env;
  const owner = {
    ledger,
    device,
    time,
    commitPoints: commitPointsOf(role.env),
    hasOnlyIdleSteps: () => hasOnlyIdleSteps(role.env),
  };
  return new RoleSettlement(owner, effects, undoable && new Undoer(role, undoable));
}

/**
 * Closes a role's stages. A completed call stays open until its caller closes, because its events
 * are confirmed with the caller's.
 */
export function closeStages(stages: Stages): void {
  if (stages.caller?.callees.includes(stages) === true) return;
  for (const callee of stages.callees.splice(0)) closeStages(callee);
  stages.env.past.close();
  for (const stop of stages.stops) stop();
  if (stages.caller === undefined) endEffects(stages);
}

/**
 * Closes a completed call, and removes it from the calls whose events the caller compares with its
 * peers at its end.
 */
export function forgetCallee({ callees }: Stages, callee: Stages): void {
  callees.splice(callees.indexOf(callee), 1);
  closeStages(callee);
}

/**
 * Gives the running actions of a lost block or a failed call `ACTION_GRACE_SECONDS` to answer,
 * before the steps that precede them are undone.
 */
export function awaitActions(
  { env: { time, effects }, stops }: Stages,
  running: readonly Effect[],
): void {
  if (running.length === 0) return;
  const end = time.epoch() + epochsIn(ACTION_GRACE_SECONDS, time);
  stops.push(time.at(end, () => effects.stopAwaiting(running)));
}

/**
 * Tells the table of side effects how the role has ended, so that they can be kept, undone or
 * reported.
 */
function endEffects({ env, abort }: Stages): void {
  const { isCompleted, hasEnded } = ownEnd(env);
  const failed = abort.failure === undefined ? "interrupted" : "aborted";
  env.effects.end(isCompleted ? "completed" : failed, hasEnded);
}

/**
 * Builds the environment that a role's stages share. A nested session inherits its caller's side
 * effects and choices.
 */
function roleEnv(options: DriverOptions, secret: RoleSecret, caller: RoleEnv | undefined): RoleEnv {
  const { session, script, scripts = { [script.role]: script }, device, inputs, ledger } = options;
  const { onOrphan, off, effects = new Effects({ off }) } = options;
  const { hosting } = effects;
  // A device that plays every role among peers ignores its backlog, because only another device
  // could have ended the session.
  const playsEveryRole =
    hosting.rule.decider === "peers" &&
    Object.values(session.participants)
      .flat()
      .every((id) => id === device.id);
  const { journal } = secret;
  const { timeline, accepted, runLog } = options.shared ?? sharedRun(options.time);
  const readings = new Readings(secret, session.id, accepted);
  return {
    session,
    script,
    scripts,
    rules: rulesFor(script),
    device,
    inputs,
    keyHolder: options.keyHolder,
    secret,
    readings,
    effects:
      caller?.effects ??
      new EffectTable(effects, {
        session,
        role: script.role,
        journal,
        onOrphan,
        off,
      }),
    hosting,
    ledger,
    backlog: timeline.ordering(
      playsEveryRole
        ? undefined
        : ((caller?.backlog ?? options.backlog)?.of?.(session) ?? options.backlog),
    ),
    timeline,
    runLog: caller?.runLog ?? runLog,
    past: new CausalPast(ledger),
    monitor: new SessionMonitor({
      session,
      scripts,
      get: (hash) => ledger.get(hash),
      self: device.id,
      parserOf: (event) => readings.at(event),
    }),
    computed: new ComputedValues(script, session, caller?.computed.describer ?? new Describer()),
    choices: caller === undefined ? choicesFor(script, session, hosting) : caller.choices,
    blocks: new Map(),
    dates: caller !== undefined && session.segment ? caller.dates : new Map<string, number>(),
    // Never run behind the device's last event, because the clock may have gone back during a
    // restart.
    time: clockFrom(options.time, lastEpoch(ledger, device.id, session.id)),
    minDeadline: options.waitUntil,
    sleepsSince: options.sleepsSince,
    keepDeadline:
      hosting.settings.deadlines === "kept"
        ? journalledDeadlines(journal, session.id)
        : (_, proposed) => proposed,
    call: options.call,
  };
}

/**
 * Feeds the session's events to a role's components (`Stages`) as the ledger admits or retracts
 * them.
 */
function subscribe({
  options,
  env,
  writer,
  records,
  collectors,
  stops,
}: Omit<Stages, "settlement">): void {
  const { ledger, past, monitor } = env;
  const filter = { session: env.session.id };
  const onAdmit = ledger.subscribe((event) => {
    writer.take(event);
    records.take(event);
    collectors.take(event);
  }, filter);
  const onRetract = ledger.onRetract((event) => {
    const wasInPast = past.forget(event.hash);
    const wasJudged = monitor.forget(event.hash);
    records.invalidate();
    collectors.retract(event, wasInPast || wasJudged);
  }, filter);
  stops.push(onAdmit, onRetract);
  if (options.drafts !== undefined) stops.push(options.drafts.add(env, collectors));
}
