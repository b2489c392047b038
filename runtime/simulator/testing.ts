/** Devices for tests: from a protocol to its result, in a world without networks, disks and clocks. */
import type { Complete, Generated, RequiredIn } from "../../dsl/application/arguments-type.ts";
import type { Awaitable } from "../../dsl/model/action.ts";
import { present } from "../../dsl/support/defined-fields.ts";
import type { Duration } from "../../dsl/model/duration.ts";
import { ProtocolError } from "../../dsl/errors/errors.ts";
import type { Blame } from "../../dsl/errors/errors.ts";
import type { Passing } from "../../dsl/model/actions-option.ts";
import type { HistoryIn } from "../../dsl/application/history.ts";
import type { PromptsIn, ValuesIn } from "../../dsl/application/prompt.ts";
import type { GivenParams, Protocol } from "../../dsl/application/protocol.ts";
import type { Participants } from "../../dsl/model/role.ts";
import type { Joining } from "../session/host/run.ts";
import type { Notice } from "../session/observe/notices.ts";
import type { AccountKeeper } from "../membership/keeper.ts";
import type { FleetRun } from "./fleet/device-run.ts";
import type { AnyProtocol, AnyStart } from "./fleet/fleet-world.ts";
import { FleetWorld, trialFor } from "./fleet/fleet-world.ts";
import { trialOf, withActions } from "./trial.ts";
import { patienceOf } from "./world/real-work.ts";
import type { Waiter } from "./world/role.ts";
import { Simulation } from "./world/simulation.ts";
import { disagreement } from "../session/finish/result-check.ts";
import { sameValue } from "../value/canonical.ts";
import { namesResult } from "./runs/properties.ts";
import type { End, Trial } from "./trial.ts";

export type { FleetRun };

/** What a session is about, who plays what, and what each device brings, by its id and its keeper of the account. */
type Setup<Params, Who, Brought, Actions> = Passing<Actions> & {
  readonly participants: Who;
  /** The participants share no account: the session gets a private ledger. */
  readonly parties?: boolean;
  /** The device that acts as `serve` with a store does, and whose end decides what is undone. The others are its clients, with folders. */
  readonly server?: string;
  /**
   * How much real time an action may take, such as a query of a slow database: a duration, or seconds. Defaults to
   * `"2s"`. In `play`, a slower action fails unless it has read its `signal`. Otherwise virtual time moves on, so
   * pass 0 to `start` to hold an action while time passes.
   */
  readonly actionTimeout?: number | Duration;
} & (object extends Params ? { readonly params?: Params } : { readonly params: Params }) &
  (unknown extends Brought
    ? { readonly inputs?: undefined }
    : { readonly inputs: (device: string, keeper: AccountKeeper) => Brought });

/** The options of `play`. */
export type Play<Params, Who, Brought, Actions = unknown> = Setup<Params, Who, Brought, Actions> & {
  /** After so many iterations of a stream, the session is cancelled. Defaults to 20, or to 1,000 if the stream has an exit. */
  readonly streamIterations?: number;
};

interface Ending<Result> extends Pick<Joining<unknown, Result>, "confirmWithin"> {
  /** Stores the result: on the `server`, or else on each device. A `server` without a role saves nothing. */
  readonly save?: (result: Result, device: string) => Awaitable<void>;
  /** As in `serve`. `"stall"` needs a `server`, whose run then has `stalled`, `retry` and `cancel`. */
  readonly onFailure?: "abort" | "stall" | undefined;
}

type IdsIn<Players> = Players extends readonly (infer Id extends string)[] ? Id : Players & string;

export interface Played<Result> {
  /** What the session ended with, the same on all devices. */
  readonly result: Result;
  /** How long it took. */
  readonly epochs: number;
  /** Who was caught cheating on the way, with evidence. */
  readonly blamed: readonly Blame[];
  /** What the devices did, one after the other. */
  readonly events: readonly Notice[];
}

/** Devices of one account. */
export interface Fleet {
  /** Runs a session on all devices that take part. @throws ProtocolError where one of them gave up; `Disagreement` if their results differ */
  readonly play: <
    Params,
    Who extends Participants,
    Brought,
    Result,
    Input = unknown,
    Actions = unknown,
    Digest = string,
    Given extends PropertyKey = string,
    Needed = RequiredIn<Play<GivenParams<Params, Input>, Who, Brought, Actions>>,
  >(
    protocol: Generated<Protocol<Params, Who, Brought, Result, Input, Actions>, Digest>,
    play: Complete<Needed, Given> &
      NoInfer<Play<GivenParams<Params, Input>, Who, Brought, Actions>>,
  ) => Promise<Played<Result>>;
  /**
   * Starts a session, and gives each participant's run. Actions may be `ask`. While a prompt is open, only `skip` moves time. Otherwise
   * it also moves while the test waits for a run.
   */
  readonly start: <
    Params,
    Who extends Participants,
    Brought,
    Result,
    const Cast extends Who,
    Input = unknown,
    Actions = unknown,
    Digest = string,
    Given extends PropertyKey = string,
    Needed = RequiredIn<
      Setup<GivenParams<Params, Input>, unknown, Brought, Actions> & Ending<Result>
    >,
  >(
    protocol: Generated<Protocol<Params, Who, Brought, Result, Input, Actions>, Digest>,
    options: Complete<Needed, Given> &
      NoInfer<Setup<GivenParams<Params, Input>, unknown, Brought, Actions> & Ending<Result>> & {
        readonly participants: Cast;
      },
  ) => Promise<{
    readonly runs: Readonly<
      Record<
        IdsIn<Cast[keyof Cast]>,
        FleetRun<Result, PromptsIn<Actions>, ValuesIn<Actions>, HistoryIn<Actions>>
      >
    >;
  }>;
  /**
   * Moves the time of the started sessions by a duration, by seconds or to a date, with all that happens meanwhile. Time starts
   * at 0, in 1970, so skip to a date before `start` if the contract has dates. The call does not return while a stream runs without any wait.
   */
  readonly skip: (duration: number | Duration | Date) => Promise<void>;
  /** Ends a device's process, as closing its page does. Its storage stays. */
  readonly stop: (device: string) => Promise<void>;
  /** Stops a device, unless it is stopped, and starts it again. Its runs resume, with new prompts. */
  readonly restart: (device: string) => Promise<void>;
  /**
   * Cuts a device's connection. It keeps running. An offline client takes answers to open prompts, and starts no
   * action.
   */
  readonly offline: (device: string) => Promise<void>;
  readonly online: (device: string) => Promise<void>;
}

/** Simulated devices of these ids: the same calls give the same run, to the last byte. */
export function fleet(...devices: readonly string[]): Fleet;
// The boundary between data and types: all roles return what the protocol does.
export function fleet(...devices: readonly string[]): Record<keyof Fleet, unknown> {
  let made: FleetWorld | undefined;
  const world = (): FleetWorld => (made ??= new FleetWorld(devices));
  return {
    play: (protocol: AnyProtocol, options: AnyPlay) => play(devices, protocol, options),
    start: async (protocol: AnyProtocol, options: AnyStart) => ({
      runs: await world().start(protocol, options),
    }),
    skip: (duration: number | Duration | Date) => world().skip(duration),
    stop: (id: string) => world().stop(id),
    restart: (id: string) => world().restart(id),
    offline: (id: string) => world().setOnline(id, false),
    online: (id: string) => world().setOnline(id, true),
  };
}

/** After this epoch, replicas stop comparing their ledgers, so that a sleep of a month takes no work. */
const HEARTBEATS_UNTIL = 10_000;

async function play(
  devices: readonly string[],
  protocol: AnyProtocol,
  options: AnyPlay,
): Promise<Played<unknown>> {
  const { actions, actionTimeout = 2, streamIterations } = options;
  if (options.onFailure === "stall")
    throw new ProtocolError({
      code: "InvalidInput",
      what: "play cannot retry or cancel a stalled session",
      todo: "Use start, or remove onFailure",
    });
  const trial = trialOf({
    ...trialFor(protocol, options, () => withActions(protocol.scripts, actions)),
    ...present({ streamIterations }),
  });
  const events: Notice[] = [];
  const patience = patienceOf(actionTimeout);
  const simulation = new Simulation(1, {
    patience,
    signalPatience: patience,
    notice: (notice) => void events.push(notice),
  });
  simulation.addAccountWithDevices(devices);
  const roles = await simulation.start(trial);
  const early = await simulation.run(roles, HEARTBEATS_UNTIL);
  if (early.length < roles.length && !simulation.scheduler.isIdle) simulation.perfect();
  const ends = await simulation.run(roles);
  const errors = ends.flatMap(({ error }) => error ?? []);
  if (errors[0] !== undefined) throw withOrigin(errors[0], errors);
  if (ends.length < roles.length) throw neverOver(simulation.waiting(), protocol.name);
  requireOneResult(ends, protocol);
  const [{ result, blamed = [] } = { result: undefined }] = ends;
  return { result, epochs: simulation.scheduler.epoch, blamed, events };
}

/** A device that only heard of an abort does not know why. Its error gets that of the device that failed as `cause`. */
function withOrigin(error: ProtocolError, all: readonly ProtocolError[]): ProtocolError {
  const cause = all.find(({ code }) => code !== "Aborted");
  if (error.code !== "Aborted" || error.cause !== undefined || cause === undefined) return error;
  const { code, reason, detail, what, todo, where, blamed, missing } = error;
  return new ProtocolError({ code, reason, detail, what, todo, where, blamed, missing, cause });
}

/** Also covers what devices do not compare themselves: format 1 scripts, and secrets that they cannot seal. */
function requireOneResult(
  ends: readonly End[],
  protocol: Pick<Trial, "scripts"> & { readonly name: string },
): void {
  const [first, ...others] = ends.filter(({ role }) => namesResult(protocol, role));
  const differing = others.filter(({ result }) => !sameValue(result, first?.result));
  if (first === undefined || differing.length === 0) return;
  throw disagreement(
    first.device,
    differing.map(({ device }) => device),
    { protocol: protocol.name },
  );
}

interface AnyPlay extends AnyStart {
  readonly streamIterations?: number;
}

/** Nothing is left to happen, no deadline either: only an action of the author's can be waited for. */
function neverOver([waiter]: readonly Waiter[], protocol: string): ProtocolError {
  if (waiter === undefined) throw new TypeError("a role that has not ended waits for something");
  const { device, role, step } = waiter;
  return new ProtocolError({
    code: "ActionFailed",
    what: "the action never returned, and no other step can run",
    todo: "Make the action return, change the test's inputs, or give a slow action more time with actionTimeout",
    where: { protocol, device, role, step },
  });
}
